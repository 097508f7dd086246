"""The stored finding history of a stack."""

import re
from dataclasses import dataclass, field, fields, replace
from datetime import timedelta
from enum import StrEnum
from typing import Annotated, Any, ClassVar, Final, Literal, NamedTuple

from pydantic import AfterValidator, Field

from driftwarden.core.evidence import Expectation, Observation
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.finding_status import FindingStatus
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.json_model import Timestamp
from driftwarden.core.model import SeverityLevel, SourceKind, StackId
from driftwarden.core.versioned import ExtensibleModel, VersionedModel
from driftwarden.reports.display import format_suppression
from driftwarden.reports.document import Notice, ScannerInfo
from driftwarden.reports.records import Record, StoredActor, StoredSuppression
from driftwarden.reports.sentence import summarize_path

EVENT_HISTORY_LAG: Final = timedelta(minutes=15)
"""How long CloudTrail event history is given to show a write. It usually takes five minutes (User Guide)."""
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
    DECLARED = "declared"
    OVERWRITTEN = "overwritten"
    REPLACED = "replaced"
    REMOVED = "removed"
    IGNORED = "ignored"
    UNKNOWN = "unknown"


OPEN_STATES: Final = frozenset(
    {FindingState.NEW, FindingState.CHANGED, FindingState.PERSISTING, FindingState.UNKNOWN}
)
SUPPRESSED_STATES: Final = frozenset({FindingState.ACCEPTED, FindingState.IGNORED})
END_REASONS: Final = {
    FindingState.RESOLVED: "the live value matches the expected value again",
    FindingState.REVERTED: "a revert restored the expected value",
    FindingState.ACCEPTED: "a person accepted the live value",
    FindingState.DECLARED: "a template changed and now declares the live value",
    FindingState.OVERWRITTEN: "a deploy overwrote the edit",
    FindingState.REPLACED: "a deploy replaced the resource",
    FindingState.REMOVED: "the resource left the stack",
}

_EventsName = Annotated[str, Field(pattern=r"^\d{4}-\d\d-\d\d/[0-9a-f-]+$")]
_Digest = Annotated[str, Field(pattern=r"^[0-9a-f]*$")]


def _validate_digests(expectation: Expectation) -> Expectation:
    texts = (
        value for item in fields(expectation) if isinstance(value := getattr(expectation, item.name), str)
    )
    if not all(re.fullmatch("[0-9a-f]*", text) for text in texts):
        raise ValueError("a hash is not hexadecimal")
    return expectation


