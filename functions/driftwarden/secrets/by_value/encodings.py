"""Generate the encoded forms in which a secret can appear in other text."""

import base64
import html
import json
import math
import unicodedata
from collections.abc import Iterator
from typing import Final
from urllib.parse import quote, quote_plus

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.property_paths import escape_pointer_token

MIN_VARIANT_LENGTH: Final = 4
"""Shorter values are masked only by path."""

_UNICODE_FORMS: Final = ("NFC", "NFD")
_MIN_LINE_LENGTH: Final = 16
_MAX_JSON_DEPTH: Final = 3
"""Levels of JSON escaping. An AWS error may quote a request that contains a JSON policy string."""


def generate_variants(secret: str) -> frozenset[str]:
    """Return a secret's plain, lowercase, uppercase, JSON, URL, HTML and Base64 forms.

    AWS lowercases some names, policies nest JSON in JSON, and user data is Base64. Both Unicode normal forms
    are covered, as is each line of a multi-line secret. Variants under four characters are omitted. The
    `escapes` module handles mixed escaping.
    """
    forms = {secret, *(unicodedata.normalize(form, secret) for form in _UNICODE_FORMS)}
    variants = {text for form in forms for text in _iter_variants(form)}
    if "\n" in secret:
        variants.update(line for line in map(str.strip, secret.splitlines()) if len(line) >= _MIN_LINE_LENGTH)
    return frozenset(variants)


def _iter_variants(secret: str) -> Iterator[str]:
    if len(secret) < MIN_VARIANT_LENGTH:
        return
    yield from (secret, secret.lower(), secret.upper())
    yield from (escape_controls(secret), repr(secret)[1:-1])
    for raw in {html.escape(secret), html.escape(secret, quote=False)}:
        yield from {raw, *_encode_json(raw)}
    # A patch that AWS quotes in an error names a map key by its JSON Pointer.
    nested = {secret, escape_pointer_token(secret)}
    for _ in range(_MAX_JSON_DEPTH):
        for raw in nested:
            yield raw
            yield from _encode_url(raw)
            yield from _encode_base64(raw)
        nested = {inner for raw in nested for inner in _encode_json(raw)} - nested
    yield from nested


def _encode_json(text: str) -> Iterator[str]:
    """Yield the JSON-escaped text, with and without Unicode escapes and escaped slashes."""
    for ascii_only in (True, False):
        inner = json.dumps(text, ensure_ascii=ascii_only)[1:-1]
        yield inner
        if "\\/" not in inner:
            yield inner.replace("/", "\\/")


def _encode_url(text: str) -> Iterator[str]:
    encoded = text.encode("utf-8", "surrogatepass")
    for quoted in {
        quote(encoded, safe=""),
        quote(encoded),
        quote_plus(encoded),
        quote(encoded, safe="/:@!$'()*,;="),
    }:
        yield quoted
        yield _lower_escapes(quoted)


def _lower_escapes(text: str) -> str:
    """Lowercase only the percent escapes: `A%2FB` becomes `A%2fB`."""
    head, *rest = text.split("%")
    return "%".join((head, *(part[:2].lower() + part[2:] for part in rest)))


def _encode_base64(text: str) -> Iterator[str]:
    """Yield the Base64 substrings that `text` produces at each of the three byte alignments."""
    data = text.encode("utf-8", "surrogatepass")
    for shift in range(3):
        encoded = base64.b64encode(b"\0" * shift + data)
        # A character holds 6 bits. Keep those that share no bits with the surrounding text.
        first = math.ceil(8 * shift / 6)
        last = 8 * (shift + len(data)) // 6
        for alphabet in (encoded, encoded.translate(bytes.maketrans(b"+/", b"-_"))):
            yield alphabet[first:last].decode("ascii")
    yield base64.b64encode(data).decode("ascii")
