"""Amazon MemoryDB."""

from __future__ import annotations

from driftwarden.resources.services.elasticache import normalize_access_string
from driftwarden.resources.spec.sources import UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

USER = ResourceType(
    name="AWS::MemoryDB::User",
    properties={"AccessString": Prop(normalize=normalize_access_string, evidence=UNDOCUMENTED)},
)


TYPES = (USER,)
