"""The fleet report: status per stack, unreadable sources, and unwatched stacks, buckets and accounts.

It is built from stored scan results. `make schemas` generates `fleet.schema.json`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import lru_cache
from itertools import pairwise
from typing import Annotated, Any, ClassVar, Final, Literal, Self

from pydantic import Field
from pydantic_core import from_json

from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import SeverityLevel, SourceKind, StackId
from driftwarden.core.rules.exclusions import Exclusion
from driftwarden.core.stacks import StackFieldsMixin
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.findings.history import FindingHistory, LastScan
from driftwarden.findings.model import SCAN_FAILURE_ID, FindingState, TrackedFinding
from driftwarden.notifications.updates import list_updates
from driftwarden.reports.display import format_suppression
from driftwarden.reports.document import ScannerInfo, ToolInfo
from driftwarden.reports.records import Record
from driftwarden.reports.storage.keys import build_html_key, build_report_key
from driftwarden.version import __version__

_STACK_LIST: Final = re.compile(rb'\n  "stacks": (\[\n.*?\n  \])', re.DOTALL)
_ROW_SEPARATOR: Final = re.compile(rb",\n    \{")
"""A JSON string has no line break, so the indentation shows where a row starts, also in 0.4.0's layout."""
_create_shared_dict: Final = lru_cache(maxsize=1024)(dict[str, str])


@dataclass(frozen=True, slots=True, kw_only=True)
class FindingRow:
    """An open or suppressed finding.

    Attributes:
        summary: One sentence about what was found.
        reason: Why it has its severity.
        excerpts: The `path` of the part that differs, and its `expected` and `live` value as shortened,
            redacted JSON. An absent value is omitted. Empty for a deletion, and if none was stored.
        variant: Equal for findings with the same path and live value, apart from their own names.
        report_key: Key of the page of the last scan that reported it, unless that is the stack's `reportKey`.
        state: Its lifecycle state. `unknown` means that the last scan could not check it.
        author: Who made the edit, according to CloudTrail, with any doubt: `possibly ann or bob`.
        request: The open revert request. Only `driftwarden status` sets it.
        suppression: Who accepted it or which rule ignores it, why, and until when.
    """

    id: str
    severity: SeverityLevel
    state: FindingState
    logical_id: str
    path: str = ""
    type: str = ""
    construct_path: str = ""
    rule: str = ""
    summary: str = ""
    reason: str = ""
    excerpts: dict[str, str] = field(default_factory=dict)
    variant: str = ""
    report_key: str = ""
    first_seen: str
    author: str = ""
    revertible: bool = True
    request: str = ""
    suppression: str = ""
    key_fields: ClassVar[tuple[str, ...]] = ("id",)
    unknown_fields: dict[str, Any] | None = field(default=None, compare=False)

    def __post_init__(self) -> None:
        # One cause, such as a tag, gives thousands of findings the same excerpts.
        object.__setattr__(self, "excerpts", _create_shared_dict(tuple(self.excerpts.items())))

    @property
    def status(self) -> str:
        """`open`, `accepted` or `ignored`; `unchecked` if it is open and the last scan could not check it."""
        return (
            self.state if self.suppression else "unchecked" if self.state is FindingState.UNKNOWN else "open"
        )

    @property
    def location(self) -> str:
        """The resource, by construct path if it has one, and the property."""
        return f"{self.construct_path or self.logical_id}:{self.path}".removesuffix(":")


