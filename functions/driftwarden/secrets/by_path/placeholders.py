"""Detect secret placeholders so that they are never written to AWS.

A placeholder is the mask `***`, an unresolved dynamic reference, or an unknown value. It is detected in
strings, map keys, and embedded JSON, Base64 and URL encoding.

A placeholder that AWS already stores at the same path may be written back, since a description can contain
`***`. All others are rejected, even if intentional, because writing a mask would destroy the secret.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import unquote_plus

from driftwarden.core.model import ABSENT, Marker, PropertyPath, SecretText
from driftwarden.core.pairing import ListIndex
from driftwarden.core.unknown_values import UNKNOWN_PREFIX
from driftwarden.secrets.text.embedded import decode_base64, parse_json_document
from driftwarden.secrets.text.references import MASK

REFERENCE_PREFIX: Final = "{{resolve:"

_DESCRIPTIONS: Final = {
    REFERENCE_PREFIX: "a reference that was not resolved",
    MASK: "a mask",
    UNKNOWN_PREFIX: "an unknown value",
}

_MAX_DEPTH: Final = 8
"""Nesting limit for embedded documents."""

_BASE64: Final = re.compile(r"[A-Za-z0-9+/_-]{4,}={0,2}")
_LINE_BREAKS: Final = re.compile(r"\s+")
_NON_ALPHANUMERIC: Final = re.compile(r"[^A-Za-z0-9]+")
_TAG_KEY_FIELDS: Final = frozenset({"key", "keys", "tagkey", "tagkeys"})
_KEY_NAME: Final = ""
"""The `Placeholder.name` of a map key or a tag key, so that one matches the other."""
_PAIR_NAMES: Final = ("name", "key", "path", "id")


@dataclass(frozen=True, slots=True, kw_only=True)
class Placeholder:
    """A string that contains a placeholder.

    `name` is the lowercase name of its field, and `kind` is a description for error messages.
    """

    path: PropertyPath
    name: str
    text: str
    kind: str
    is_marker: bool = False
    """True for UNKNOWN and ABSENT, which AWS can never have stored."""


def find_new_placeholder(desired: Any, live: Any) -> Placeholder | None:
    """Return the first placeholder in `desired` that `live` lacks at the same path, or None.

    List order is ignored, and a JSON string is equivalent to the parsed document.
    """
    return next(_iter_new_placeholders(desired, live, (), _MAX_DEPTH), None)


def find_request_placeholder(request: Any, responses: Iterable[Any]) -> Placeholder | None:
    """Return the first placeholder in a request that did not come from AWS, or None.

    Args:
        request: Parameters of a write call.
        responses: Earlier AWS responses. Their shapes differ from the request's, so strings are matched by
            field name rather than by path.
    """
    found = list(iter_placeholders(request))
    if not found:
        return None

    existing = set()
    for response in responses:
        for placeholder in iter_placeholders(response):
            if not placeholder.is_marker:
                existing.add((placeholder.name, placeholder.text))

    for placeholder in found:
        if (placeholder.name, placeholder.text) not in existing:
            return placeholder
    return None


def iter_placeholders(
    value: Any, path: PropertyPath = (), name: str = "", depth_left: int = _MAX_DEPTH
) -> Iterator[Placeholder]:
    """Yield every placeholder nested in a value."""
    if isinstance(value, Mapping):
        yield from _find_in_map(value, path, depth_left)
    elif isinstance(value, list | tuple | set | frozenset):
        for index, item in enumerate(value):
            yield from iter_placeholders(item, (*path, index), name, depth_left)
    elif isinstance(value, Marker):
        kind = "an unknown value"
        yield Placeholder(path=path, name=name, text=repr(value), kind=kind, is_marker=True)
    elif isinstance(value, bytes | bytearray):
        yield from iter_placeholders(value.decode("utf-8", "replace"), path, name, depth_left)
    elif isinstance(value, str):
        yield from _find_in_text(value, path, name, depth_left)


def _find_in_map(value: Mapping[Any, Any], path: PropertyPath, depth_left: int) -> Iterator[Placeholder]:
    pair_name = _get_pair_name(value)
    for key, item in value.items():
        if isinstance(key, str):
            kind = _describe_placeholder(key, depth_left)
            if kind:
                yield Placeholder(path=(*path, key), name=_KEY_NAME, text=key, kind=kind)

        # Name a pair's value after its key, so that `{Key: a, Value: x}` matches `{a: x}` in a response.
        if pair_name and str(key).lower().endswith("value"):
            field_name = pair_name
        else:
            field_name = _normalize_name(key)
        yield from iter_placeholders(item, (*path, key), field_name, depth_left)


def _find_in_text(text: str, path: PropertyPath, name: str, depth_left: int) -> Iterator[Placeholder]:
    document = _parse_document(text, depth_left)
    if document is not ABSENT:
        found = tuple(iter_placeholders(document, path, name, depth_left - 1))
        if found:
            yield from found
            return

    # Check the raw text too, because parsing drops the values of duplicate JSON keys.
    if kind := _describe_placeholder(text, depth_left):
        yield Placeholder(path=path, name=name, text="".join(text), kind=kind)


def _iter_new_placeholders(
    desired: Any, live: Any, path: PropertyPath, depth_left: int
) -> Iterator[Placeholder]:
    if desired == live and type(desired) is type(live):
        return
    if isinstance(desired, str):
        document = _parse_document(desired, depth_left, default=desired)
        # Parsing drops the values of duplicate JSON keys, so a placeholder may be only in the raw text.
        if _describe_placeholder(desired, depth_left=0) and not any(iter_placeholders(document)):
            yield from iter_placeholders(desired, path)
        desired = document
    if not isinstance(desired, Mapping | list | tuple):
        yield from iter_placeholders(desired, path)
        return

    if isinstance(live, str):
        live = _parse_document(live, depth_left, default=live)
    if isinstance(desired, Mapping):
        yield from _find_new_in_map(desired, live, path, depth_left - 1)
    else:
        yield from _find_new_in_list(desired, live, path, depth_left - 1)


def _find_new_in_map(
    desired: Mapping[Any, Any], live: Any, path: PropertyPath, depth_left: int
) -> Iterator[Placeholder]:
    if not isinstance(live, Mapping):
        live = {}
    for key, item in desired.items():
        if key not in live:
            kind = _describe_placeholder(str(key), depth_left)
            if kind:
                yield Placeholder(path=(*path, key), name=_KEY_NAME, text=key, kind=kind)
        yield from _iter_new_placeholders(item, live.get(key, ABSENT), (*path, key), depth_left)


def _find_new_in_list(
    desired: Sequence[Any], live: Any, path: PropertyPath, depth_left: int
) -> Iterator[Placeholder]:
    if not isinstance(live, list | tuple):
        live = ()
    live_elements = ListIndex(live)
    for index, item in enumerate(desired):
        if item not in live_elements:
            live_item = _find_live_element(item, index, desired, live)
            yield from _iter_new_placeholders(item, live_item, (*path, index), depth_left)


def _find_live_element(item: Any, index: int, desired: Sequence[Any], existing: Sequence[Any]) -> Any:
    """Return the live element with the same name or, for unnamed elements, the same index."""
    pair_name = ""
    if isinstance(item, Mapping):
        pair_name = _get_pair_name(item)
    if pair_name:
        for element in existing:
            if isinstance(element, Mapping) and _get_pair_name(element) == pair_name:
                return element
        return ABSENT

    if len(existing) != len(desired):
        return ABSENT
    return existing[index]


def _describe_placeholder(text: str, depth_left: int) -> str:
    """Describe the placeholder in a string, after Base64 and URL decoding. Return "" if there is none."""
    if isinstance(text, SecretText):
        return "a secret that would be serialized as a mask"
    for marker, description in _DESCRIPTIONS.items():
        if marker in text:
            return description
    if depth_left <= 0:
        return ""

    if "%" in text:
        unquoted = unquote_plus(text)
        if unquoted != text:
            kind = _describe_placeholder(unquoted, depth_left - 1)
            if kind:
                return kind

    if decoded := _decode_text(text):
        placeholders = _find_in_text(decoded, (), "", depth_left - 1)
        return next((placeholder.kind for placeholder in placeholders), "")
    return ""


def _decode_text(text: str) -> str:
    try:
        if not _BASE64.fullmatch(_LINE_BREAKS.sub("", text)):
            return ""
        return decode_base64(text).decode()
    except ValueError:
        return ""


def _parse_document(text: str, depth_left: int, *, default: Any = ABSENT) -> Any:
    if depth_left <= 0 or isinstance(text, SecretText):
        return default
    return parse_json_document(text, default)


def _get_pair_name(pair: Mapping[Any, Any]) -> str:
    """Return the name of a name-value pair: `a` for `{"Key": "a", "Value": ...}`."""
    if not any(str(key).lower().endswith("value") for key in pair):
        return ""
    for key, item in pair.items():
        if isinstance(item, str) and str(key).lower().endswith(_PAIR_NAMES):
            return _normalize_name(item.rpartition("/")[2])
    return ""


def _normalize_name(key: Any) -> str:
    """Lowercase a field name and strip punctuation. Tag key fields are named like map keys."""
    normalized = _NON_ALPHANUMERIC.sub("", str(key)).lower()
    if normalized in _TAG_KEY_FIELDS:
        return _KEY_NAME
    return normalized
