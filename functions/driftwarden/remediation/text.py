"""Render remediation plans and results for the terminal, with all names and values escaped."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, TypeAlias

from driftwarden.core.advice import SOURCE_ADVICE
from driftwarden.core.findings import Finding, ResourceResult, StackReport, SuppressionKind
from driftwarden.core.formatting.lines import StyledLine, format_change_lines
from driftwarden.core.formatting.names import format_count, truncate_list
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import ABSENT, NotComparedCause, Outcome, StackRef
from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from driftwarden.remediation.accept import AcceptPlan
from driftwarden.remediation.apply.remaining import list_remaining_drift
from driftwarden.remediation.model.items import PlanItem, PlannedChange
from driftwarden.remediation.model.jobs import RevertResult
from driftwarden.remediation.model.plan import (
    PlanContent,
    PlannedResource,
    RefusalKind,
    RefusedResource,
    RemovableResource,
    sort_by_severity,
)
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.plan.risks import list_plan_warnings
from driftwarden.reports.display import summarize_gaps
from driftwarden.reports.next_steps import format_deletion_advice

_MAX_NAMES: Final = 8
_GLYPHS: Final = {RefusalKind.UPDATE_NOT_SUPPORTED: "⊘", RefusalKind.LEFT_ALONE: "="}
_STATUS_LABELS: Final = {
    RevertStatus.REVERTED: "reverted",
    RevertStatus.UNCONFIRMED: "applied but not yet confirmed",
    RevertStatus.UPDATE_NOT_SUPPORTED: "update-not-supported",
    RevertStatus.NOT_CONVERGED: "failed",
    RevertStatus.FAILED: "failed",
    RevertStatus.CHANGED: "changed since planned",
    RevertStatus.UNRESOLVABLE: "unresolvable",
}
_KEPT_LABEL: Final = "value(s) kept"
_REFUSAL_LABELS: Final = {
    RefusalKind.UPDATE_NOT_SUPPORTED: "update-not-supported",
    RefusalKind.UNRESOLVABLE: "unresolvable",
    RefusalKind.REFUSED: "refused",
    RefusalKind.DELETED: "deleted",
    RefusalKind.LEFT_ALONE: "left alone",
}


CommandFormatter: TypeAlias = Callable[[str, str], str]
"""Returns the shell command that selects one item, given its logical id and path."""


def render_revert_plan(
    plan: PlanContent, format_command: CommandFormatter, removals: ResourceSelector | None = None
) -> Iterator[StyledLine]:
    """Render a plan's warnings, items and refusals. `removals` selects the undeclared values to remove."""
    yield StyledLine(
        f"{format_stack(plan.ref)}: --revert plan (AWS <- {SOURCE_ADVICE[plan.ref.source].expected}), "
        f"{format_count(len(plan.resources), 'resource')}",
        "title",
    )
    yield from _render_reopened_access(plan, removals)
    for logical_id, warning in list_plan_warnings(plan, removals=removals is not None):
        yield StyledLine(f"  ! WARNING {_escape(logical_id)}: {_escape(warning)}", "warn")

    entries: list[PlannedResource | RemovableResource] = [*plan.resources, *plan.removals]
    for entry in sort_by_severity(entries):
        if isinstance(entry, PlannedResource):
            yield from _render_step(plan.ref, entry, format_command)
        else:
            yield from _render_removal(entry, format_command, removals)
    for refusal in plan.refused:
        if refusal.kind is not RefusalKind.NOT_COMPARED:
            yield from _render_refusal(plan.ref, refusal)

    if count := len(list_removed(plan, removals)):
        total = f"  {format_count(count, 'undeclared value')} to REMOVE"
        if any(item.to is not None for entry in plan.removals for item in entry.items):
            total += " or reset"
        yield StyledLine(total, "warn")


def _render_reopened_access(plan: PlanContent, removals: ResourceSelector | None) -> Iterator[StyledLine]:
    lines = []
    for name, item in plan.list_items():
        selector = SELECT_ALL if isinstance(item, PlannedChange) else removals
        if item.reopens_access and item.is_selected(name, selector):
            location = f"{name}:{item.path}".removesuffix(":")
            lines.append(StyledLine(_escape(f"    {location} ({item.concern})"), "bad"))

    if lines:
        yield StyledLine("  These writes REOPEN ACCESS, and may undo incident response:", "bad")
        yield from lines


