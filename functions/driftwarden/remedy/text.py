"""Render remediation plans and results for the terminal, with all names and values escaped."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.model import ABSENT, Cause, Finding, Outcome, StackRef, StackReport
from driftwarden.remedy.accept import AcceptPlan
from driftwarden.remedy.revert import Result
from driftwarden.remedy.steps import (
    PlanContent,
    PlannedResource,
    Refusal,
    RefusedResource,
    Status,
)
from driftwarden.wording.lines import Line, change_lines
from driftwarden.wording.paths import dotted
from driftwarden.wording.plain_text import escape_controls

REPLACE: Final = "Deploy the stack with `cdkd deploy --replace`, or destroy it and deploy it again."

_NAMED: Final = 8
_GLYPHS: Final = {Refusal.UPDATE_NOT_SUPPORTED: "⊘", Refusal.LEFT_ALONE: "="}
_COUNTED: Final = {
    Status.REVERTED: "reverted",
    Status.UPDATE_NOT_SUPPORTED: "update-not-supported",
    Status.NOT_CONVERGED: "failed",
    Status.FAILED: "failed",
    Status.CHANGED: "changed since planned",
    Status.UNRESOLVABLE: "unresolvable",
}
_COUNTED_REFUSALS: Final = {
    Refusal.UPDATE_NOT_SUPPORTED: "update-not-supported",
    Refusal.UNRESOLVABLE: "unresolvable",
    Refusal.REFUSED: "refused",
    Refusal.DELETED: "deleted",
    Refusal.LEFT_ALONE: "left alone",
}


def revert_plan_lines(plan: PlanContent) -> Iterator[Line]:
    """Render the steps and refusals of a revert plan."""
    yield Line(f"{stack(plan.ref)}: --revert plan (AWS <- state), {_resources(len(plan.resources))}", "title")
    for step in plan.resources:
        yield from _step(step)
    for refusal in plan.refused:
        if refusal.kind is not Refusal.NOT_COMPARED:
            yield from _refusal(plan.ref, refusal)


def removal_lines(plan: PlanContent, *, wanted: bool) -> Iterator[Line]:
    """Render the plan's undeclared values. `requested` is whether `--remove-undeclared` was given."""
    if not plan.removals:
        return
    number = plan.removable
    title = f"{number} undeclared value{'' if number == 1 else 's'} to REMOVE"
    hint = "" if wanted else "; left alone without --remove-undeclared"
    yield Line(f"{stack(plan.ref)}: {title}{hint}", "warn" if wanted else "dim")
    for removal in plan.removals:
        yield Line(f"  - {_name(removal.logical_id, removal.type)}", "bad")
        for item in removal.items:
            yield from change_lines(item.path, item.from_, ABSENT)
            way = f"NOT removable — {item.cannot}" if item.cannot else f"by {item.how}"
            yield Line(f"      = {_safe(item.path)}: {_safe(way)}", "warn" if item.cannot else "dim")
            for warning in item.warnings:
                yield Line(f"      ! {_safe(warning)}", "warn")


def removed_values(plan: PlanContent) -> str:
    """List removable values for a prompt: `Role.Policies, Group.SecurityGroupIngress, and 3 more`."""
    names = [
        f"{_safe(removal.logical_id)}.{_safe(item.path)}"
        for removal in plan.removals
        for item in removal.removable
    ]
    more = len(names) - _NAMED
    return ", ".join([*names[:_NAMED], *([f"and {more} more"] if more > 0 else [])])


def accept_plan_lines(plan: AcceptPlan) -> Iterator[Line]:
    """Render the edits, refusals and deleted resources of an accept plan."""
    drifted = [one for one in plan.acceptances if one.edits]
    yield Line(f"{stack(plan.ref)}: --accept plan (state <- AWS), {_resources(len(drifted))}", "title")
    for one in plan.acceptances:
        yield Line(f"  ~ {_name(one.logical_id, one.resource_type)}", "bad")
        for edit in one.edits:
            yield from change_lines(dotted(edit.shown.path), edit.shown.state, edit.shown.aws)
        for change, reason in one.refused:
            yield Line(f"      ! {_safe(dotted(change.path))}: NOT accepted — {_safe(reason)}", "warn")
    for finding in plan.deleted:
        yield Line(
            f"  - {_name(finding.logical_id, finding.resource_type)}: deleted in AWS; its record is kept. "
            "Deploy the stack to create it again",
            "bad",
        )


def result_lines(ref: StackRef, result: Result) -> Iterator[Line]:
    """Render one resource's result and remaining differences."""
    name = f"{_safe(ref.name)}/{_name(result.logical_id, result.resource_type)}"
    reason = f" — {_safe(result.reason)}" if result.reason else ""
    match result.status:
        case Status.REVERTED:
            yield Line(f"  ✓ {name}: reverted{reason}", "good")
        case Status.UPDATE_NOT_SUPPORTED:
            yield Line(f"  ⊘ {name}: could not revert{reason}. {REPLACE}", "warn")
        case Status.NOT_CONVERGED:
            yield Line(
                f"  ✗ {name}: did not converge — AWS accepted the update, but these still differ:", "bad"
            )
        case Status.CHANGED:
            yield Line(f"  ✗ {name}: left alone{reason}", "bad")
        case _:
            yield Line(f"  ✗ {name}: could not revert{reason}", "bad")
    for change in result.remaining:
        yield from change_lines(dotted(change.path), change.state, change.aws)
    if result.status is Status.NOT_CONVERGED and result.reason:
        yield Line(f"      ! {_safe(result.reason)}", "warn")


