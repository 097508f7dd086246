"""Record why a comparison accepted each value, for the `explain` command.

A decision says, for example, that `DelaySeconds` is as expected because "5" is the string form of 5.

Nothing is recorded outside `record_decisions`. Rules call other rules. If the outer rule does not match, the
decisions of the inner ones are discarded. `scan/decisions.py` turns the remaining decisions into output.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import wraps
from itertools import product
from typing import Any, Final, TypeAlias

from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath, SecretText
from driftwarden.core.pairing import ListIndex, pair_equal
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.siblings import list_or_empty

ElementCheck: TypeAlias = Callable[[PropertyContext, Any, Any], bool]


class Verdict(StrEnum):
    """What was decided about a value. The value is its name in output."""

    EQUAL = "equal"
    DEFAULT = "default"
    EXPLAINED = "explained"
    ADOPTED = "adopted"
    NOT_CHECKED = "not checked"
    DIFFERS = "drift"

    @property
    def is_accepted(self) -> bool:
        """Whether the value was checked and is as expected."""
        return self not in (Verdict.NOT_CHECKED, Verdict.DIFFERS)


@dataclass(frozen=True, slots=True)
class PathDecision:
    """The verdict on one path. It contains no values, but the keys of its path are not redacted.

    Attributes:
        path: Includes the positions of live list elements.
        rule: The explanation that users see.
        origin: The module that defines the rule, if a named one decided.
        covers_nested: False if the values nested in this one need decisions of their own.
    """

    path: PropertyPath
    verdict: Verdict
    rule: str
    origin: str = ""
    covers_nested: bool = True


_EQUAL_RULE: Final = "The live value equals the expected value."
_UNKNOWN_RULE: Final = "All or part of the value is masked, was not read, or is an unresolved reference."
_decisions: ContextVar[list[PathDecision] | None] = ContextVar("decisions", default=None)


@contextmanager
def record_decisions(decisions: list[PathDecision] | None) -> Iterator[None]:
    """Append this thread's decisions to a list until the block exits. None records nothing."""
    token = _decisions.set(decisions)
    try:
        yield
    finally:
        _decisions.reset(token)


def record_decision(
    path: PropertyPath,
    values: object,
    verdict: Verdict = Verdict.EQUAL,
    rule: str = _EQUAL_RULE,
    origin: str = "",
) -> None:
    """Record a decision about `values`. If they contain UNKNOWN, its verdict is "not checked"."""
    decisions = _decisions.get()
    if decisions is not None:
        decisions.append(_mark_unchecked_if_unknown(PathDecision(path, verdict, rule, origin), values))


def record_equal_elements(path: PropertyPath, expected: list[Any], live: list[Any]) -> None:
    """Record the live elements that equal expected ones. A comparison pairs these without calling a rule."""
    if _decisions.get() is None:
        return

    for index in pair_equal(live, expected):
        record_decision((*path, index), live[index])


def record_removed(path: PropertyPath, live: object, remaining: object, rule: str) -> None:
    """Record that a rule explains the parts of a live value that `remaining` lacks."""
    decisions = _decisions.get()
    if decisions is None or live == remaining:
        return

    decisions.append(PathDecision(path, Verdict.EXPLAINED, rule, covers_nested=not isinstance(live, list)))
    kept = ListIndex(list_or_empty(remaining))
    for index, item in enumerate(list_or_empty(live)):
        if item not in kept:
            decisions.append(PathDecision((*path, index), Verdict.EXPLAINED, rule))


def discard_decisions_if_false[**P](predicate: Callable[P, bool]) -> Callable[P, bool]:
    """Decorate a predicate so that the decisions of the rules that it calls count only if it is true."""
    return _record_if_true(predicate, lambda inner, _args: inner)


