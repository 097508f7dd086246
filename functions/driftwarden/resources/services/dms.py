"""AWS Database Migration Service."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_if, is_automatic_upgrade
from driftwarden.resources.spec.sources import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import Prop, ResourceType

ENDPOINT = ResourceType(
    name="AWS::DMS::Endpoint",
    properties={
        "EndpointType": Prop(kind=ComparisonKind.CASELESS, evidence=RECORDED),
        "ExtraConnectionAttributes": Prop(
            kind=ComparisonKind.ASSIGNMENTS, evidence="Terraform's AWS provider compares them as a set"
        ),
        "S3Settings.EnableStatistics": Prop(initial_value=True, evidence="S3Settings reference"),
    },
)

REPLICATION_INSTANCE = ResourceType(
    name="AWS::DMS::ReplicationInstance",
    deploy_inputs=("AllowMajorVersionUpgrade",),
    properties={
        "AvailabilityZone": Prop(
            controlled_by=accept_if(lambda value: value.is_enabled("MultiAZ")),
            evidence="ReplicationInstance reference: the standby is in another zone",
        ),
        "EngineVersion": Prop(controlled_by=accept_if(is_automatic_upgrade), evidence=SCHEMA_DESCRIPTION),
        "PubliclyAccessible": Prop(default=True, evidence="CreateReplicationInstance reference"),
    },
)


TYPES = (
    ENDPOINT,
    REPLICATION_INSTANCE,
)
