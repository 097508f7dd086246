"""Stack ownership derived from tags."""

from collections.abc import Iterator

from driftwarden.core.model import StackState
from driftwarden.properties.canonical.tags import normalize_tags
from driftwarden.resources.spec.tags import is_tag_property

_PLACEHOLDER_MARKERS = ("***", "{{")
"""Markers of a masked value or a dynamic reference."""


def get_owner_from_tag(state: StackState, key: str) -> str:
    """Return the value of the stack-level tag `key`, or an empty string.

    cdkd does not store stack tags, but they propagate to every taggable resource. A tag therefore also counts
    as stack-level if all tagged resources have it with the same value.
    """
    if key in state.tags:
        return state.tags[key]

    owners = set(_iter_tag_values(state, key))
    if len(owners) != 1:
        return ""
    (owner,) = owners
    if any(marker in owner for marker in _PLACEHOLDER_MARKERS):
        return ""
    return owner


def _iter_tag_values(state: StackState, key: str) -> Iterator[str]:
    """Yield the tag's value for each resource that has tags, or "" if it lacks this one."""
    for record in state.records.values():
        for name, value in record.properties.items():
            if not is_tag_property(name):
                continue
            if tags := normalize_tags(value):
                tag_value, _ = tags.get(key, ("", None))
                yield str(tag_value)
