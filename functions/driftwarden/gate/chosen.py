"""Selection of the resources and property paths in a plan that an approval applies to."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, Literal, TypeAlias

from pydantic import Field, ValidationError

from driftwarden.choice import Choice, read_path
from driftwarden.errors import NotInPlan, UsageError
from driftwarden.gate.documents import Chosen, ChosenPaths
from driftwarden.model import Path
from driftwarden.remedy.steps import PlanContent
from driftwarden.wording.json_model import LenientModel
from driftwarden.wording.paths import dotted

ALL: Final[Literal["all"]] = "all"
Removals: TypeAlias = Sequence[Chosen] | Literal["all"]
Offer: TypeAlias = Mapping[str, Sequence[str]]
"""Dotted property paths, keyed by logical id."""


class Wanted(LenientModel):
    """The part of a plan that an approver selects.

    Attributes:
        resources: Changes to revert. None selects all of them.
        removals: Undeclared values to remove. By default, none are removed.
    """

    resources: list[Chosen] | None = None
    removals: list[Chosen] | Literal["all"] = Field(default=[])

    @classmethod
    def said(cls, given: Mapping[str, Any]) -> Wanted | None:
        """Parse the selection from a `decide` execution's input. Return None if it is invalid."""
        try:
            return cls.model_validate(given)
        except ValidationError:
            return None


def name_of(one: Chosen) -> str:
    """Return the logical id of a selection entry."""
    return one if isinstance(one, str) else one.logical_id


def named(texts: Iterable[str]) -> list[Chosen]:
    """Parse `LOGICAL_ID` and `LOGICAL_ID:PATH` command-line arguments.

    Raises:
        UsageError: A path is malformed.
    """
    choice = Choice.of(texts)
    return [
        ChosenPaths(logical_id=name, paths=[dotted(path) for path in paths]) if paths else name
        for name, paths in choice.paths.items()
    ]


def tidy(chosen: Iterable[Chosen]) -> list[Chosen]:
    """Sort entries and merge them per resource. A bare logical id overrides individual paths.

    Raises:
        UsageError: A path is malformed.
    """
    paths: dict[str, set[str]] = {}
    whole = set()
    for one in chosen:
        name = name_of(one)
        if isinstance(one, str):
            whole.add(name)
        mine = paths.setdefault(name, set())
        mine.update(dotted(read_path(path)) for path in (one.paths if isinstance(one, ChosenPaths) else ()))
    return [
        name if name in whole else ChosenPaths(logical_id=name, paths=sorted(paths[name]))
        for name in sorted(paths)
    ]


def same(one: Iterable[Chosen], other: Iterable[Chosen]) -> bool:
    """Return whether two selections are valid and equal after normalization."""
    try:
        return tidy(one) == tidy(other)
    except UsageError:
        return False


def covers(one: Chosen, shown: str) -> bool:
    """Return whether the entry selects the path, one of its ancestors, or the whole resource."""
    if isinstance(one, str):
        return True
    return any(shown == path or shown.startswith((f"{path}.", f"{path}[")) for path in one.paths)


def pushed_back(plan: PlanContent) -> Offer:
    """Return the property paths that the plan can revert, keyed by logical id."""
    return {one.logical_id: [change.path for change in one.changes] for one in plan.resources}


def removable(plan: PlanContent) -> Offer:
    """Return the paths of the undeclared values that the plan can remove, keyed by logical id."""
    found = {one.logical_id: [item.path for item in one.items if not item.cannot] for one in plan.removals}
    return {name: paths for name, paths in found.items() if paths}


def approved(plan: PlanContent, wanted: Wanted) -> tuple[list[Chosen], list[Chosen]]:
    """Expand an approver's selection and validate it against the plan.

    Returns:
        The normalized entries to revert, and those to remove.

    Raises:
        NotInPlan: A selected resource or path is not in the plan.
        UsageError: The selection is empty or has a malformed path.
    """
    offered, going = pushed_back(plan), removable(plan)
    resources = list[Chosen](sorted(offered)) if wanted.resources is None else tidy(wanted.resources)
    removals = list[Chosen](sorted(going)) if wanted.removals == ALL else tidy(wanted.removals)
    if not resources and not removals:
        more = " Undeclared values must be listed in removals." if going and not offered else ""
        raise UsageError(
            f"The approval selects nothing. Select at least one resource, or reject the plan.{more}"
        )
    _check(resources, offered, {one.logical_id for one in plan.refused}, "revert")
    _check(removals, going, {one.logical_id for one in plan.removals}, "remove")
    return resources, removals


def _check(chosen: Iterable[Chosen], offered: Offer, refused: set[str], verb: str) -> None:
    chosen = list(chosen)
    unknown = sorted({name_of(one) for one in chosen} - offered.keys())
    if unknown:
        why = f"the plan cannot {verb}" if set(unknown) <= refused else "the plan does not contain"
        raise NotInPlan(
            f"The decision selects resources that {why}: {', '.join(unknown)}. "
            f"Valid choices: {', '.join(sorted(offered)) or 'nothing'}."
        )
    for one in chosen:
        if isinstance(one, ChosenPaths):
            _check_paths(one, offered[one.logical_id], verb)


def _check_paths(one: ChosenPaths, shown: Sequence[str], verb: str) -> None:
    for path in one.paths:
        if not any(covers(ChosenPaths(logical_id=one.logical_id, paths=[path]), each) for each in shown):
            raise NotInPlan(
                f"The decision selects {path} of {one.logical_id}, where there is nothing to {verb}. "
                f"Valid choices: {', '.join(shown)}."
            )


def steps_of(plan: PlanContent, chosen: Iterable[Chosen]) -> Choice | None:
    """Build a selector for the selected changes.

    Returns:
        None if nothing is selected, because an empty selector would match everything.
    """
    shown = {step.logical_id: {one.path: one.at for one in step.changes} for step in plan.resources}
    return _choice(shown, chosen)


def removals_of(plan: PlanContent, chosen: Iterable[Chosen]) -> Choice | None:
    """Build a selector for the selected removals, or return None if there are none.

    Paths are looked up in the plan instead of parsed, because a displayed path may have a redacted segment.
    """
    shown = {removal.logical_id: {item.path: item.at for item in removal.items} for removal in plan.removals}
    return _choice(shown, chosen)


def _choice(shown: Mapping[str, Mapping[str, Path]], chosen: Iterable[Chosen]) -> Choice | None:
    paths: dict[str, tuple[Path, ...]] = {}
    for one in chosen:
        name = name_of(one)
        if isinstance(one, str):
            paths[name] = ()
            continue
        mine = tuple(path for text, path in shown.get(name, {}).items() if covers(one, text))
        if mine:
            paths[name] = mine
    return Choice(paths=paths) if paths else None
