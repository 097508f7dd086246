"""Canonical form of tag lists and tag maps, without AWS-generated tags."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.compare.canonical.scalars import as_text
from driftwarden.resources.tagging import authored_by_aws

SPELLINGS = (("Key", "Value"), ("key", "value"), ("TagKey", "TagValue"))

Tags = dict[str, tuple[Any, Any]]
"""Maps a tag key to its value and any extra fields, such as `PropagateAtLaunch`."""


def tags(value: Any) -> Tags | None:
    """Return the user-defined tags by key, or None if the value is not a tag list or tag map.

    A property named `Tags` can also contain conditions on tags.
    """
    if isinstance(value, Mapping):
        if any(isinstance(text, Mapping | list) for text in value.values()):
            return None
        pairs: Iterable[tuple[Any, Any, Any]] = ((key, text, None) for key, text in value.items())
    elif isinstance(value, list):
        entries = [_entry(item) for item in value if item is not None]
        if None in entries:
            return None
        pairs = [entry for entry in entries if entry is not None]
    else:
        return None
    found: Tags = {}
    for key, text, rest in pairs:
        if not isinstance(key, str):
            return None
        if not authored_by_aws(key):
            found[key] = ("" if text is None else as_text(text), rest)
    return found


def _entry(item: Any) -> tuple[Any, Any, Any] | None:
    if not isinstance(item, Mapping):
        return None
    for key, value in SPELLINGS:
        if key in item:
            rest = {name: as_text(more) for name, more in item.items() if name not in (key, value)}
            return item[key], item.get(value), rest or None
    return None
