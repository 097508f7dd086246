"""Models of a revert plan, shared by the CLI and the approval gate.

All serialized values are redacted. Private attributes exist only in the process that created the plan.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterable
from enum import StrEnum
from typing import Any, NamedTuple, Self, TypeVar

from pydantic import Field, PrivateAttr, SerializerFunctionWrapHandler, model_serializer

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path, parse_printed_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.truncate import format_excerpt
from driftwarden.core.model import ABSENT, Path, SeverityLevel, SourceKind, StateOrigin
from driftwarden.core.redacted import PrintedPath, Redacted, RedactedPath
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.stacks import StackFieldsMixin
from driftwarden.core.versioned import ExtensibleModel
from driftwarden.remediation.model.digest import compute_digest
from driftwarden.secrets.findings import strip_fingerprints

_NULL: Any = None
"""The default of an omitted value. `model_fields_set` tells it from an explicit null."""


class RefusalKind(StrEnum):
    """Why a resource is not reverted."""

    DELETED = "deleted"
    NOT_COMPARED = "notCompared"
    UPDATE_NOT_SUPPORTED = "updateNotSupported"
    UNRESOLVABLE = "unresolvable"
    REFUSED = "refused"
    LEFT_ALONE = "leftAlone"


class RevertStatus(StrEnum):
    """The status of one resource's revert. All but `started` are final, and ordered from best to worst."""

    STARTED = "started"
    REVERTED = "reverted"
    UNCONFIRMED = "appliedNotConfirmed"
    NOT_CONVERGED = "didNotConverge"
    UPDATE_NOT_SUPPORTED = "updateNotSupported"
    UNRESOLVABLE = "unresolvable"
    CHANGED = "changedSincePlanned"
    FAILED = "failed"

    @property
    def is_applied(self) -> bool:
        """Whether AWS accepted all changes and showed nothing that contradicts them."""
        return self in (RevertStatus.REVERTED, RevertStatus.UNCONFIRMED)


def _dump_change(finding: Finding) -> dict[str, Any]:
    sides = {"from": finding.live, "to": finding.expected}
    present = {name: to_json_value(value) for name, value in sides.items() if value is not ABSENT}
    return {"path": format_path(finding.path), **present}


class DependentChange(ExtensibleModel):
    """A value that must change together with a plan item.

    `to` is omitted if the value is removed. Both sides are omitted if AWS chooses the new value.
    """

    path: PrintedPath
    from_: Redacted = Field(default=_NULL, alias="from")
    to: Redacted = _NULL
    reason: str

    @classmethod
    def from_finding(cls, finding: Finding, reason: str) -> Self:
        """Create a change that goes from the live value to the expected value."""
        return cls.model_validate({**_dump_change(finding), "reason": reason})

    @property
    def description(self) -> str:
        """One line with the change and its reason."""
        given = self.model_fields_set
        before = ""
        if "from_" in given:
            before = f" (now {format_excerpt(self.from_)})"
        if "to" in given:
            return f"also sets {self.path}{before} to {format_excerpt(self.to)}, because {self.reason}"
        if before:
            return f"also removes {self.path}{before}, because {self.reason}"
        return f"also changes {self.path}, because {self.reason}"


