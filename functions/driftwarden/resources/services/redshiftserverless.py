"""Amazon Redshift Serverless."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.types import Prop, ResourceType

WORKGROUP = ResourceType(
    name="AWS::RedshiftServerless::Workgroup",
    properties={
        "ConfigParameters": Prop(
            kind=ComparisonKind.AT_LEAST, evidence="the service returns all parameters, including defaults"
        )
    },
)


TYPES = (WORKGROUP,)
