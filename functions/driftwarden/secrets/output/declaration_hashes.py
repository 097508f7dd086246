"""Detect whether a deploy changed the declaration of a value.

A scan stores a short hash of the declared value, with its credentials masked. If a later scan computes
another hash, the template has changed there.
"""

import hashlib
import json
from functools import cache, partial
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.core.policy_copies import remove_target
from driftwarden.properties.rules.elements import EntryIndex, get_element, get_property, has_elements
from driftwarden.resources.registry import get_declaration
from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.text.references import MASK


def hash_declaration(record: ResourceState, path: PropertyPath) -> str:
    """Return a hash of the part of the template that determines the value at `path`.

    That is the declared value or element, or else what it derives from, such as `Code` for `CodeSha256`.

    Returns:
        Hexadecimal digits, or "" if the template declares nothing there. The physical id is not included.
    """
    return DeclarationHasher(record).hash(path)


class DeclarationHasher:
    """Computes `hash_declaration` for many paths of one resource. Each property is masked only once."""

    def __init__(self, record: ResourceState) -> None:
        self._record = record
        self._mask = cache(partial(mask_declaration, record))
        self._index = EntryIndex(record.resource_type)

    def hash(self, path: PropertyPath) -> str:
        """See `hash_declaration`."""
        if not path:
            return ""
        record = self._record
        name = str(path[0])
        spec = get_declaration(record.resource_type)
        declared = self._narrow(self._mask(name), remove_target(path))
        if declared is ABSENT and get_property(record.resource_type, path[:-1]).is_resource_tags:
            declared = record.stack_tags.get(str(path[-1]), ABSENT)
        if declared is ABSENT and spec:
            inputs = spec.derived_from.get(name, ())
            declared = {key: record.properties[key] for key in inputs if key in record.properties} or ABSENT
        if declared is ABSENT:
            return ""
        return hash_value(declared)

    def _narrow(self, declared: Any, path: PropertyPath) -> Any:
        """Descend from a top-level value. A JSON string or a list without keys counts as a whole."""
        for depth in range(1, len(path)):
            entries = self._index.get_entries(path[:depth], declared)
            if declared is None and has_elements(get_property(self._record.resource_type, path[:depth])):
                return ABSENT
            if entries is None:
                break
            declared = entries.get(str(path[depth]), ABSENT)
        return declared


def hash_lasting_child(record: ResourceState, path: PropertyPath) -> str:
    """Return a hash of the id of the child at `path` if that child outlives the resource, or else ""."""
    spec = get_declaration(record.resource_type)
    if not (spec and path):
        return ""
    children = spec.defined_children.get(str(path[0]))
    if not (children and children.get_lasting_id):
        return ""
    if lasting_id := children.get_lasting_id(record.properties, path):
        return hash_value([record.resource_type, lasting_id])
    return ""


def mask_declaration(record: ResourceState, name: str) -> Any:
    """Return a declared property, or ABSENT, without credentials that a hash exposes to guessing."""
    declared = get_element(record.resource_type, record.properties, (name,))
    spec = get_declaration(record.resource_type)
    # Masking could hide a change to a property from which another derives, such as `Code`, so skip it.
    if spec and any(name in inputs for inputs in spec.derived_from.values()):
        return declared
    return mask_credentials(declared, (name,), record.resource_type, lambda _: MASK, masks_flags=True)


def hash_value(value: Any) -> str:
    """Return a short hash of a JSON value that contains no secret."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:12]
