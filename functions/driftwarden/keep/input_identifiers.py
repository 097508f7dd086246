"""Find the texts that a stack gets from outside, such as its region and its parameter values.

Each comes with the expression that gives it, so that a patch can write `!Ref Stage` in place of `production`.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import is_hidden
from driftwarden.keep.draft import TemplateDraft
from driftwarden.keep.identifiers import DISTINCTIVE, UNKNOWN_CONDITION, Identifier, IdentifierSource
from driftwarden.keep.second_stack import GENERIC_VALUE, create_second_stack
from driftwarden.state.template.evaluator import list_variables

_MIN_STACK_NAME_LENGTH: Final = 6


class _ReusableExpression(NamedTuple):
    """An expression that a new value can reuse, and the template condition that guards it, if any."""

    expression: Any
    condition: str | None = None


def iter_location_identifiers(draft: TemplateDraft) -> Iterator[Identifier]:
    """Yield the account, the region, the stack's ARN and the region's availability zones."""
    evaluate = draft.evaluator.evaluate
    for name in ("AWS::AccountId", "AWS::Region", "AWS::StackId"):
        yield Identifier(evaluate({"Ref": name}), {"Ref": name}, IdentifierSource.LOCATION)

    region = evaluate({"Ref": "AWS::Region"})
    # A zone is not distinctive, so its expression is never written. A patch that adds one is refused.
    for letter in "abcdef":
        yield Identifier(
            region + letter, {"Ref": "AWS::Region"}, IdentifierSource.LOCATION, is_distinctive=False
        )


def iter_input_identifiers(draft: TemplateDraft) -> Iterator[Identifier]:
    """Yield the stack's name, and the parameters, imports and mapping entries that differ between stacks."""
    source = draft.source
    second_stack = create_second_stack(draft)
    inputs = [_ReusableExpression({"Ref": name}) for name in ("AWS::StackName", *source.parameters)]
    sam_globals = source.document.get("Globals") or {}
    for declaration in (sam_globals, *source.resources.values()):
        inputs += _iter_reusable(declaration, declaration.get("Condition"), source.parameters)

    for expression, condition in inputs:
        value = draft.evaluator.evaluate(expression)
        value_in_other_stack = second_stack.evaluate(expression)
        for text in iter_strings(value):
            if text in iter_strings(value_in_other_stack) or is_hidden(text) or GENERIC_VALUE.fullmatch(text):
                continue
            is_whole_value = text == value  # The expression for a list cannot replace one element.
            yield Identifier(
                text,
                expression,
                IdentifierSource.INPUT,
                is_distinctive=is_whole_value and _is_distinctive(text, expression, source.parameters),
                condition=condition,
                value_in_other_stack=str(value_in_other_stack),
            )


def _is_distinctive(text: str, expression: Any, parameters: Mapping[str, Any]) -> bool:
    if expression == {"Ref": "AWS::StackName"}:
        return len(text) >= _MIN_STACK_NAME_LENGTH
    has_choices = "AllowedValues" in parameters.get(expression.get("Ref"), ())
    return bool(DISTINCTIVE.fullmatch(text)) and not has_choices


def _iter_reusable(
    node: Any, condition: str | None, parameters: Container[str]
) -> Iterator[_ReusableExpression]:
    """Yield the imports, mapping entries, selections and texts built from parameters inside `node`."""
    match node:
        case {"Fn::ImportValue": _} | {"Fn::FindInMap": _} | {"Fn::Select": _}:
            yield _ReusableExpression(node, condition)
        case {"Fn::Sub": str(text)} if _uses_only_parameters(text, parameters):
            yield _ReusableExpression(node)
        case {"Fn::If": branches}:
            yield from _iter_reusable(branches, UNKNOWN_CONDITION, parameters)
        case Mapping():
            yield from _iter_reusable(list(node.values()), condition, parameters)
        case list():
            for child in node:
                yield from _iter_reusable(child, condition, parameters)


def _uses_only_parameters(text: str, parameters: Container[str]) -> bool:
    """Return whether each variable of an `Fn::Sub` is a parameter, or a pseudo parameter."""
    return all(name in parameters or "::" in name for name in list_variables(text))
