"""Write an edit of a role that SAM generates into the `Policies` of its SAM resource."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import get_value
from driftwarden.keep.pairing import normalize, pair_elements, wrap_in_list
from driftwarden.keep.refusal import Refusal
from driftwarden.resources.spec.siblings import list_or_empty


def convert_policies(sam_resource: str, sam_policies: Any, old: Any, new: Any) -> Any:
    """Return SAM's `Policies` after a change of the role's inline or managed policies.

    Args:
        sam_resource: The logical id of the resource that generates the role.
        sam_policies: Its `Policies`: ARNs and names of managed policies, documents and policy templates.
        old: The role's `Policies` or `ManagedPolicyArns`.
        new: The value that this property of the role must have.
    """
    entries = dict(enumerate(wrap_in_list(sam_policies)))
    for before, after in _iter_element_changes(list_or_empty(old), list_or_empty(new)):
        is_inline_policy = isinstance(before, Mapping) or isinstance(after, Mapping)
        if is_inline_policy:
            index = _find_document(sam_resource, entries, before, after)
            entries[index] = try_parse_json(get_value(after, ("PolicyDocument",)))
        else:
            index = _find_managed_policy(entries, before)
            entries[index] = after

    items = [item for item in entries.values() if item is not ABSENT]
    if len(items) == 1 and not isinstance(sam_policies, list):
        return items[0]
    return items


def _find_document(sam_resource: str, entries: Mapping[int, Any], before: Any, after: Any) -> int:
    """Return the index of the entry that declares the inline policy `before`, or raise Refusal."""
    name = get_value(before, ("PolicyName",))
    if name is ABSENT or get_value(after, ("PolicyName",)) not in (name, ABSENT):
        step = "Put its statements into `Policies` by hand, deploy, and delete the added policy"
        raise Refusal("SAM chooses the names of a role's inline policies", step)
    document = normalize(before.get("PolicyDocument"))
    for index, entry in entries.items():
        if normalize(entry) == document:
            return index
    step = f"Add a policy document to the `Policies` of {sam_resource}, and revert the edit after deploying"
    raise Refusal("The policy comes from a SAM policy template, an event or a connector", step)


def _iter_element_changes(old: list[Any], new: list[Any]) -> Iterator[tuple[Any, Any]]:
    """Yield each changed element as `(before, after)`. An added or removed one is ABSENT on one side."""
    pairs = pair_elements(old, new)
    for index, before in enumerate(old):
        if index not in pairs:
            yield before, ABSENT
        elif before != new[pairs[index]]:
            yield before, new[pairs[index]]
    for index, after in enumerate(new):
        if index not in pairs.values():
            yield ABSENT, after


def _find_managed_policy(entries: Mapping[int, Any], arn: Any) -> int:
    """Return the index of the entry with a policy's ARN or name, or else the next free index."""
    name = str(arn).rpartition("/")[2]
    for index, entry in entries.items():
        if entry in (arn, name):
            return index
    return len(entries)
