"""Stack ownership derived from tags."""

from __future__ import annotations

from driftwarden.compare.canonical.tags import tags
from driftwarden.model import StackState
from driftwarden.resources.tagging import is_tag_property

_NO_NAME = ("***", "{{")
"""Markers of a masked value or a dynamic reference."""


def owner_by_tag(state: StackState, key: str) -> str:
    """Return the value of the stack-level tag `key`, or an empty string.

    State does not store stack tags, but they propagate to every taggable resource. A tag therefore counts as
    stack-level if all tagged resources have it with the same value.
    """
    found = set()
    for record in state.records.values():
        for name, value in record.properties.items():
            if is_tag_property(name) and (held := tags(value)):
                found.add(str(held[key][0]) if key in held else "")
    owner = found.pop() if len(found) == 1 else ""
    return "" if any(mark in owner for mark in _NO_NAME) else owner
