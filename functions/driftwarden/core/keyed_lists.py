"""Identify list elements by name."""

from collections.abc import Container, Mapping
from typing import Any, Final

KEY_FIELDS: Final = (
    "Key", "key", "TagKey", "Id", "id", "Name", "name", "Sid", "IndexName", "PolicyName", "ParameterName",
    "ParameterKey",
)  # fmt: skip
"""The fields that name a list element, in order of preference."""


def get_element_name(element: Any) -> str | None:
    """Return a string itself, or an object's first key field. Return None if there is none."""
    if isinstance(element, str):
        return element
    if isinstance(element, Mapping):
        for field in KEY_FIELDS:
            name = element.get(field)
            if isinstance(name, str):
                return name
    return None


def pair_by_name(elements: list[Any], others: list[Any]) -> list[tuple[Any, Any]]:
    """Pair each element with the one of `others` that has its name or path pattern, or else with `{}`."""

    def get_name(element: Any) -> Any:
        if isinstance(element, Mapping) and "PathPattern" in element:
            return element["PathPattern"]
        return get_element_name(element)

    by_name = {name: other for other in others if (name := get_name(other))}
    return [(element, by_name.get(get_name(element), {})) for element in elements]


def list_element_names(element: Mapping[str, Any]) -> list[str]:
    """Return the fields that can name an object, in order of preference: its key fields, then `RuleName`."""
    fields = [*KEY_FIELDS, *(field for field in element if field.endswith("Name"))]
    return [field for field in dict.fromkeys(fields) if isinstance(element.get(field), str)]


def make_unique(key: str, taken: Container[str]) -> str:
    """Return `key`, or the first of `key~2`, `key~3` and so on that is not taken."""
    unique = key
    count = 1
    while unique in taken:
        count += 1
        unique = f"{key}~{count}"
    return unique


def index_entries(value: Any) -> dict[str, Any]:
    """Return a map's entries, or a list's objects by their unique key. Other values have no entries."""
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, list) and all(isinstance(item, Mapping) for item in value):
        for field in KEY_FIELDS:
            entries = {item[field]: item for item in value if isinstance(item.get(field), str)}
            if len(entries) == len(value):
                return entries
    return {}


def index_by(field: str, elements: Any) -> dict[str, Mapping[str, Any]]:
    """Index a list of objects by `field`, skipping elements that lack it. Any other value gives `{}`."""
    if not isinstance(elements, list):
        return {}
    return {item[field]: item for item in elements if isinstance(item, Mapping) and field in item}