class StackRow(ExtensibleModel, StackFieldsMixin):
    """The status of one stack. Times are ISO 8601 in UTC, or empty if unknown.

    Attributes:
        levels: Number of open findings per severity, including resources that were not compared.
        exit_status: Exit code of the last scan; null if its report is no longer stored.
        resources: Number of resources in the last scan.
        checked: Number of those that were fully compared.
        updated_at: End of the last scan, full or partial.
        problem: Why the last scan failed, or why its result is missing or outdated.
        findings: The open findings, most severe first.
        suppressed: The accepted and ignored findings.
        gaps: The first resources and values that were not compared, of `gapCount`.
        has_gate: Whether the approval gate of the stack's `deployment` reverts it.
        interval_minutes: The longest scheduled time between two full scans; 0 if unknown.
        report_key: Key of the latest report: its HTML page if it has findings, otherwise the JSON.
        destroyed_at: When a scan found the state deleted; the time of the last scan if none did.
        is_excluded: Whether an exclusion has stopped its scans. Only `driftwarden status` sets it.
        alert_due: Whether updates are waiting to be alerted.
        alerted_at: The oldest alert of what is open, by its severity, or under `weekly` at any severity.
        is_logged: Whether the event log has all of the stack's events.
        used_rules: Ids of the rules that matched in the stack.
        etags: Identifies the stored objects that the row was built from; empty if it must not be reused.
    """

    key_fields = ("account", "region", "stack", "source")

    account: str
    region: str
    stack: str
    source: SourceKind = SourceKind.CDKD
    owner: str = ""
    level: SeverityLevel | None = None
    levels: dict[SeverityLevel, int] = Field(default={})
    exit_status: Literal[0, 1, 2] | None = None
    resources: int | None = None
    checked: int | None = None
    scanned_at: str = ""
    updated_at: str = ""
    oldest_finding: str = ""
    problem: str = ""
    report_key: str = ""
    destroyed_at: str = ""
    findings: list[Annotated[FindingRow, Record()]] = Field(default=[])
    suppressed: list[Annotated[FindingRow, Record()]] = Field(default=[])
    gaps: list[str] = Field(default=[])
    gap_count: int = 0
    deployment: str = DEFAULT_DEPLOYMENT
    has_gate: bool = False
    interval_minutes: int = 0
    state_uri: str = ""
    is_excluded: bool = False
    alert_due: bool = False
    alerted_at: dict[str, str] = Field(default={})
    is_logged: bool = False
    used_rules: list[str] = Field(default=[])
    etags: str = ""

    def list_gaps(self) -> list[str]:
        """Return the stored gaps, and a line that counts the others."""
        more = self.gap_count - len(self.gaps)
        return [*self.gaps, *([f"and {more:,} more in the stack's report"] if more else [])]


class UnreadableSource(ExtensibleModel):
    """An account or bucket that could not be listed, so its stacks are unknown."""

    key_fields = ("source",)

    source: str
    reason: str


class UnwatchedItem(ExtensibleModel):
    """A stack, state bucket or account that no scan covers."""

    key_fields = ("kind", "account", "name", "region", "source")

    kind: Literal["stack", "bucket", "account"]
    account: str
    name: str
    region: str = ""
    source: SourceKind = SourceKind.CDKD


class FleetTotals(ExtensibleModel):
    """Totals over all stacks.

    `by_level` counts each stack once, at its highest severity, or as `good` if it has no findings. `unowned`
    counts the stacks without an owner.
    """

    stacks: int
    by_level: dict[str, int]
    not_scanned: int
    unowned: int
    resources: int
    checked: int
    oldest_finding: str
    oldest_scan: str