def summary_line(results: Iterable[Result], refusals: Iterable[RefusedResource]) -> Line:
    """Render the totals: `Revert summary: 2 reverted, 1 update-not-supported`."""
    counts = Counter(_COUNTED[result.status] for result in results)
    counts.update(_COUNTED_REFUSALS[r.kind] for r in refusals if r.kind in _COUNTED_REFUSALS)
    counts.setdefault("reverted", 0)
    order = dict.fromkeys([*_COUNTED.values(), *_COUNTED_REFUSALS.values()])
    text = ", ".join(f"{counts[word]} {word}" for word in order if word in counts)
    return Line(f"Revert summary: {text}", "good" if set(counts) <= {"reverted", "left alone"} else "warn")


def nothing_lines(report: StackReport, verb: str) -> Iterator[Line]:
    """Report that there is nothing to `verb` (accept or revert), and warn if the scan was incomplete."""
    uncertain = [f for f in report.findings if f.cause is not None]
    by_design = [f for f in report.findings if f.outcome in (Outcome.SKIPPED, Outcome.NOT_SUPPORTED)]
    if not uncertain and not by_design:
        yield Line(f"{stack(report.ref)}: No drift detected — nothing to {verb}.", "good")
        return
    claim = f"Comparison INCOMPLETE — nothing to {verb}, and that is NOT a clean bill of health"
    yield Line(f"{stack(report.ref)}: {claim}", "warn")
    yield from uncompared_lines(report)


def uncompared_lines(report: StackReport) -> Iterator[Line]:
    """List the resources that were not fully compared."""
    uncertain = [f for f in report.findings if f.cause is not None]
    by_design = [f for f in report.findings if f.outcome in (Outcome.SKIPPED, Outcome.NOT_SUPPORTED)]
    if not uncertain and not by_design:
        return
    count = len(uncertain) + len(by_design)
    yield Line(f"  {count} of {_resources(len(report.findings))} not fully compared:", "warn")
    if uncertain:
        yield Line(
            f"    {len(uncertain)} uncertain (a read failed, or a reference was not resolved):", "warn"
        )
    for finding in uncertain:
        yield Line(f"      ! {_finding(finding)}", "warn")
    if by_design:
        yield Line(f"    {len(by_design)} never drift-checked by design:", "dim")
    for finding in by_design:
        yield Line(f"      ? {_name(finding.logical_id, finding.resource_type)}", "dim")
    if any(finding.cause is not Cause.UNRESOLVED_TOKEN for finding in uncertain):
        yield Line(
            "    Run `driftwarden drift` without --accept or --revert: it reports this as exit 2.", "dim"
        )


def stack(ref: StackRef) -> str:
    """Return `MyStack (eu-west-1)` with control characters escaped."""
    return f"{_safe(ref.name)} ({_safe(ref.region)})"


def _step(step: PlannedResource) -> Iterator[Line]:
    yield Line(f"  ~ {_name(step.logical_id, step.type)}", "bad")
    for change in step.changes:
        yield from change_lines(change.path, change.live, change.recorded)
    for key in step.preserved:
        yield Line(f"      = preserves the tag {_safe(key)}, which an AWS service wrote", "dim")
    yield from _left_alone(step.left_alone)
    if step.kept:
        yield Line(f"      = keeps the live value (baseline unknown): {_listed(step.kept)}", "dim")
    for warning in step.warnings:
        yield Line(f"      ! {_safe(warning)}", "warn")


def _refusal(ref: StackRef, refusal: RefusedResource) -> Iterator[Line]:
    glyph = _GLYPHS.get(refusal.kind, "✗")
    verdict = "left alone" if refusal.kind is Refusal.LEFT_ALONE else "could not revert"
    advice = f". {REPLACE}" if refusal.kind is Refusal.UPDATE_NOT_SUPPORTED else ""
    name = f"{_safe(ref.name)}/{_name(refusal.logical_id, refusal.type)}"
    yield Line(f"  {glyph} {name}: {verdict} — {_safe(refusal.reason)}{advice}", "warn")
    for change in refusal.changes:
        yield from change_lines(change.path, change.live, change.recorded)
    yield from _left_alone(refusal.left_alone)


def _left_alone(paths: tuple[str, ...]) -> Iterator[Line]:
    if paths:
        values = "value" if len(paths) == 1 else "values"
        yield Line(
            "      ! this resource has no observed-capture baseline, so the revert LEAVES "
            f"{len(paths)} AWS-authored {values} untouched: {_listed(paths)}",
            "warn",
        )


def _finding(finding: Finding) -> str:
    reason = f": {_safe(finding.reason)}" if finding.reason else ""
    return f"{_name(finding.logical_id, finding.resource_type)} [{finding.cause}]{reason}"


def _name(logical_id: str, resource_type: str) -> str:
    return f"{_safe(logical_id)} ({_safe(resource_type)})"


def _listed(texts: Iterable[str]) -> str:
    return ", ".join(map(_safe, texts))


def _resources(number: int) -> str:
    return f"{number} resource{'' if number == 1 else 's'}"


def _safe(text: str) -> str:
    return escape_controls(text)
