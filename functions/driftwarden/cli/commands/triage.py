"""Implementation of the `history` and `explain` commands."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

from driftwarden.cli.commands.inspect import get_readable_resource, select_single_stack
from driftwarden.cli.commands.session import (
    CommandSession,
    StackSelection,
    find_stack_of_findings,
    scan_for_findings,
)
from driftwarden.compare.explain import Verdict
from driftwarden.core.errors import PublishError, UsageError
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.findings import Finding, ResourceResult, StackReport
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.model import Outcome, StackId, StackRef
from driftwarden.reports.display import sort_findings
from driftwarden.reports.history.model import FindingHistory
from driftwarden.reports.history.store import load_history
from driftwarden.reports.history.text import format_finding_status, format_history
from driftwarden.reports.next_steps import NextStep, StackCommands, list_state_options
from driftwarden.reports.rule_text import format_ignore_rule
from driftwarden.reports.storage.latest import load_latest_report
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.reports.text import format_report
from driftwarden.scan.attribution.lookup import EventHistory, LookupResult
from driftwarden.scan.decisions import explain_result
from driftwarden.scan.snapshots.reader import NOT_CHECKED
from driftwarden.scan.stack import PARTIAL_SCAN_WARNING, ScanSettings, scan_single_resource
from driftwarden.secrets.physical_ids import mask_physical_id

_MAX_RULES = 25


def print_history(
    session: CommandSession, stack: str, *, stack_region: str | None, reports_bucket: ReportBucket
) -> int:
    """Print the finding history of a stack, or of one finding if `stack` is its id."""
    stack_history = _load_history(session, _select_stack(session, stack, stack_region), reports_bucket)
    if is_finding_id(stack):
        findings = [tracked for tracked in stack_history.findings if stack_history.get_id(tracked) == stack]
        if not findings:
            raise UsageError(f"The history of stack {stack_history.stack} has no finding {stack}.")
        stack_history = stack_history.model_copy(update={"findings": findings})
    if session.out.json:
        document = stack_history.model_dump(by_alias=True, mode="json")
        for entry, tracked in zip(document["findings"], stack_history.findings, strict=True):
            entry["id"] = stack_history.get_id(tracked)
        session.out.print_json(document)
    else:
        session.out.print_lines(format_history(stack_history))
    return 0


def explain_resource(
    session: CommandSession,
    stack: str,
    logical_id: str,
    *,
    stack_region: str | None,
    settings: ScanSettings,
    reports_bucket: ReportBucket | None,
    extra_options: Sequence[str],
    who: bool = False,
) -> int:
    """Scan one resource and print its drift, history and suggested next steps.

    Args:
        session: The command's clients, state store and output.
        stack: Stack name or finding id.
        logical_id: Logical id of the resource, or a finding id. Empty if `stack` is one.
        stack_region: Selects the region if the stack has state in several.
        settings: Scan options.
        reports_bucket: Source of the finding history; None omits the history.
        extra_options: CLI arguments to repeat in the suggested commands.
        who: Also search CloudTrail for the caller who made the change.

    Returns:
        Exit code 0, even if the resource has drifted.
    """
    ref = _select_stack(session, stack, stack_region)
    if is_finding_id(name := logical_id or stack):
        logical_id = scan_for_findings(session, ref, [name], settings)[0].logical_id
    elif not logical_id:
        raise UsageError("Name a stack and a logical id, or a finding id.")
    state = session.store.load(ref)
    record = get_readable_resource(state, logical_id)
    details = scan_single_resource(
        state, record, session.clients, settings=settings, redactor=session.redactor
    )
    report, decisions = details.report, explain_result(details.results[0])
    stack_history = _load_history(session, state.ref, reports_bucket) if reports_bucket else None
    findings = sort_findings(report.findings)
    lookup = None
    if who and findings:
        lookup = EventHistory(
            session.clients,
            region=state.ref.region,
            since=_parse_deploy_time(state.origin.last_modified),
            now=datetime.now(UTC),
        ).look_up(record, findings)
    options = (*list_state_options(state.ref, state.origin, session.clients.account_id), *extra_options)
    commands = StackCommands(ref, options, gate=_find_gate(session, ref, reports_bucket))
    steps = _suggest_next_steps(report, commands, stack_history, attributed=who)
    physical_id = session.redactor.sanitize_text(mask_physical_id(record, state.records))
    session.out.print_lines(_format_explanation(report, physical_id, stack_history, lookup))
    if unchecked := [
        re.sub(r"\[\d+\]", "[*]", row.path) for row in decisions if row.verdict is Verdict.NOT_CHECKED
    ]:
        paths = f"    {', '.join(dict.fromkeys(unchecked))} (`drift --why` gives the reasons)"
        session.out.print_lines([StyledLine("  NOT CHECKED"), StyledLine(paths, "dim")])
    session.out.print_lines([StyledLine("  NEXT STEP"), *(StyledLine(f"    - {step}") for step in steps)])
    session.out.print_lines(_format_rules(state.ref.name, [finding for finding in findings if finding.path]))
    return 0


def _select_stack(session: CommandSession, name: str, region: str | None) -> StackRef:
    if is_finding_id(name):
        return find_stack_of_findings(session, [name], StackSelection(names=(), region=region))
    return select_single_stack(session, name, region)


def _find_gate(session: CommandSession, ref: StackRef, bucket: ReportBucket | None) -> str:
    """Return the deployment whose gate reverts the stack. Without a readable report, none is advised."""
    with suppress(PublishError):
        if bucket and (
            latest := load_latest_report(bucket, StackId.from_ref(ref, session.clients.account_id))
        ):
            return StackCommands.from_scan_report(latest).gate
    return ""


def _format_rules(stack: str, findings: Sequence[Finding]) -> Iterator[StyledLine]:
    if findings:
        yield StyledLine("  IGNORE RULES")
        yield StyledLine(
            "    # If another tool makes a change, add its rule to ignore.toml (docs/exceptions.md).", "dim"
        )
    for finding in findings[:_MAX_RULES]:
        yield from (StyledLine(f"    {line}") for line in format_ignore_rule(stack, finding))
    if omitted := findings[_MAX_RULES:]:
        yield StyledLine(f"    # {len(omitted):,} more findings; use * in a path to match many.", "dim")


def _load_history(session: CommandSession, ref: StackRef, reports_bucket: ReportBucket) -> FindingHistory:
    stored = load_history(reports_bucket, StackId.from_ref(ref, session.clients.account_id))
    if stored.error:
        session.out.warn(f"the finding history {stored.error}. It is shown as empty.")
    return stored.history


def _parse_deploy_time(last_modified: str | None) -> datetime | None:
    try:
        timestamp = datetime.fromisoformat(last_modified or "")
    except ValueError:
        return None
    return timestamp if timestamp.tzinfo else timestamp.replace(tzinfo=UTC)


def _format_attribution(lookup: LookupResult) -> Iterator[StyledLine]:
    yield StyledLine("  WHO")
    if lookup.attribution is None:
        not_found = (
            "no matching CloudTrail event (events take minutes to appear; "
            "data events and events older than 90 days are not available)"
        )
        yield StyledLine(f"    {lookup.error or not_found}", "warn")
        return
    event = lookup.attribution.event
    role = f" as {event.role}" if event.role else ""
    yield StyledLine(f"    {event.person}{role}, {event.name} at {event.time}, by {event.tool}")
    yield StyledLine(f"    confidence: {lookup.attribution.certainty}; {event.url}", "dim")


def _format_explanation(
    report: StackReport,
    physical_id: str,
    stack_history: FindingHistory | None,
    lookup: LookupResult | None,
) -> Iterator[StyledLine]:
    (resource,) = report.resources
    warnings = tuple(text for text in report.warnings if text != PARTIAL_SCAN_WARNING)
    shown = replace(report, resources=(replace(resource, physical_id=""),), warnings=warnings)
    *details, _ = format_report(shown, verbose=True)
    target = f"{report.ref.name} ({report.ref.region})"
    yield StyledLine(f"{resource.logical_id} ({resource.resource_type}) in {target}", "title")
    yield StyledLine(f"  physical id: {physical_id}", "dim")
    if resource.console_url:
        yield StyledLine(f"  console: {resource.console_url}", "dim")
    yield from details[1:]
    if not details:
        yield StyledLine("  no drift: all comparable properties have their expected values", "good")
    if lookup is not None:
        yield from _format_attribution(lookup)
    if stack_history is not None:
        tracked_findings = [
            tracked for tracked in stack_history.findings if tracked.logical_id == resource.logical_id
        ]
        yield StyledLine("  HISTORY")
        yield from (
            StyledLine(f"    {tracked.path or '(the resource)'}: {format_finding_status(tracked)}", "dim")
            for tracked in tracked_findings
        )
        if not tracked_findings:
            yield StyledLine("    no earlier findings for this resource", "dim")


def _suggest_next_steps(
    report: StackReport, commands: StackCommands, history: FindingHistory | None, *, attributed: bool
) -> Iterator[NextStep]:
    (resource,) = report.resources
    findings = sort_findings(report.findings)
    if findings and not attributed:
        yield commands.build_explain_step(resource.logical_id)
    yield from commands.iter_remediation_steps(findings)
    if resource.cause is not None:
        yield NextStep(
            f"Not fully compared ({resource.cause.value}): {resource.reason.rstrip('.') or 'scan again'}"
        )
    if resource.outcome is Outcome.NOT_SUPPORTED:
        yield NextStep("This resource type is not supported. Check it in the AWS console")
    if resource.outcome is Outcome.CLEAN and not findings:
        yield NextStep(_explain_clean_result(resource, history))


def _explain_clean_result(resource: ResourceResult, history: FindingHistory | None) -> str:
    """Return the advice for a clean resource, which may still have an open finding in the history."""
    if history is None or not history.updated_at:
        return f"{NOT_CHECKED} To check them, use the account, region and --deployment of the scanner"
    if any(tracked.logical_id == resource.logical_id for tracked in history.open_findings):
        return "The scanner's finding is still open, but this check did not see it. Confirm with a new scan"
    return "No action is needed"