class PlanItem(ExtensibleModel):
    """A change or removal that can be selected by its path.

    `severity` and `reason` are those of its finding. `details` are the decisive parts of a value that is too
    long to show in full. `safeguard` says why the item is applied only if its own path is selected.
    `concern` says why a gate request for a stack leaves it out. `dependents` are applied with the item.
    `follow_ups` are the steps, each ending in its command, without which the item does not take effect.
    """

    path: PrintedPath
    severity: SeverityLevel | None = None
    reason: str = ""
    details: tuple[str, ...] = ()
    safeguard: str = ""
    concern: str = ""
    reopens_access: bool = False
    dependents: tuple[DependentChange, ...] = ()
    follow_ups: tuple[str, ...] = ()
    from_: Redacted = Field(default=_NULL, alias="from")
    to: Redacted = _NULL
    _masked_digest: str = PrivateAttr(default="")

    def set_masked_digest(self, digest: str) -> Self:
        """Set `masked_digest` and return this item."""
        self._masked_digest = digest
        return self

    @property
    def masked_digest(self) -> str:
        """Digest of the real values that the item overwrites, if it masks any. Unkeyed, so never store it."""
        return self._masked_digest

    @classmethod
    def from_finding(cls, finding: Finding, **fields: Any) -> Self:
        """Create an item that goes from the live value to the expected value."""
        return cls.model_validate({**_dump_change(finding), **fields})

    @property
    def live(self) -> Any:
        """The live value, or ABSENT."""
        if "from_" not in self.model_fields_set:
            return ABSENT
        return self.from_

    @property
    def recorded(self) -> Any:
        """The value after the revert, or ABSENT."""
        if "to" not in self.model_fields_set:
            return ABSENT
        return self.to

    @property
    def path_segments(self) -> RedactedPath:
        """The redacted path, as its finding has it."""
        return parse_printed_path(self.path)

    @property
    def rank(self) -> int:
        """Sort order; 0 is the most severe."""
        if self.severity:
            return self.severity.rank
        return len(SeverityLevel)

    @property
    def notes(self) -> list[str]:
        """The lines that explain the item's severity."""
        if not self.severity:
            return []
        return [f"[{self.severity.upper()}] {self.reason}", *self.details]

    def is_selected(self, logical_id: str, selector: ResourceSelector | None) -> bool:
        """Return whether a selector applies this item. None selects nothing."""
        if selector is None:
            return False
        if self.safeguard:
            return selector.names(logical_id, self.path_segments)
        return selector.covers(logical_id, self.path_segments)


class PlannedChange(PlanItem):
    """One value before (`from`) and after (`to`) the revert. An omitted side means the value is absent.

    The path is empty if a deleted attachment is put back.
    """


class StateObjectRef(ExtensibleModel):
    """The revision that the plan is based on. A CloudFormation stack has no bucket or key."""

    bucket: str
    key: str
    etag: str
    version_id: str | None

    @classmethod
    def from_origin(cls, origin: StateOrigin) -> Self:
        """Copy the fields that identify the object version."""
        return cls(bucket=origin.bucket, key=origin.key, etag=origin.etag, version_id=origin.version_id)


class _PlanEntry(ExtensibleModel):
    """A resource in a plan, identified as in the state."""

    logical_id: str
    type: str
    physical_id: str

    @property
    @abstractmethod
    def rank(self) -> int:
        """The sort order of the most severe item."""

    def matches(self, before: Self) -> bool:
        """Compare with an entry planned earlier by this process. Null and absent values differ."""
        return self == before and self.to_dict() == before.to_dict()

    @model_serializer(mode="wrap")
    def _strip_fingerprints(self, serialize: SerializerFunctionWrapHandler) -> dict[str, Any]:
        data: dict[str, Any] = strip_fingerprints(serialize(self))
        return data


class PlannedResource(_PlanEntry):
    """A resource to revert.

    `properties` names the top-level properties to write. Three lists name values that stay unchanged:
    `preserved` (tag keys written by AWS services), `left_alone` (undeclared values that may be AWS
    defaults) and `kept` (paths whose expected value is masked or unresolved).
    """

    properties: tuple[str, ...]
    changes: tuple[PlannedChange, ...]
    preserved: tuple[str, ...]
    left_alone: tuple[str, ...]
    kept: tuple[str, ...]
    warnings: tuple[str, ...]
    live_digest: str

    @property
    def rank(self) -> int:
        return get_top_rank(self.changes)

    def matches(self, before: Self) -> bool:
        """Compare without warnings, because some depend on other stacks that may have been deployed since."""
        return super().matches(before.model_copy(update={"warnings": self.warnings}))

    def find_refusal(self, refusals: Iterable[RefusedResource]) -> RefusedResource | None:
        """Return the first of a later plan's refusals that concerns the resource or one of these changes."""
        paths = {change.path for change in self.changes}
        for refusal in refusals:
            if not refusal.changes or any(change.path in paths for change in refusal.changes):
                return refusal
        return None


class RefusedResource(_PlanEntry):
    """A resource that the plan cannot revert or could not compare, with the reason."""

    kind: RefusalKind
    reason: str
    changes: tuple[PlannedChange, ...]
    left_alone: tuple[str, ...]

    @property
    def rank(self) -> int:
        return get_top_rank(self.changes)


class RemovalMethod(NamedTuple):
    """How a value is removed and with what consequences, or why it cannot be."""

    how: str = ""
    cannot: str = ""
    warnings: tuple[str, ...] = ()


class PlannedRemoval(PlanItem):
    """One undeclared value, with the removal method (`how`) or the reason it must stay (`cannot`).

    `to` is given if the earlier or initial value takes its place.
    """

    how: str
    cannot: str
    warnings: tuple[str, ...]


