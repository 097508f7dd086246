"""Replace a stack's ids, account and region in a new value with references."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_fields, iter_strings, map_leaves
from driftwarden.core.unknown_values import is_hidden
from driftwarden.keep.draft import Draft
from driftwarden.state.template.evaluator import list_variables

_DISTINCTIVE: Final = re.compile(r"(?=.*[-:/\d]).{8,}")
"""An id such as `orders` or `prod` can equal a value by chance."""


class ReferenceBuilder:
    """Builds expressions for the properties of the resource `logical_id`. `records` are the deployed ones."""

    def __init__(self, draft: Draft, records: Mapping[str, ResourceState], logical_id: str) -> None:
        pseudo = draft.stack.inputs.pseudo_parameters
        self.notes: list[str] = []
        self._draft, self._partition = draft, pseudo["AWS::Partition"]
        self._names: dict[str, str] = {pseudo[name]: name for name in ("AWS::AccountId", "AWS::Region")}
        resources, dependents = draft.template.resources, _list_dependents(draft, logical_id)
        self._circular = {name: records[name].source_id for name in sorted(dependents & records.keys())}
        conditions = (None, resources[logical_id].get("Condition"))
        # A policy can have the id of the resource that it is attached to.
        for name in sorted(records, key=lambda name: records[name].resource_type.endswith("Policy")):
            is_named = name in draft.source.resources or name.endswith("Role")  # SAM hashes some other ids.
            exists = name in resources and resources[name].get("Condition") in conditions
            if exists and is_named and name not in dependents:
                arns = {arn: f"{name}.{key}" for key, arn in records[name].attributes.items()}
                for text, variable in (arns | {records[name].source_id: name}).items():
                    if _DISTINCTIVE.fullmatch(text) and draft.evaluator.evaluate({"Ref": variable}) == text:
                        self._names.setdefault(text, variable)

    def build(self, value: Any, replaced: Any = None) -> Any:
        """Return an expression that resolves to a JSON value, and reuses the parameters of `replaced`."""
        names = dict(self._names)
        for name in list_inputs(replaced):
            if name in self._draft.source.parameters or name == "AWS::StackName":
                text = self._draft.evaluator.evaluate({"Ref": name})
                if isinstance(text, str) and re.search(r"\w", text) and not is_hidden(text):
                    names[text] = name
        return map_leaves(
            value, lambda leaf: self._build_text(leaf, names) if isinstance(leaf, str) else leaf
        )

    def _build_text(self, text: str, names: Mapping[str, str]) -> Any:
        for other, source_id in self._circular.items():
            if source_id in text and _DISTINCTIVE.fullmatch(source_id) and text not in names:
                self.notes.append(f"The id of {other} is a literal, because a reference would be circular.")
        if name := names.get(text):
            return {"Fn::GetAtt": name.split(".", 1)} if "." in name else {"Ref": name}
        # An id must be a whole name, but the account, the region and parameters are often part of one.
        pattern = "|".join(
            rf"(?<![\w.-]){re.escape(part)}(?![\w-])"
            if names[part].partition(".")[0] in self._draft.template.resources
            else rf"(?<![^\W_]){re.escape(part)}(?![^\W_])"
            for part in sorted(names, key=len, reverse=True)
        )
        with_names, count = re.subn(
            pattern, lambda match: f"${{{names[match[0]]}}}", text.replace("${", "${!")
        )
        portable = with_names.replace(f"arn:{self._partition}:", "arn:${AWS::Partition}:")
        return {"Fn::Sub": portable} if count else text


def list_inputs(expression: Any) -> list[str]:
    """Return the names that an expression refers to, and its other sources, such as `Fn::ImportValue`."""
    names = []
    for key, argument in iter_fields(expression):
        if key in ("Ref", "Fn::GetAtt"):
            names.append(".".join(iter_strings(argument)))
        elif key == "Fn::Sub":
            text, local = argument if isinstance(argument, list) else (argument, ())
            names += (name for name in list_variables(str(text)) if name not in local)
        elif key in ("Fn::If", "Fn::FindInMap", "Fn::ImportValue", "Fn::GetAZs"):
            names.append(key)
    return list(dict.fromkeys(names))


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
