"""Models of a revert plan, shared by the CLI and the approval gate.

All serialized values are redacted. Private attributes exist only in the process that created the plan.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum
from typing import Any, Self

from pydantic import Field, PrivateAttr, SerializerFunctionWrapHandler, model_serializer

from driftwarden.model import ABSENT, Change, Path, StackRef, StateOrigin
from driftwarden.remedy.digest import digest_of, unmarked
from driftwarden.wording.json_model import StoredModel
from driftwarden.wording.paths import dotted
from driftwarden.wording.plain_json import plain


class Refusal(StrEnum):
    """Why a resource is not reverted."""

    DELETED = "deleted"
    NOT_COMPARED = "notCompared"
    UPDATE_NOT_SUPPORTED = "updateNotSupported"
    UNRESOLVABLE = "unresolvable"
    REFUSED = "refused"
    LEFT_ALONE = "leftAlone"


class Status(StrEnum):
    """The status of one resource's revert. Every status except `started` is final."""

    STARTED = "started"
    REVERTED = "reverted"
    NOT_CONVERGED = "didNotConverge"
    UPDATE_NOT_SUPPORTED = "updateNotSupported"
    UNRESOLVABLE = "unresolvable"
    CHANGED = "changedSincePlanned"
    FAILED = "failed"


class ChangeEntry(StoredModel):
    """One value before (`from`) and after (`to`) the revert. An omitted side means the value is absent."""

    path: str
    from_: Any = Field(default=None, alias="from")
    to: Any = None
    _at: Path = PrivateAttr(default=())

    @classmethod
    def of(cls, change: Change) -> Self:
        """Create an entry that goes from the live value to the baseline value."""
        sides = {"from": change.aws, "to": change.state}
        held = {name: plain(value) for name, value in sides.items() if value is not ABSENT}
        made = cls.model_validate({"path": dotted(change.path), **held})
        made._at = change.path
        return made

    @property
    def at(self) -> Path:
        """The structured path. Empty in a plan loaded from storage."""
        return self._at

    @property
    def live(self) -> Any:
        """The live value, or ABSENT."""
        return self.from_ if "from_" in self.model_fields_set else ABSENT

    @property
    def recorded(self) -> Any:
        """The value after the revert, or ABSENT."""
        return self.to if "to" in self.model_fields_set else ABSENT


class StateObject(StoredModel):
    """The S3 state object that the plan is based on."""

    bucket: str
    key: str
    etag: str
    version_id: str | None

    @classmethod
    def of(cls, origin: StateOrigin) -> Self:
        """Copy the fields that identify the object version."""
        return cls(bucket=origin.bucket, key=origin.key, etag=origin.etag, version_id=origin.version_id)


class _Planned(StoredModel):
    """A resource in a plan, identified as in the state."""

    logical_id: str
    type: str
    physical_id: str

    def is_still(self, before: Self) -> bool:
        """Compare with an entry planned earlier by this process. Null and absent values differ."""
        return self == before and self.plain() == before.plain()

    @model_serializer(mode="wrap")
    def _without_marks(self, serialize: SerializerFunctionWrapHandler) -> dict[str, Any]:
        found: dict[str, Any] = unmarked(serialize(self))
        return found


class PlannedResource(_Planned):
    """A resource to revert.

    `properties` names the top-level properties to write. Three lists name values that stay unchanged:
    `preserved` (tag keys written by AWS services), `left_alone` (live-only values, if there is no observed
    baseline) and `kept` (paths with an unknown baseline value).
    """

    properties: tuple[str, ...]
    changes: tuple[ChangeEntry, ...]
    preserved: tuple[str, ...]
    left_alone: tuple[str, ...]
    kept: tuple[str, ...]
    warnings: tuple[str, ...]
    live_digest: str

    def is_still(self, before: Self) -> bool:
        """Compare without warnings, because some depend on other stacks that execution does not load."""
        return super().is_still(before.model_copy(update={"warnings": self.warnings}))


class RefusedResource(_Planned):
    """A resource that has drifted, or may have, and is not reverted."""

    kind: Refusal
    reason: str
    changes: tuple[ChangeEntry, ...]
    left_alone: tuple[str, ...]


class PlannedRemoval(StoredModel):
    """One undeclared value, with the removal method (`how`) or the reason it must stay (`cannot`)."""

    path: str
    from_: Any = Field(default=None, alias="from")
    how: str
    cannot: str
    warnings: tuple[str, ...]
    _at: Path = PrivateAttr(default=())

    @classmethod
    def of(cls, shown: Change, at: Path, *, how: str, cannot: str, warnings: tuple[str, ...]) -> Self:
        """Create an entry from a redacted change. `path_segments` is unredacted and never serialized."""
        made = cls.model_validate(
            {
                "path": dotted(shown.path),
                "from": plain(shown.aws),
                "how": how,
                "cannot": cannot,
                "warnings": warnings,
            }
        )
        made._at = at
        return made

    @property
    def at(self) -> Path:
        """The unredacted structured path. Empty in a plan loaded from storage."""
        return self._at


class RemovableResource(_Planned):
    """The undeclared values of one resource. Each is removed only if it is explicitly approved."""

    items: tuple[PlannedRemoval, ...]
    live_digest: str

    @property
    def removable(self) -> tuple[PlannedRemoval, ...]:
        """The items that can be approved for removal."""
        return tuple(item for item in self.items if not item.cannot)


class PlanContent(StoredModel):
    """The content that an approval covers. Its SHA-256 is the plan id."""

    account: str
    stack: str
    region: str
    state: StateObject
    resources: tuple[PlannedResource, ...]
    refused: tuple[RefusedResource, ...]
    removals: tuple[RemovableResource, ...] = Field(default=())
    _order: tuple[str, ...] = PrivateAttr(default=())

    def in_order(self, names: Iterable[str]) -> Self:
        """Set the execution order of the logical ids and return this plan."""
        self._order = tuple(names)
        return self

    @property
    def order(self) -> tuple[str, ...]:
        """Logical ids, dependencies first. Empty in a plan loaded from storage."""
        return self._order

    @property
    def ref(self) -> StackRef:
        """The stack's name and region."""
        return StackRef(self.stack, self.region)

    @property
    def removable(self) -> int:
        """The number of undeclared values that can be removed."""
        return sum(len(removal.removable) for removal in self.removals)

    @property
    def id(self) -> str:
        """The hex SHA-256 of the serialized plan."""
        return digest_of(self.plain())
