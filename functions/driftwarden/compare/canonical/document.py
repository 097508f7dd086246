"""Parse JSON and YAML documents stored as strings."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import orjson

from driftwarden.compare.canonical.scalars import as_text
from driftwarden.model import SecretText


def parsed(value: Any) -> Any:
    """Parse a string that contains a JSON object or array. Return other values, and secrets, unchanged."""
    if not isinstance(value, str) or isinstance(value, SecretText) or value.lstrip()[:1] not in ("{", "["):
        return value
    try:
        return orjson.loads(value)
    except orjson.JSONDecodeError:
        return value


def is_json(value: Any) -> bool:
    """Return whether the value is a string that contains a JSON object or array."""
    return isinstance(value, str) and not isinstance(parsed(value), str)


def parsed_yaml(text: str) -> Any:
    """Parse a YAML mapping or sequence. Return any other string unchanged.

    Scalars remain strings. Documents with aliases are not parsed, because alias expansion ("billion laughs")
    would let anyone who can edit the document stall a scan.
    """
    import yaml

    try:
        anchored = any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text, yaml.BaseLoader))
        found = text if anchored else yaml.load(text, yaml.BaseLoader)  # noqa: S506 - builds only strings
    except (yaml.YAMLError, RecursionError):
        return text
    return found if isinstance(found, Mapping | list) else text


def substituted(value: Any, names: Mapping[str, Any]) -> Any:
    """Return a copy with each `${name}` replaced, as `DefinitionSubstitutions` does in Step Functions."""
    if isinstance(value, str) and not isinstance(value, SecretText):
        for name, text in names.items():
            value = value.replace(
                f"${{{name}}}", as_text(text) if isinstance(text, str | int | float) else ""
            )
        return value
    if isinstance(value, Mapping):
        return {substituted(key, names): substituted(item, names) for key, item in value.items()}
    return [substituted(item, names) for item in value] if isinstance(value, list) else value
