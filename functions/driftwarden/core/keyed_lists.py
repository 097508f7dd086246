"""Index the entries of lists such as tags and attributes, which findings report as one value."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

_KEY_FIELDS: Final = ("Key", "key", "TagKey", "Id", "Name", "IndexName", "ParameterName", "ParameterKey")


def index_entries(value: Any) -> dict[str, Any]:
    """Return a map's entries, or a list's objects by their unique key. Other values have no entries."""
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, list) and all(isinstance(item, Mapping) for item in value):
        for field in _KEY_FIELDS:
            entries = {item[field]: item for item in value if isinstance(item.get(field), str)}
            if len(entries) == len(value):
                return entries
    return {}


def list_changed_keys(old: Any, new: Any) -> list[str]:
    """Return the keys of the entries that were added, changed or removed."""
    before, after = index_entries(old), index_entries(new)
    return [key for key in before | after if before.get(key) != after.get(key)]


def index_by(field: str, elements: Any) -> dict[str, Mapping[str, Any]]:
    """Index a list of objects by `field`, skipping elements that lack it. Any other value gives `{}`."""
    items = elements if isinstance(elements, list) else []
    return {item[field]: item for item in items if isinstance(item, Mapping) and field in item}
