"""Models of the scan report stored in S3.

Run this module to regenerate `report.schema.json` from the models.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Final, Literal

from pydantic import Field

from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import StateNotFound
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import JsonModel, Timestamp
from driftwarden.core.model import (
    NotComparedCause,
    SeverityLevel,
    StackId,
)

SCHEMA_VERSION: Final = 2


class ChangeEntry(JsonModel):
    """A changed property. `stateValue` or `awsValue` is omitted if the property is absent on that side."""

    path: str
    state_value: Any = None
    aws_value: Any = None


class IgnoredChangeEntry(ChangeEntry):
    """A change suppressed by an ignore rule."""

    reason: str


class ResourceEntry(JsonModel):
    """A resource's logical id and type."""

    logical_id: str
    type: str


class IdentifierEntry(ResourceEntry):
    """A resource's physical id and console link. An id built from a secret is masked and has no link."""

    physical_id: str
    console_url: str = ""


class CleanEntry(ResourceEntry):
    """A resource whose compared properties all match the baseline."""

    references_unresolved: bool


class DriftedEntry(CleanEntry):
    """A resource that differs from its recorded state."""

    changes: list[ChangeEntry]


class NotComparedEntry(CleanEntry):
    """A resource that was not fully compared."""

    cause: NotComparedCause


class MaskedEntry(ResourceEntry):
    """Property paths that cannot be compared because their recorded values are masked (NoEcho)."""

    paths: list[str]


class UndeclaredEntry(ResourceEntry):
    """Properties that the template does not declare, that were empty at deployment and are now set."""

    changes: list[ChangeEntry]


class MismatchChangeEntry(ChangeEntry):
    """A template mismatch. `seenAsDrift` is true if a scan reported it before a deploy captured it."""

    seen_as_drift: bool


class MismatchEntry(ResourceEntry):
    """Values that equal cdkd's capture but not the template. A strict scan also lists them in `drifted`."""

    changes: list[MismatchChangeEntry]


class SeverityEntry(ResourceEntry):
    """The severity of a change, or of a deletion if `path` is omitted, with its rule and controls.

    An uncompared resource has `potentialSeverity`, the highest that its drift could have, and no `level`.
    """

    path: str | None = None
    level: SeverityLevel | None = None
    reason: str = ""
    rule: str = ""
    controls: list[str] = Field(default=[])
    potential_severity: SeverityLevel | None = None


class UnreturnedEntry(JsonModel):
    """A declared property that AWS does not return, with the reason."""

    path: str
    reason: str


class PartlyComparedEntry(ResourceEntry):
    """A resource with declared properties that AWS does not return."""

    paths: list[UnreturnedEntry]


class SnapshotPath(JsonModel):
    """The path of an unrecorded property and the time of its snapshot."""

    path: str
    since: str
    revertible: bool = False


class SnapshotChangeEntry(ResourceEntry):
    """The changes to a resource that were detected by comparing with a snapshot."""

    paths: list[SnapshotPath]


class IgnoredEntry(ResourceEntry):
    """The changes to a resource that ignore rules suppress."""

    changes: list[IgnoredChangeEntry]


class StackObject(JsonModel):
    """The results for one stack, in the groups of `driftwarden drift --json`.

    `account` is set only in multi-account scans.
    """

    stack: str
    region: str
    account: str = ""
    drifted: list[DriftedEntry]
    deleted: list[ResourceEntry]
    clean: list[CleanEntry]
    not_supported: list[ResourceEntry]
    skipped: list[ResourceEntry]
    not_compared: list[NotComparedEntry]
    masked: list[MaskedEntry] = Field(default=[])
    partly_compared: list[PartlyComparedEntry] = Field(default=[])
    template_mismatches: list[MismatchEntry] = Field(default=[])
    appeared: list[UndeclaredEntry] = Field(default=[])
    changed_since_snapshot: list[SnapshotChangeEntry] = Field(default=[])
    ignored: list[IgnoredEntry] = Field(default=[])
    resources: list[IdentifierEntry] = Field(default=[])
    severities: list[SeverityEntry] = Field(default=[])
    warnings: list[str] = Field(default=[])


class ToolInfo(JsonModel):
    """The name and version of the tool that generated the report."""

    name: Literal["driftwarden"]
    version: str


class ScannerInfo(JsonModel):
    """The deployment and settings of the scanner, from which the suggested CLI commands are built.

    `target` is the stack name for `driftwarden scan`. It is empty for the scanner of a fleet.
    """

    deployment: str = DEFAULT_DEPLOYMENT
    account: str = ""
    region: str = ""
    target: str = ""
    has_gate: bool = False
    ignores_undeclared: bool = False


class StateObject(JsonModel):
    """The S3 state object used as the baseline."""

    bucket: str
    key: str
    etag: str
    version_id: str | None
    last_modified: str | None


