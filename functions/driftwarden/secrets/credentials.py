"""Detect and mask credentials that the state does not mark as secret.

Detection uses property names, name-value pairs, command arguments and known token formats, including within
embedded JSON and Base64.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, Final

from driftwarden.model import Path
from driftwarden.regex import regex
from driftwarden.secrets.embedded import encoded_texts, json_of
from driftwarden.secrets.looks import MAPPING, veil_lines, veil_text
from driftwarden.secrets.names import (
    HARMLESS_PARENTS,
    is_assigned_secret,
    is_credential_name,
    is_secret_header,
    is_secret_variable,
)
from driftwarden.secrets.needles import replaced
from driftwarden.secrets.references import MASK

Veil = Callable[[Any], str]
"""Returns the text to display in place of a credential."""

_NAME_FIELDS: Final = frozenset(
    {"name", "key", "optionname", "parametername", "parameterkey", "headername", "variable", "variablename",
     "propertyname", "option", "header", "field", "fieldname"}
)  # fmt: skip
_VALUE_FIELDS: Final = frozenset(
    {"value", "values", "parametervalue", "headervalue", "optionvalue", "propertyvalue", "variablevalue",
     "stringvalue", "defaultvalue"}
)  # fmt: skip
# Type descriptors, as in DynamoDB attribute values.
_TYPED_VALUES: Final = frozenset({"S", "N", "B"})
_POINTERS: Final = frozenset({"PARAMETER_STORE", "SECRETS_MANAGER"})

TYPED: Final = frozenset({("AWS::ApiGateway::ApiKey", "Value"), ("AWS::AppSync::ApiKey", "ApiKeyId")})

_ARN: Final = regex(r"arn:aws[a-z-]*:[a-z0-9-]+:[a-z0-9-]*:\d*:\S+")
_OPTION: Final = regex(r"--?[A-Za-z][\w\-]*")
_USER_OPTIONS: Final = frozenset({"-u", "--user", "--proxy-user"})
_DEPTH: Final = 8
"""Nesting limit for embedded documents. Deeper ones are searched as plain text."""


def veil_credentials(value: Any, path: Path, resource_type: str, veil: Veil) -> Any:
    """Return a copy of a value with its credentials masked.

    Booleans, ARNs, dynamic references and existing masks are left unchanged.

    Args:
        value: Any JSON value.
        path: The value's property path within the resource.
        resource_type: CloudFormation type name.
        format_mask: Called with each whole-value credential; returns its replacement.
    """
    if len(path) == 1 and (resource_type, path[0]) in TYPED:
        return _veiled(value, veil)
    return _Walk(veil).walk(value, path)


def _veiled(value: Any, veil: Veil) -> Any:
    if isinstance(value, Mapping):
        return {key: _veiled(item, veil) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_veiled(item, veil) for item in value]
    if isinstance(value, bool) or not isinstance(value, str | int | float) or value == "":
        return value
    return value if isinstance(value, str) and is_pointer(value) else veil(value)


def is_pointer(text: str) -> bool:
    """Return whether the text is a mask, dynamic reference, ARN or mapping expression."""
    return text == MASK or "{{resolve:" in text or bool(_ARN.fullmatch(text) or MAPPING.fullmatch(text))


class _Walk:
    def __init__(self, veil: Veil, depth: int = _DEPTH) -> None:
        self._veil = veil
        self._depth = depth

    def walk(self, value: Any, path: Path) -> Any:
        if isinstance(value, str):
            return _veiled(value, self._veil) if _is_credential_place(path) else self._text(value)
        if isinstance(value, Mapping):
            return self._walk_map(value, path)
        if isinstance(value, list | tuple):
            if _is_credential_place(path) and not _has_maps(value):
                return _veiled(value, self._veil)
            return self._walk_list(value, path)
        return _veiled(value, self._veil) if _is_credential_place(path) else value

    def _walk_map(self, value: Mapping[str, Any], path: Path) -> dict[str, Any]:
        secret = secret_value_field(value, path)
        typed = _is_credential_place(path)
        return {
            key: _veiled(item, self._veil)
            if key == secret or (typed and _is_value_of_named(key, item))
            else self.walk(item, (*path, key))
            for key, item in value.items()
        }

    def _walk_list(self, value: list[Any] | tuple[Any, ...], path: Path) -> list[Any]:
        return [
            _veiled(item, self._veil)
            if isinstance(item, str) and index and is_argument_of(value[index - 1], item)
            else self.walk(item, (*path, index))
            for index, item in enumerate(value)
        ]

    def _text(self, text: str) -> str:
        if self._depth:
            below = _Walk(self._veil, self._depth - 1)
            document = json_of(text)
            if document is not None:
                clean = below.walk(document, ())
                if clean != document:
                    return json.dumps(clean, ensure_ascii=False, separators=(",", ":"))
            telling = [span for span, plain in encoded_texts(text) if below.walk(plain, ()) != plain]
            if telling:
                text = replaced(text, telling, self._veil(text) if telling == [(0, len(text))] else MASK)
        return veil_lines(veil_text(text))


def in_secret_pair(path: Path, pair: Any, siblings: Any) -> bool:
    """Return whether `path` points to a credential in a name-value pair or an argument list.

    `pair` is the recorded parent of `path` and `siblings` its grandparent. The live list may be reordered, so
    a secret in any sibling pair counts.
    """
    if not path:
        return False
    if isinstance(path[-1], int):
        return isinstance(pair, list | tuple) and any(map(_is_secret_option, pair))
    if not _is_value_field(path[-1]):
        return False
    if len(path) > 1 and isinstance(path[-2], str):
        return _names_secret(path[-2], "", path[:-2])
    pairs = [pair, *(siblings if isinstance(siblings, list | tuple) else ())]
    return any(secret_value_field(each, path[:-1]) == path[-1] for each in pairs if isinstance(each, Mapping))


def secret_value_field(element: Mapping[str, Any], path: Path) -> str | None:
    """Return the value field of a name-value pair that contains a credential, or None."""
    value_field = next(filter(_is_value_field, element), None)
    if value_field is None:
        return None
    kind = element.get("Type")
    if isinstance(kind, str) and kind in _POINTERS:
        return None
    names = [field for field in element if _is_name_field(field) and isinstance(element[field], str)]
    told = names and element.get("IsValueSecret") is True
    if told or any(_names_secret(element[field], field, path) for field in names):
        return value_field
    return None


@lru_cache(maxsize=4096)
def _is_name_field(name: str) -> bool:
    return name.replace("_", "").lower() in _NAME_FIELDS


@lru_cache(maxsize=4096)
def _is_value_field(name: str) -> bool:
    return name.replace("_", "").lower() in _VALUE_FIELDS


def _is_value_of_named(field: str, value: Any) -> bool:
    return (field in _TYPED_VALUES or _is_value_field(field)) and not isinstance(value, Mapping)


def is_argument_of(option: Any, value: str) -> bool:
    """Return whether `value` is the argument of a credential option such as `--password`."""
    if value.startswith("-"):
        return False
    return _is_secret_option(option) and (option not in _USER_OPTIONS or ":" in value)


def _is_secret_option(value: Any) -> bool:
    if not isinstance(value, str) or not _OPTION.fullmatch(value):
        return False
    return value in _USER_OPTIONS or is_assigned_secret(value)


def _names_secret(name: str, name_field: str, path: Path) -> bool:
    if name_field == "HeaderName":
        return is_secret_header(name)
    return is_named_like_secret(name) or (_in_environment(path) and is_secret_variable(name))


def is_named_like_secret(name: str) -> bool:
    """Return whether the name is a credential name or an uppercase secret variable such as `DB_PASS`."""
    return is_credential_name(name) or (name.isupper() and "_" in name and is_secret_variable(name))


def _is_credential_place(path: Path) -> bool:
    names = [part for part in path if isinstance(part, str)]
    if not names or (len(names) > 1 and names[-2] in HARMLESS_PARENTS):
        return False
    if is_named_like_secret(names[-1]):
        return True
    return (
        len(names) > 1
        and isinstance(path[-1], str)
        and _in_environment(path[:-1], maps_only=True)
        and is_secret_variable(names[-1])
    )


def _in_environment(path: Path, *, maps_only: bool = False) -> bool:
    """Return whether `path` is within environment variables. `maps_only` checks just the last segment."""
    names = [part.lower() for part in path if isinstance(part, str)]
    if maps_only:
        names = names[-1:]
        if path and not isinstance(path[-1], str):
            return False
    return any(
        "environment" in name or name.endswith("variables") or name == "defaultarguments" for name in names
    )


def _has_maps(value: Any) -> bool:
    return isinstance(value, list | tuple) and any(isinstance(item, Mapping) for item in value)
