"""A finding as it is tracked across scans."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field, fields, replace
from datetime import timedelta
from enum import StrEnum
from typing import Annotated, Any, ClassVar, Final, Literal, NamedTuple

from pydantic import AfterValidator, Field

from driftwarden.core.evidence import Expectation, Observation
from driftwarden.core.finding_ids import compute_finding_id, compute_finding_key
from driftwarden.core.finding_status import FindingStatus
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path, parse_path, parse_printed_path
from driftwarden.core.json_model import Timestamp
from driftwarden.core.model import Severity, SeverityLevel, StackId
from driftwarden.core.redacted import PrintedPath
from driftwarden.findings.edits import Author, Edit
from driftwarden.reports.display import format_suppression
from driftwarden.reports.records import Record, StoredActor, StoredSuppression
from driftwarden.reports.sentence import summarize_path

EVENT_HISTORY_LAG: Final = timedelta(minutes=15)
"""How long CloudTrail event history is given to show a write. It usually takes five minutes (User Guide)."""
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
class ConfirmedValue:
    """A value that a finding had, with its rating (see `TrackedFinding`) and when a scan confirmed it."""

    revision: int
    level: SeverityLevel
    digest: _Digest
    rule: str = ""
    reason: str = ""
    seen_at: Timestamp
    key_fields: ClassVar[tuple[str, ...]] = ("level",)
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Revisions:
    """The confirmed changes of a finding (see `revisions.py`).

    Attributes:
        id: Names the finding in `SentRecord`. It stays when the finding gets another key.
        number: Increases when the finding opens, changes its value, becomes more severe or ends.
        values: The last confirmed value, after the earlier ones that were more severe than all later ones.
        edits: The last revisions in which someone set or undid a value, oldest first.
        pending_since: When a scan first saw a change that a running deployment may explain.
        is_end_unchecked: The last scan could not confirm that the closed finding is still absent.
    """

    id: str = ""
    number: Annotated[int, Field(ge=0, lt=2**53)] = 0
    values: tuple[Annotated[ConfirmedValue, Record()], ...] = ()
    edits: tuple[Annotated[Edit, Record()], ...] = ()
    pending_since: Timestamp | Literal[""] = ""
    is_end_unchecked: bool = False
    key_fields: ClassVar[tuple[str, ...]] = ("id",)
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)

    @property
    def current(self) -> ConfirmedValue | None:
        """The last confirmed value, unless its end was confirmed too."""
        if self.values and self.values[-1].revision == self.number:
            return self.values[-1]
        return None

    def find_edit(self, revision: int) -> Edit | None:
        """Return the edit of a revision, unless it is old or has another cause, such as a deploy."""
        return next((edit for edit in self.edits if edit.revision == revision), None)


@dataclass(frozen=True, slots=True, kw_only=True)
class TrackedFinding:
    """A finding tracked across scans. Timestamps are ISO 8601 in UTC.

    Attributes:
        masked_id: See `Finding.masked_id`.
        reason: Why it has its severity. The text contains no value.
        summary: See `summarize_finding`. Empty once it closed. Use `description`.
        excerpts: Likewise, the `path` of the part that differs, and its `expected` and `live` value as
            shortened, redacted JSON. An absent value is omitted.
        digest: Identifies the live value (see `identify_value`).
        variant: Hash of the path and that value without the resource's own names, to compare stacks.
        other_accounts: The first ids of other AWS accounts that only the redacted live value names.
        gaps: For an incomplete scan, a digest of each gap (see `gaps.py`).
        physical_id: The redacted id of its resource.
        end_note: See `FindingEnd`, also for `remains_live`.
        scan_id: The last scan that reported it. With `last_seen`, it locates that scan's report.
        is_initial: The stack's first scan found it with this value.
        since: When the finding last opened, changed or closed.
        ended_before: When it last closed before it opened again, if it did.
        count: Number of scans that reported it.
        author: Whether a role is confirmed as the author of its value. Alerts and rules depend on this.
        who: The write that most likely caused it, for display.
        edited_after: Start of the last scan that did not show this value, if known.
        is_author_final: Event history had caught up when `who` was last looked up.
        author_corrections: Number of times that `who` was replaced.
        from_snapshot: True if it was detected by comparing with a snapshot.
        is_drift: False for a value that is only listed in reports, because of the `undeclared` setting.
        awaits_deployment: Its first alert can wait for another stack's deployment, which may explain it.
        suppression: For an accepted or ignored finding: by whom, why and until when.
        was_suppressed: It opened because its acceptance or ignore rule ended, not because of an edit.
        release: The release that last rated it, if known.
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
    gaps: tuple[_Digest, ...] = ()
    scan_id: str = ""
    is_initial: bool = False
    state: FindingState
    first_seen: Timestamp
    last_seen: Timestamp
    since: Timestamp
    ended_before: Timestamp | Literal[""] = ""
    count: Annotated[int, Field(ge=0, lt=2**53)] = 1
    author: Annotated[Author, Record()] | None = None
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
    revisions: Annotated[Revisions, Record()] = Revisions()
    key_fields: ClassVar[tuple[str, ...]] = ("key",)
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)

    def get_id(self, stack: StackId) -> str:
        """Return the id that names the finding in commands."""
        return self.masked_id or compute_finding_id(stack, self.logical_id, self.path)

    def to_finding(self, stack: StackId) -> Finding:
        """Return the finding as a report would list it, but without its values."""
        return Finding(
            id=self.get_id(stack),
            logical_id=self.logical_id,
            resource_type=self.type,
            path=parse_printed_path(PrintedPath(self.path)),
            kind=self.kind,
            severity=Severity(level=self.level, reason=self.reason, rule=self.rule),
            revertible=self.revertible,
            status=self.status,
        )

    @property
    def description(self) -> str:
        """One sentence about what was found. Without a `summary`, it has the path and the reason."""
        if not self.type:
            if self.logical_id == SCAN_FAILURE_ID:
                return "the scan failed"
            return "not everything was compared"
        return self.summary or summarize_path(self.type, parse_path(self.path), self.rule, self.reason)

    @property
    def is_open(self) -> bool:
        return self.state in OPEN_STATES

    @property
    def last_ended_at(self) -> str:
        """When it last closed, even if it is open again; "" if it never did."""
        if self.is_open:
            return self.ended_before
        return self.since

    @property
    def is_confirmed(self) -> bool:
        """Whether it needs proof to end. One that only a running deployment showed can be a step of that."""
        is_provisional = self.observation is not None and self.observation.is_provisional
        return not is_provisional or bool(self.revisions.current) or self.level is SeverityLevel.CRITICAL

    @property
    def fingerprint(self) -> str:
        """Identifies the finding with its live value, as in `Notice.fingerprint`."""
        return f"{self.key} {self.digest}"

    @property
    def end_reason(self) -> str:
        """Why the finding closed, in words; empty if it is open or the `undeclared` setting hides it."""
        if self.state is FindingState.RESOLVED and not self.type:
            if self.logical_id == SCAN_FAILURE_ID:
                return "the scan works again"
            return "no gap needs action"
        if self.suppression:
            return format_suppression(self.suppression)
        return self.end_note or END_REASONS.get(self.state, "")

    @property
    def tool_role(self) -> str:
        """The role to offer for `ignore --by`: the confirmed author, or the only possible one, or ""."""
        if self.author is None or self.level is SeverityLevel.CRITICAL:
            return ""
        return self.author.role

    @property
    def author_description(self) -> str:
        """Who wrote the value, with any doubt."""
        if self.author and (self.author.confirmed_role or not self.who):
            return self.author.description
        if self.who:
            return self.who.description
        return "unknown"

    @property
    def status(self) -> FindingStatus:
        """The fields that reports, alerts and sinks show with the finding."""
        return FindingStatus(
            state=self.state.value,
            since=self.since,
            first_seen=self.first_seen,
            count=self.count,
            who=replace(self.who, unknown_fields=None) if self.who else None,
            tool_role=self.tool_role,
        )


def has_valid_keys(stack: StackId, findings: Iterable[TrackedFinding]) -> bool:
    """Check stored findings. One with a corrupt id would never be reported again, and would look resolved."""
    return all(f.key == compute_finding_key(stack, f.logical_id, f.path) for f in findings)
