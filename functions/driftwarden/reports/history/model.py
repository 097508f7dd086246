"""The stored finding history of a stack."""

from datetime import timedelta
from enum import StrEnum
from typing import Final, Literal

from pydantic import Field

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import LenientModel
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.document import ChangeActor, HistoryEntry

FLAPPING_THRESHOLD: Final = 3
"""Number of state transitions within a day at which a finding counts as flapping."""
FLAPPING_WINDOW: Final = timedelta(hours=24)
SCAN_FAILURE_ID: Final = "(scan failure)"
COVERAGE_GAP_ID: Final = "(incomplete scan)"
"""Placeholder logical ids for the findings that track a failed scan and an incomplete scan."""


class FindingState(StrEnum):
    """The lifecycle state of a finding."""

    NEW = "new"
    CHANGED = "changed"
    PERSISTING = "persisting"
    RESOLVED = "resolved"
    REVERTED = "reverted"
    ACCEPTED = "accepted"
    IGNORED = "ignored"
    UNKNOWN = "unknown"


OPEN_STATES: Final = frozenset(
    {FindingState.NEW, FindingState.CHANGED, FindingState.PERSISTING, FindingState.UNKNOWN}
)
CLOSED_STATES: Final = frozenset({FindingState.RESOLVED, FindingState.REVERTED, FindingState.ACCEPTED})


class TrackedFinding(LenientModel):
    """A finding tracked across scans. Timestamps are ISO 8601 in UTC.

    Attributes:
        digest: Hash of the recorded and live values. The values themselves are not stored.
        since: When the finding last opened, changed or closed.
        count: Number of scans that reported it.
        last_alerted: Time of the last alert, or None if there was none.
        transitions: Times of its state transitions in the last day.
        from_snapshot: True if it was detected by comparing with a snapshot.
        delivered: Fingerprint of the last delivered update, by sink name.
    """

    key: str
    logical_id: str
    type: str
    path: str = ""
    level: SeverityLevel
    rule: str = ""
    digest: str
    state: FindingState
    first_seen: str
    last_seen: str
    since: str
    count: int = 1
    last_alerted: str | None = None
    transitions: list[str] = Field(default=[])
    who: ChangeActor | None = None
    from_snapshot: bool = False
    delivered: dict[str, str] = Field(default={})

    @property
    def is_open(self) -> bool:
        return self.state in OPEN_STATES

    @property
    def is_flapping(self) -> bool:
        return len(self.transitions) >= FLAPPING_THRESHOLD

    @property
    def report_entry(self) -> HistoryEntry:
        """The history fields that are included in a scan report."""
        return HistoryEntry(
            logical_id=self.logical_id,
            type=self.type,
            path=self.path,
            state=self.state.value,
            since=self.since,
            first_seen=self.first_seen,
            count=self.count,
            **({"who": self.who} if self.who else {}),
        )


class FindingHistory(LenientModel):
    """The open and recently closed findings of a stack.

    Attributes:
        owner: Owner of the stack as of the last full scan.
        updated_at: End of the last scan, full or partial.
        scanned_at: End of the last full scan.
        deferred_since: When alerts were first deferred for the running deployment.
        days: Highest severity by `YYYY-MM-DD` date.
        failing_sinks: Time of the last delivery failure alert, by sink name.
    """

    schema_version: Literal[2] = 2
    stack: str
    region: str
    account: str = ""
    owner: str = ""
    updated_at: str = ""
    scan_id: str = ""
    scanned_at: str = ""
    state_etag: str = ""
    deferred_since: str | None = None
    findings: list[TrackedFinding] = Field(default=[])
    days: dict[str, str] = Field(default={})
    failing_sinks: dict[str, str] = Field(default={})

    def to_json_bytes(self) -> bytes:
        """Serialize to indented UTF-8 JSON."""
        return dumps(self.model_dump(by_alias=True, mode="json"), indent=True)

    @property
    def open_findings(self) -> list[TrackedFinding]:
        """The open findings, most severe first."""
        return sorted(
            (finding for finding in self.findings if finding.is_open), key=lambda finding: finding.level.rank
        )
