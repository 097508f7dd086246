"""The warnings at the top of a revert plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from driftwarden.core.formatting.truncate import shorten
from driftwarden.remediation.model.plan import (
    PlanContent,
    PlannedChange,
    PlanRisk,
)

_MAX_PATHS: Final = 5
_MAX_PATH_LENGTH: Final = 120


def sort_risks(risks: Iterable[PlanRisk]) -> tuple[PlanRisk, ...]:
    """Return the distinct risks, most severe first."""
    # The order is part of the plan id, so it must be the same in every process.
    return tuple(
        sorted(set(risks), key=lambda r: (r.severity.rank, r.logical_id, r.path, r.removal, r.reason))
    )


def list_plan_warnings(plan: PlanContent, *, removals: bool = True) -> list[tuple[str, str]]:
    """Return (logical id, text) for each risk and then each other warning, optionally without removals.

    A warning that applies to several items of a resource is listed once.
    """
    removed = {(entry.logical_id, i.path) for entry in plan.removals for i in entry.items if i.to is None}
    rated = _group(
        (
            _Warning(r.logical_id, r.reason, (r.logical_id, r.path) in removed, f"[{r.severity.upper()}] "),
            r.path,
        )
        for r in plan.risks
        if removals or not r.removal
    )
    reasons = {(risk.logical_id, risk.reason) for risk in plan.risks if removals or not risk.removal}
    of_steps = dict.fromkeys(
        (step.logical_id, text)
        for step in plan.resources
        for text in step.warnings
        if (step.logical_id, text.partition(": ")[2]) not in reasons
    )
    of_removals = _group(
        (_Warning(removal.logical_id, text, item.to is None), item.path)
        for removal in (plan.removals if removals else ())
        for item in removal.items
        for text in item.warnings
        if (removal.logical_id, text) not in of_steps
        and (removal.logical_id, text.partition(": ")[2]) not in reasons
    )
    return [*rated, *of_steps, *of_removals, *_list_follow_ups(plan, removals=removals)]


def _list_follow_ups(plan: PlanContent, *, removals: bool) -> Iterator[tuple[str, str]]:
    """Yield each step once, because many resources can need the same deployment."""
    items = [(name, item) for name, item in plan.list_items() if removals or isinstance(item, PlannedChange)]
    names: defaultdict[str, dict[str, None]] = defaultdict(dict)
    for name, item in items:
        for step in item.follow_ups:
            names[step][name] = None
    for step, (first, *others) in names.items():
        also = f", as for {len(others):,} more resource(s)" if others else ""
        yield first, f"another step is needed after the revert{also}; {step}"


class _Warning(NamedTuple):
    logical_id: str
    text: str
    removal: bool = True
    rating: str = ""


def _group(warnings: Iterable[tuple[_Warning, str]]) -> Iterator[tuple[str, str]]:
    groups: defaultdict[_Warning, list[str]] = defaultdict(list)
    for warning, path in warnings:
        groups[warning].append(shorten(path or "the deletion", _MAX_PATH_LENGTH))
    for warning, paths in groups.items():
        more = [f"one of {len(paths) - _MAX_PATHS:,} more"] if len(paths) > _MAX_PATHS else []
        subject, action = (
            " or ".join([*paths[:_MAX_PATHS], *more]),
            "removed" if warning.removal else "reverted",
        )
        yield warning.logical_id, f"{warning.rating}if {subject} is {action}: {warning.text}"
