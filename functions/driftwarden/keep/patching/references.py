"""Write a live value with references in place of the names and ids of this stack.

AWS returns literals, which are right for only one stack of the file. For example, the live value
`arn:aws:s3:::shop-files-1a2b3c/*` is written as `!Sub "${Files.Arn}/*"`.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, Final

from driftwarden.core.grouping import group_by
from driftwarden.core.property_paths import iter_strings, map_leaves
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.keep.patching.lost_references import check_keeps_references
from driftwarden.keep.stack_names.identifiers import AWS_TERMS, Identifier, IdentifierKind
from driftwarden.keep.stack_names.stack_identifiers import StackIdentifiers
from driftwarden.keep.template.draft import TemplateDraft
from driftwarden.keep.template.expression_inputs import list_inputs, list_lookup_calls
from driftwarden.keep.text.refusal import Refusal
from driftwarden.secrets.text.entropy import is_opaque
from driftwarden.state.template.evaluator import list_variables

_GENERATED_NAME: Final = re.compile(r"\$\{AWS::StackName\}[\w-]*-(\w{12,13})\b")
"""CloudFormation names a resource `STACK-LOGICAL_ID-` with 12 or 13 random characters."""
_NO_SAFE_EXPRESSION: Final = None
"""Leaves the text of an identifier as a literal, which `check_other_stacks` then refuses."""


class ReferenceBuilder:
    """Builds expressions for the properties of the resource `logical_id`."""

    def __init__(self, draft: TemplateDraft, identifiers: StackIdentifiers, logical_id: str) -> None:
        self._draft = draft
        self._identifiers = identifiers
        self._resources = draft.template.resources
        self._condition = self._resources[logical_id].get("Condition")
        self._logical_id = logical_id

    @cached_property
    def _unusable_resources(self) -> set[str]:
        # SAM hashes the logical ids of most resources that it generates, so only its roles are referred to.
        generated = self._resources.keys() - self._draft.source.resources
        hashed = {name for name in generated if not name.endswith("Role")}
        return hashed | _list_dependents(self._draft, self._logical_id)

    def build(self, value: Any, old_expression: Any = None) -> Any:
        """Return an expression for a JSON value. Raises Refusal if it loses a reference of the old one."""

        def build_leaf(leaf: Any) -> Any:
            if isinstance(leaf, str):
                return self._build_text(leaf, old_expression)
            return leaf

        written = map_leaves(value, build_leaf)
        check_keeps_references(self._draft.template, old_expression, written)
        return written

    def _build_text(self, text: str, old_expression: Any) -> Any:
        """Return a reference for an identifier, an `Fn::Sub` for a text that has some, or else the text."""
        identifiers = self._choose_identifiers(text, old_expression)
        for identifier in self._iter_old_identifiers(old_expression):
            identifiers[identifier.text] = identifier
        if text in identifiers and identifiers[text].expression is not _NO_SAFE_EXPRESSION:
            return identifiers[text].expression

        escaped = text.replace("${", "${!")
        substituted, variables = _insert_variables(escaped, identifiers)
        if substituted == escaped:
            return text
        if any(is_opaque(suffix) for suffix in _GENERATED_NAME.findall(substituted)):
            raise Refusal(
                "The value has a name that CloudFormation generated for a resource outside this file"
            )

        partition = self._draft.stack.inputs.pseudo_parameters["AWS::Partition"]
        substituted = substituted.replace(f"arn:{partition}:", "arn:${AWS::Partition}:")
        if variables:
            return {"Fn::Sub": [substituted, variables]}
        return {"Fn::Sub": substituted}

    def _choose_identifiers(self, text: str, old_expression: Any) -> dict[str, Identifier]:
        """Return the identifier to write for each part of a text.

        Of several with the same text, the first `IdentifierKind` wins: a `Ref` before a parameter.
        """
        chosen = {}
        found = [item for item in self._identifiers.find(text) if item.is_distinctive]
        for part, candidates in group_by(found, lambda item: item.text).items():
            usable = [item for item in candidates if self._is_usable(item)]
            best = min(usable, key=lambda item: item.origin, default=candidates[0])
            # What the file hard-codes, such as the region of a certificate, is the same in every stack.
            if best.origin in (IdentifierKind.LOCATION, IdentifierKind.INPUT) and best.is_in(
                iter_strings(old_expression)
            ):
                continue

            # Two parameters can be equal here and differ in another stack. Then neither is safe to write.
            meanings = {item.value_in_other_stack for item in usable if item.origin is best.origin}
            if len(meanings) == 1:
                chosen[part] = best
            elif not best.has_declared_name:  # The parts of a declared name can be substituted instead.
                chosen[part] = replace(best, expression=_NO_SAFE_EXPRESSION)
        return chosen

    def _iter_old_identifiers(self, old_expression: Any) -> Iterator[Identifier]:
        """Yield what the old expression refers to. Even a short value, such as `prod`, is used again."""
        expressions = list_lookup_calls(old_expression)
        for name in list_inputs(old_expression):
            if "." in name:
                expressions.append({"Fn::GetAtt": name.split(".", 1)})
            elif name != "AWS::Partition":
                expressions.append({"Ref": name})

        for expression in expressions:
            text = self._draft.evaluator.evaluate(expression)
            if isinstance(text, str) and re.search(r"\w", text) and not has_unknown_or_masked(text):
                yield Identifier(text, expression, IdentifierKind.INPUT)

    def _is_usable(self, item: Identifier) -> bool:
        """Return whether this resource can use an identifier's expression in every stack of the file."""
        if item.condition not in (None, self._condition):
            return False
        names = {name.partition(".")[0] for name in list_inputs(item.expression)}
        return names.isdisjoint(self._unusable_resources)


def _list_dependents(draft: TemplateDraft, logical_id: str) -> set[str]:
    """Return a resource and those that may depend on it. A reference to one of them would be circular."""
    mentions = {name: _list_mentions(resource) for name, resource in draft.template.resources.items()}
    found = {logical_id}
    while True:
        dependents = {name for name, mentioned in mentions.items() if mentioned & found}
        if dependents <= found:
            return found
        found |= dependents


def _list_mentions(resource: Any) -> set[str]:
    """Return each string and `Fn::Sub` variable that could be a logical id: `Queue` for `Queue.Arn`."""
    names = set()
    for text in iter_strings(resource):
        for word in (text, *list_variables(text)):
            names.add(word.partition(".")[0])
    return names


def _insert_variables(text: str, identifiers: dict[str, Identifier]) -> tuple[str, dict[str, Any]]:
    """Replace identifiers with variables. Return the two arguments of `Fn::Sub`: text and local variables."""
    variables: dict[str, Any] = {}

    def substitute(part: re.Match[str]) -> str:
        identifier = identifiers.get(part[0])
        if identifier is None or identifier.expression is _NO_SAFE_EXPRESSION:
            return part[0]
        match identifier.expression:
            case {"Fn::Sub": str(inner_text)}:
                return inner_text
            case {"Ref": target} | {"Fn::GetAtt": target}:
                name = ".".join(iter_strings(target))
            case _:
                name = f"Value{len(variables) + 1}"
                variables[name] = identifier.expression
        return "${" + name + "}"

    patterns = [identifiers[part].pattern for part in sorted(identifiers, key=len, reverse=True)]
    patterns.append(AWS_TERMS.pattern)  # Matching a term as a whole protects the words inside it.
    substituted = re.sub("|".join(patterns), substitute, text)
    return substituted, variables
