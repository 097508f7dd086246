"""Decode JSON and Base64 (optionally gzipped) embedded in strings, within size limits."""

import base64
import json
import re
import zlib
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.secrets.text.matcher import Span

MAX_DOCUMENT_LENGTH: Final = 1 << 18
"""In characters. Longer documents are searched as plain text. EC2 user data is at most 16 KiB."""


_MAX_BASE64_RUNS: Final = 64
_GZIP_WINDOW_BITS: Final = 31  # Makes zlib expect a gzip header.
_GZIP_MAGIC: Final = b"\x1f\x8b"


_WRAPPED_BASE64: Final = r"(?>(?:[A-Za-z0-9+/]{60,80}\r?\n){1,8192})[A-Za-z0-9+/]{0,80}+"
"""Lines of 60 to 80 characters and a shorter last one, as MIME and the `base64` command write them."""
_UNBROKEN_BASE64: Final = r"[A-Za-z0-9+/_\-]{24,}+"
"""`cGFzc3dvcmQ9aHVudGVyMnh5`. Even a short assignment such as `password=hunter2xy` takes 24 characters."""
_BASE64_RUN: Final = re.compile(
    rf"(?<![\w+/\-.:=])(?:{_WRAPPED_BASE64}|{_UNBROKEN_BASE64})={{0,2}}(?![\w+/\-.:])"
)
"""Either form with its padding, unless it is a part of a longer name, such as an ARN."""
_GZIP_MAGIC_IN_BASE64: Final = "H4sI"
_CONTROL_CHARS: Final = re.compile(r"[\x00-\x08\x0b\x0e-\x1f\x7f]")


def parse_json_document(text: str, default: Any = ABSENT) -> Any:
    """Parse a JSON object or array. Return `default` for other or too deeply nested input."""
    if text.lstrip()[:1] not in ("{", "["):
        return default
    try:
        return json.loads(text)
    except ValueError, RecursionError:
        return default


def parse_embedded_json(text: str) -> Any:
    """Parse a JSON object or array of at most `MAX_DOCUMENT_LENGTH`. Return None for any other input."""
    if len(text) <= MAX_DOCUMENT_LENGTH:
        return parse_json_document(text, None)
    return None


def needs_base64_decoding(text: str) -> bool:
    """Return whether the text may contain line-wrapped or gzipped Base64, which substring search misses."""
    return "\n" in text or _GZIP_MAGIC_IN_BASE64 in text


def iter_base64_texts(text: str) -> Iterator[tuple[Span, str]]:
    """Yield the span and decoded content of each Base64 run that decodes to readable text."""
    if len(text) > MAX_DOCUMENT_LENGTH:
        return
    for count, match in enumerate(_BASE64_RUN.finditer(text)):
        if count == _MAX_BASE64_RUNS:
            return
        run = match[0]
        if run.islower() or run.isupper():
            continue  # Encoded text has both cases.
        decoded = _decode_run(run)
        if decoded:
            yield match.span(), decoded


def decode_base64(text: str) -> bytes:
    """Decode standard or URL-safe Base64, ignoring whitespace and padding. Raises ValueError."""
    packed = re.sub(r"\s", "", text).rstrip("=").replace("-", "+").replace("_", "/")
    padding = "=" * (-len(packed) % 4)
    return base64.b64decode(packed + padding, validate=True)


def _decode_run(run: str) -> str:
    """Return the decoded text, or an empty string if the run is not Base64 or holds binary data."""
    try:
        data = decode_base64(run)
        if data.startswith(_GZIP_MAGIC):
            data = zlib.decompressobj(wbits=_GZIP_WINDOW_BITS).decompress(data, MAX_DOCUMENT_LENGTH)
        decoded = data.decode()
    except ValueError, zlib.error:
        return ""
    if _CONTROL_CHARS.search(decoded):
        return ""
    return decoded
