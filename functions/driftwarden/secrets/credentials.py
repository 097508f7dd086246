"""Detect and mask credentials that the state does not mark as secret.

Detection uses property names, name-value pairs, command arguments and known token formats, including within
embedded JSON and Base64.

A value is masked as a whole if its position shows that it is a credential:
- A property name: `{"Password": "abcd"}`.
- A name-value pair: `{"Name": "DB_PASSWORD", "Value": "abcd"}`.
- A command argument: `["--password", "abcd"]`.

Any other string is searched, and only the credentials in it are masked: `postgres://app:***@db`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, Final

from driftwarden.core.model import Path
from driftwarden.core.property_paths import map_leaves
from driftwarden.secrets.embedded import iter_base64_texts, parse_embedded_json
from driftwarden.secrets.matcher import replace_spans
from driftwarden.secrets.names import (
    NON_SECRET_PARENTS,
    is_assigned_secret,
    is_named_like_secret,
    is_secret_header,
    is_secret_variable,
)
from driftwarden.secrets.patterns import MAPPING_EXPRESSION, mask_text_credentials, mask_yaml_credentials
from driftwarden.secrets.references import MASK
from driftwarden.secrets.request_conditions import is_shared_secret
from driftwarden.secrets.url_tokens import is_receiver_property, iter_url_tokens

MaskFormatter = Callable[[Any], str]
"""Returns the text to display in place of a credential."""

_NAME_FIELDS: Final = frozenset(
    {"name", "key", "optionname", "parametername", "parameterkey", "headername", "variable", "variablename",
     "propertyname", "option", "header", "field", "fieldname", "id"}
)  # fmt: skip
_VALUE_FIELDS: Final = frozenset(
    {"value", "values", "parametervalue", "headervalue", "optionvalue", "propertyvalue", "variablevalue",
     "stringvalue", "defaultvalue"}
)  # fmt: skip
# Type descriptors, as in DynamoDB attribute values.
_TYPED_VALUES: Final = frozenset({"S", "N", "B"})
_REFERENCE_TYPES: Final = frozenset({"PARAMETER_STORE", "SECRETS_MANAGER"})
"""Types of CodeBuild variables whose value is only the name of a secret."""

CREDENTIAL_PROPERTIES: Final = frozenset(
    {("AWS::ApiGateway::ApiKey", "Value"), ("AWS::AppSync::ApiKey", "ApiKeyId")}
)

_ARN: Final = re.compile(r"arn:aws[a-z-]*:[a-z0-9-]+:[a-z0-9-]*:\d*:\S+")
"""`arn:aws:secretsmanager:eu-west-1:111122223333:secret:db`, which names a secret but is none."""
_OPTION: Final = re.compile(r"--?[A-Za-z][\w\-]*")
"""A command-line option: `-p` or `--db-password`."""
_USER_OPTIONS: Final = frozenset({"-u", "--user", "--proxy-user"})
_MAX_DEPTH: Final = 8
"""Nesting limit for embedded documents. Deeper ones are searched as plain text."""


def mask_credentials(value: Any, path: Path, resource_type: str, format_mask: MaskFormatter) -> Any:
    """Return a copy of a value with its credentials masked.

    Booleans, ARNs, dynamic references and existing masks are left unchanged.

    Args:
        value: Any JSON value.
        path: The value's property path within the resource.
        resource_type: CloudFormation type name.
        format_mask: Called with each whole-value credential; returns its replacement.
    """
    if len(path) == 1 and (resource_type, path[0]) in CREDENTIAL_PROPERTIES:
        return _mask_scalars(value, format_mask)
    return _CredentialMasker(format_mask).walk(value, path)


def _mask_scalars(value: Any, format_mask: MaskFormatter) -> Any:
    def mask(leaf: Any) -> Any:
        if isinstance(leaf, bool) or not isinstance(leaf, str | int | float) or leaf == "":
            return leaf
        if isinstance(leaf, str) and is_reference_or_mask(leaf):
            return leaf
        return format_mask(leaf)

    return map_leaves(value, mask)


def is_reference_or_mask(text: str) -> bool:
    """Return whether the text is a mask, dynamic reference, ARN or mapping expression."""
    return (
        text == MASK
        or "{{resolve:" in text
        or bool(_ARN.fullmatch(text) or MAPPING_EXPRESSION.fullmatch(text))
    )


class _CredentialMasker:
    def __init__(self, format_mask: MaskFormatter, depth: int = _MAX_DEPTH) -> None:
        self._format_mask = format_mask
        self._remaining_depth = depth

    def walk(self, value: Any, path: Path) -> Any:
        if isinstance(value, str):
            if _is_credential_path(path):
                return _mask_scalars(value, self._format_mask)
            return _mask_receiver_url(self._mask_text(value), path)
        if isinstance(value, Mapping):
            return self._walk_map(value, path)
        if isinstance(value, list | tuple):
            if _is_credential_path(path) and not any(isinstance(item, Mapping) for item in value):
                return _mask_scalars(value, self._format_mask)
            return self._walk_list(value, path)
        if not _is_credential_path(path):
            return value
        return _mask_scalars(value, self._format_mask)

    def _walk_map(self, value: Mapping[str, Any], path: Path) -> dict[str, Any]:
        secret_field = find_secret_value_field(value, path)
        is_credential = _is_credential_path(path)

        masked = {}
        for key, item in value.items():
            is_secret_field = key == secret_field or is_shared_secret(value, key)
            if is_secret_field or (is_credential and _is_wrapped_value(key, item)):
                masked[key] = _mask_scalars(item, self._format_mask)
            else:
                masked[key] = self.walk(item, (*path, key))
        return masked

    def _walk_list(self, value: list[Any] | tuple[Any, ...], path: Path) -> list[Any]:
        masked = []
        for index, item in enumerate(value):
            if isinstance(item, str) and index > 0 and is_secret_argument(value[index - 1], item):
                masked.append(_mask_scalars(item, self._format_mask))
            else:
                masked.append(self.walk(item, (*path, index)))
        return masked

    def _mask_text(self, text: str) -> str:
        """Mask the credentials in a string, read as JSON, then as Base64, then as plain text.

        A run of Base64 that contains a credential is masked completely.
        """
        if self._remaining_depth:
            nested_masker = _CredentialMasker(self._format_mask, self._remaining_depth - 1)
            document = parse_embedded_json(text)
            if document is not None:
                masked = nested_masker.walk(document, ())
                if masked != document:
                    return json.dumps(masked, ensure_ascii=False, separators=(",", ":"))
            secret_spans = [
                span
                for span, decoded in iter_base64_texts(text)
                if nested_masker.walk(decoded, ()) != decoded
            ]
            if secret_spans == [(0, len(text))]:
                text = self._format_mask(text)
            elif secret_spans:
                text = replace_spans(text, secret_spans, MASK)
        return mask_yaml_credentials(mask_text_credentials(text))


def _mask_receiver_url(text: str, path: Path) -> str:
    """Mask the tokens in a URL that receives messages, such as a webhook."""
    if not (text.startswith("http") and path and is_receiver_property(str(path[-1]))):
        return text
    return replace_spans(text, list(iter_url_tokens(text, is_receiver=True)), MASK)


def is_in_secret_pair(path: Path, pair: Any, siblings: Any) -> bool:
    """Return whether `path` points to a credential in a name-value pair or an argument list.

    `pair` is the recorded parent of `path` and `siblings` its grandparent. The live list may be reordered, so
    a secret in any sibling pair counts.
    """
    if not path:
        return False
    if isinstance(path[-1], int):
        # An argument list: after a reordering, any element could follow `--password`.
        return isinstance(pair, list | tuple) and any(map(_is_secret_option, pair))
    if not _is_value_field(path[-1]):
        return False
    if len(path) > 1 and isinstance(path[-2], str):
        # A map entry such as `DB_PASSWORD.Value`: the key is the name, so there is no name field.
        return _is_secret_pair_name(path[-2], "", path[:-2])

    pairs = [pair]
    if isinstance(siblings, list | tuple):
        pairs.extend(siblings)
    return any(
        find_secret_value_field(candidate, path[:-1]) == path[-1]
        for candidate in pairs
        if isinstance(candidate, Mapping)
    )


def find_secret_value_field(element: Mapping[str, Any], path: Path) -> str | None:
    """Return the value field of a name-value pair that contains a credential, or None."""
    value_field = next(filter(_is_value_field, element), None)
    if value_field is None:
        return None
    kind = element.get("Type")
    if isinstance(kind, str) and kind in _REFERENCE_TYPES:
        return None
    names = [field for field in element if _is_name_field(field) and isinstance(element[field], str)]
    marked_secret = bool(names) and element.get("IsValueSecret") is True
    if marked_secret or any(_is_secret_pair_name(element[field], field, path) for field in names):
        return value_field
    return None


@lru_cache(maxsize=4096)
def _is_name_field(name: str) -> bool:
    return name.replace("_", "").lower() in _NAME_FIELDS


@lru_cache(maxsize=4096)
def _is_value_field(name: str) -> bool:
    return name.replace("_", "").lower() in _VALUE_FIELDS


def _is_wrapped_value(field: str, value: Any) -> bool:
    """Match the field that holds the value of a credential object, as in `{"Password": {"Value": ...}}`."""
    return (field in _TYPED_VALUES or _is_value_field(field)) and not isinstance(value, Mapping)


def is_secret_argument(option: Any, value: str) -> bool:
    """Return whether `value` is the argument of a credential option such as `--password`."""
    if value.startswith("-"):
        return False
    return _is_secret_option(option) and (option not in _USER_OPTIONS or ":" in value)


def _is_secret_option(value: Any) -> bool:
    if not isinstance(value, str) or not _OPTION.fullmatch(value):
        return False
    return value in _USER_OPTIONS or is_assigned_secret(value)


def _is_secret_pair_name(name: str, name_field: str, path: Path) -> bool:
    if name_field == "HeaderName":
        return is_secret_header(name)
    return is_named_like_secret(name) or (_is_in_environment(path) and is_secret_variable(name))


def _is_credential_path(path: Path) -> bool:
    names = [part for part in path if isinstance(part, str)]
    if not names or (len(names) > 1 and names[-2] in NON_SECRET_PARENTS):
        return False
    if is_named_like_secret(names[-1]):
        return True
    return isinstance(path[-1], str) and _is_in_environment(path[-2:-1]) and is_secret_variable(names[-1])


def _is_in_environment(path: Path) -> bool:
    """Return whether `path` is within environment variables."""
    names = [part.lower() for part in path if isinstance(part, str)]
    return any(
        "environment" in name or name.endswith("variables") or name == "defaultarguments" for name in names
    )
