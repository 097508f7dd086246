"""Text and JSON output of a plan and its latest run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.gate.desk import OnRecord
from driftwarden.gate.documents import Chosen
from driftwarden.model import ABSENT
from driftwarden.remedy.steps import ChangeEntry, PlanContent
from driftwarden.wording.excerpt import excerpt
from driftwarden.wording.plain_text import escape_controls


def record_object(standing: OnRecord) -> dict[str, Any]:
    """Return the record as a JSON object with `plan` and the nullable `run`, `decision` and `outcome`."""
    run = {"number": standing.number, "execution": standing.execution, "status": standing.status}
    return {
        "plan": standing.plan.plain(),
        "run": run if standing.number else None,
        "decision": standing.decision.plain() if standing.decision else None,
        "outcome": standing.outcome.plain() if standing.outcome else None,
    }


def record_lines(standing: OnRecord) -> Iterator[str]:
    """Yield the record as terminal lines, with control characters escaped."""
    content = standing.plan.plan
    yield f"Plan {standing.plan.plan_id}"
    yield f"  for {_line(content.stack)} in {content.region}, account {content.account},"
    yield f"  created {standing.plan.planned_at} from {_line(content.state.key)} ({content.state.etag})"
    yield ""
    yield "To revert (live -> recorded):"
    for resource in content.resources:
        yield f"  {_line(resource.logical_id)} ({resource.type}, {_line(resource.physical_id)})"
        yield from (f"    {_change(change)}" for change in resource.changes)
        yield from (f"    warning: {_line(warning)}" for warning in resource.warnings)
        stays = (*resource.preserved, *resource.left_alone, *resource.kept)
        if stays:
            yield f"    unchanged: {_line(', '.join(stays))}"
    yield from _came_up(content)
    if content.refused:
        yield from ("", "Cannot be reverted:")
    for refused in content.refused:
        yield f"  {_line(refused.logical_id)} ({refused.type}), {refused.kind.value}: {_line(refused.reason)}"
    yield from ("", *_became(standing))


def _came_up(content: PlanContent) -> Iterator[str]:
    if content.removals:
        yield from ("", "Undeclared values (kept unless a decision lists them in removals):")
    for removal in content.removals:
        yield f"  {_line(removal.logical_id)} ({removal.type}, {_line(removal.physical_id)})"
        for item in removal.items:
            way = f"cannot be removed: {item.cannot}" if item.cannot else f"removable by {item.how}"
            yield f"    {_line(item.path)}: {excerpt(item.from_)}; {_line(way)}"
            yield from (f"    warning: {_line(warning)}" for warning in item.warnings)


def _chosen(one: Chosen) -> str:
    return _line(one if isinstance(one, str) else f"{one.logical_id}: {', '.join(one.paths)}")


def _became(standing: OnRecord) -> Iterator[str]:
    if not standing.number:
        yield "Approval was not requested for this plan."
        return
    yield f"Run {standing.number}: {standing.status} ({standing.execution})"
    if standing.decision:
        by = standing.decision.decided_by or "not stated"
        yield f"Decision: {standing.decision.decision} at {standing.decision.decided_at} by {_line(by)}"
        yield f"  {_line(standing.decision.reason)}"
        yield from (f"  revert {_chosen(one)}" for one in standing.decision.resources)
        yield from (f"  remove {_chosen(one)}" for one in standing.decision.removals)
    if standing.outcome:
        yield f"Ended: {standing.outcome.ending.value} at {standing.outcome.ended_at}"
        for result in standing.outcome.results:
            reason = f": {_line(result.reason)}" if result.reason else ""
            yield f"  {_line(result.logical_id)}: {result.status.value}{reason}"


def _change(change: ChangeEntry) -> str:
    live, recorded = (
        "(nothing)" if side is ABSENT else excerpt(side) for side in (change.live, change.recorded)
    )
    return f"{_line(change.path)}: {live} -> {recorded}"


def _line(text: str) -> str:
    return escape_controls(text)