class FleetReport(VersionedModel):
    """The status of all stacks in a fleet, most severe first.

    `destroyed` lists the stacks destroyed in the last 30 days; they are not in `stacks` or `totals`.
    `unwatchedScope` says where unwatched stacks were looked for; it is empty if they were not.
    `exclusions` are those that the last run applied. Only `status` lists their stacks' open findings.
    `warnings` name the regions whose event history the last run could not read completely.
    """

    schema_version: Literal[2]
    tool: ToolInfo
    generated_at: str
    totals: FleetTotals
    stacks: list[StackRow]
    unreadable: list[UnreadableSource]
    unwatched: list[UnwatchedItem]
    unwatched_scope: str = ""
    destroyed: list[StackRow] = Field(default=[])
    exclusions: list[Exclusion] = Field(default=[])
    warnings: list[str] = Field(default=[])

    def list_findings(self, *, suppressed: bool = False) -> list[tuple[StackRow, FindingRow]]:
        """Return the open findings, or else the suppressed ones, by severity and then oldest first."""
        pairs = ((row, f) for row in self.stacks for f in (row.suppressed if suppressed else row.findings))
        return sorted(pairs, key=lambda pair: (pair[1].severity.rank, pair[1].first_seen))

    @classmethod
    def parse(cls, body: bytes) -> Self:
        """Parse one stack at a time. The JSON values of a whole report take several times its size."""
        if not (match := _STACK_LIST.search(body)):
            return super().parse(body)
        start, end = match.start(1), match.end(1) - 1
        report = super().parse(body[: start + 1] + body[end:])
        commas = (separator.start() for separator in _ROW_SEPARATOR.finditer(body, start, end))
        bounds = pairwise((start, *commas, end))
        try:
            # Unlike `model_validate_json`, `from_json` lets the findings share equal strings.
            rows = [StackRow.model_validate(from_json(body[a + 1 : b])) for a, b in bounds]
        except ValueError:
            raise InvalidObjectError(body) from None
        return report.model_copy(update={"stacks": rows})

    def _dump(self, **selection: Any) -> dict[str, Any]:
        return self.model_dump(by_alias=True, exclude_defaults=True, **selection)


DESTROYED_RETENTION: Final = timedelta(days=30)
"""How long a stack stays in reports after it was destroyed, or left the configuration."""
GOOD: Final = "good"
LEVELS: Final = (*(level.value for level in SeverityLevel), GOOD)


def build_row(history: FindingHistory) -> StackRow:
    """Build a stack's row from its finding history."""
    findings, last = history.open_findings, history.last_scan or LastScan()
    counts, scanner = Counter(finding.level for finding in findings), last.scanner or ScannerInfo()
    has_failed = any(finding.logical_id == SCAN_FAILURE_ID for finding in findings)
    updates = list_updates(history, history.updated_at)
    return StackRow(
        account=history.account,
        region=to_json_value(history.region),
        stack=to_json_value(history.stack),
        source=history.source,
        owner=to_json_value(history.owner),
        level=next((level for level in SeverityLevel if counts[level]), None),
        levels={level: counts[level] for level in SeverityLevel if counts[level]},
        exit_status=last.exit_status,
        resources=last.resources,
        checked=last.checked,
        scanned_at=history.scanned_at,
        updated_at=history.updated_at,
        oldest_finding=min((finding.timeline.first_seen for finding in findings), default=""),
        problem=last.problem or ("The last scan failed." if has_failed else ""),
        report_key=last.report_key,
        destroyed_at=history.destroyed_at,
        findings=[_build_finding_row(history, f) for f in findings if f.logical_id != SCAN_FAILURE_ID],
        suppressed=[_build_finding_row(history, finding) for finding in history.suppressed],
        gaps=last.gaps,
        gap_count=last.gap_count,
        deployment=scanner.deployment,
        has_gate=scanner.has_gate,
        interval_minutes=scanner.interval_minutes,
        state_uri=history.state_uri,
        alert_due=bool(history.sent.incidents) or any(update.is_due for update in updates),
        alerted_at=dict(sorted(((u.period, u.status.at) for u in updates if u.period), reverse=True)),
        used_rules=history.used_rules,
        is_logged="logged" in history.model_fields_set and not history.pending_events,
    )


