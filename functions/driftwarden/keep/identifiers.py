"""Find the names and ids that belong to one stack, and check that a patch passes none to another stack.

An identifier is a text that differs between the stacks of one file, such as the account id, a parameter's
value or a queue's ARN. If a patch wrote the ARN of the production queue as a literal, the test stack would
use that queue too. `references.py` therefore writes `!GetAtt Queue.Arn`.

To find the literals that remain, the file is resolved for an imaginary "second stack", which has other
inputs (`second_stack.py`). No identifier of this stack may newly appear there.

Terms:
    lookup: An expression in the file that a new value can reuse, such as a call of `Fn::FindInMap`.
    opaque: A text with a part that is neither a word nor a number, as a generated id has.
    hidden: A value that is secret or unknown.
    setting: A value that names nothing, such as `30` or `true`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from enum import IntEnum, auto
from functools import cached_property
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_fields, iter_strings
from driftwarden.core.unknown_values import is_hidden
from driftwarden.keep.draft import Draft
from driftwarden.keep.refusal import Refusal
from driftwarden.keep.second_stack import (
    SECOND_VALUE,
    SETTING,
    count_texts,
    create_second_stack,
)
from driftwarden.resources.schema import get_schema
from driftwarden.secrets.entropy import is_opaque
from driftwarden.state.template.evaluator import list_variables
from driftwarden.state.template.identifiers import IMMUTABLE_NAME

_INSTANCE_TYPE: Final = r"(db\.|cache\.)?[a-z]+\d[\w-]*\.\w+$"  # t3.micro, db.r6g.large
_NAME_WITH_SEPARATOR_OR_DIGIT: Final = r"(?=.*[-_.:/@\d])\S{6,}"  # shop-jobs, stage2
_LONG_WORD: Final = r"\w{8,}"  # warehouse
DISTINCTIVE: Final = re.compile(f"(?!{_INSTANCE_TYPE})({_NAME_WITH_SEPARATOR_OR_DIGIT}|{_LONG_WORD})")
"""Texts that are unlikely to equal a value by chance. Use it with `fullmatch`.

It rejects a short word such as `prod`, a phrase, and an instance type.
"""

_IAM_ACTION: Final = r"^[a-z\d-]+:[A-Z*][\w*]*$"  # sqs:SendMessage
_SERVICE_PRINCIPAL: Final = r"^[a-z.-]+\.amazonaws\.com$"  # lambda.amazonaws.com
_ARN_PREFIX: Final = r"arn:[\w-]+:\w+:"  # arn:aws:iam:
_AWS_OWNED_RESOURCE: Final = r":aws:.*"  # :aws:policy/ReadOnlyAccess
AWS_TERMS: Final = re.compile(f"{_IAM_ACTION}|{_SERVICE_PRINCIPAL}|{_ARN_PREFIX}({_AWS_OWNED_RESOURCE})?")
"""Texts that are the same in every stack. `lambda.amazonaws.com` is not built from a stack named `lambda`."""

_LONG_TEXT_WITH_DIGIT: Final = re.compile(r"(?=.*\d).{12}")
_LETTER_OR_DIGIT: Final = r"[^\W_]"
_MIN_STACK_NAME_LENGTH: Final = 6
_UNKNOWN_CONDITION: Final = "(unknown)"
"""Marks an expression that may fail in another stack, and so must not be reused.

A resource may reuse a conditional expression only if it has the same condition, and no resource has this one.
"""


class Origin(IntEnum):
    """Where a value comes from. If two origins have the same value, the one listed first is written."""

    LOCATION = auto()
    """The account, the region or the stack's ARN."""
    RESOURCE = auto()
    """The `Ref` of a resource."""
    INPUT = auto()
    """The stack's name, a parameter, or a lookup that the file already has."""
    ATTRIBUTE = auto()
    """An attribute of a resource, or an export."""


@dataclass(frozen=True, slots=True)
class Identifier:
    """A text of this stack, and the expression for it.

    Attributes:
        is_distinctive: Whether a text that contains it is probably built from it.
        condition: The condition without which the expression may fail, as an import can.
        has_declared_name: Whether it contains a resource name that the file sets, not a generated one.
        second_value: For an input, its value in the second stack.
    """

    text: str
    expression: Any
    origin: Origin
    is_distinctive: bool = True
    condition: str | None = None
    has_declared_name: bool = False
    second_value: str = ""

    @property
    def pattern(self) -> str:
        """A regular expression that finds the identifier in a longer text.

        A declared name must be a whole name: `shop-jobs` is in `shop-jobs/*`, but not in `shop-jobs-old`.
        Any other identifier must be a whole word: `prod` is in `prod-jobs`, but not in `products`.
        """
        if self.has_declared_name:
            return rf"(?<![\w.-]){re.escape(self.text)}(?![\w-])"
        return f"(?<!{_LETTER_OR_DIGIT}){re.escape(self.text)}(?!{_LETTER_OR_DIGIT})"

    def is_in(self, texts: Iterable[str]) -> bool:
        """Return whether one of the texts contains the identifier outside of `AWS_TERMS`."""
        for text in texts:
            if self.text not in text:
                continue
            searched = text
            if "arn:" not in self.text:  # An ARN would not be found once its prefix is removed.
                searched = AWS_TERMS.sub("", text)
            if re.search(self.pattern, searched):
                return True
        return False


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


def list_inputs(expression: Any) -> list[str]:
    """Return the names that an expression refers to, and its other sources, such as `Fn::ImportValue`."""
    names = []
    for key, argument in iter_fields(expression):
        if key in ("Ref", "Fn::GetAtt"):
            names.append(".".join(iter_strings(argument)))
        elif key == "Fn::Sub":
            names += _list_sub_inputs(argument)
        elif key in ("Fn::If", "Fn::FindInMap", "Fn::ImportValue", "Fn::GetStackOutput", "Fn::GetAZs"):
            names.append(key)
    return list(dict.fromkeys(names))


def _list_sub_inputs(argument: Any) -> list[str]:
    """Return the variables that an `Fn::Sub` uses, but does not define itself."""
    if not isinstance(argument, list):
        return list_variables(str(argument))
    text, local_variables = argument
    return [name for name in list_variables(str(text)) if name not in local_variables]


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
