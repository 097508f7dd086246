"""Record why a comparison accepted each value, for the `explain` command.

A decision says, for example, that `DelaySeconds` is as expected because "5" is the string form of 5.

Nothing is recorded outside `record_decisions`. Rules call other rules. If the outer rule does not match, the
decisions of the inner ones are discarded. `scan/decisions.py` turns the remaining decisions into output.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import wraps
from typing import Any, Final, ParamSpec, TypeAlias

from driftwarden.compare.rules import PropertyContext
from driftwarden.core.model import UNKNOWN, Path, SecretText
from driftwarden.core.property_paths import iter_nodes
from driftwarden.resources.spec.siblings import list_or_empty

P = ParamSpec("P")
ElementCheck: TypeAlias = Callable[[PropertyContext, Any, Any], bool]


class Verdict(StrEnum):
    """What was decided about a value. The value is its name in output."""

    EQUAL = "equal"
    DEFAULT = "default"
    EXPLAINED = "explained"
    NOT_CHECKED = "not checked"
    DIFFERS = "drift"

    @property
    def is_accepted(self) -> bool:
        """Whether the value was checked and is as expected."""
        return self not in (Verdict.NOT_CHECKED, Verdict.DIFFERS)


@dataclass(frozen=True, slots=True)
class Decision:
    """The verdict on one path. It contains no values, but the keys of its path are not redacted.

    Attributes:
        path: Includes the positions of live list elements.
        rule: The explanation that users see.
        origin: The module that defines the rule, if a named one decided.
        covers: False if the values nested in this one need decisions of their own.
    """

    path: Path
    verdict: Verdict
    rule: str
    origin: str = ""
    covers: bool = True


_EQUAL_RULE: Final = "The live value equals the expected value."
_UNKNOWN_RULE: Final = "All or part of the value is masked, withheld or an unresolved reference."
_decisions: ContextVar[list[Decision] | None] = ContextVar("decisions", default=None)


@contextmanager
def record_decisions(decisions: list[Decision] | None) -> Iterator[None]:
    """Append this thread's decisions to a list until the block exits. None records nothing."""
    token = _decisions.set(decisions)
    try:
        yield
    finally:
        _decisions.reset(token)


def record_decision(
    path: Path, values: object, verdict: Verdict = Verdict.EQUAL, rule: str = _EQUAL_RULE, origin: str = ""
) -> None:
    """Record a decision about `values`. If they contain UNKNOWN, which matches anything, it is no check."""
    if (decisions := _decisions.get()) is not None:
        if any(node is UNKNOWN for node in iter_nodes(values)):
            verdict = Verdict.NOT_CHECKED
            rule = _UNKNOWN_RULE
        decisions.append(Decision(path, verdict, rule, origin))


def record_removed(path: Path, live: object, remaining: object, rule: str) -> None:
    """Record that a rule explains the parts of a live value that `remaining` lacks."""
    decisions = _decisions.get()
    if decisions is None or live == remaining:
        return

    decisions.append(Decision(path, Verdict.EXPLAINED, rule, covers=not isinstance(live, list)))
    kept = list_or_empty(remaining)
    for index, item in enumerate(list_or_empty(live)):
        if item not in kept:
            decisions.append(Decision((*path, index), Verdict.EXPLAINED, rule))


def trace_rule(
    rule: str = "", verdict: Verdict = Verdict.EXPLAINED, *, covers: bool = True
) -> Callable[[Callable[P, bool]], Callable[P, bool]]:
    """Decorate a comparison predicate so that a match is recorded as a decision.

    The predicate must take a positional `PropertyContext`, or be a method of an object with one in `prop`.

    Args:
        rule: The explanation that users see. If empty, a match keeps only the decisions made on its behalf.
        verdict: What a match means.
        covers: False if the predicate can match without looking at every nested value.
    """

    def decorate(predicate: Callable[P, bool]) -> Callable[P, bool]:
        origin = f"{predicate.__module__.removeprefix('driftwarden.').replace('.', '/')}.py"

        @wraps(predicate)
        def wrapper(*args: P.args, **kwargs: P.kwargs) -> bool:
            if (decisions := _decisions.get()) is None:
                return predicate(*args, **kwargs)
            inner: list[Decision] = []
            with record_decisions(inner):
                matched = predicate(*args, **kwargs)
            if matched:
                decisions += _list_rule_decisions(Decision((), verdict, rule, origin, covers), inner, args)
            return matched

        return wrapper

    return decorate


def _list_rule_decisions(decision: Decision, inner: list[Decision], args: Sequence[Any]) -> list[Decision]:
    """Return the decisions made on behalf of a rule that matched, followed by its own."""
    if not decision.rule:
        return inner

    path = _find_property(args).path
    if any(isinstance(arg, SecretText) for arg in args):
        inner = [item for item in inner if item.path == path]  # The keys of a secret document are secret.
    if decision.verdict is Verdict.DEFAULT:
        # Everything inside a default value is a default too.
        for index, item in enumerate(inner):
            if item.verdict.is_accepted:
                inner[index] = replace(decision, path=item.path, covers=item.covers)
    # If nested values have or need their own decisions, this one must not stand for them.
    if inner or not decision.covers:
        return [*inner, replace(decision, path=path, covers=False)]
    with record_decisions(inner):
        record_decision(path, args, decision.verdict, decision.rule, decision.origin)
    return inner


def _find_property(args: Sequence[Any]) -> PropertyContext:
    """Return the property that a rule was called for: an argument, or else `self.prop`."""
    for arg in args:
        if isinstance(arg, PropertyContext):
            return arg
    prop: PropertyContext = args[0].prop
    return prop


def trace_elements(check: ElementCheck, path: Path, expected: list[Any], live: list[Any]) -> ElementCheck:
    """Return a check of list elements that adds the live element's position to the paths of its decisions.

    Elements that are identical to expected ones are recorded at once, because they are paired unchecked.
    """
    if _decisions.get() is None:
        return check
    unpaired = list(expected)
    depth = len(path)
    for index, item in enumerate(live):
        if item in unpaired:
            unpaired.remove(item)
            record_decision((*path, index), item)

    def traced(prop: PropertyContext, expected_element: Any, element: Any) -> bool:
        inner: list[Decision] = []
        with record_decisions(inner):
            result = check(prop, expected_element, element)
        if (decisions := _decisions.get()) is not None:
            positions = [index for index, item in enumerate(live) if item is element]
            for position in positions:
                for decision in inner:
                    decisions.append(replace(decision, path=(*path, position, *decision.path[depth:])))
        return result

    return traced
