"""Compare a deployed declaration with a new one, either of which may have unknown or secret parts.

This is not the comparison with live values. CloudFormation and cdkd update a resource whenever the text of a
property changes, even if AWS treats the two values as equivalent.

A change from `30` to `60` is certain. A change from a masked secret to `abc` is only possible, because the
secret could be `abc`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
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
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK, UnknownReasons, collapse

NEW_VALUE: Final = format_unknown("set by the deploy")
"""Stands for a value that will change, such as the ARN of a new or replaced resource."""

_NEXT_VALUE: Final = "the next value of "


def mark_undetermined(reasons: UnknownReasons, subject: str, reason: object) -> str:
    """Return the token for a value that a deployment may or may not change."""
    return reasons.add(_NEXT_VALUE + subject, ValueUnavailable(str(reason).rstrip(".")))


def mark_new(value: Any) -> Any:
    """Keep a changed value recognizable as such, even if it is unknown or will be masked."""
    if not has_unknown(value):
        return value
    return collapse([value, NEW_VALUE])


def list_undetermined(value: Any) -> list[str]:
    """Return the results of `mark_undetermined` that a value contains."""
    tokens = (token for text in iter_strings(value) for token in UNKNOWN_PATTERN.findall(text))
    return [token for token in tokens if token.startswith(UNKNOWN_PREFIX + _NEXT_VALUE)]


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclarationComparer:
    """Finds where two declarations differ.

    Attributes:
        compares_text: Whether `30` equals `"30"`. It does in CloudFormation, but not in cdkd.
        has_lossy_text: Whether the old declaration may have `caf?` for `café`, as CloudFormation returns it.
            A change from `caf?` to `café` is then only possible, not certain.
        original_texts: A value with strings that are known to be deployed. If it has `café`, that possible
            change is no change.
    """

    compares_text: bool
    has_lossy_text: bool
    original_texts: Any = field(default_factory=dict)

    def iter_changes(self, old: Any, new: Any, path: Path = ()) -> Iterator[tuple[Path, bool]]:
        """Yield each path that may differ, with whether it certainly does. Paths include list indexes."""
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            if self.has_lossy_text:
                restored_keys = restore_text(list(old), list(new))
                old = dict(zip(restored_keys, old.values(), strict=True))
            for key in {**old, **new}:
                yield from self.iter_changes(old.get(key, ABSENT), new.get(key, ABSENT), (*path, key))
        elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
            for index, old_element in enumerate(old):
                yield from self.iter_changes(old_element, new[index], (*path, index))
        elif _is_hidden(old) or _is_hidden(new):
            is_certain = old is ABSENT or new is ABSENT or NEW_VALUE in str(new)
            yield path, is_certain
        elif not self._is_equal(old, new):
            differs_only_in_lost_characters = self.has_lossy_text and restore_text(old, new) == new
            if not differs_only_in_lost_characters:
                yield path, True
            elif restore_text(old, self.original_texts) != new:
                yield path, False  # Nothing confirms that each `?` stood for the character that `new` has.

    def _is_equal(self, old: Any, new: Any) -> bool:
        if self.compares_text and all(isinstance(value, str | int | float) for value in (old, new)):
            return to_text(old) == to_text(new)
        return old == new or all(value is None or value is ABSENT for value in (old, new))


def _is_hidden(value: Any) -> bool:
    return isinstance(value, str) and (value == MASK or UNKNOWN_PREFIX in value)


def trace_expression(evaluator: Evaluator, expression: Any, path: Path = ()) -> list[Any]:
    """Return the expression that yields the value at `path`, followed by everything that it reads.

    Two templates with equal traces give the same value, even if that value is unknown or secret.

    For example, the trace of `!Ref Delay` is `[{"Ref": "Delay"}, "30"]` if that parameter is 30.
    """
    for step in path:
        if is_function(expression) or not isinstance(expression, Mapping):
            break
        expression = expression.get(step)
    return [expression, *_iter_inputs(evaluator, expression, set())]


def _iter_inputs(evaluator: Evaluator, node: Any, seen_conditions: set[str]) -> Iterator[Any]:
    """Yield each function's result, and the variables, mappings and conditions that it reads."""
    result = ABSENT
    if is_function(node):
        result = evaluator.evaluate(node)
        yield result

    match node:
        case {"Fn::Sub": str(text)}:
            yield from (evaluator.evaluate({"Ref": name}) for name in list_variables(text))
        case {"Fn::Sub": [str(text), Mapping() as local_variables]}:
            names = [name for name in list_variables(text) if name not in local_variables]
            yield from (evaluator.evaluate({"Ref": name}) for name in names)
        case {"Fn::FindInMap": _} if has_unknown(result):
            yield evaluator.template.mappings
        case {"Fn::If": [str(name), *_]} | {"Condition": str(name)} if name not in seen_conditions:
            seen_conditions.add(name)
            condition = get_value(evaluator.template.conditions, (name,))
            yield condition
            yield from _iter_inputs(evaluator, condition, seen_conditions)

    if isinstance(node, Mapping):
        yield from _iter_inputs(evaluator, list(node.values()), seen_conditions)
    elif isinstance(node, list):
        for child in node:
            yield from _iter_inputs(evaluator, child, seen_conditions)


def register_no_echo(template: Template | None, values: Mapping[str, Any], redactor: Redactor) -> None:
    """Add the default and the given value of each NoEcho parameter to the redactor."""
    if template is None:
        return
    for name, declaration in template.parameters.items():
        if not has_no_echo(declaration):
            continue
        for value in (declaration.get("Default"), values.get(name)):
            if isinstance(value, str | int) and value != CLOUDFORMATION_MASK and not has_unknown(value):
                redactor.add_no_echo(str(value))
