"""Amazon MemoryDB."""

from __future__ import annotations

from driftwarden.resources.services.elasticache import normalize_access_string
from driftwarden.resources.spec.controllers import accept_if, is_automatic_upgrade
from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION, UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

USER = ResourceType(
    name="AWS::MemoryDB::User",
    properties={"AccessString": Prop(normalize=normalize_access_string, evidence=UNDOCUMENTED)},
)


CLUSTER = ResourceType(
    name="AWS::MemoryDB::Cluster",
    restore="memorydb:CreateCluster, if a snapshot exists",
    properties={
        "EngineVersion": Prop(controlled_by=accept_if(is_automatic_upgrade), evidence=SCHEMA_DESCRIPTION)
    },
)


TYPES = (
    CLUSTER,
    USER,
)