def _render_removal(
    removal: RemovableResource, format_command: CommandFormatter, selector: ResourceSelector | None
) -> Iterator[StyledLine]:
    yield StyledLine(f"  - {_format_resource(removal.logical_id, removal.type)}: undeclared values", "bad")
    for item in removal.items:
        if item.to is None:
            after: object = ABSENT
            how = f"removed by {item.how}"
        else:
            after = item.to
            how = item.how

        yield from format_change_lines(item.path, item.from_, after)
        yield from map(StyledLine, list_item_notes(removal.logical_id, item, format_command))
        if item.cannot:
            yield StyledLine(f"        NOT removable — {_escape(item.cannot)}", "warn")
        elif item.is_selected(removal.logical_id, selector):
            yield StyledLine(f"        {_escape(how)}", "dim")
        elif not item.safeguard:
            yield StyledLine("        left alone without --remove-undeclared", "dim")


def list_item_notes(logical_id: str, item: PlanItem, format_command: CommandFormatter) -> list[str]:
    """Return the indented lines with an item's severity, dependent changes and safeguard."""
    notes = [*item.notes, *(dependent.description for dependent in item.dependents)]
    if item.safeguard:
        notes += [
            f"KEPT unless selected by path, because {item.safeguard}:",
            f"  {format_command(logical_id, item.path)}",
        ]
    return [f"        {_escape(note)}" for note in notes]


def list_removed(plan: PlanContent, selector: ResourceSelector | None) -> list[str]:
    """Return the selected removals as `Role:Policies.debug`."""
    names = []
    for removal in plan.removals:
        for item in removal.removable:
            if item.is_selected(removal.logical_id, selector):
                names.append(_escape(f"{removal.logical_id}:{item.path}"))
    return names


def summarize_names(names: Sequence[str]) -> str:
    """Shorten a list for a prompt: `Role:Policies.debug, Orders:Tags.team, and 3 more`."""
    return ", ".join(truncate_list(names, _MAX_NAMES))


def render_accept_plan(plan: AcceptPlan) -> Iterator[StyledLine]:
    """Render the findings, refusals and deleted resources of an accept plan."""
    ref = plan.state.ref
    drifted = [acceptance for acceptance in plan.acceptances if acceptance.findings]
    yield StyledLine(
        f"{format_stack(ref)}: --accept plan ({SOURCE_ADVICE[ref.source].expected} <- AWS), "
        f"{format_count(len(drifted), 'resource')}",
        "title",
    )
    for acceptance in plan.acceptances:
        yield StyledLine(f"  ~ {_format_resource(acceptance.logical_id, acceptance.resource_type)}", "bad")
        for finding in acceptance.findings:
            yield from format_change_lines(format_path(finding.path), finding.expected, finding.live)
            severity = finding.severity
            yield StyledLine(f"        {severity.level}: {_escape(severity.reason)}", "warn")
        for change, reason in acceptance.refused:
            yield StyledLine(
                f"      ! {_escape(format_path(change.path))}: NOT accepted — {_escape(reason)}", "warn"
            )
    for finding in plan.deleted:
        yield StyledLine(
            f"  - {_format_resource(finding.logical_id, finding.resource_type)}: deleted in AWS; "
            f"its record is kept. {format_deletion_advice(ref, finding.resource_type)}",
            "bad",
        )


