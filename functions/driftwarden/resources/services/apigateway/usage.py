"""Amazon API Gateway, REST APIs: API keys and usage plans."""

from typing import Final

from driftwarden.core.model import Properties
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.dependencies import Dependency, get_number
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType

API_KEY = ResourceType(
    name="AWS::ApiGateway::ApiKey",
    properties={
        "Description": Prop(never_defaulted=True, evidence=RECORDED),
        "StageKeys": Prop(
            kind=ComparisonKind.SET, evidence="ApiKey reference: the stages that it is associated with"
        ),
    },
)


_MAX_OFFSETS: Final = {"DAY": 0, "WEEK": 6}


def _exceeds_period(plan: Properties) -> bool:
    limit = _MAX_OFFSETS.get(get_path(plan, "Quota.Period"))
    return limit is not None and get_number(plan, "Quota.Offset", 0) > limit


USAGE_PLAN = ResourceType(
    name="AWS::ApiGateway::UsagePlan",
    properties={
        "ApiStages": TERRAFORM_SET,
        "Quota": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Throttle": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
    },
    dependencies=(
        Dependency(
            ("Quota.Offset",),
            on=("Quota.Period",),
            when=_exceeds_period,
            reason="the offset must be within the quota's period",
            value=0,
            evidence="Terraform's aws_api_gateway_usage_plan",
        ),
    ),
)
