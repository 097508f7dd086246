"""Collect the texts that are specific to one stack, such as its account id and its resources' ARNs."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import is_hidden
from driftwarden.keep.draft import Draft
from driftwarden.keep.expression_inputs import list_inputs
from driftwarden.keep.identifiers import DISTINCTIVE, Identifier, Origin
from driftwarden.keep.refusal import Refusal
from driftwarden.keep.second_stack import SECOND_VALUE, SETTING, count_texts, create_second_stack
from driftwarden.resources.schema import get_schema
from driftwarden.secrets.entropy import is_opaque
from driftwarden.state.template.evaluator import list_variables
from driftwarden.state.template.identifiers import IMMUTABLE_NAME

_LONG_TEXT_WITH_DIGIT: Final = re.compile(r"(?=.*\d).{12}")
_MIN_STACK_NAME_LENGTH: Final = 6
_UNKNOWN_CONDITION: Final = "(unknown)"
"""Marks an expression that may fail in another stack, and so must not be reused.

A resource may reuse a conditional expression only if it has the same condition, and no resource has this one.
"""


class StackIdentifiers:
    """The identifiers of the stack with the deployed `records`, according to the unpatched file."""

    def __init__(self, draft: Draft, records: Mapping[str, ResourceState]) -> None:
        self._draft = draft
        # A policy can have the id of the resource that it is attached to. Policies come last, so that
        # the reference to that resource is preferred.
        self._records = sorted(records.values(), key=lambda record: record.resource_type.endswith("Policy"))
        self._known = [*self._iter_locations(), *self._iter_inputs()]
        for record in self._records:
            self._known += self._iter_ids(record, [{"Ref": record.logical_id}], Origin.RESOURCE)

    def find(self, text: str) -> list[Identifier]:
        """Return the identifiers that a text contains, the longest first."""
        candidates = list(self._known)
        # Reading attributes and exports takes requests, so do it only if the text could hold an ARN or id.
        if _LONG_TEXT_WITH_DIGIT.search(text) or is_opaque(text):
            candidates += self._attributes
        found = [identifier for identifier in candidates if identifier.is_in([text])]
        return sorted(found, key=lambda identifier: len(identifier.text), reverse=True)

    def remove(self, text: str) -> str:
        """Return a text without its ARNs and identifiers."""
        patterns = [r"arn:aws[^\s,;]+"]
        patterns += [identifier.pattern for identifier in self.find(text)]
        return re.sub("|".join(patterns), " ", text)

    def check_second_stack(self, before: Draft, after: Draft) -> None:
        """Raise Refusal if a patch makes an identifier appear in a resource of the second stack."""
        stack_before = create_second_stack(before)
        stack_after = create_second_stack(after)
        for logical_id in after.source.resources:
            old_texts = count_texts(stack_before, logical_id)
            new_texts = count_texts(stack_after, logical_id)
            added_texts = sorted(new_texts.keys() - old_texts.keys())

            self._check_exports(added_texts)
            for text in added_texts:
                self._check_added_text(text, replaced_texts=old_texts - new_texts)

    def _check_added_text(self, text: str, replaced_texts: Counter[str]) -> None:
        for identifier in self.find(text):
            if identifier.has_declared_name or identifier.is_in(replaced_texts):
                continue  # The file had this name before the patch.
            source = ", ".join(list_inputs(identifier.expression))
            raise Refusal(
                f"Other stacks of this file would get this stack's value of {source}. "
                "A reference to it would be ambiguous, circular or not valid in every stack",
                "Write the expression by hand",
            )

    def _check_exports(self, texts: Iterable[str]) -> None:
        """Raise Refusal if a text could contain an export, but the exports cannot be listed."""
        if not any(self._may_contain_export(text) for text in texts):
            return
        try:
            self._draft.stack.list_exports()
        except ValueUnavailable as error:
            raise Refusal("The value could be one that another stack exports", str(error)) from None

    def _may_contain_export(self, text: str) -> bool:
        if SETTING.fullmatch(text):
            return False
        literal_part = SECOND_VALUE.sub("", text)
        return is_opaque(literal_part) or "Fn::ImportValue" in list_inputs(self._draft.source.document)

    def _iter_locations(self) -> Iterator[Identifier]:
        """Yield the account, the region, the stack's ARN and the region's availability zones."""
        evaluate = self._draft.evaluator.evaluate
        for name in ("AWS::AccountId", "AWS::Region", "AWS::StackId"):
            yield Identifier(evaluate({"Ref": name}), {"Ref": name}, Origin.LOCATION)

        region = evaluate({"Ref": "AWS::Region"})
        # A zone is not distinctive, so its expression is never written. A patch that adds one is refused.
        for letter in "abcdef":
            yield Identifier(region + letter, {"Ref": "AWS::Region"}, Origin.LOCATION, is_distinctive=False)

    def _iter_inputs(self) -> Iterator[Identifier]:
        """Yield the stack's name, and the parameters and lookups that differ in the second stack."""
        source = self._draft.source
        second_stack = create_second_stack(self._draft)
        inputs = [({"Ref": name}, None) for name in ("AWS::StackName", *source.parameters)]
        sam_globals = source.document.get("Globals") or {}
        for declaration in (sam_globals, *source.resources.values()):
            inputs += _iter_lookups(declaration, declaration.get("Condition"), source.parameters)

        for expression, condition in inputs:
            value = self._draft.evaluator.evaluate(expression)
            second_value = second_stack.evaluate(expression)
            for text in iter_strings(value):
                if text in iter_strings(second_value) or is_hidden(text) or SETTING.fullmatch(text):
                    continue
                is_whole_value = text == value  # The expression for a list cannot replace one element.
                yield Identifier(
                    text,
                    expression,
                    Origin.INPUT,
                    is_distinctive=is_whole_value and _is_distinctive(text, expression, source.parameters),
                    condition=condition,
                    second_value=str(second_value),
                )

    @cached_property
    def _attributes(self) -> list[Identifier]:
        """The attributes of the resources, and the exports. Reading them takes requests."""
        found: list[Identifier] = []
        file_inputs = list_inputs(self._draft.source.document)
        for record in self._records:
            names = _list_attribute_names(record, file_inputs)
            expressions = [{"Fn::GetAtt": [record.logical_id, name]} for name in names]
            found += self._iter_ids(record, expressions, Origin.ATTRIBUTE)

        with suppress(ValueUnavailable):  # `_check_exports` refuses the values that depend on the exports.
            for name, text in self._draft.stack.list_exports().items():
                if is_opaque(text):
                    # A new import could fail in another stack, so it is recognized, but never written.
                    expression = {"Fn::ImportValue": name}
                    found.append(Identifier(text, expression, Origin.ATTRIBUTE, condition=_UNKNOWN_CONDITION))
        return found

    def _iter_ids(
        self, record: ResourceState, expressions: Iterable[Any], origin: Origin
    ) -> Iterator[Identifier]:
        """Yield the distinctive values of expressions that refer to one resource."""
        condition = self._draft.template.resources.get(record.logical_id, {}).get("Condition")
        declared_names = _list_declared_names(record)
        for expression in expressions:
            text = self._draft.evaluator.evaluate(expression)
            if isinstance(text, str) and DISTINCTIVE.fullmatch(text) and not is_hidden(text):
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


