"""Parse the JSON or YAML documents that properties hold, so that their contents can be compared."""

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.values.string_rules import is_verbatim_text
from driftwarden.properties.canonical.document import try_parse_json, try_parse_yaml
from driftwarden.properties.rules.properties import PropertyContext


def parse_documents(prop: PropertyContext, expected: Any, actual: Any) -> tuple[Any, Any] | None:
    """Parse both values as documents when at least one is a string.

    YAML is tried only if the other value is JSON or an object. Returns None if the values are not
    documents or must match verbatim.
    """
    if not (isinstance(expected, str) or isinstance(actual, str)):
        return None
    if prop.is_free_form and not prop.is_document:
        return None
    is_verbatim = is_verbatim_text(prop) and not prop.accepts_object_or_string
    if is_verbatim and isinstance(expected, str) and isinstance(actual, str):
        return None

    left = try_parse_json(expected)
    right = try_parse_json(actual)
    if prop.is_document and isinstance(left, str) != isinstance(right, str):
        if isinstance(left, str):
            left = try_parse_yaml(left)
        else:
            right = try_parse_yaml(right)
    for kind in (Mapping, list):
        if isinstance(left, kind) and isinstance(right, kind):
            return left, right
    return None
