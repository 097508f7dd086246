"""Parse JSON and YAML documents stored as strings."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import orjson

from driftwarden.core.model import SecretText
from driftwarden.core.property_paths import map_keys, map_leaves
from driftwarden.properties.canonical.scalars import stringify_scalar


def try_parse_json(value: Any) -> Any:
    """Parse a string that contains a JSON object or array. Return other values, and secrets, unchanged."""
    if not isinstance(value, str) or isinstance(value, SecretText) or value.lstrip()[:1] not in ("{", "["):
        return value
    try:
        return orjson.loads(value)
    except orjson.JSONDecodeError:
        return value


def is_json(value: Any) -> bool:
    """Return whether the value is a string that contains a JSON object or array."""
    return isinstance(value, str) and not isinstance(try_parse_json(value), str)


def apply_substitutions(value: Any, substitutions: Mapping[str, Any]) -> Any:
    """Return a copy with each `${name}` replaced, as `DefinitionSubstitutions` does in Step Functions."""

    def substitute(leaf: Any) -> Any:
        if isinstance(leaf, str) and not isinstance(leaf, SecretText):
            for name, text in substitutions.items():
                replacement = ""
                if isinstance(text, str | int | float):
                    replacement = stringify_scalar(text)
                leaf = leaf.replace(f"${{{name}}}", replacement)
        return leaf

    return map_keys(map_leaves(value, substitute), substitute)


def try_parse_yaml(text: str) -> Any:
    """Parse a YAML mapping or sequence. Return any other string unchanged.

    Scalars remain strings. Documents with aliases are not parsed, because alias expansion ("billion laughs")
    would let anyone who can edit the document stall a scan.
    """
    import yaml

    try:
        has_aliases = any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text, yaml.BaseLoader))
        if has_aliases:
            return text
        document = yaml.load(text, yaml.BaseLoader)  # noqa: S506 - builds only strings
    except (yaml.YAMLError, RecursionError):
        return text
    if isinstance(document, Mapping | list):
        return document
    return text
