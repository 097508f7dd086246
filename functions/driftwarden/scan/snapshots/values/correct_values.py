"""Hashes each property, list element and child that has no drift, for use during the next stack update.

A new template is visible as soon as its stack update starts, while the resources still have their old values.
For example, the update raises a timeout from 30 to 60, and a scan reads 30 in the meantime. The stored hash
shows that 30 was correct before the update, so `deploys/outdated_values.py` does not take it for an edit.

A value that contains a secret gets no hash, so it is reported as usual.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.code_check import CODE_HASH
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.elements import has_elements
from driftwarden.properties.rules.properties import get_root_context
from driftwarden.resources.spec.siblings import MatchByField, SiblingLookup, list_or_empty
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.secrets.output.declaration_hashes import hash_value

_CHILD_PATH: Final = ("Child",)
"""A placeholder for the check for secrets, because an attached value has no property path."""
_ANY_ELEMENT: Final = ""
NONE_CORRECT: Final = ""
"""The entry of a property of which no value is known to be correct."""


def hash_correct_values(
    result: ComparedResource, encoder: ValueEncoder, stack: SiblingLookup
) -> dict[str, str]:
    """Hash a resource's properties, list elements and children that have no drift, for the snapshot.

    During the next stack update, the hashes show that a value which differs from the new template is merely
    old, and not edited. Each entry has the hashes for one property, separated by spaces. Secrets get no hash.
    A property that is unset and has no finding has no entry.
    """
    return _hash_properties(result, encoder) | _hash_attachments(result, encoder, stack)


def _hash_properties(result: ComparedResource, encoder: ValueEncoder) -> dict[str, str]:
    """Hash each property and each list element that was compared and has no drift.

    A difference with a `parent` concerns one element, so the other elements of its list are still correct.
    """
    root = get_root_context(result.record.resource_type)
    reported = [item for item in result.differences if not item.suppression]
    unchecked = (*(gap.path for gap in result.resource.gaps), *result.resource.unknown_paths)
    skipped = {path[0] for path in unchecked if path}
    skipped |= {item.path[0] for item in reported if not item.parent}
    hashes = {build_property_key(name): NONE_CORRECT for name in skipped}
    hashes |= {build_property_key(item.path[0]): NONE_CORRECT for item in reported}

    # Values that change by themselves would make every scan write the snapshot.
    changing = (*root.rules.service_written, *root.rules.autoscaled_by)
    skipped |= {path[0] for path in changing if len(path) == 1}

    for name, value in get_nonempty_values(result).items():
        prop = root.get_child(name)
        correct: list[tuple[PropertyPath, Any]] = []
        if name not in skipped and not prop.read_only:
            edited = [item.live for item in reported if item.path[0] == name]
            if has_elements(prop):
                correct += [
                    ((name, _ANY_ELEMENT), item) for item in list_or_empty(value) if item not in edited
                ]
            if not edited:
                correct.append(((name,), value))
        hashes[build_property_key(name)] = _join_hashes(encoder, correct)
    return hashes


def _hash_attachments(
    result: ComparedResource, encoder: ValueEncoder, stack: SiblingLookup
) -> dict[str, str]:
    attached: dict[str, list[Any]] = defaultdict(list)
    if result.children:
        for name, children in result.children.declared.items():
            attached[name].extend(children)
    for name, policy in _iter_sibling_policies(result.record, stack):
        attached[name].append(policy)

    hashes = {}
    for name, items in attached.items():
        if items:
            hashes[build_attachments_key(name)] = _join_hashes(
                encoder, [(_CHILD_PATH, item) for item in items]
            )
    return hashes


def _iter_sibling_policies(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[str, Any]]:
    """Yield the inline policies that other resources of the stack attach to a role, user or group.

    They come from the template, because the live values of the principal omit them.
    """
    for path, find_owned in get_root_context(record.resource_type).rules.owned_by.items():
        for match in find_owned(record, stack):
            if isinstance(match, MatchByField) and match.policy_resource:
                document = try_parse_json(match.policy_resource.properties.get("PolicyDocument"))
                yield path[0], {match.field: match.value, "PolicyDocument": document}


def build_property_key(name: str | int) -> str:
    """Return the key under which `correct_values` has the hashes of a top-level property."""
    return hash_value(name)


def build_attachments_key(name: str) -> str:
    """Return the key under which `correct_values` has the hashes of what other resources add to `name`.

    For example, policy resources add to a role's `Policies`. `name` can also be a child collection.
    """
    return hash_value([name])


def get_nonempty_values(result: ComparedResource) -> dict[str, Any]:
    """Return the live properties that are set, and the hash of a function's code."""
    values = {**(result.live or {}), CODE_HASH: result.code_hash}
    return {name: value for name, value in values.items() if not is_deeply_empty(value)}


def _join_hashes(encoder: ValueEncoder, values: Iterable[tuple[PropertyPath, Any]]) -> str:
    """Return the hashes of the values in (path, value) pairs, separated by spaces.

    Secrets are skipped, because they could be guessed from these unkeyed hashes. The paths serve only to
    recognize secrets.
    """
    return " ".join(
        sorted({hash_unordered(value) for path, value in values if not encoder.is_secret(path, value)})
    )


def hash_unordered(value: Any) -> str:
    """Hash a value, whatever the order of its lists."""
    return hash_value(sort_lists(to_json_value(value)))


def sort_lists(value: Any) -> Any:
    """Sort the maps and lists of a JSON value. AWS returns some, such as principals, in any order."""
    if isinstance(value, Mapping):
        return {name: sort_lists(item) for name, item in sorted(value.items())}
    if not isinstance(value, list):
        return value
    return sorted(map(sort_lists, value), key=repr)
