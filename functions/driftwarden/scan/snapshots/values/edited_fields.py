"""Recognizes an edited field inside a declared list, even after a stack update has changed its element.

Suppose that someone cuts a replica's undeclared backup period from 35 days to 1, and a stack update then
changes another field of that replica. The element as a whole no longer matches the finding, so the 1 could
become the expected value although the edit is still live.

To prevent that, a finding stores a hash of each edited field. The hash covers the field's path without list
indexes, and its value as a snapshot would store it.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from driftwarden.compare.changed_fields import pair_elements
from driftwarden.core.changed_fields import WHOLE_VALUE, get_member
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.pairing import list_unpaired
from driftwarden.core.property_paths import get_value, iter_leaves, iter_strings
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.snapshots.values.undeclared_values import is_object_list
from driftwarden.secrets.by_path.aliases import get_ignoring_case
from driftwarden.secrets.output.declaration_hashes import hash_value
from driftwarden.secrets.text.references import MASK


def hash_edited_fields(item: Difference, encoder: ValueEncoder) -> tuple[str, ...]:
    """Return the sorted hashes of the edited fields of a list of objects, or of one element of such a list.

    A finding stores them, to recognize the edit after a stack update has changed other fields of the element.
    """
    is_element = isinstance(item.expected, Mapping) and isinstance(item.live, Mapping)
    if not (is_element or (is_object_list(item.expected) and is_object_list(item.live))):
        return ()
    expected = encoder.encode_value(item.path, item.expected)
    live = encoder.encode_value(item.path, item.live)
    hashes = []
    for position in item.fields or [WHOLE_VALUE]:
        old, _ = _descend(expected, position.expected)
        new, path = _descend(live, position.live)
        hashes += _hash_changes(old, new, path)
    if item.snapshot_change:
        hashes += hash_edited_fields(item.snapshot_change, encoder)
    return tuple(sorted(hashes))


def undo_edited_fields(
    hashes: Collection[str], value: Any, earlier: Any, declared: Any, path: PropertyPath = ()
) -> Any:
    """Return `value` with the earlier value put back in each field that still has a reported edit.

    Args:
        hashes: The finding's edited fields, from `hash_edited_fields`.
        value: The value at the finding's path after a stack update. Like the next two arguments, it has
            hashes in place of secrets.
        earlier: The value that was expected before the update.
        declared: The value in the new template. A field that it gives a new value no longer counts as edited.
        path: The position of these values within the finding's value, for recursion.
    """
    if earlier in (value, MASK):
        return value
    if isinstance(value, Mapping) and (isinstance(declared, Mapping) or isinstance(earlier, Mapping)):
        fields = {}
        for name in {**value, **mapping_or_empty(earlier)}:
            template = get_ignoring_case(mapping_or_empty(declared), name)
            before = get_value(earlier, (name,))
            fields[name] = undo_edited_fields(
                hashes, value.get(name, ABSENT), before, template, (*path, name)
            )
        return {name: field for name, field in fields.items() if field is not ABSENT}

    if is_object_list(value) and is_object_list(declared):
        versions = zip(value, _align(earlier, value), _align(declared, value), strict=True)
        return [_undo_in_element(hashes, *version, path) for version in versions]

    is_redeclared = declared is not ABSENT and str(declared).lower() != str(earlier).lower()
    if not is_redeclared and any(item in hashes for item in _hash_changes(earlier, value, path)):
        return earlier
    return value


def has_undeclared_edit(hashes: Collection[str], value: Any, declared: Any) -> bool:
    """Return whether an undeclared field of `value` still has one of the edits that `hashes` identify."""
    return bool(undo_edited_fields(hashes, value, declared, declared) != value)


def _undo_in_element(
    hashes: Collection[str], element: Any, earlier: Any, declared: Any, path: PropertyPath
) -> Any:
    if earlier is ABSENT:
        return element  # The whole element is new, so none of its fields was edited.
    return undo_edited_fields(hashes, element, earlier, declared, path)


def _align(others: Any, elements: list[Any]) -> list[Any]:
    """Return, for each of the `elements`, the corresponding element of the list `others`, or ABSENT."""
    aligned: list[Any] = [ABSENT] * len(elements)
    if not isinstance(others, list):
        return aligned
    # An element without a name is identified by its texts, such as a region, rather than by its settings.
    old_texts, new_texts = ([sorted(iter_strings(item)) for item in side] for side in (others, elements))
    pairs = pair_elements(others, elements, lambda old, new: old_texts[old] == new_texts[new] != [])
    missing, extra = list_unpaired(others, elements, pairs)
    if len(missing) == len(extra):  # A stack update can change most fields of an element, and even its name.
        pairs |= dict(zip(missing, extra, strict=True))
    for old, new in pairs.items():
        aligned[new] = others[old]
    return aligned


def _descend(value: Any, path: PropertyPath) -> tuple[Any, PropertyPath]:
    """Return the value at a path, and that path. Stop early at a value, such as a hash, that has no parts."""
    for depth, step in enumerate(path):
        container = list if isinstance(step, int) else Mapping
        if not isinstance(value, container):
            return value, path[:depth]
        value = get_member(value, step)
    return value, path


def _hash_changes(old: Any, new: Any, path: PropertyPath) -> list[str]:
    """Return a hash of the field name and value of each scalar that was set, changed or removed.

    The change is from `old` to `new`. List indexes are left out, so an edit keeps its hash if its element
    moves.
    """
    before = Counter(_iter_scalars(old, path))
    after = Counter(_iter_scalars(new, path))
    added = after - before
    replaced = {names for names, _ in added}
    changes = [("set", *field) for field in added.elements()]
    changes += [("removed", *field) for field in (before - after).elements() if field[0] not in replaced]
    return list(map(hash_value, changes))


def _iter_scalars(value: Any, path: PropertyPath) -> Iterator[tuple[tuple[str, ...], str]]:
    for steps, scalar in iter_leaves(value, path):
        if scalar is not ABSENT:
            yield tuple(iter_strings(steps)), str(scalar)