class ScanSummary(JsonModel):
    """Resource counts by outcome. `checked` counts fully compared and deleted resources."""

    resources: int
    checked: int
    drifted: int
    deleted: int
    not_compared: int
    not_supported: int
    skipped: int
    masked: int


class ScanFailure(JsonModel):
    """The exception that stopped a scan, with a redacted message."""

    error_class: str = Field(alias="class")
    message: str


class NotComparedReason(JsonModel):
    """A redacted explanation of why a resource was not fully compared."""

    logical_id: str
    reason: str


class ChangeActor(JsonModel):
    """The principal and CloudTrail event that most likely caused a change."""

    person: str
    role: str = ""
    tool: str
    event: str
    time: str
    certainty: Literal["exact", "operation", "resource only"]
    url: str

    @property
    def description(self) -> str:
        """A one-line summary such as `alice (role Admin): PutRolePolicy at ..., console [exact]`."""
        role = f" (role {self.role})" if self.role else ""
        return f"{self.person}{role}: {self.event} at {self.time}, {self.tool} [{self.certainty}]"


class HistoryEntry(ResourceEntry):
    """A finding's lifecycle state, timestamps and the number of scans that reported it."""

    path: str = ""
    state: str
    since: str
    first_seen: str
    count: int
    who: ChangeActor | None = None


class Notice(JsonModel):
    """A condition other than drift that is alerted once. `message` is redacted and identifies the notice."""

    kind: Literal["corruptObject", "rulesChanged", "findingHidden", "historyNotSaved"]
    message: str
    severity: SeverityLevel = SeverityLevel.HIGH
    logical_id: str = ""


class ScanReport(JsonModel):
    """The report of one scan of a stack. A failed scan has `error` instead of `report`.

    `scannedResources` lists the logical ids in the scope of a partial scan, and is empty for a full scan.
    `uncomparedPaths` lists, by logical id, the child collections that could not be listed.
    `destroyed` marks the last, empty report of a nested or fleet stack whose state was deleted.
    """

    schema_version: Literal[2]
    scan_id: str
    tool: ToolInfo
    account: str
    stack: str
    region: str
    started_at: Timestamp
    finished_at: Timestamp
    exit_status: Literal[0, 1, 2]
    state: StateObject | None = None
    scanner: ScannerInfo | None = None
    summary: ScanSummary
    report: StackObject | None = None
    reasons: list[NotComparedReason] = Field(default=[])
    error: ScanFailure | None = None
    during_deployment: str = ""
    destroyed: bool = False
    snapshot_reset: bool = False
    snapshot_id: str = ""
    uncompared_paths: dict[str, list[str]] = Field(default={})
    notices: list[Notice] = Field(default=[])
    scanned_resources: list[str] = Field(default=[])
    finding_history: list[HistoryEntry] = Field(default=[])

    def to_json_bytes(self) -> bytes:
        """Serialize to indented UTF-8 JSON, omitting unset fields."""
        return dumps(self.model_dump(by_alias=True, exclude_unset=True), indent=True)

    @property
    def level(self) -> SeverityLevel | None:
        """The highest severity, or None if there are no findings or the scan failed."""
        return next((level for level, number in self.levels.items() if number), None)

    @property
    def levels(self) -> dict[SeverityLevel, int]:
        """Finding counts by severity, most severe first."""
        entries = self.report.severities if self.report else []
        counts = Counter(entry.level for entry in entries)
        return {level: counts[level] for level in SeverityLevel}

    @property
    def stack_id(self) -> StackId:
        """The account, region and name of the scanned stack."""
        return StackId(account=self.account, region=self.region, name=self.stack)

    @property
    def is_partial(self) -> bool:
        """Whether the scan was limited to selected resources."""
        return bool(self.scanned_resources)

    @property
    def is_state_missing(self) -> bool:
        """Whether the scan failed because the stack has no state file."""
        return self.error is not None and self.error.error_class == StateNotFound.__name__

    def add_notices(self, notices: Iterable[Notice]) -> "ScanReport":
        """Return the report with the notices appended, without duplicates."""
        combined = list(dict.fromkeys((*self.notices, *notices)))
        return self.model_copy(update={"notices": combined}) if combined else self

    def covers(self, logical_id: str) -> bool:
        """Return whether a resource is in the scope of the scan."""
        return not self.scanned_resources or logical_id in self.scanned_resources


@dataclass(frozen=True, slots=True, kw_only=True)
class ScanMetadata:
    """The id, account, start time (UTC) and scope of a scan.

    `scanned_resources` lists the logical ids of a partial scan, and is empty for a full scan.
    """

    scan_id: str
    account: str
    started: datetime
    scanned_resources: tuple[str, ...] = ()
    scanner: ScannerInfo | None = None


def render_schema() -> str:
    """Return the contents of `report.schema.json`."""
    return dumps(ScanReport.model_json_schema(by_alias=True), indent=True).decode() + "\n"


if __name__ == "__main__":
    Path(__file__).with_name("report.schema.json").write_text(render_schema(), encoding="utf-8")