class FindingEnd(NamedTuple):
    """How a scan proved that a finding ended.

    Attributes:
        note: The reason in words, if `END_REASONS` does not have it.
        remains_live: The value may still be live, so the alert about the end keeps its severity.
    """

    state: FindingState
    note: str = ""
    remains_live: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertedStatus:
    """An open finding's status in its last alert.

    Attributes:
        flapping: Whether the alert announced suppression.
        grouping: Why a fleet sent it together with other stacks, such as `cause` or `inventory`; or "".
    """

    level: SeverityLevel
    digest: _Digest
    flapping: bool = False
    grouping: str = ""
    key_fields: ClassVar[tuple[str, ...]] = ()
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class TrackedFinding:
    """A finding tracked across scans. Timestamps are ISO 8601 in UTC.

    Attributes:
        masked_id: See `Finding.masked_id`.
        reason: Why it has its severity. The text contains no value.
        summary: See `summarize_finding`. Empty once it closed, and if 0.3.0 stored it. Use `description`.
        excerpts: Likewise, the `path` of the part that differs, and its `expected` and `live` value as
            shortened, redacted JSON. An absent value is omitted.
        digest: Hash of the redacted live value.
        variant: Hash of the path and that value without the resource's own names, to compare stacks.
        other_accounts: The first ids of other AWS accounts that only the redacted live value names.
        physical_id: The redacted id of its resource.
        end_note: See `FindingEnd`, also for `remains_live`.
        scan_id: The last scan that reported it. With `last_seen`, it locates that scan's report.
        is_initial: The stack's first scan found it with this value.
        since: When the finding last opened, changed or closed.
        ended_before: When it last closed before it opened again, if it did.
        count: Number of scans that reported it.
        last_alerted: Time of the last alert, or None if there was none.
        transitions: Times of its state transitions in the last day.
        edited_after: Start of the last scan that did not show this value, if known.
        is_author_final: Event history had caught up when `who` was last looked up.
        author_corrections: Number of times that `who` was replaced.
        from_snapshot: True if it was detected by comparing with a snapshot.
        is_drift: False for a value that is only listed in reports, because of the `undeclared` setting.
        awaits_deployment: Its first alert can wait for another stack's deployment, which may explain it.
        suppression: For an accepted or ignored finding: by whom, why and until when.
        was_suppressed: It opened because its acceptance or ignore rule ended, not because of an edit.
        release: The release that last rated it, if known.
        alerted: The finding as of its last alert; None if it was never alerted, or its end was alerted.
        unconfirmed_by: Id of a scan or revert whose notification may have made `alerted` outdated.
        delivered: Fingerprint of the last delivered update, by sink name.
    """

    key: str
    logical_id: str
    type: str
    construct_path: str = ""
    physical_id: str = ""
    path: Annotated[str, AfterValidator(lambda text: format_path(parse_path(text)))] = ""
    masked_id: Annotated[str, Field(pattern=r"^[0-9a-f-]{0,64}$")] = ""
    kind: Kind = Kind.MODIFIED
    level: SeverityLevel
    rule: str = ""
    reason: str = ""
    summary: str = ""
    excerpts: dict[str, str] = field(default_factory=dict)
    digest: _Digest
    variant: _Digest = ""
    other_accounts: tuple[str, ...] = ()
    scan_id: str = ""
    is_initial: bool = False
    state: FindingState
    first_seen: Timestamp
    last_seen: Timestamp
    since: Timestamp
    ended_before: Timestamp | Literal[""] = ""
    count: Annotated[int, Field(ge=0, lt=2**53)] = 1
    last_alerted: Timestamp | None = None
    transitions: tuple[Timestamp, ...] = ()
    who: StoredActor | None = None
    edited_after: Timestamp | Literal[""] = ""
    is_author_final: bool = False
    author_corrections: Annotated[int, Field(ge=0, lt=2**53)] = 0
    from_snapshot: bool = False
    is_drift: bool = True
    revertible: bool = True
    awaits_deployment: bool = False
    expectation: Annotated[Expectation, Record(), AfterValidator(_validate_digests)] | None = None
    observation: Annotated[Observation, Record()] | None = None
    end_note: str = ""
    remains_live: bool = False
    suppression: StoredSuppression | None = None
    was_suppressed: bool = False
    release: str = ""
    alerted: Annotated[AlertedStatus, Record()] | None = None
    unconfirmed_by: str = ""
    delivered: dict[str, str] = field(default_factory=dict)
    key_fields: ClassVar[tuple[str, ...]] = ("key",)
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)

    def get_id(self, stack: StackId) -> str:
        """Return the id that names the finding in commands."""
        return self.masked_id or compute_finding_id(stack, self.logical_id, self.path)

    @property
    def description(self) -> str:
        """One sentence about what was found. Without a `summary`, it has the path and the reason."""
        if not self.type:
            return "the scan failed" if self.logical_id == SCAN_FAILURE_ID else "not everything was compared"
        return self.summary or summarize_path(self.type, parse_path(self.path), self.rule, self.reason)

    @property
    def is_open(self) -> bool:
        return self.state in OPEN_STATES

    @property
    def last_ended_at(self) -> str:
        """When it last closed, even if it is open again; "" if it never did."""
        return self.ended_before if self.is_open else self.since

    @property
    def is_confirmed(self) -> bool:
        """Whether it needs proof to end. One that only a running deployment showed can be a step of that."""
        is_provisional = self.observation is not None and self.observation.is_provisional
        return not is_provisional or self.alerted is not None or self.level is SeverityLevel.CRITICAL

    @property
    def fingerprint(self) -> str:
        """Identifies the finding with its live value, as in `Notice.fingerprint`."""
        return f"{self.key} {self.digest}"

    @property
    def is_in_inventory(self) -> bool:
        """Whether its only alert was a fleet's inventory."""
        return self.alerted is not None and self.alerted.grouping == "inventory"

    @property
    def is_flapping(self) -> bool:
        """Whether it changes often enough for suppression, which never applies to critical findings."""
        return len(self.transitions) >= FLAPPING_THRESHOLD and self.level is not SeverityLevel.CRITICAL

    @property
    def end_reason(self) -> str:
        """Why the finding closed, in words; empty if it is open or the `undeclared` setting hides it."""
        if self.state is FindingState.RESOLVED and not self.type:
            return "the scan works again" if self.logical_id == SCAN_FAILURE_ID else "no gap needs action"
        if self.suppression:
            return format_suppression(self.suppression)
        return self.end_note or END_REASONS.get(self.state, "")

    @property
    def status(self) -> FindingStatus:
        """The fields that reports, alerts and sinks show with the finding."""
        return FindingStatus(
            state=self.state.value,
            since=self.since,
            first_seen=self.first_seen,
            count=self.count,
            who=replace(self.who, unknown_fields=None) if self.who else None,
        )


class UnsavedUpdates(ExtensibleModel):
    """What a scan could not save in the history. The scan lease passes it to the next scan.

    Attributes:
        notices: Notices that have not been alerted yet.
        findings: Open findings that subscribers or sinks may have received.
    """

    notices: tuple[Notice, ...] = ()
    findings: tuple[Annotated[TrackedFinding, Record()], ...] = ()


NOTHING_UNSAVED: Final = UnsavedUpdates()


