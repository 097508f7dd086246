"""Compare a deployed declaration with a new one, either of which may have unknown or secret parts.

This is not the comparison with live values. Both tools update a resource whenever the text of a property
changes, even if AWS treats the two values as equivalent.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.compare.lossy_text import restore_text
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT, Path
from driftwarden.core.property_paths import get_value, iter_strings
from driftwarden.core.unknown_values import UNKNOWN_PATTERN, UNKNOWN_PREFIX, format_unknown, has_unknown
from driftwarden.secrets import MASK, Redactor
from driftwarden.state.template.evaluator import Evaluator, is_function, list_variables
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.parser import Template, has_no_echo
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK, UnknownReasons

NEW_VALUE: Final = format_unknown("set by the deploy")
"""Stands for a value that will change, such as the ARN of a new or replaced resource."""

_NEXT_VALUE: Final = "the next value of "


def mark_undetermined(reasons: UnknownReasons, subject: str, reason: object) -> str:
    """Return the token for a value that a deployment may or may not change."""
    return reasons.add(_NEXT_VALUE + subject, ValueUnavailable(str(reason).rstrip(".")))


def list_undetermined(value: Any) -> list[str]:
    """Return the results of `mark_undetermined` that a value contains."""
    tokens = (token for text in iter_strings(value) for token in UNKNOWN_PATTERN.findall(text))
    return [token for token in tokens if token.startswith(UNKNOWN_PREFIX + _NEXT_VALUE)]


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclarationComparer:
    """Finds where two declarations differ.

    Attributes:
        compares_text: Whether `30` equals `"30"`. It does in CloudFormation, but not in cdkd.
        original_texts: If a deployed `?` can stand for a non-ASCII character, a value that has the originals.
    """

    compares_text: bool
    original_texts: Any = ABSENT

    def iter_changes(self, old: Any, new: Any, path: Path = ()) -> Iterator[tuple[Path, bool]]:
        """Yield each path that may differ, with whether it certainly does. Paths include list indexes."""
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            if self.original_texts is not ABSENT:
                old = dict(zip(restore_text(list(old), list(new)), old.values(), strict=True))
            for key in {**old, **new}:
                yield from self.iter_changes(old.get(key, ABSENT), new.get(key, ABSENT), (*path, key))
        elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
            for index, pair in enumerate(zip(old, new, strict=True)):
                yield from self.iter_changes(*pair, (*path, index))
        elif _is_hidden(old) or _is_hidden(new):
            yield path, old is ABSENT or new is ABSENT or NEW_VALUE in str(new)
        elif not self._is_equal(old, new):
            if self.original_texts is ABSENT or restore_text(old, new) != new:
                yield path, True
            elif restore_text(old, self.original_texts) != new:
                yield path, False

    def _is_equal(self, old: Any, new: Any) -> bool:
        if self.compares_text and all(isinstance(value, str | int | float) for value in (old, new)):
            return to_text(old) == to_text(new)
        return old == new or all(value is None or value is ABSENT for value in (old, new))


def _is_hidden(value: Any) -> bool:
    return isinstance(value, str) and (value == MASK or UNKNOWN_PREFIX in value)


def trace_expression(evaluator: Evaluator, expression: Any, path: Path = ()) -> list[Any]:
    """Return the expression that yields the value at `path`, followed by everything that it reads.

    Two templates with equal traces give the same value, even if that value is unknown or secret.
    """
    for step in path:
        if is_function(expression) or not isinstance(expression, Mapping):
            break
        expression = expression.get(step)
    return [expression, *_iter_inputs(evaluator, expression, set())]


def _iter_inputs(evaluator: Evaluator, node: Any, conditions: set[str]) -> Iterator[Any]:
    template, result = evaluator.template, ABSENT
    if is_function(node):
        yield (result := evaluator.evaluate(node))
    match node:
        case {"Fn::Sub": str(text)}:
            yield from (evaluator.evaluate({"Ref": name}) for name in list_variables(text))
        case {"Fn::Sub": [str(text), Mapping() as local]}:
            yield from (
                evaluator.evaluate({"Ref": name}) for name in list_variables(text) if name not in local
            )
        case {"Fn::FindInMap": _} if has_unknown(result):
            yield template.mappings
        case {"Fn::If": [str(name), *_]} | {"Condition": str(name)} if name not in conditions:
            conditions.add(name)
            yield (condition := get_value(template.conditions, (name,)))
            yield from _iter_inputs(evaluator, condition, conditions)
    if isinstance(node, Mapping | list):
        for child in node.values() if isinstance(node, Mapping) else node:
            yield from _iter_inputs(evaluator, child, conditions)


def register_no_echo(template: Template | None, values: Mapping[str, Any], redactor: Redactor) -> None:
    """Add the default and the given value of each NoEcho parameter to the redactor."""
    for name, declaration in template.parameters.items() if template else ():
        if has_no_echo(declaration):
            for value in (declaration.get("Default"), values.get(name)):
                if isinstance(value, str | int) and value != CLOUDFORMATION_MASK and not has_unknown(value):
                    redactor.add_no_echo(str(value))
