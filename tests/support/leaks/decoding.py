"""Decode an output in every way that could hide a planted secret."""

import base64
import binascii
import contextlib
import html
import re
from collections.abc import Iterator
from functools import lru_cache
from urllib.parse import unquote_plus

BASE64_RUN = re.compile(r"[A-Za-z0-9+/_-]{8,}")
JSON_ESCAPE = re.compile(r"\\(?:u([0-9a-fA-F]{4})|([\"\\\\/bfnrt']))")
SHORT_ESCAPES = {"b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t"}
READABLE = re.compile(r"[ -~]{6,}")
DEPTH = 3


def unescape(text: str) -> Iterator[str]:
    """Yield the text with HTML, URL and JSON escapes removed, one kind at a time."""
    yield html.unescape(text)
    yield unquote_plus(text)
    if "\\" in text:
        yield JSON_ESCAPE.sub(lambda m: chr(int(m[1], 16)) if m[1] else SHORT_ESCAPES.get(m[2], m[2]), text)


@lru_cache(maxsize=2**18)
def decode_base64(run: str) -> tuple[str, ...]:
    """Return the readable base64 decodings of `run` at each of the four alignments."""
    found = []
    for start in range(4):
        standard = run[start:].replace("-", "+").replace("_", "/")
        whole = standard[:-1] if len(standard) % 4 == 1 else standard
        with contextlib.suppress(binascii.Error):
            text = base64.b64decode(whole + "=" * (-len(whole) % 4)).decode("utf-8", "replace")
            if READABLE.search(text):
                found.append(text)
    return tuple(found)


def list_decodings(text: str) -> set[str]:
    """Return the text and its decodings, nested up to `DEPTH` levels."""
    seen, latest, runs = {text}, {text}, set[str]()
    for _ in range(DEPTH):
        new = {run for old in latest for run in BASE64_RUN.findall(old)} - runs
        runs |= new
        unescaped = {item for old in latest for item in unescape(old)}
        latest = unescaped.union(*map(decode_base64, new)) - seen
        seen |= latest
    return seen
