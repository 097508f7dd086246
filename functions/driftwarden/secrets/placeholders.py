"""Detect secret placeholders so that they are never written to AWS.

A placeholder is the mask `***`, an unresolved dynamic reference, or a comparison marker. It is detected in
strings, map keys, and embedded JSON, Base64 and URL encoding.

A placeholder that AWS already stores at the same path may be written back, since a description can contain
`***`. All others are rejected, even if intentional, because writing a mask would destroy the secret.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final
from urllib.parse import unquote_plus

from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Marker, Path, SecretText
from driftwarden.regex import regex
from driftwarden.secrets.references import MASK
from driftwarden.secrets.stencil import json_document

OPENING: Final = "{{resolve:"

_DEPTH: Final = 8
"""Nesting limit for embedded documents."""

_BASE64: Final = regex(r"[A-Za-z0-9+/_-]{4,}={0,2}")
_LINE_BREAKS: Final = regex(r"\s+")
_WORD: Final = regex(r"[^A-Za-z0-9]+")
_KEYS: Final = frozenset({"key", "keys", "tagkey", "tagkeys"})
_PAIR_NAMES: Final = ("name", "key", "path", "id")


@dataclass(frozen=True, slots=True, kw_only=True)
class Placeholder:
    """A string that contains a placeholder.

    `name` is the lowercase name of its field, and `kind` is a description for error messages.
    """

    path: Path
    name: str
    text: str
    kind: str
    writable: bool = True
    """False for comparison markers, which AWS can never have stored."""


def withheld(desired: Any, live: Any) -> Placeholder | None:
    """Return the first placeholder in `desired` that `live` lacks at the same path, or None.

    List order is ignored, and a JSON string is equivalent to the parsed document.
    """
    return next(_strangers(desired, live, (), _DEPTH), None)


def smuggled(request: Any, answers: Iterable[Any]) -> Placeholder | None:
    """Return the first placeholder in a request that did not come from AWS, or None.

    Args:
        request: Parameters of a write call.
        responses: Earlier AWS responses. Their shapes differ from the request's, so strings are matched by
            field name rather than by path.
    """
    found = list(placeholders(request))
    if not found:
        return None
    held = {(each.name, each.text) for answer in answers for each in placeholders(answer) if each.writable}
    return next((each for each in found if (each.name, each.text) not in held), None)


def placeholders(value: Any, path: Path = (), name: str = "", depth: int = _DEPTH) -> Iterator[Placeholder]:
    """Yield every placeholder nested in a value."""
    if isinstance(value, Mapping):
        named = _pair_name(value)
        for key, item in value.items():
            if isinstance(key, str) and (kind := _kind(key, depth)):
                yield Placeholder(path=(*path, key), name="", text=key, kind=kind)
            inner = named if named and str(key).lower().endswith("value") else _plain_name(key)
            yield from placeholders(item, (*path, key), inner, depth)
    elif isinstance(value, list | tuple | set | frozenset):
        for index, item in enumerate(value):
            yield from placeholders(item, (*path, index), name, depth)
    elif isinstance(value, Marker):
        kind = "an unknown value"
        yield Placeholder(path=path, name=name, text=repr(value), kind=kind, writable=False)
    elif isinstance(value, bytes | bytearray):
        yield from placeholders(_decoded(bytes(value)), path, name, depth)
    elif isinstance(value, str):
        yield from _in_text(value, path, name, depth)


def _in_text(text: str, path: Path, name: str, depth: int) -> Iterator[Placeholder]:
    document = _document(text, depth)
    found = () if document is ABSENT else tuple(placeholders(document, path, name, depth - 1))
    yield from found
    # Check the raw text too, because parsing drops the values of duplicate JSON keys.
    if not found and (kind := _kind(text, depth)):
        yield Placeholder(path=path, name=name, text="".join(text), kind=kind)


def _strangers(desired: Any, live: Any, path: Path, depth: int) -> Iterator[Placeholder]:
    if desired is live or (desired == live and type(desired) is type(live)):
        return
    if isinstance(desired, str):
        document = _document(desired, depth, otherwise=desired)
        if document is not desired and _kind(desired, 0) and not any(placeholders(document)):
            yield from placeholders(desired, path)
        desired = document
    if isinstance(desired, Mapping | list | tuple):
        held = _document(live, depth, otherwise=live) if isinstance(live, str) else live
        yield from (
            _in_map(desired, held, path, depth - 1)
            if isinstance(desired, Mapping)
            else _in_list(desired, held, path, depth - 1)
        )
    else:
        yield from placeholders(desired, path)


def _in_map(desired: Mapping[Any, Any], live: Any, path: Path, depth: int) -> Iterator[Placeholder]:
    held = live if isinstance(live, Mapping) else {}
    for key, item in desired.items():
        if key not in held and (kind := _kind(str(key), depth)):
            yield Placeholder(path=(*path, key), name="", text=key, kind=kind)
        yield from _strangers(item, held.get(key, ABSENT), (*path, key), depth)


def _in_list(desired: Sequence[Any], live: Any, path: Path, depth: int) -> Iterator[Placeholder]:
    held = live if isinstance(live, list | tuple) else ()
    for index, item in enumerate(desired):
        if item not in held:
            yield from _strangers(item, _partner(item, index, desired, held), (*path, index), depth)


def _partner(item: Any, index: int, desired: Sequence[Any], held: Sequence[Any]) -> Any:
    """Return the live element with the same name or, for unnamed elements, the same index."""
    named = _pair_name(item) if isinstance(item, Mapping) else ""
    if named:
        return next((e for e in held if isinstance(e, Mapping) and _pair_name(e) == named), ABSENT)
    return held[index] if len(held) == len(desired) else ABSENT


def _kind(text: str, depth: int) -> str:
    """Describe the placeholder in a string, after Base64 and URL decoding. Return "" if there is none."""
    if isinstance(text, SecretText):
        return "a secret that would be serialized as a mask"
    if OPENING in text:
        return "a reference that was not resolved"
    if MASK in text:
        return "a mask"
    if depth <= 0:
        return ""
    plain = unquote_plus(text) if "%" in text else text
    if plain != text and (kind := _kind(plain, depth - 1)):
        return kind
    inner = _from_base64(text)
    return "" if inner is None else next((each.kind for each in _in_text(inner, (), "", depth - 1)), "")


def _from_base64(text: str) -> str | None:
    joined = _LINE_BREAKS.sub("", text)
    if not _BASE64.fullmatch(joined):
        return None
    standard = joined.rstrip("=").replace("-", "+").replace("_", "/")
    try:
        return base64.b64decode(standard + "=" * (-len(standard) % 4), validate=True).decode()
    except (binascii.Error, ValueError):
        return None


def _decoded(data: bytes) -> str:
    return data.decode("utf-8", "replace")


def _document(text: str, depth: int, *, otherwise: Any = ABSENT) -> Any:
    if depth <= 0 or isinstance(text, SecretText):
        return otherwise
    try:
        document = json_document(text)
    except RecursionError:
        return otherwise
    return otherwise if document is ABSENT else document


def _pair_name(pair: Mapping[Any, Any]) -> str:
    """Return the name of a name-value pair: `a` for `{"Key": "a", "Value": ...}`."""
    if not any(str(key).lower().endswith("value") for key in pair):
        return ""
    for key, item in pair.items():
        if isinstance(item, str) and str(key).lower().endswith(_PAIR_NAMES):
            return _plain_name(item.rpartition("/")[2])
    return ""


def _plain_name(key: Any) -> str:
    """Lowercase a field name and strip punctuation. Tag key fields become "", like map keys."""
    plain = _WORD.sub("", str(key)).lower()
    return "" if plain in _KEYS else plain