def trace_rule[**P](
    rule: str, verdict: Verdict = Verdict.EXPLAINED, *, covers_nested: bool = True
) -> Callable[[Callable[P, bool]], Callable[P, bool]]:
    """Decorate a comparison predicate so that a match is recorded as a decision.

    The predicate must take a positional `PropertyContext`, or be a method of an object with one in `prop`.

    Args:
        rule: The explanation that users see.
        verdict: What a match means.
        covers_nested: False if the predicate can match without looking at every nested value.
    """

    def decorate(predicate: Callable[P, bool]) -> Callable[P, bool]:
        origin = f"{predicate.__module__.removeprefix('driftwarden.').replace('.', '/')}.py"

        def add_own_decision(inner: list[PathDecision], args: Sequence[Any]) -> list[PathDecision]:
            outer = PathDecision(_find_property(args).path, verdict, rule, origin, covers_nested)
            return _combine_decisions(outer, inner, args)

        return _record_if_true(predicate, add_own_decision)

    return decorate


def _record_if_true[**P](
    predicate: Callable[P, bool],
    build_decisions: Callable[[list[PathDecision], Sequence[Any]], list[PathDecision]],
) -> Callable[P, bool]:
    """Wrap a predicate. On a match, record what `build_decisions` makes of its decisions and arguments."""

    @wraps(predicate)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> bool:
        decisions = _decisions.get()
        if decisions is None:
            return predicate(*args, **kwargs)

        inner: list[PathDecision] = []
        with record_decisions(inner):
            matched = predicate(*args, **kwargs)
        if matched:
            decisions.extend(build_decisions(inner, args))
        return matched

    return wrapper


def _combine_decisions(
    outer: PathDecision, inner: list[PathDecision], args: Sequence[Any]
) -> list[PathDecision]:
    """Return the decisions of the rules that a matching rule called, followed by its own."""
    is_secret = any(isinstance(arg, SecretText) for arg in args)
    kept = []
    for decision in inner:
        if is_secret and decision.path != outer.path:
            continue  # The keys of a secret document are secret.
        if outer.verdict is Verdict.DEFAULT and decision.verdict.is_accepted:
            # Everything inside a default value is a default too.
            kept.append(replace(outer, path=decision.path, covers_nested=decision.covers_nested))
        else:
            kept.append(decision)

    # If nested values have or need their own decisions, the outer one must not stand for them.
    if kept or not outer.covers_nested:
        return [*kept, replace(outer, covers_nested=False)]
    return [_mark_unchecked_if_unknown(outer, args)]


def _mark_unchecked_if_unknown(decision: PathDecision, values: object) -> PathDecision:
    """UNKNOWN matches anything, so a match of values that contain it proves nothing."""
    if contains_unknown(values):
        return replace(decision, verdict=Verdict.NOT_CHECKED, rule=_UNKNOWN_RULE)
    return decision


def _find_property(args: Sequence[Any]) -> PropertyContext:
    """Return the property that a rule was called for: an argument, or else `self.prop`."""
    for arg in args:
        if isinstance(arg, PropertyContext):
            return arg
    prop: PropertyContext = args[0].prop
    return prop


def trace_elements(check: ElementCheck, path: PropertyPath, live: list[Any]) -> ElementCheck:
    """Return a check of list elements that adds the live element's position to the paths of its decisions.

    For example, a decision about `Rules.Id` in the first live rule is recorded at `Rules.0.Id`.
    """
    if _decisions.get() is None:
        return check
    positions_by_id = group_by(range(len(live)), lambda index: id(live[index]))

    def traced(prop: PropertyContext, expected_element: Any, live_element: Any) -> bool:
        inner: list[PathDecision] = []
        with record_decisions(inner):
            result = check(prop, expected_element, live_element)

        decisions = _decisions.get()
        if decisions is not None:
            positions = positions_by_id.get(id(live_element), [])
            for position, decision in product(positions, inner):
                path_in_element = decision.path[len(path) :]
                decisions.append(replace(decision, path=(*path, position, *path_in_element)))
        return result

    return traced
