"""Remediation: `--accept` suppresses findings, and `--revert` writes expected values to AWS."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Final

from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import (
    FAILED,
    CommandSession,
    apply_selector,
    load_states,
    requires_control_objects,
    warn_about_stack,
    warn_unmatched_paths,
)
from driftwarden.core.advice import SOURCE_ADVICE
from driftwarden.core.errors import DriftwardenError, StateUnreadable
from driftwarden.core.exit_codes import is_incomplete
from driftwarden.core.findings import StackReport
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
from driftwarden.scan.stack import (
    ScanSettings,
    StackScanDetails,
    scan_stacks,
    scan_with_details,
)
from driftwarden.state.schema import check_version_writable

SUCCESS: Final = 0
PARTIAL: Final = 2
"""Exit code of a revert that failed for, or refused, some resources."""

_NON_FAILING_REFUSALS: Final = frozenset({RefusalKind.NOT_COMPARED, RefusalKind.LEFT_ALONE})


def remediate_stacks(session: CommandSession, refs: Sequence[StackRef], settings: ScanSettings) -> int:
    """Scan the selected stacks, accept or revert their drift and return the exit code.

    An error in one stack fails the run; the other stacks are still processed.
    """
    is_accept = session.options["accept"]
    if not is_accept:
        refs = _exclude_managed_stacks(session, refs)
        if not session.store.control.has_bucket:
            session.out.warn(
                "no control bucket was found, so no accepted values or stored ignore rules are kept. If you "
                "have any, run this in the account of your deployment, or pass --control-bucket."
            )
    only, loaded = apply_selector(settings.only, load_states(session, refs, raise_errors=len(refs) == 1))
    settings = replace(settings, only=only, includes_unsettled=True, allows_partial_reads=is_accept)
    if not is_accept and any(only.paths.values()):
        # A tool's value can be reverted by its id. A safeguard keeps those that are not named.
        settings = replace(settings, find_author=None)
    states = [stack for stack in loaded if isinstance(stack, StackState)]
    with session.out.show_progress("reading") as progress:
        scanned = scan_with_details(
            states, session.clients, settings=settings, progress=progress, redactor=session.redactor
        )
    warn_unmatched_paths(session, settings.only, (stack.report for stack in scanned))
    _print_reports(session, loaded, scanned)
    statuses = [_remediate_stack(session, stack) for stack in scanned]
    if len(states) < len(loaded) or FAILED in statuses:
        return FAILED
    return max(statuses, default=SUCCESS)


def _exclude_managed_stacks(session: CommandSession, refs: Sequence[StackRef]) -> tuple[StackRef, ...]:
    """Keep a stack that a tool manages only if the user named it."""
    skipped = {
        ref: f"skipped: a stack managed by {tool.name} is reverted only if you name it"
        for ref in refs
        if (tool := find_managing_tool(ref)) and set(ref.lineage).isdisjoint(session.options["stacks"])
    }
    for ref, warning in skipped.items():
        warn_about_stack(session, ref, [warning])
    return tuple(ref for ref in refs if ref not in skipped)


def _print_reports(
    session: CommandSession, loaded: Sequence[StackState | StackReport], scanned: Iterable[StackScanDetails]
) -> None:
    """Print errors for stacks with unreadable state and, with --json, the scan reports."""
    remaining = iter(scanned)
    reports = [next(remaining).report if isinstance(stack, StackState) else stack for stack in loaded]
    if session.out.json:
        session.out.print_reports(reports)
    for stack in loaded:
        if isinstance(stack, StackReport):
            session.out.print_error(f"{stack.ref.name} ({stack.ref.region}): {stack.resources[0].reason}")


def _remediate_stack(session: CommandSession, scanned: StackScanDetails) -> int:
    report, settings, options = scanned.report, scanned.settings, session.options
    warn_about_stack(session, report.ref, report.warnings)
    session.out.print_lines(format_mismatches(report))
    session.out.print_lines(format_masked(report))
    is_covered = is_acceptable if options["accept"] else is_requested
    if not any(
        is_covered(f, settings) or (options["remove_undeclared"] and not f.suppression)
        for f in report.findings
    ):
        session.out.print_lines(text.render_no_drift(report, _get_verb(session)))
        if options["revert"]:
            _print_remaining_drift(session, scanned, [])
            return _check_selected_paths(session, report, settings.only, [])
        return SUCCESS
    try:
        if scanned.scanner.state.unreadable:
            raise StateUnreadable(format_unreadable_state(scanned.scanner.state))
        if requires_control_objects(session) and (problem := scanned.scanner.state.acceptances_error):
            raise StateUnreadable(f"Nothing was reverted, because it could undo an accepted value. {problem}")
        session.store.check_writable(report.ref)
        if options["accept"]:
            return _accept(session, scanned)
        return _revert(session, scanned)
    except DriftwardenError as error:
        session.out.print_error(*error.lines)
        return FAILED


def _accept(session: CommandSession, scanned: StackScanDetails) -> int:
    options = session.options
    if not options["expires"]:
        check_version_writable(scanned.scanner.state)
    plan = plan_accept(scanned, reason=options["reason"], expires=options["expires"])
    session.out.print_lines(text.render_accept_plan(plan))
    session.out.print_lines(text.render_not_compared(scanned.report))
    ref = scanned.report.ref
    advice, fields = SOURCE_ADVICE[ref.source], {"stack": text.format_stack(ref), "count": plan.count}
    if plan.count and not (options["dry_run"] or options["yes"]):
        session.store.control.check_can_accept(ref)
    if _confirm_changes(session, plan.count, f"{advice.accept_prompt.format(**fields)}?"):
        # Piped input has only the answers to confirmations.
        if not (options["reason"] or options["yes"]) and sys.stdin.isatty():
            reason = session.out.prompt("Reason, for alerts and reports:").strip()
            plan = plan_accept(scanned, reason=reason, expires=options["expires"])
        accept(session.store, plan, session.redactor)
        session.out.print_line(f"✓ {advice.accepted.format(**fields)}")
    return SUCCESS


def _revert(session: CommandSession, scanned: StackScanDetails) -> int:
    plan, settings, options = plan_stack(scanned), scanned.settings, session.options
    by_path = ResourceSelector(paths={name: paths for name, paths in settings.only.paths.items() if paths})
    removals = SELECT_ALL if options["remove_undeclared"] else by_path or None
    session.out.print_lines(
        text.render_revert_plan(plan, partial(_format_revert_command, plan.ref), removals)
    )
    session.out.print_lines(text.render_not_compared(scanned.report))
    jobs = build_jobs(plan, SELECT_ALL, removals)
    results: list[RevertResult] = []
    if _confirm_changes(session, len(jobs), _format_revert_prompt(plan, jobs, removals)):
        reverter = Reverter(
            store=session.store,
            clients=session.clients,
            redactor=session.redactor,
            settings=settings,
            concurrency=options["concurrency"],
        )
        results = _execute_revert(session, reverter, plan, removals, len(jobs))
    elif options["dry_run"] or jobs:
        return PARTIAL if by_path and not options["dry_run"] else SUCCESS
    _print_remaining_drift(session, scanned, results)
    kept = sum(bool(change.safeguard) for step in plan.resources for change in step.changes)
    if options["remove_undeclared"]:
        kept += sum(bool(item.cannot or item.safeguard) for entry in plan.removals for item in entry.items)
    summary = text.render_summary(results, plan.refused, kept)
    session.out.print_lines([*text.render_follow_ups(results), summary])
    return max(
        PARTIAL if kept else _get_revert_exit_code(plan, results),
        _check_selected_paths(session, scanned.report, settings.only, jobs),
    )


def _format_revert_command(ref: StackRef, logical_id: str, path: str) -> str:
    """Return the shell command that reverts one finding."""
    stack = (ref.name, "--stack-region", ref.region, *list_scan_arguments())
    only = f"{logical_id}:{path}" if path else logical_id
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
    return PARTIAL if missed else SUCCESS


def _print_remaining_drift(
    session: CommandSession, scanned: StackScanDetails, results: Sequence[RevertResult]
) -> None:
    """Rescan the resources that were updated or only partly selected, and print all open findings."""
    findings, settings = scanned.report.findings, scanned.settings
    stale = {result.logical_id for result in results} | {
        name for name, paths in settings.only.paths.items() if paths
    }
    if stale:
        settings = replace(settings, only=ResourceSelector(paths=dict.fromkeys(stale, ())))
        (report,) = scan_stacks(
            [scanned.scanner.state], session.clients, settings=settings, redactor=session.redactor
        )
        findings = (*(finding for finding in findings if finding.logical_id not in stale), *report.findings)
        if any(map(is_incomplete, report.resources)):
            session.out.print_lines(text.render_not_compared(report))
    pending = {
        (result.logical_id, finding.path)
        for result in results
        if result.status is RevertStatus.UNCONFIRMED
        for finding in result.remaining
    }
    session.out.print_lines(
        text.render_remaining_drift(f for f in findings if (f.logical_id, f.path) not in pending)
    )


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
    stack_label, step_count = text.format_stack(plan.ref), sum(job.step is not None for job in jobs)
    revert_text = f"Revert {step_count} resource(s) of {stack_label}"
    if not (removed := text.list_removed(plan, removals)):
        return f"{revert_text}?"
    removal_text = f"REMOVE {len(removed)} undeclared value(s) ({text.summarize_names(removed)})"
    return f"{revert_text}, and {removal_text}?" if step_count else f"{removal_text} from {stack_label}?"


def _get_revert_exit_code(plan: PlanContent, results: Iterable[RevertResult]) -> int:
    incomplete = any(not result.status.is_applied for result in results)
    refused = any(refusal.kind not in _NON_FAILING_REFUSALS for refusal in plan.refused)
    return PARTIAL if incomplete or refused else SUCCESS


def _confirm_changes(session: CommandSession, change_count: int, question: str) -> bool:
    """Return whether to proceed: there are changes, this is not a dry run, and the user agrees."""
    if session.options["dry_run"]:
        session.out.print_line("Dry run — nothing was locked, and nothing was changed.")
        return False
    if not change_count:
        session.out.print_line(f"Nothing here can be {_get_verb(session)}ed.")
        return False
    if session.options["yes"] or session.out.confirm(question):
        return True
    session.out.print_line("Cancelled — nothing was changed.")
    return False


def _get_verb(session: CommandSession) -> str:
    return "accept" if session.options["accept"] else "revert"