class LastScan(ExtensibleModel):
    """What `status` shows of the last full or failed scan, so that it need not read the report.

    Attributes:
        resources: Number of resources; None if the scan failed.
        checked: Number of those that were fully compared.
        problem: Why the scan failed.
        gaps: The first resources and values that were not compared, of `gap_count`.
        report_key: Key of the report: its HTML page if it has findings, otherwise the JSON.
    """

    exit_status: Literal[0, 1, 2] | None = None
    resources: int | None = None
    checked: int | None = None
    problem: str = ""
    gaps: list[str] = Field(default=[])
    gap_count: int = 0
    report_key: str = ""
    scanner: ScannerInfo | None = None


class FindingHistory(VersionedModel):
    """The open and recently closed findings of a stack.

    Attributes:
        owner: Owner of the stack as of the last full scan.
        suppressed: The findings that an acceptance or ignore rule covers now, most severe first, including
            those that were never open. Each has its `suppression`.
        updated_at: End of the last scan, full or partial.
        scanned_at: End of the last full scan.
        read_at: Start of the last scan that compared a resource, by logical id. The key "" is the default.
        recheck_at: When the listed side effects of a deployment must be checked again, or "".
        deferred_since: When alerts were first deferred for the running deployment.
        rules: Descriptions of the rule file's rules for this stack, by digest; None until first read.
        used_rules: Ids of the rules that matched in the stack (see `rules.py`).
        pending_notices: Notices that have not been alerted yet.
        active_notices: Notices that the last scan reported. They are not alerted again while they last.
        state_uri: Where the stack's state was last read.
        destroyed_at: When a scan first found that state deleted; empty while it exists.
        nested: Names of the nested stacks, each kept until a scan has reported it as destroyed.
        failing_sinks: Time of the last delivery failure alert, by sink name.
        coverage: The declared paths that were and were not compared, by logical id (see `coverage.py`).
        coverage_release: The release that recorded `coverage`.
        settled_reverts: Ids of the unconfirmed reverts that a scan confirmed or reported as ineffective.
        revision: The stack's revision in the last full scan; empty if another one is needed.
        expires_on: The last day of the acceptance or rule that expires next (`YYYY-MM-DD`), or "".
        services: When a scheduled scan last started to read each `eventSource` of the stack's resources
            (see `format_precise_timestamp`); None until a full scan has recorded them.
        quiet_scans: Number of event scans without news since the last scheduled scan.
        logged: What the event log says about each finding, by key (see `outbox.py`).
        pending_events: JSON Lines that the event log may still lack, by `{day}/{name}`.
        event_batches: Number of updates that produced events.
    """

    schema_version: Literal[3] = 3
    stack: str
    region: str
    source: SourceKind = SourceKind.CDKD
    account: str = ""
    owner: str = ""
    updated_at: Timestamp | Literal[""] = ""
    scan_id: str = ""
    scanned_at: Timestamp | Literal[""] = ""
    read_at: dict[str, Timestamp | Literal[""]] = Field(default={})
    recheck_at: Timestamp | Literal[""] = ""
    deferred_since: Timestamp | None = None
    findings: list[Annotated[TrackedFinding, Record()]] = Field(default=[])
    suppressed: list[Annotated[TrackedFinding, Record()]] = Field(default=[])
    state_uri: str = ""
    destroyed_at: Timestamp | Literal[""] = ""
    nested: list[str] = Field(default=[])
    rules: dict[str, str] | None = None
    used_rules: list[str] = Field(default=[])
    pending_notices: list[Notice] = Field(default=[])
    active_notices: list[Notice] = Field(default=[])
    failing_sinks: dict[str, Timestamp] = Field(default={})
    settled_reverts: list[str] = Field(default=[])
    coverage: dict[str, str] = Field(default={})
    coverage_release: str = ""
    revision: str = ""
    expires_on: str = ""
    services: dict[str, str] | None = None
    quiet_scans: Annotated[int, Field(ge=0, lt=2**53)] = 0
    last_scan: LastScan | None = None
    logged: dict[str, str] = Field(default={})
    pending_events: dict[_EventsName, str] = Field(default={})
    event_batches: Annotated[int, Field(ge=0, lt=2**53)] = 0

    @property
    def stack_id(self) -> StackId:
        return StackId(self.account, self.region, self.stack, self.source)

    def get_read_time(self, logical_id: str) -> str:
        """Return the start of the last scan that compared a resource, or "" if that is unknown."""
        return self.read_at.get(logical_id, self.read_at.get("", ""))

    def get_id(self, finding: TrackedFinding) -> str:
        """Return the id that names one of the findings in commands."""
        return finding.get_id(self.stack_id)

    def list_live_findings(self) -> list[TrackedFinding]:
        """List the findings on resources that are open or ignored, or whose resource may return."""
        departed = (FindingState.REMOVED, FindingState.REPLACED)
        findings = {
            finding.key: finding
            for finding in (*self.findings, *self.suppressed, *self.open_findings)
            if finding.is_open
            or finding.state is FindingState.IGNORED
            or (finding.remains_live and finding.state in departed)
        }
        return [finding for finding in findings.values() if finding.type]

    @property
    def open_findings(self) -> list[TrackedFinding]:
        """The open findings, most severe first."""
        return sorted(
            (finding for finding in self.findings if finding.is_open), key=lambda finding: finding.level.rank
        )
