"""Parse JSON and YAML documents stored as strings."""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

import orjson

from driftwarden.core.model import SecretText
from driftwarden.core.property_paths import map_keys, map_leaves
from driftwarden.properties.canonical.scalars import stringify_scalar

_PLACEHOLDER: Final = re.compile(r"""\$\{[^{}"'\\\n]+\}|\{\{(?:unknown|resolve):[^{}"\\\n]*\}\}""")
"""A `${name}` variable, an unknown value or a dynamic reference."""
_STAND_IN: Final = re.compile(r"8305194\d{4}7")
"""An arbitrary number that replaces a placeholder while its document is parsed."""


class UnquotedText(str):
    """A placeholder that had no quotes in its document, so its value can be a number or a boolean."""

    __slots__ = ()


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
        if not isinstance(leaf, str) or isinstance(leaf, SecretText):
            return leaf
        result = leaf
        for name, text in substitutions.items():
            result = result.replace(f"${{{name}}}", stringify_scalar(text))
        if isinstance(leaf, UnquotedText):
            return UnquotedText(result)
        return result

    return map_keys(map_leaves(value, substitute), substitute)


def parse_with_placeholders(text: str, parse: Callable[[str], Any]) -> Any:
    """Parse a document that is valid only once its placeholders have values, such as `{"Seconds": ${Delay}}`.

    While `parse` runs, a number replaces each placeholder, because a number is valid with or without quotes.
    The result has the placeholders again, as `UnquotedText` where they had no quotes.
    """
    numbers: dict[str, str] = {}
    document = parse(_PLACEHOLDER.sub(lambda m: numbers.setdefault(m[0], f"8305194{len(numbers):04}7"), text))
    placeholders = {number: placeholder for placeholder, number in numbers.items()}

    def restore(leaf: Any) -> Any:
        restored = _STAND_IN.sub(lambda match: placeholders.get(match[0], match[0]), str(leaf))
        if restored == str(leaf):
            return leaf
        if isinstance(leaf, str):
            return restored
        return UnquotedText(restored)

    return map_keys(map_leaves(document, restore), restore)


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
    except yaml.YAMLError, RecursionError:
        return text
    if isinstance(document, Mapping | list):
        return document
    return text