class RemovableResource(_PlanEntry):
    """The undeclared values of one resource. Each is removed only if it is explicitly approved."""

    items: tuple[PlannedRemoval, ...]
    live_digest: str

    def matches(self, before: Self) -> bool:
        """Compare without warnings, because some depend on values that can change at any time."""
        warnings = {item.path: item.warnings for item in self.items}
        items = tuple(item.model_copy(update={"warnings": warnings.get(item.path)}) for item in before.items)
        return super().matches(before.model_copy(update={"items": items}))

    @property
    def rank(self) -> int:
        return get_top_rank(self.items)

    @property
    def removable(self) -> tuple[PlannedRemoval, ...]:
        """The items that can be approved for removal."""
        return tuple(item for item in self.items if not item.cannot)


class PlanRisk(ExtensibleModel):
    """A rated consequence of a planned change or removal, such as a weakened protection."""

    logical_id: str
    path: PrintedPath
    removal: bool
    severity: SeverityLevel
    reason: str


class PlanScope(ExtensibleModel):
    """What a requester selected.

    Attributes:
        paths: The paths of the requested findings by logical id. Empty for the whole stack.
        removals: Whether a request for the whole stack includes its undeclared values.
        construct_path: Limits such a request to the resources in one construct.
    """

    paths: dict[str, tuple[str, ...]] = Field(default={})
    removals: bool = False
    construct_path: str = ""


class PlanContent(ExtensibleModel, StackFieldsMixin):
    """The content that an approval covers. Its SHA-256 is the plan id."""

    account: str
    stack: str
    region: str
    source: SourceKind = SourceKind.CDKD
    state: StateObjectRef
    resources: tuple[PlannedResource, ...]
    refused: tuple[RefusedResource, ...]
    removals: tuple[RemovableResource, ...] = Field(default=())
    risks: tuple[PlanRisk, ...] = Field(default=())
    severity: SeverityLevel | None = None
    """Set by the gate: the highest severity of the risks and of the items."""
    scope: PlanScope | None = None
    """Set by the gate, which applies every change and removal."""
    masked_ids: dict[str, str] = Field(default={})
    """Set by the gate: the ids of the findings whose path has a mask, by `LOGICAL_ID:PATH`."""
    last_ended_at: str = ""
    """Set by the gate: when one of the findings last ended. The same edit made again gets a new plan id."""
    _put_backs: dict[tuple[str, Path], list[tuple[str, Path]]] = PrivateAttr(default_factory=dict)

    def get_finding_id(self, logical_id: str, path: str) -> str:
        """Return the id of the finding that an item undoes."""
        masked_id = self.masked_ids.get(f"{logical_id}:{path}")
        return masked_id or compute_finding_id(self.stack_id, logical_id, path)

    def list_items(self) -> list[tuple[str, PlanItem]]:
        """Return each change and removal with its logical id."""
        items: list[tuple[str, PlanItem]] = [(s.logical_id, i) for s in self.resources for i in s.changes]
        return items + [(entry.logical_id, item) for entry in self.removals for item in entry.items]

    @property
    def put_backs(self) -> dict[tuple[str, Path], list[tuple[str, Path]]]:
        """By removal, the items to restore first, as (logical id, path). Empty in a stored plan."""
        return self._put_backs

    @property
    def removals_first(self) -> bool:
        """Whether to list the removals before the changes, because they have the more severe finding."""
        return get_top_rank(self.removals) < get_top_rank(self.resources)

    @property
    def id(self) -> str:
        """The hex SHA-256 of the serialized plan."""
        return compute_digest(self.to_dict())


_Ranked = TypeVar("_Ranked", bound=PlanItem | _PlanEntry)


def get_top_rank(entries: Iterable[PlanItem | _PlanEntry]) -> int:
    """Return the sort order of the most severe entry, or the last one if there is none."""
    return min((entry.rank for entry in entries), default=len(SeverityLevel))


def sort_by_severity(entries: Iterable[_Ranked]) -> tuple[_Ranked, ...]:
    """Sort by severity, then by path or logical id. The order is part of the plan id."""
    return tuple(sorted(entries, key=_get_sort_key))


def _get_sort_key(entry: PlanItem | _PlanEntry) -> tuple[int, str]:
    if isinstance(entry, PlanItem):
        return entry.rank, entry.path
    return entry.rank, entry.logical_id
