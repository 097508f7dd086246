"""Amazon Redshift Serverless."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.spec import Prop, ResourceType

WORKGROUP = ResourceType(
    name="AWS::RedshiftServerless::Workgroup",
    properties={
        "ConfigParameters": Prop(
            kind=Kind.AT_LEAST, evidence="the service returns all parameters, including defaults"
        )
    },
)


TYPES = (WORKGROUP,)
