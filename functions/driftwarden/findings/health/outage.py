"""Tracks an outage: one problem for the listed stacks whose scans fail for a reason that they share.

For example, CloudFormation is down for two hours. The first stack that fails opens the problem, and the
others join it without an alert. It pages when any of them has failed twice, and ends with the last recovery.
"""

from collections.abc import Collection
from datetime import timedelta
from typing import Final

from driftwarden.core.errors import OUTAGE_ERRORS
from driftwarden.core.formatting.names import format_count, truncate_list
from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.model.facts import AccountRecord, Problem
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import build_stack_path, parse_stack_paths

_DEFAULT_INTERVAL: Final = timedelta(days=1)
_MAX_NAMES: Final = 20


def track_outage(
    record: AccountRecord, *, history: FindingHistory, document: ScanReport, role_arn: str | None
) -> AccountRecord:
    """Return the shared record with the result of one stack's scan.

    Args:
        record: The record as it is stored now.
        history: The stack's history after the scan.
        document: The scan's redacted report.
        role_arn: The role through which the stack is read, if any.
    """
    now = document.finished_at
    path = build_stack_path(document.stack_id)
    stacks = dict(record.failed_stacks)
    found = []
    if document.error and document.error.error_class in OUTAGE_ERRORS:
        # A stack that is no longer listed would otherwise keep the problem open for good.
        stacks[path] = shift_timestamp(now, 2 * _get_interval(document))
        problem = Problem(
            key=_build_key(document, role_arn),
            kind="account",
            severity=SeverityLevel.HIGH,
            summary=_summarize(stacks),
            message=f"{_list_stacks(stacks)} {document.error.message}",
            is_lost_watch=True,
            since=now,
            runs=max(history.failed_scans, 1),
        )
        found.append(problem)
    elif path in stacks and not document.is_partial:
        stacks[path] = ""

    if all(failing_until < now for failing_until in stacks.values()):
        stacks = {}
    record = record.track_problems(found, lambda problem: problem.kind == "account" and not stacks, now)
    return record.model_copy(update={"failed_stacks": stacks})


def _get_interval(document: ScanReport) -> timedelta:
    if document.scanner and document.scanner.interval_minutes:
        return timedelta(minutes=document.scanner.interval_minutes)
    return _DEFAULT_INTERVAL


def _build_key(document: ScanReport, role_arn: str | None) -> str:
    """The key names the incident, so it must differ between the records of one account."""
    scope = document.region
    if role_arn:
        scope = role_arn.rpartition("/")[2]
    return f"{document.account}-{scope}"


def _summarize(paths: Collection[str]) -> str:
    first, *others = sorted(stack.name for stack in parse_stack_paths(paths))
    if others:
        return f"scans failed for {first} and {format_count(len(others), 'other stack')}"
    return f"scans failed for {first}"


def _list_stacks(paths: Collection[str]) -> str:
    names = sorted(f"{stack.name} ({stack.region})" for stack in parse_stack_paths(paths))
    listed = ", ".join(truncate_list(names, _MAX_NAMES))
    return f"Failed so far: {listed}. Further stacks send no alert; `driftwarden status` names them all."
