"""Builds the report that the `status` command and the UI show, from the result of `load_status`."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from fnmatch import fnmatchcase
from typing import Final

from driftwarden.cli.session import CommandSession
from driftwarden.core.construct_paths import is_construct_path
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.managed_stacks import is_bootstrap_stack
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.log.event import FindingEvent
from driftwarden.fleet.discovery.sources import StateSource
from driftwarden.gate.documents import SHORT_ID_LENGTH
from driftwarden.gate.event_log import list_open_requests
from driftwarden.status.account_check import check_account
from driftwarden.status.document import (
    FindingRow,
    FleetReport,
    StackRow,
    UnreadableLocation,
    build_fleet_report,
)
from driftwarden.status.filters import StackFilter
from driftwarden.status.loader import EstateStatus
from driftwarden.storage.s3 import ReportBucket


@dataclass(frozen=True, kw_only=True)
class StatusFilters:
    """Selects stacks and findings. The defaults select all.

    Attributes:
        names: See `StackFilter`, also for `regions` and `source`.
        severity: The lowest severity to select.
        owner: A pattern for the owner of a stack.
    """

    names: Sequence[str] = ()
    regions: Sequence[str] = ()
    source: str | None = None
    severity: SeverityLevel = SeverityLevel.LOW
    owner: str = "*"


_NO_FILTERS: Final = StatusFilters()


def add_unwatched_stacks(session: CommandSession, status: EstateStatus, regions: Iterable[str] = ()) -> None:
    """Add the stacks that nothing watches in the caller's account, in the session's region and `regions`."""
    state = StateSource(
        kind=SourceKind.CDKD,
        state_bucket=session.options.state_bucket,
        state_prefix=session.options.state_prefix,
        include=(),
        is_required=False,
    )
    check_account(status, session.clients, state, {session.clients.region, *regions}, session.deployment.name)


def build_status_report(
    session: CommandSession,
    reports: ReportBucket | None,
    status: EstateStatus,
    now: datetime,
    filters: StatusFilters = _NO_FILTERS,
) -> FleetReport:
    """Apply the filters, and add the open revert requests. `status` is not changed.

    Raises:
        UsageError: One of the filters' names is unknown.
    """
    requests = {}
    request_errors: list[str] = []
    if reports:
        events = list_open_requests(reports, now, request_errors.append)
        requests = {event.finding_id: event for event in events}

    unwatched_stacks = {
        StackId(item.account, item.region, item.name, item.source): item
        for item in status.unwatched
        if item.source
    }
    known = {*unwatched_stacks, *status.skipped, *(row.stack_id for row in status.rows)}
    selection = StackFilter(filters.names, known, regions=filters.regions, source=filters.source)
    named_rows = [row for row in status.rows if row.stack_id in selection.stacks]
    if reports:
        findings = (finding for row in named_rows for finding in (*row.findings, *row.suppressed))
        selection.check_names(reports, {finding.id: finding.construct_path for finding in findings})

    rows = []
    for row in named_rows:
        if _is_listed(row) and fnmatchcase(row.owner, filters.owner):
            rows.append(_filter_findings(row, selection, filters.severity, requests))

    if status.rows and not rows and filters.owner != "*":
        session.out.warn(f"no selected stack has the owner {filters.owner}.")
    has_findings = any(row.findings or row.suppressed for row in rows)
    if not has_findings and any(map(is_construct_path, filters.names)):
        session.out.warn("no finding has this construct path. If it is mistyped, name the stack instead.")

    redact = session.redactor.sanitize_text
    unreadable = [item.model_copy(update={"reason": redact(item.reason)}) for item in status.unreadable]
    unreadable += [
        UnreadableLocation(location="a revert request", reason=redact(text)) for text in request_errors
    ]
    # As in `doctor`, nobody is expected to watch a bootstrap stack.
    unwatched = [
        item
        for stack, item in unwatched_stacks.items()
        if stack in selection.stacks and (filters.names or not is_bootstrap_stack(stack.ref))
    ]
    unwatched += [item for item in status.unwatched if item.kind != "stack"]
    report = build_fleet_report(rows, now=now, unreadable=unreadable, unwatched=unwatched)
    notes = {
        "unwatched_scope": status.unwatched_scope,
        "exclusions": status.exclusions,
        "warnings": status.warnings,
        "filter_note": _describe_left_out(status, report.stacks),
    }
    return report.model_copy(update=notes)


def _is_listed(row: StackRow) -> bool:
    return bool(row.findings) or not row.is_excluded


def _filter_findings(
    row: StackRow, selection: StackFilter, minimum: SeverityLevel, requests: Mapping[str, FindingEvent]
) -> StackRow:
    """Return the row with only the selected findings. No filter hides a failed or incomplete scan."""

    def is_selected(finding: FindingRow) -> bool:
        if not finding.severity.is_at_least(minimum):
            return False
        return selection.matches(row.stack_id, finding.id, finding.construct_path)

    findings = [_add_request(finding, requests) for finding in row.findings if is_selected(finding)]
    suppressed = [_add_request(finding, requests) for finding in row.suppressed if is_selected(finding)]
    left_out = len(row.findings) - len(findings)
    return row.model_copy(update={"findings": findings, "suppressed": suppressed, "filtered_count": left_out})


def _add_request(finding: FindingRow, requests: Mapping[str, FindingEvent]) -> FindingRow:
    request = requests.get(finding.id)
    # A request does not cover the same edit made again.
    if request is None or format_timestamp(request.occurred_at) < finding.first_seen:
        return finding
    text = f"revert requested, plan {request.plan_id[:SHORT_ID_LENGTH]}"
    return replace(finding, request=text, plan_id=request.plan_id)


def _describe_left_out(status: EstateStatus, selected: Sequence[StackRow]) -> str:
    """Return a sentence that counts what is in `status` but not in `selected`, or "" if nothing is."""
    current = [row for row in status.rows if _is_listed(row) and not row.destroyed_at]
    levels = Counter(level for row in current for level in row.severities)
    levels -= Counter(level for row in selected for level in row.severities)
    selected_ids = {row.stack_id for row in selected}
    others = [row for row in current if row.stack_id not in selected_ids and not row.ref.is_placeholder]

    parts = []
    if levels:
        counts = ", ".join(f"{levels[level]:,} {level}" for level in SeverityLevel if levels[level])
        parts.append(f"{format_count(levels.total(), 'open finding')} ({counts})")
    if hidden := sum(len(row.suppressed) for row in current) - sum(len(row.suppressed) for row in selected):
        parts.append(format_count(hidden, "hidden finding"))
    if status.skipped:
        parts.append("the other stacks, which may have findings")
    elif others:
        stacks = format_count(len(others), "stack")
        if failed := sum(row.has_scan_problem for row in others):
            stacks += f" ({failed:,} not fully scanned)"
        parts.append(stacks)
    if not parts:
        return ""
    return f"The filters left out {' and '.join(parts)}."
