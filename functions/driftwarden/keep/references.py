"""Replace a stack's ids, account and region in a new value with references."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings, map_leaves
from driftwarden.keep.draft import Draft
from driftwarden.state.template.evaluator import list_variables

_DISTINCTIVE: Final = re.compile(r"(?=.*[-:/\d]).{8,}")
"""An id such as `orders` or `prod` can equal a value by chance."""


class ReferenceBuilder:
    """Builds expressions for the properties of the resource `logical_id`. `records` are the deployed ones."""

    def __init__(self, draft: Draft, records: Mapping[str, ResourceState], logical_id: str) -> None:
        pseudo = draft.stack.inputs.pseudo_parameters
        self.notes: list[str] = []
        self._partition = pseudo["AWS::Partition"]
        self._names: dict[str, str] = {pseudo[name]: name for name in ("AWS::AccountId", "AWS::Region")}
        resources, dependents = draft.template.resources, _list_dependents(draft, logical_id)
        self._circular = {name: records[name].source_id for name in sorted(dependents & records.keys())}
        conditions = (None, resources[logical_id].get("Condition"))
        # A policy can have the id of the resource that it is attached to.
        for name in sorted(records, key=lambda name: records[name].resource_type.endswith("Policy")):
            is_named = name in draft.source.resources or name.endswith("Role")  # SAM hashes some other ids.
            if name in resources and is_named and name not in dependents:
                arns = {arn: f"{name}.{key}" for key, arn in records[name].attributes.items()}
                for text, variable in (arns | {records[name].source_id: name}).items():
                    is_usable = resources[name].get("Condition") in conditions and _DISTINCTIVE.fullmatch(
                        text
                    )
                    if is_usable and draft.evaluator.evaluate({"Ref": variable}) == text:
                        self._names.setdefault(text, variable)
        # An id must be a whole name, but the account and the region are often part of one.
        self._pattern = re.compile(
            "|".join(
                rf"(?<![^\W_]){re.escape(text)}(?![^\W_])"
                if self._names[text].startswith("AWS::")
                else rf"(?<![\w.-]){re.escape(text)}(?![\w-])"
                for text in sorted(self._names, key=len, reverse=True)
            )
        )

    def build(self, value: Any) -> Any:
        """Return an expression that resolves to a JSON value."""
        return map_leaves(value, lambda leaf: self._build_text(leaf) if isinstance(leaf, str) else leaf)

    def _build_text(self, text: str) -> Any:
        for other, source_id in self._circular.items():
            if source_id in text and _DISTINCTIVE.fullmatch(source_id) and text not in self._names:
                self.notes.append(f"The id of {other} is a literal, because a reference would be circular.")
        if name := self._names.get(text):
            return {"Fn::GetAtt": name.split(".", 1)} if "." in name else {"Ref": name}
        text_with_names, count = self._pattern.subn(
            lambda match: f"${{{self._names[match[0]]}}}", text.replace("${", "${!")
        )
        portable = text_with_names.replace(f"arn:{self._partition}:", "arn:${AWS::Partition}:")
        return {"Fn::Sub": portable} if count else text


def _list_dependents(draft: Draft, logical_id: str) -> set[str]:
    """Return a resource and those that may depend on it. A reference to one of them would be circular."""
    mentions = {
        name: {
            word.partition(".")[0] for text in iter_strings(item) for word in (text, *list_variables(text))
        }
        for name, item in draft.template.resources.items()
    }
    found = {logical_id}
    while more := {name for name, words in mentions.items() if words & found} - found:
        found |= more
    return found
