"""Decode JSON and Base64 (optionally gzipped) embedded in strings, within size limits."""

from __future__ import annotations

import base64
import binascii
import json
import re
import zlib
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.regex import regex
from driftwarden.secrets.needles import Span

LARGEST: Final = 1 << 18
"""In characters. Longer documents are searched as plain text. EC2 user data is at most 16 KiB."""

_SHORTEST: Final = 24
"""The Base64 length of a short assignment such as `password=hunter2x`."""

_MOST_RUNS: Final = 64
_GZIP: Final = b"\x1f\x8b"
# Line-wrapped Base64 (MIME, the `base64` command), or one unbroken run.
_RUN: Final = regex(
    r"(?<![\w+/\-.:=])(?:(?>(?:[A-Za-z0-9+/]{60,80}\r?\n){1,8192})[A-Za-z0-9+/]{0,80}+|[A-Za-z0-9+/_\-]{24,}+)={0,2}(?![\w+/\-.:])"
)
_CONTROLS: Final = regex(r"[\x00-\x08\x0b\x0e-\x1f\x7f]")


def json_of(text: str) -> dict[str, Any] | list[Any] | None:
    """Parse a JSON object or array. Return None for other, oversized or too deeply nested input."""
    if len(text) > LARGEST or text.lstrip()[:1] not in ("{", "["):
        return None
    try:
        document = json.loads(text)
    except (ValueError, RecursionError):
        return None
    return document if isinstance(document, dict | list) else None


def hides_spellings(text: str) -> bool:
    """Return whether the text may contain line-wrapped or gzipped Base64, which substring search misses."""
    return "\n" in text or "H4sI" in text


def encoded_texts(text: str) -> Iterator[tuple[Span, str]]:
    """Yield the span and decoded content of each Base64 run that decodes to readable text."""
    if len(text) < _SHORTEST or len(text) > LARGEST:
        return
    for count, match in enumerate(_RUN.finditer(text)):
        if count == _MOST_RUNS:
            return
        run = match[0]
        plain = "" if run.islower() or run.isupper() else _decoded(run)
        if plain:
            yield match.span(), plain


def _decoded(run: str) -> str:
    packed = re.sub(r"\s", "", run).rstrip("=").replace("-", "+").replace("_", "/")
    try:
        data = base64.b64decode(packed + "=" * (-len(packed) % 4), validate=True)
        if data.startswith(_GZIP):
            data = zlib.decompressobj(wbits=31).decompress(data, LARGEST)
        plain = data.decode()
    except (binascii.Error, ValueError, zlib.error):
        return ""
    return "" if _CONTROLS.search(plain) else plain
