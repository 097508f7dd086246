"""Remediation: `--accept` suppresses findings, and `--revert` writes expected values to AWS."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Final

from driftwarden.cli.commands.drift import DriftOptions
from driftwarden.cli.exit_codes import FAILED, SUCCESS
from driftwarden.cli.lookup.rule_file import requires_control_objects
from driftwarden.cli.lookup.selectors import apply_selector, warn_unmatched_paths
from driftwarden.cli.lookup.states import load_states
from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import CommandSession, warn_about_stack
from driftwarden.core.advice import SOURCE_ADVICE
from driftwarden.core.errors import DriftwardenError, StateUnreadable
from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import Finding, StackReport
from driftwarden.core.formatting.paths import format_path, matches_path
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import Outcome, StackRef, StackState
from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from driftwarden.remediation import text
from driftwarden.remediation.accept import accept, is_acceptable, plan_accept
from driftwarden.remediation.apply.revert import Reverter, format_unreadable_state
from driftwarden.remediation.model.jobs import RevertJob, RevertResult, build_jobs
from driftwarden.remediation.model.plan import PlanContent, RefusalKind, RevertStatus
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.remediation.write.scope import is_requested
from driftwarden.reports.text import format_masked, format_mismatches
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, scan_stacks, scan_with_details
from driftwarden.state.schema import check_version_writable

PARTIAL: Final = 2
"""Exit code of a revert that failed for, or refused, some resources."""

_NON_FAILING_REFUSALS: Final = frozenset({RefusalKind.NOT_COMPARED, RefusalKind.LEFT_ALONE})


def remediate_stacks(
    session: CommandSession, options: DriftOptions, refs: Sequence[StackRef], settings: ScanSettings
) -> int:
    """Scan the selected stacks, accept or revert their drift and return the exit code.

    An error in one stack fails the run; the other stacks are still processed.
    """
    if options.revert:
        refs = _exclude_managed_stacks(session, options, refs)
        if not session.store.control.has_bucket:
            session.out.warn(
                "no control bucket was found, so no accepted values or stored ignore rules are kept. If you "
                "have any, run this in the account of your deployment, or pass --control-bucket."
            )

    loaded = load_states(session, refs, raise_errors=len(refs) == 1)
    only, loaded = apply_selector(settings.only, loaded)
    settings = replace(settings, only=only, includes_unsettled=True, allows_partial_reads=options.accept)
    if options.revert and any(only.paths.values()):
        # A tool's value can be reverted by its id. A safeguard keeps those that are not named.
        settings = replace(settings, find_author=None)
    states = [stack for stack in loaded if isinstance(stack, StackState)]
    with session.out.show_progress("reading") as progress:
        scanned = scan_with_details(
            states, session.clients, settings=settings, progress=progress, redactor=session.redactor
        )
    warn_unmatched_paths(session, settings.only, (stack.report for stack in scanned))
    _print_reports(session, loaded, scanned)

    statuses = [_remediate_stack(session, options, stack) for stack in scanned]
    if len(states) < len(loaded) or FAILED in statuses:
        return FAILED
    return max(statuses, default=SUCCESS)


def _exclude_managed_stacks(
    session: CommandSession, options: DriftOptions, refs: Sequence[StackRef]
) -> tuple[StackRef, ...]:
    """Keep a stack that a tool manages only if the user named it."""
    kept = []
    for ref in refs:
        tool = find_managing_tool(ref)
        is_named = any(name in options.stacks for name in ref.lineage)
        if tool and not is_named:
            warning = f"skipped: a stack managed by {tool.name} is reverted only if you name it"
            warn_about_stack(session, ref, [warning])
        else:
            kept.append(ref)
    return tuple(kept)


def _print_reports(
    session: CommandSession, loaded: Sequence[StackState | StackReport], scanned: Iterable[StackScanDetails]
) -> None:
    """Print errors for stacks with unreadable state and, with --json, the scan reports."""
    remaining = iter(scanned)
    reports = []
    for stack in loaded:
        if isinstance(stack, StackState):
            reports.append(next(remaining).report)
        else:
            reports.append(stack)

    if session.out.json:
        session.out.print_reports(reports)
    for stack in loaded:
        if isinstance(stack, StackReport):
            session.out.print_error(f"{stack.ref.name} ({stack.ref.region}): {stack.resources[0].reason}")


def _remediate_stack(session: CommandSession, options: DriftOptions, scanned: StackScanDetails) -> int:
    report = scanned.report
    settings = scanned.settings
    warn_about_stack(session, report.ref, report.warnings)
    session.out.print_lines(format_mismatches(report))
    session.out.print_lines(format_masked(report))
    if not any(_needs_remediation(finding, options, settings) for finding in report.findings):
        session.out.print_lines(text.render_no_drift(report, options.action))
        if options.revert:
            _print_remaining_drift(session, scanned, [])
            return _check_selected_paths(session, report, settings.only, [])
        return SUCCESS

    try:
        if scanned.scanner.state.unreadable:
            raise StateUnreadable(format_unreadable_state(scanned.scanner.state))
        problem = scanned.scanner.state.acceptances_error
        if requires_control_objects(session) and problem:
            raise StateUnreadable(f"Nothing was reverted, because it could undo an accepted value. {problem}")
        session.store.check_writable(report.ref)
        if options.accept:
            return _accept(session, options, scanned)
        return _revert(session, options, scanned)
    except DriftwardenError as error:
        session.out.print_error(*error.lines)
        return FAILED


def _needs_remediation(finding: Finding, options: DriftOptions, settings: ScanSettings) -> bool:
    if options.accept:
        return is_acceptable(finding, settings)
    if options.remove_undeclared and not finding.suppression:
        return True
    return is_requested(finding, settings)


def _accept(session: CommandSession, options: DriftOptions, scanned: StackScanDetails) -> int:
    if not options.expires:
        check_version_writable(scanned.scanner.state)
    plan = plan_accept(scanned, reason=options.reason, expires=options.expires)
    session.out.print_lines(text.render_accept_plan(plan))
    session.out.print_lines(text.render_not_compared(scanned.report))
    ref = scanned.report.ref
    advice = SOURCE_ADVICE[ref.source]
    fields = {"stack": text.format_stack(ref), "count": plan.count}
    if plan.count and not (options.dry_run or options.yes):
        session.store.control.check_can_accept(ref)
    if _confirm_changes(session, options, plan.count, f"{advice.accept_prompt.format(**fields)}?"):
        # Piped input has only the answers to confirmations.
        if not (options.reason or options.yes) and sys.stdin.isatty():
            reason = session.out.prompt("Reason, for alerts and reports:").strip()
            plan = plan_accept(scanned, reason=reason, expires=options.expires)
        accept(session.store, plan, session.redactor)
        session.out.print_line(f"✓ {advice.accepted.format(**fields)}")
    return SUCCESS


def _revert(session: CommandSession, options: DriftOptions, scanned: StackScanDetails) -> int:
    plan = plan_stack(scanned)
    settings = scanned.settings
    by_path = ResourceSelector(paths={name: paths for name, paths in settings.only.paths.items() if paths})
    # An undeclared value is removed only with --remove-undeclared, or if --only names its path.
    removals = by_path or None
    if options.remove_undeclared:
        removals = SELECT_ALL
    session.out.print_lines(
        text.render_revert_plan(plan, partial(_format_revert_command, plan.ref), removals)
    )
    session.out.print_lines(text.render_not_compared(scanned.report))

    jobs = build_jobs(plan, SELECT_ALL, removals)
    results: list[RevertResult] = []
    if _confirm_changes(session, options, len(jobs), _format_revert_prompt(plan, jobs, removals)):
        reverter = Reverter(
            store=session.store,
            clients=session.clients,
            redactor=session.redactor,
            settings=settings,
            concurrency=options.concurrency,
        )
        results = _execute_revert(session, reverter, plan, removals, len(jobs))
    elif options.dry_run:
        return SUCCESS
    elif jobs:  # The user declined.
        if by_path:
            return PARTIAL
        return SUCCESS

    _print_remaining_drift(session, scanned, results)
    kept = sum(bool(change.safeguard) for step in plan.resources for change in step.changes)
    if options.remove_undeclared:
        kept += sum(bool(item.cannot or item.safeguard) for entry in plan.removals for item in entry.items)
    summary = text.render_summary(results, plan.refused, kept)
    session.out.print_lines([*text.render_follow_ups(results), summary])
    selection_status = _check_selected_paths(session, scanned.report, settings.only, jobs)
    if kept:
        return PARTIAL
    return max(_get_revert_exit_code(plan, results), selection_status)


def _format_revert_command(ref: StackRef, logical_id: str, path: str) -> str:
    """Return the shell command that reverts one finding."""
    stack = (ref.name, "--stack-region", ref.region, *list_scan_arguments())
    if path:
        only = f"{logical_id}:{path}"
    else:
        only = logical_id
    return shlex.join(("driftwarden", "drift", *stack, "--revert", "--only", only))


def _check_selected_paths(
    session: CommandSession, report: StackReport, only: ResourceSelector, jobs: Sequence[RevertJob]
) -> int:
    """Return PARTIAL, with a warning, if a selected path may have a finding that no job reverts."""
    applied = {(job.logical_id, path) for job in jobs for path in job.paths}
    missed = []
    for resource in report.resources:
        name = resource.logical_id
        for path in only.paths.get(name, ()):
            # The findings in the same top-level property.
            related = [
                f.path for f in report.findings if f.logical_id == name and matches_path(path[:1], f.path)
            ]
            selected = [(name, found) for found in related if matches_path(path, found)]
            # Without a match, the path may be mistyped or its value unread.
            is_uncertain = (
                related or resource.cause or resource.outcome not in (Outcome.CLEAN, Outcome.DRIFTED)
            )
            if not applied.issuperset(selected) or (not selected and is_uncertain):
                missed.append(f"{name}:{format_path(path)}")
    if missed:
        session.out.warn(f"selected but not reverted: {', '.join(missed)}")
        return PARTIAL
    return SUCCESS


def _print_remaining_drift(
    session: CommandSession, scanned: StackScanDetails, results: Sequence[RevertResult]
) -> None:
    """Rescan the resources that were updated or only partly selected, and print all open findings."""
    findings = scanned.report.findings
    settings = scanned.settings
    updated = {result.logical_id for result in results}
    partly_selected = {name for name, paths in settings.only.paths.items() if paths}
    stale = updated | partly_selected
    if stale:
        settings = replace(settings, only=ResourceSelector(paths=dict.fromkeys(stale, ())))
        (report,) = scan_stacks(
            [scanned.scanner.state], session.clients, settings=settings, redactor=session.redactor
        )
        findings = (*(finding for finding in findings if finding.logical_id not in stale), *report.findings)
        if any(map(is_incomplete, report.resources)):
            session.out.print_lines(text.render_not_compared(report))

    # AWS accepted these reverts, and may still apply them.
    pending = set()
    for result in results:
        if result.status is RevertStatus.UNCONFIRMED:
            pending |= {(result.logical_id, finding.path) for finding in result.remaining}
    remaining = [finding for finding in findings if (finding.logical_id, finding.path) not in pending]
    session.out.print_lines(text.render_remaining_drift(remaining))


def _execute_revert(
    session: CommandSession,
    reverter: Reverter,
    plan: PlanContent,
    removals: ResourceSelector | None,
    total: int,
) -> list[RevertResult]:
    done = count(1)
    with session.out.show_progress(f"reverting {plan.ref.name}") as progress:

        def print_result(result: RevertResult) -> None:
            session.out.print_lines(text.render_result(plan.ref, result))
            if progress:
                progress(next(done), total)

        if progress:
            progress(0, total)
        return reverter.revert(plan, removals=removals, on_result=print_result)


def _format_revert_prompt(
    plan: PlanContent, jobs: Sequence[RevertJob], removals: ResourceSelector | None
) -> str:
    stack_label = text.format_stack(plan.ref)
    step_count = sum(job.step is not None for job in jobs)
    revert_text = f"Revert {step_count} resource(s) of {stack_label}"
    removed = text.list_removed(plan, removals)
    if not removed:
        return f"{revert_text}?"
    removal_text = f"REMOVE {len(removed)} undeclared value(s) ({text.summarize_names(removed)})"
    if step_count:
        return f"{revert_text}, and {removal_text}?"
    return f"{removal_text} from {stack_label}?"


def _get_revert_exit_code(plan: PlanContent, results: Iterable[RevertResult]) -> int:
    incomplete = any(not result.status.is_applied for result in results)
    refused = any(refusal.kind not in _NON_FAILING_REFUSALS for refusal in plan.refused)
    if incomplete or refused:
        return PARTIAL
    return SUCCESS


def _confirm_changes(
    session: CommandSession, options: DriftOptions, change_count: int, question: str
) -> bool:
    """Return whether to proceed: there are changes, this is not a dry run, and the user agrees."""
    if options.dry_run:
        session.out.print_line("Dry run — nothing was locked, and nothing was changed.")
        return False
    if not change_count:
        session.out.print_line(f"Nothing here can be {options.action}ed.")
        return False
    if options.yes or session.out.confirm(question):
        return True
    session.out.print_line("Cancelled — nothing was changed.")
    return False
