"""AWS WAF Classic, global."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

BYTE_MATCH_SET = ResourceType(
    name="AWS::WAF::ByteMatchSet",
    properties={
        "ByteMatchTuples": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


IP_SET = ResourceType(
    name="AWS::WAF::IPSet",
    properties={
        "IPSetDescriptors": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


RULE = ResourceType(
    name="AWS::WAF::Rule",
    properties={
        "Predicates": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


SIZE_CONSTRAINT_SET = ResourceType(
    name="AWS::WAF::SizeConstraintSet",
    properties={
        "SizeConstraints": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


SQL_INJECTION_MATCH_SET = ResourceType(
    name="AWS::WAF::SqlInjectionMatchSet",
    properties={
        "SqlInjectionMatchTuples": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


XSS_MATCH_SET = ResourceType(
    name="AWS::WAF::XssMatchSet",
    properties={
        "XssMatchTuples": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