def _is_distinctive(text: str, expression: Any, parameters: Mapping[str, Any]) -> bool:
    if expression == {"Ref": "AWS::StackName"}:
        return len(text) >= _MIN_STACK_NAME_LENGTH
    has_choices = "AllowedValues" in parameters.get(expression.get("Ref"), ())
    return bool(DISTINCTIVE.fullmatch(text)) and not has_choices


def _iter_lookups(node: Any, condition: str | None, parameters: Container[str]) -> Iterator[tuple[Any, Any]]:
    """Yield the expressions that a new value can reuse, each with the condition that guards it."""
    match node:
        case {"Fn::ImportValue": _} | {"Fn::FindInMap": _} | {"Fn::Select": _}:
            yield node, condition
        case {"Fn::Sub": str(text)} if _uses_only_parameters(text, parameters):
            yield node, None
        case {"Fn::If": branches}:
            yield from _iter_lookups(branches, _UNKNOWN_CONDITION, parameters)
        case Mapping():
            yield from _iter_lookups(list(node.values()), condition, parameters)
        case list():
            for child in node:
                yield from _iter_lookups(child, condition, parameters)


def _uses_only_parameters(text: str, parameters: Container[str]) -> bool:
    """Return whether each variable of an `Fn::Sub` is a parameter, or a pseudo parameter."""
    return all(name in parameters or "::" in name for name in list_variables(text))
