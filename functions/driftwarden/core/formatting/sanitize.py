"""Escapes control and invisible characters in untrusted text.

Names and values come from AWS and the state bucket. An attacker with write access to either must not be able
to inject lines, colours or links into a terminal, log, alert or JSON document.
"""

import unicodedata
from typing import Final

_UNSAFE_CATEGORIES: Final = frozenset({"Cc", "Cf", "Cs", "Co", "Cn", "Zl", "Zp"})

# Invisible letters and marks outside the format category (Unicode Default_Ignorable_Code_Point).
_INVISIBLE: Final = frozenset(
    map(
        chr,
        (0x034F, 0x115F, 0x1160, 0x17B4, 0x17B5, 0x2800, 0x3164, 0xFFA0, 0x180F, *range(0x180B, 0x180E)),
    )
) | frozenset(map(chr, (*range(0xFE00, 0xFE10), *range(0xE0100, 0xE01F0))))

_MIN_ALPHANUMERICS: Final = 2
"""Kept low because two Chinese characters can form a sentence."""


def escape_controls(text: str) -> str:
    r"""Replace non-printing characters with JSON-style `\uXXXX` escapes.

    Covers control characters (including newlines and tabs), format characters (bidi, zero width), line and
    paragraph separators, surrogates, private-use and unassigned code points, and invisible letters. Code
    points above U+FFFF become surrogate pairs. The function is idempotent.
    """
    if text.isprintable() and (text.isascii() or _INVISIBLE.isdisjoint(text)):
        return text
    return text.translate({ord(char): _escape_char(char) for char in set(text)})


def has_readable_text(text: str) -> bool:
    """Return whether the text contains at least two visible letters or digits."""
    return sum(char.isalnum() and char not in _INVISIBLE for char in text) >= _MIN_ALPHANUMERICS


def escape_json(document: str) -> str:
    """Escape non-printing characters in serialized JSON, preserving its newlines and meaning."""
    if document.isascii() and document.replace("\n", "").isprintable():
        return document
    return "\n".join(map(escape_controls, document.split("\n")))


def _escape_char(char: str) -> str:
    if " " <= char <= "~":
        return char
    if char not in _INVISIBLE and unicodedata.category(char) not in _UNSAFE_CATEGORIES:
        return char
    units = char.encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
    return "".join(f"\\u{unit}" for unit in units)