def _build_finding_row(history: FindingHistory, finding: TrackedFinding) -> FindingRow:
    page = finding.timeline.scan_id and build_html_key(
        build_report_key(history.stack_id, finding.timeline.last_seen, finding.timeline.scan_id)
    )
    return FindingRow(
        id=history.get_id(finding),
        severity=finding.level,
        state=finding.state,
        logical_id=finding.logical_id,
        path=finding.path,
        type=finding.type,
        construct_path=finding.resource.construct_path,
        rule=finding.assessment.rule,
        summary=finding.description,
        reason=finding.assessment.reason,
        excerpts=finding.value.excerpts,
        variant=finding.type and (finding.value.variant or finding.digest),
        report_key="" if history.last_scan and page == history.last_scan.report_key else page,
        first_seen=finding.timeline.first_seen,
        author=finding.attribution.who.summary if finding.attribution.who else "",
        revertible=finding.assessment.revertible and bool(finding.type),
        suppression=format_suppression(finding.suppression) if finding.suppression else "",
    )


def build_unscanned_row(stack: StackId, problem: str) -> StackRow:
    """Build the row of a stack that has no scan result. `problem` must already be redacted."""
    region, name = to_json_value(stack.region), to_json_value(stack.name)
    row = StackRow(account=stack.account, region=region, stack=name, source=stack.source)
    return mark_not_scanned(row, problem)


def mark_not_scanned(row: StackRow, problem: str) -> StackRow:
    """Return the row with a problem, unless it has one. Like a failed scan, that counts as a high finding."""
    if row.problem:
        return row
    levels = row.levels | {SeverityLevel.HIGH: row.levels.get(SeverityLevel.HIGH, 0) + 1}
    level = next(level for level in SeverityLevel if level in levels)
    return row.model_copy(update={"problem": to_json_value(problem), "level": level, "levels": levels})


def mark_excluded(row: StackRow) -> StackRow:
    """Return the row with its open findings unchecked. An excluded stack's scan is not overdue."""
    findings = [replace(finding, state=FindingState.UNKNOWN) for finding in row.findings]
    levels = dict(Counter(finding.severity for finding in findings))
    update = {"findings": findings, "levels": levels, "level": next(iter(levels), None)}
    return row.model_copy(update={**update, "is_excluded": True, "problem": ""})


def build_fleet_report(
    rows: Iterable[StackRow],
    *,
    now: datetime,
    unreadable: Iterable[UnreadableSource] = (),
    unwatched: Iterable[UnwatchedItem] = (),
) -> FleetReport:
    """Sort the rows by severity and compute the totals. All text must already be redacted.

    Args:
        rows: One row per stack. Destroyed stacks are listed separately and excluded from the totals.
        now: Generation time.
        unreadable: State sources that could not be read.
        unwatched: Items to list as not watched.
    """
    rows = sorted(rows, key=_get_sort_key)
    stacks = [row for row in rows if not row.destroyed_at]
    worst = Counter(row.level.value if row.level else GOOD for row in stacks)
    return FleetReport(
        schema_version=2,
        tool=ToolInfo(name="driftwarden", version=__version__),
        generated_at=format_timestamp(now),
        totals=FleetTotals(
            stacks=len(stacks),
            by_level={level: worst[level] for level in LEVELS},
            not_scanned=sum(bool(row.problem) for row in stacks),
            unowned=sum(not row.owner for row in stacks),
            resources=sum(row.resources or 0 for row in stacks),
            checked=sum(row.checked or 0 for row in stacks),
            oldest_finding=min((row.oldest_finding for row in stacks if row.oldest_finding), default=""),
            oldest_scan=min((row.scanned_at for row in stacks if row.scanned_at), default=""),
        ),
        stacks=stacks,
        unreadable=[*unreadable],
        unwatched=[*unwatched],
        destroyed=[
            row.model_copy(update={"level": None, "levels": {}, "findings": [], "suppressed": []})
            for row in rows
            if row.destroyed_at >= format_timestamp(now - DESTROYED_RETENTION)
        ],
    )


def _get_sort_key(row: StackRow) -> tuple[Any, ...]:
    rank = row.level.rank if row.level else len(SeverityLevel) + (not row.suppressed)
    return rank, row.oldest_finding or "9", row.stack, row.account, row.region
