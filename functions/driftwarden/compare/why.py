"""Explain which comparison rule accepted or rejected each difference.

Rule matches are recorded only within `record_rule_matches`.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from functools import wraps
from typing import Any, Final, ParamSpec

from driftwarden.compare.rules import Place, root
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, UNKNOWN, Change, Path
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.registry import declared, file_of
from driftwarden.resources.spec import Prop

P = ParamSpec("P")

Heard = list[tuple[Place, str, str]]
"""The property, rule description and source file of each rule that matched."""

_listener: ContextVar[Heard | None] = ContextVar("listener", default=None)

_NONE: Final = "No rule treats these values as equivalent"
_NOT_AWS: Final = "The value is undeclared and is not an AWS default"


@dataclass(frozen=True, slots=True, kw_only=True)
class Why:
    """Explains why a difference at one path is or is not drift. Contains no property values.

    Attributes:
        accepted: True if the difference is not drift.
        rule: Description of the deciding rule.
        source_file: Where the rule is defined or, if none matched, where one would be added.
        evidence: The source that the property's declaration cites, if any.
    """

    path: Path
    accepted: bool
    rule: str
    declared: str
    evidence: str = ""

    def as_json(self, path: str) -> dict[str, object]:
        """Return the trace as a JSON object, using the given redacted path."""
        told = {"path": path, "accepted": self.accepted, "rule": self.rule, "declared": self.declared}
        return told | ({"evidence": self.evidence} if self.evidence else {})


def rule(decide: Callable[P, bool]) -> Callable[P, bool]:
    """Decorate a comparison predicate so that its matches can be recorded.

    The predicate's docstring, up to the first backtick, is shown to users as the explanation. The predicate
    must take a positional `PropertyContext`, or be a method of an object with one in `prop`.
    """
    said = " ".join((inspect.getdoc(decide) or decide.__name__).split()).partition(" `")[0]
    origin = f"{decide.__module__.removeprefix('driftwarden.').replace('.', '/')}.py"

    @wraps(decide)
    def noting(*args: P.args, **more: P.kwargs) -> bool:
        holds = decide(*args, **more)
        if holds and (heard := _listener.get()) is not None:
            place = next((one for one in args if isinstance(one, Place)), None)
            place = place or getattr(args[0], "place", None)
            if isinstance(place, Place):
                heard.append((place, said, origin))
        return holds

    return noting


@contextmanager
def listening() -> Iterator[Heard]:
    """Yield a list that collects this thread's rule matches until the block exits."""
    heard: Heard = []
    token = _listener.set(heard)
    try:
        yield heard
    finally:
        _listener.reset(token)


def reasons(
    kind: str, baseline: Mapping[str, Any], live: Mapping[str, Any], changes: tuple[Change, ...], heard: Heard
) -> Iterator[Why]:
    """Yield a trace for each path at which the raw baseline and live values differ.

    Args:
        type_name: CloudFormation type name.
        baseline: The resolved baseline that was compared.
        live: Properties read from AWS.
        changes: The changes that the comparison reported.
        matches: Collected by `record_rule_matches` during that comparison.
    """
    reported = [change.path for change in changes]
    for path in _differing((), baseline, live):
        around = [one for one in heard if path[: len(one[0].path)] == one[0].path and one[0].path]
        if any(path[: len(one)] == one or one[: len(path)] == path for one in reported):
            place = _place(kind, path)
            came_up = _at(baseline, path) is ABSENT
            yield Why(
                path=path,
                accepted=False,
                rule=f"{_NOT_AWS}." if came_up else f"{_NONE}{_as(place)}.",
                declared=_file(place, ""),
                evidence=_evidence(place),
            )
        elif around:
            place, said, origin = max(around, key=lambda one: len(one[0].path))
            yield Why(
                path=path,
                accepted=True,
                rule=f"{said.rstrip('.')}{_as(place)}.",
                declared=_file(place, origin),
                evidence=_evidence(place),
            )
        else:
            said, origin = _otherwise(_at(baseline, path))
            yield Why(path=path, accepted=True, rule=said, declared=origin)


def _differing(path: Path, state: Any, aws: Any) -> Iterator[Path]:
    if state == aws and type(state) is type(aws):
        return
    if isinstance(state, Mapping) and isinstance(aws, Mapping):
        for key in {**state, **aws}:
            yield from _differing((*path, key), state.get(key, ABSENT), aws.get(key, ABSENT))
    else:
        yield path


def _place(kind: str, path: Path) -> Place:
    place = root(kind)
    for step in path:
        place = place.member(step) if isinstance(step, str) else place.element
    return place


def _as(place: Place) -> str:
    known = place.rule or place.meaning or (Kind.SET if place.shape.unordered else None)
    if isinstance(known, Keyed):
        return f" (compared as a list keyed by {', '.join(known.members)})"
    return f" (compared as {known.value})" if isinstance(known, Kind) else ""


def _fact(place: Place) -> Prop | None:
    """Return the property's declaration if it affects comparison."""
    known = declared(place.rules.name)
    prop = known.properties.get(".".join(place.pattern)) if known else None
    return prop if prop and prop.compares else None


def _evidence(place: Place) -> str:
    fact = _fact(place)
    return fact.evidence if fact else ""


def _file(place: Place, origin: str) -> str:
    """Return where the property's rule is defined: the type's module, the schema or the generic rule.

    If no rule applies, return the type's module, where one would be added.
    """
    known = declared(place.rules.name)
    if known and _fact(place):
        return file_of(known)
    shape = place.shape
    if place.meaning:
        return "the registry schema" if shape.names_resource or shape.format else "compare/names.py"
    by_schema = place.read_only or place.create_only or shape.unordered or shape.has_default()
    if by_schema and origin != "compare/values.py":
        return "the registry schema"
    return origin or (file_of(known) if known else "the registry schema")


def _otherwise(state: Any) -> tuple[str, str]:
    """Return the description and source file for a difference accepted without a traced rule."""
    if state is UNKNOWN:
        return "The recorded value is masked or an unresolved reference.", "compare/differ.py"
    if state is ABSENT:
        return "The value is undeclared and may be an AWS default.", "compare/appeared.py"
    return "A number, boolean or timestamp equals its string form.", "compare/values.py"


def _at(value: Any, path: Path) -> Any:
    for step in path:
        value = value.get(step, ABSENT) if isinstance(value, Mapping) else ABSENT
    return value
