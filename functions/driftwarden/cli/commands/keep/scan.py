"""Scan the stack whose edits `keep` should write, and fail if an unread resource could hide them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from driftwarden.cli.commands.keep.nested_stacks import load_nested_stacks
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket
from driftwarden.cli.lookup.selectors import apply_selector, parse_selectors, warn_unmatched_paths
from driftwarden.cli.session import CommandSession, warn_about_stack
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.exit_codes import is_fully_compared, is_incomplete
from driftwarden.core.findings import ResourceResult, StackReport
from driftwarden.core.model import StackRef, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.reports.display import format_resource
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, scan_with_details


@dataclass(frozen=True, slots=True, kw_only=True)
class ScannedStack:
    """The scan of a whole stack.

    Attributes:
        only: The parsed `--only` options.
        not_compared: The logical ids of the selected resources that were not fully compared.
        nested_reports: The reports of its nested stacks, which are scanned only without `--only`.
    """

    details: StackScanDetails
    only: ResourceSelector
    not_compared: Sequence[str]
    nested_reports: Sequence[StackReport]


def scan_selected(session: CommandSession, ref: StackRef, selectors: Sequence[str]) -> ScannedStack:
    """Scan a stack, and print the warnings. `selectors` are the values of `--only`.

    Raises:
        StateError: A deploy is unfinished, or a failed read would look as if there were nothing to keep.
        UsageError: `--only` selects no finding.
    """
    state = session.store.load(ref)
    if not state.is_stable:
        raise StateError(f"A deploy of {ref.name} is running or has failed. Let it finish, or repair it.")

    settings = ScanSettings(strict=True, undeclared="drift", ignore=load_ignore_rules(session))
    settings = add_snapshots(session, settings, find_reports_bucket(session))
    only, _ = apply_selector(parse_selectors(session, ref, selectors, settings), [state])
    nested = []
    if not only:
        nested = load_nested_stacks(session, state.ref)
    readable = [item for item in nested if isinstance(item, StackState)]
    unreadable = [item for item in nested if isinstance(item, StackReport)]

    details, *nested_scans = scan_with_details(
        [state, *readable], session.clients, settings=settings, redactor=session.redactor
    )
    report = details.report
    warn_about_stack(session, report.ref, report.warnings)
    warn_unmatched_paths(session, only, [report])

    not_compared = [
        item for item in report.resources if only.includes(item.logical_id) and not is_fully_compared(item)
    ]
    _check_selection(session, report, only, not_compared)
    return ScannedStack(
        details=details,
        only=only,
        not_compared=[resource.logical_id for resource in not_compared],
        nested_reports=[item.report for item in nested_scans] + unreadable,
    )


def _check_selection(
    session: CommandSession,
    report: StackReport,
    only: ResourceSelector,
    not_compared: Sequence[ResourceResult],
) -> None:
    with_findings = {item.logical_id for item in report.findings if only.covers(item.logical_id, item.path)}
    for resource in not_compared:
        if only:
            looks_clean = resource.logical_id not in with_findings
        else:
            looks_clean = not with_findings
        if is_incomplete(resource) and looks_clean:
            raise StateError(_explain_not_compared(resource))
        if resource.cause or is_incomplete(resource):
            session.out.warn(_explain_not_compared(resource))
    if only and not with_findings:
        raise UsageError("--only selects no finding. `driftwarden drift` lists them.")


def _explain_not_compared(resource: ResourceResult) -> str:
    reason = resource.reason or next((gap.reason for gap in resource.gaps if gap.fixable), "")
    return f"{format_resource(resource)} was not fully compared: {reason}"
