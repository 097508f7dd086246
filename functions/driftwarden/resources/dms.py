"""AWS Database Migration Service."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import RECORDED, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

ENDPOINT = ResourceType(
    name="AWS::DMS::Endpoint",
    properties={
        "EndpointType": Prop(kind=Kind.CASELESS, evidence=RECORDED),
        "ExtraConnectionAttributes": Prop(
            kind=Kind.ASSIGNMENTS, evidence="Terraform's AWS provider compares them as a set"
        ),
    },
)

REPLICATION_INSTANCE = ResourceType(
    name="AWS::DMS::ReplicationInstance",
    properties={
        "AllowMajorVersionUpgrade": Prop(
            unread="it applies to one update and is not stored", evidence=UNANSWERED
        ),
        "PubliclyAccessible": Prop(default=True, evidence="CreateReplicationInstance reference"),
    },
)


TYPES = (
    ENDPOINT,
    REPLICATION_INSTANCE,
)