def render_result(ref: StackRef, result: RevertResult) -> Iterator[StyledLine]:
    """Render one resource's result and remaining differences."""
    name = f"{_escape(ref.name)}/{_format_resource(result.logical_id, result.resource_type)}"
    reason = _format_reason(" — ", result.reason)
    match result.status:
        case RevertStatus.REVERTED:
            yield StyledLine(f"  ✓ {name}: reverted{reason}", "good")
        case RevertStatus.UNCONFIRMED:
            yield StyledLine(f"  … {name}: applied, not yet confirmed{reason}", "warn")
            if paths := [format_path(change.path) for change in result.remaining]:
                yield StyledLine(f"      AWS does not show the change yet: {_format_list(paths)}", "dim")
            return
        case RevertStatus.UPDATE_NOT_SUPPORTED:
            yield StyledLine(f"  ⊘ {name}: could not revert{reason}. {_format_replace_advice(ref)}", "warn")
        case RevertStatus.NOT_CONVERGED:
            yield StyledLine(
                f"  ✗ {name}: did not converge — AWS accepted the update, but these still differ:", "bad"
            )
        case RevertStatus.CHANGED:
            yield StyledLine(f"  ✗ {name}: left alone{reason}", "bad")
        case _:
            yield StyledLine(f"  ✗ {name}: could not revert{reason}", "bad")
    for change in result.remaining:
        yield from format_change_lines(format_path(change.path), change.expected, change.live)
    if result.status is RevertStatus.NOT_CONVERGED and result.reason:
        yield StyledLine(f"      ! {_escape(result.reason)}", "warn")


def render_follow_ups(results: Iterable[RevertResult]) -> Iterator[StyledLine]:
    """List each step that the applied changes still need, once."""
    steps = sorted({step for result in results for step in result.follow_ups})
    if steps:
        yield StyledLine("Not in effect until you take these steps:", "warn")
    yield from (StyledLine(f"  - {_escape(step)}", "warn") for step in steps)


def render_summary(
    results: Iterable[RevertResult], refusals: Iterable[RefusedResource], kept: int = 0
) -> StyledLine:
    """Render the totals: `Revert summary: 2 reverted, 1 refused`.

    `kept` counts the values that stay because they are reverted only if their own path is selected.
    """
    counts = Counter(_STATUS_LABELS[result.status] for result in results)
    counts.update(_REFUSAL_LABELS[r.kind] for r in refusals if r.kind in _REFUSAL_LABELS)
    counts.setdefault("reverted", 0)
    if kept > 0:
        counts[_KEPT_LABEL] = kept

    order = dict.fromkeys([*_STATUS_LABELS.values(), *_REFUSAL_LABELS.values(), _KEPT_LABEL])
    text = ", ".join(f"{counts[word]} {word}" for word in order if word in counts)
    if set(counts) <= {"reverted", "left alone"}:
        return StyledLine(f"Revert summary: {text}", "good")
    return StyledLine(f"Revert summary: {text}", "warn")


def render_remaining_drift(findings: Iterable[Finding]) -> Iterator[StyledLine]:
    """List the drift that remains after a revert, most severe first."""
    remaining = list_remaining_drift(findings)
    if remaining:
        yield StyledLine(f"Still drifted ({len(remaining)}):", "warn")
    for entry in remaining:
        yield StyledLine(f"  {entry.description}", "warn")


def render_no_drift(report: StackReport, verb: str) -> Iterator[StyledLine]:
    """Report that there is nothing to remediate, and warn if the scan was incomplete.

    Args:
        report: The redacted scan results.
        verb: `accept` or `revert`.
    """
    if count := sum(not finding.suppression for finding in report.findings):
        headline = f"Nothing to {verb} with these options. --strict also covers {count} other finding(s)."
        yield StyledLine(f"{format_stack(report.ref)}: {headline}", "warn")
        yield from render_not_compared(report)
        return

    uncompared = list(render_not_compared(report))
    if not uncompared:
        has_ignored = any(
            f.suppression and f.suppression.kind is not SuppressionKind.ACCEPTANCE for f in report.findings
        )
        verdict = "All differences are ignored or not selected" if has_ignored else "No drift detected"
        yield StyledLine(f"{format_stack(report.ref)}: {verdict} — nothing to {verb}.", "good")
        if gaps := summarize_gaps(report.resources):
            yield StyledLine(f"  {gaps}", "warn")
        return

    headline = f"Comparison INCOMPLETE — nothing to {verb}, and that is NOT a clean bill of health"
    yield StyledLine(f"{format_stack(report.ref)}: {headline}", "warn")
    yield from uncompared


