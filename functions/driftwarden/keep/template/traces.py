"""List everything on which the value of a template expression depends."""

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import has_unknown
from driftwarden.state.template.evaluator import Evaluator, is_function, list_variables


def trace_expression(evaluator: Evaluator, expression: Any, path: PropertyPath = ()) -> list[Any]:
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
