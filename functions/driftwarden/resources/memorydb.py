"""Amazon MemoryDB."""

from __future__ import annotations

from driftwarden.resources.elasticache import normalize_access_string
from driftwarden.resources.sources import UNDOCUMENTED
from driftwarden.resources.spec import Prop, ResourceType

USER = ResourceType(
    name="AWS::MemoryDB::User",
    properties={"AccessString": Prop(normalize=normalize_access_string, evidence=UNDOCUMENTED)},
)


TYPES = (USER,)
