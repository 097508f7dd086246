"""Amazon API Gateway, REST APIs: API keys and usage plans."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION, TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

API_KEY = ResourceType(
    name="AWS::ApiGateway::ApiKey",
    properties={
        "StageKeys": Prop(
            kind=ComparisonKind.SET, evidence="ApiKey reference: the stages that it is associated with"
        ),
    },
)


USAGE_PLAN = ResourceType(
    name="AWS::ApiGateway::UsagePlan",
    properties={
        "ApiStages": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
        "Quota": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Throttle": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
    },
)


TYPES = (API_KEY, USAGE_PLAN)
