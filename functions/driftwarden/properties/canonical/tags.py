"""Canonical form of tag lists and tag maps."""

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.properties.canonical.scalars import stringify_scalar

TAG_FIELD_NAMES = (("Key", "Value"), ("key", "value"), ("TagKey", "TagValue"))

_OWNER_FIELDS = ("ResourceId", "ResourceType")
"""Fields in which EC2 and Auto Scaling name the tagged resource (TagDescription reference)."""

NormalizedTags = dict[str, tuple[Any, Any]]
"""Maps a tag key to its value and any extra fields, such as `PropagateAtLaunch`."""


def normalize_tags(value: Any) -> NormalizedTags | None:
    """Convert a tag list or tag map to one comparable form.

    A property named `Tags` can also contain conditions on tags, which may repeat a key.

    Returns:
        `{key: (value, extra fields)}`, or None if the value has another shape or repeats a key.
    """
    if isinstance(value, Mapping):
        if any(isinstance(text, Mapping | list) for text in value.values()):
            return None
        pairs: Iterable[tuple[Any, Any, Any]] = ((key, text, None) for key, text in value.items())
    elif isinstance(value, list):
        entries = [_parse_entry(item) for item in value if item is not None]
        if None in entries:
            return None
        pairs = [entry for entry in entries if entry is not None]
    else:
        return None
    normalized: NormalizedTags = {}
    for key, text, extra_fields in pairs:
        if not isinstance(key, str) or key in normalized:
            return None
        if text is None:
            normalized[key] = ("", extra_fields)
        else:
            normalized[key] = (stringify_scalar(text), extra_fields)
    return normalized


def _parse_entry(item: Any) -> tuple[Any, Any, Any] | None:
    """Return the key, the value and the extra fields of a list element, or None if it is not a tag."""
    if not isinstance(item, Mapping):
        return None
    for key, value in TAG_FIELD_NAMES:
        if key in item:
            extra_fields = {
                name: stringify_scalar(field_value)
                for name, field_value in item.items()
                if name not in (key, value, *_OWNER_FIELDS)
            }
            return item[key], item.get(value), extra_fields or None
    return None