def render_not_compared(report: StackReport) -> Iterator[StyledLine]:
    """List the resources that were not fully compared."""
    uncertain = [r for r in report.resources if r.cause is not None]
    by_design = [r for r in report.resources if r.outcome in (Outcome.SKIPPED, Outcome.NOT_SUPPORTED)]
    if not uncertain and not by_design:
        return

    count = len(uncertain) + len(by_design)
    yield StyledLine(
        f"  {count} of {format_count(len(report.resources), 'resource')} not fully compared:", "warn"
    )
    if uncertain:
        yield StyledLine(
            f"    {len(uncertain)} uncertain (a read failed, or a reference was not resolved):", "warn"
        )
    for resource in uncertain:
        yield StyledLine(f"      ! {_format_uncompared(resource)}", "warn")

    if by_design:
        yield StyledLine(f"    {len(by_design)} never drift-checked by design:", "dim")
    for resource in by_design:
        yield StyledLine(f"      ? {_format_resource(resource.logical_id, resource.resource_type)}", "dim")
    if any(resource.cause is not NotComparedCause.UNRESOLVED_TOKEN for resource in uncertain):
        yield StyledLine(
            "    Run `driftwarden drift` without --accept or --revert: it reports this as exit 2.", "dim"
        )


def format_stack(ref: StackRef) -> str:
    """Return `MyStack (eu-west-1)` with control characters escaped."""
    return f"{_escape(ref.name)} ({_escape(ref.region)})"


def _render_step(
    ref: StackRef, step: PlannedResource, format_command: CommandFormatter
) -> Iterator[StyledLine]:
    yield StyledLine(f"  ~ {_format_resource(step.logical_id, step.type)}", "bad")
    for change in step.changes:
        yield from format_change_lines(change.path or "put back", change.live, change.recorded)
        yield from map(StyledLine, list_item_notes(step.logical_id, change, format_command))
    for key in step.preserved:
        yield StyledLine(f"      = preserves the tag {_escape(key)}, which an AWS service wrote", "dim")
    yield from _render_left_alone(ref, step.left_alone)
    if step.kept:
        yield StyledLine(
            f"      = keeps the live value (expected value unknown): {_format_list(step.kept)}", "dim"
        )


def _render_refusal(ref: StackRef, refusal: RefusedResource) -> Iterator[StyledLine]:
    glyph = _GLYPHS.get(refusal.kind, "✗")
    verdict = "left alone" if refusal.kind is RefusalKind.LEFT_ALONE else "could not revert"
    advice = ""
    if refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED:
        advice = f". {_format_replace_advice(ref)}"
    name = f"{_escape(ref.name)}/{_format_resource(refusal.logical_id, refusal.type)}"
    yield StyledLine(f"  {glyph} {name}: {verdict} — {_escape(refusal.reason)}{advice}", "warn")
    for change in refusal.changes:
        yield from format_change_lines(change.path, change.live, change.recorded)
        yield from (StyledLine(f"        {_escape(note)}") for note in change.notes)
    yield from _render_left_alone(ref, refusal.left_alone)


def _render_left_alone(ref: StackRef, paths: tuple[str, ...]) -> Iterator[StyledLine]:
    """List the undeclared values that stay, because they cannot be told from AWS defaults."""
    if paths:
        yield StyledLine(
            f"      ! {SOURCE_ADVICE[ref.source].left_alone}, so the revert LEAVES "
            f"{format_count(len(paths), 'AWS-authored value')} untouched: {_format_list(paths)}",
            "warn",
        )


def _format_uncompared(resource: ResourceResult) -> str:
    reason = _format_reason(": ", resource.reason)
    return f"{_format_resource(resource.logical_id, resource.resource_type)} [{resource.cause}]{reason}"


def _format_reason(separator: str, reason: str) -> str:
    if not reason:
        return ""
    return separator + _escape(reason)


def _format_resource(logical_id: str, resource_type: str) -> str:
    return f"{_escape(logical_id)} ({_escape(resource_type)})"


def _format_list(texts: Iterable[str]) -> str:
    return ", ".join(map(_escape, texts))


def _escape(text: str) -> str:
    return escape_controls(text)


def _format_replace_advice(ref: StackRef) -> str:
    return f"If it cannot be restored by hand, {SOURCE_ADVICE[ref.source].replace}."
