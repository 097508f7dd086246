"""Collect the texts that are specific to one stack, such as its account id and its resources' ARNs.

Some texts come from outside, such as the region and the parameter values. Each comes with the expression that
gives it, so that a patch can write `!Ref Stage` in place of `production`.
"""

import re
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any, Final, NamedTuple

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.keep.stack_names.identifiers import (
    DISTINCTIVE,
    UNKNOWN_CONDITION,
    Identifier,
    IdentifierKind,
)
from driftwarden.keep.stack_names.second_stack import GENERIC_VALUE, create_second_stack
from driftwarden.keep.template.draft import TemplateDraft
from driftwarden.keep.template.expression_inputs import list_inputs
from driftwarden.resources.schema.store import get_schema
from driftwarden.secrets.text.entropy import is_opaque
from driftwarden.state.template.evaluator import list_variables
from driftwarden.state.template.identifiers import IMMUTABLE_NAME

_LONG_TEXT_WITH_DIGIT: Final = re.compile(r"(?=.*\d).{12}")

_MIN_STACK_NAME_LENGTH: Final = 6


class _ReusableExpression(NamedTuple):
    """An expression that a new value can reuse, and the template condition that guards it, if any."""

    expression: Any
    condition: str | None = None


class StackIdentifiers:
    """The identifiers of the stack with the deployed `records`, according to the unpatched file."""

    def __init__(self, draft: TemplateDraft, records: Mapping[str, ResourceState]) -> None:
        self.draft = draft
        # A policy can have the id of the resource that it is attached to. Policies come last, so that
        # the reference to that resource is preferred.
        self._records = sorted(records.values(), key=lambda record: record.resource_type.endswith("Policy"))
        self._inputs_and_refs = [*_iter_location_identifiers(draft), *_iter_input_identifiers(draft)]
        for record in self._records:
            self._inputs_and_refs += self._iter_ids(
                record, [{"Ref": record.logical_id}], IdentifierKind.RESOURCE
            )

    def find(self, text: str) -> list[Identifier]:
        """Return the identifiers that a text contains, the longest first."""
        candidates = list(self._inputs_and_refs)
        # Reading attributes and exports takes requests, so do it only if the text could hold an ARN or id.
        if _LONG_TEXT_WITH_DIGIT.search(text) or is_opaque(text):
            candidates += self._attributes_and_exports
        found = [identifier for identifier in candidates if identifier.is_in([text])]
        return sorted(found, key=lambda identifier: len(identifier.text), reverse=True)

    def remove(self, text: str) -> str:
        """Return a text without its ARNs and identifiers."""
        patterns = [r"arn:aws[^\s,;]+"]
        patterns += [identifier.pattern for identifier in self.find(text)]
        return re.sub("|".join(patterns), " ", text)

    @cached_property
    def _attributes_and_exports(self) -> list[Identifier]:
        """The attributes of the resources, and the exports. Reading them takes requests."""
        found: list[Identifier] = []
        file_inputs = list_inputs(self.draft.source.document)
        for record in self._records:
            names = _list_attribute_names(record, file_inputs)
            expressions = [{"Fn::GetAtt": [record.logical_id, name]} for name in names]
            found += self._iter_ids(record, expressions, IdentifierKind.ATTRIBUTE)

        with suppress(
            ValueUnavailable
        ):  # `checks/other_stacks.py` refuses the values that depend on the exports.
            for name, text in self.draft.stack.list_exports().items():
                if is_opaque(text):
                    # A new import could fail in another stack, so it is recognized, but never written.
                    expression = {"Fn::ImportValue": name}
                    found.append(
                        Identifier(text, expression, IdentifierKind.ATTRIBUTE, condition=UNKNOWN_CONDITION)
                    )
        return found

    def _iter_ids(
        self, record: ResourceState, expressions: Iterable[Any], origin: IdentifierKind
    ) -> Iterator[Identifier]:
        """Yield the distinctive values of expressions that refer to one resource."""
        condition = self.draft.template.resources.get(record.logical_id, {}).get("Condition")
        declared_names = _list_declared_names(record)
        for expression in expressions:
            text = self.draft.evaluator.evaluate(expression)
            if isinstance(text, str) and DISTINCTIVE.fullmatch(text) and not has_unknown_or_masked(text):
                has_declared_name = any(name in text for name in declared_names)
                yield Identifier(
                    text, expression, origin, condition=condition, has_declared_name=has_declared_name
                )


def _list_attribute_names(record: ResourceState, file_inputs: list[str]) -> list[str]:
    """Return the attributes of a resource that the file uses, followed by those that never change."""
    prefix = f"{record.logical_id}."
    used = [name.removeprefix(prefix) for name in file_inputs if name.startswith(prefix)]

    available = list(record.attributes)
    if schema := get_schema(record.resource_type):
        available += sorted(".".join(path) for path in schema.read_only)
    return used + [name for name in available if IMMUTABLE_NAME.fullmatch(name)]


def _list_declared_names(record: ResourceState) -> list[str]:
    """Return the declared values that the resource's id ends with, such as a queue's `QueueName`."""
    values = [value for value in record.properties.values() if isinstance(value, str) and value]
    # The name is the whole id, or the last part of an ARN (`:`), a URL (`/`) or a composite id (`|`).
    return [value for value in values if re.search(rf"(^|[:/|]){re.escape(value)}$", record.source_id)]


def _iter_location_identifiers(draft: TemplateDraft) -> Iterator[Identifier]:
    """Yield the account, the region, the stack's ARN and the region's availability zones."""
    evaluate = draft.evaluator.evaluate
    for name in ("AWS::AccountId", "AWS::Region", "AWS::StackId"):
        yield Identifier(evaluate({"Ref": name}), {"Ref": name}, IdentifierKind.LOCATION)

    region = evaluate({"Ref": "AWS::Region"})
    # A zone is not distinctive, so its expression is never written. A patch that adds one is refused.
    for letter in "abcdef":
        yield Identifier(
            region + letter, {"Ref": "AWS::Region"}, IdentifierKind.LOCATION, is_distinctive=False
        )


def _iter_input_identifiers(draft: TemplateDraft) -> Iterator[Identifier]:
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
            if (
                text in iter_strings(value_in_other_stack)
                or has_unknown_or_masked(text)
                or GENERIC_VALUE.fullmatch(text)
            ):
                continue
            is_whole_value = text == value  # The expression for a list cannot replace one element.
            yield Identifier(
                text,
                expression,
                IdentifierKind.INPUT,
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
