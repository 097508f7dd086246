"""AWS WAF Classic, regional."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

BYTE_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::ByteMatchSet",
    properties={
        "ByteMatchTuples": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


GEO_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::GeoMatchSet",
    properties={
        "GeoMatchConstraints": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


IP_SET = ResourceType(
    name="AWS::WAFRegional::IPSet",
    properties={
        "IPSetDescriptors": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


RATE_BASED_RULE = ResourceType(
    name="AWS::WAFRegional::RateBasedRule",
    properties={
        "MatchPredicates": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


RULE = ResourceType(
    name="AWS::WAFRegional::Rule",
    properties={
        "Predicates": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


SIZE_CONSTRAINT_SET = ResourceType(
    name="AWS::WAFRegional::SizeConstraintSet",
    properties={
        "SizeConstraints": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


SQL_INJECTION_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::SqlInjectionMatchSet",
    properties={
        "SqlInjectionMatchTuples": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)


XSS_MATCH_SET = ResourceType(
    name="AWS::WAFRegional::XssMatchSet",
    properties={
        "XssMatchTuples": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
