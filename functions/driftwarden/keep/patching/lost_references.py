"""Refuse a patch that would replace a reference with a literal.

Each reference needs a successor of its type. `${OldBucket}/*` may become `${NewBucket}/*`, but `!Ref Task`
may not become `${Cluster}:7`, which is a fixed revision of the task definition.
"""

from collections import Counter
from typing import Any, Final

from driftwarden.keep.template.expression_inputs import LOOKUP_FUNCTIONS, list_inputs, list_lookup_calls
from driftwarden.keep.text.refusal import Refusal
from driftwarden.state.template.evaluator import is_function
from driftwarden.state.template.parser import Template

_REVISIONS: Final = ("::Deployment", "::Version")
"""The types whose resources are a snapshot of another one, such as an API or a function."""


def check_keeps_references(template: Template, old: Any, new: Any) -> None:
    """Raise Refusal if the expression `new` has a literal in place of a reference of `old`."""
    is_plain_reference = is_function(new) and "Fn::Sub" not in new
    if is_plain_reference:
        return

    before = _get_reference_types(template, old)
    after = _get_reference_types(template, new)
    lost_types = Counter(before.values()) - Counter(after.values())
    if not lost_types:
        return

    lost = next(reference for reference in before if reference not in after)
    if before[lost] in LOOKUP_FUNCTIONS:
        raise Refusal(
            f"A hard-coded value would replace {before[lost]}, in every stack that is deployed from this file"
        )
    raise build_reference_refusal(lost, _find_resource_to_edit(template, lost))


def build_reference_refusal(lost: str, to_edit: str) -> Refusal:
    """Return the refusal of a literal in place of a reference. `lost` is the referenced logical id."""
    return Refusal(
        f"A hard-coded value would replace the reference to {lost}, so later changes of {lost} would have "
        "no effect here",
        f"Make the change in {to_edit} instead, and deploy that",
    )


def _get_reference_types(template: Template, expression: Any) -> dict[str, str]:
    """Return the type of each referenced resource, and the function of each call such as an import."""
    types = {name: template.resources[name]["Type"] for name in _list_resources(template, expression)}
    for call in list_lookup_calls(expression):
        (function,) = call
        types[str(call)] = function
    return types


def _list_resources(template: Template, expression: Any) -> list[str]:
    names = (name.partition(".")[0] for name in list_inputs(expression))
    return [name for name in names if name in template.resources]


def _find_resource_to_edit(template: Template, logical_id: str) -> str:
    """Return the resource itself or, for a snapshot such as a function's version, its original."""
    resource = template.resources[logical_id]
    referenced = _list_resources(template, resource)
    if referenced and resource["Type"].endswith(_REVISIONS):
        return referenced[0]
    return logical_id
