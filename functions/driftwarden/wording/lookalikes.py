"""Finds characters that make a changed value look unchanged, such as a Cyrillic letter in a host name.

Text in another script is not suspicious by itself. Invisible characters need no mark, because all output
escapes them. Unicode Technical Standard #39 describes the attack.
"""

# ruff: noqa: RUF001 - the table consists of ambiguous characters.

import re
import unicodedata
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.formatting.truncate import count_common_start
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import iter_fields, iter_strings
from driftwarden.properties.canonical.document import try_parse_json

_LOOKALIKES: Final = {
    "асԁеһіјкӏорԛѕԝху": "acdehijklopqswxy",  # Cyrillic
    "АВСЕНІЈКМОРЅТХУЗ": "ABCEHlJKMOPSTXY3",  # Cyrillic
    "αικορυν": "aikopuv",  # Greek
    "ΑΒΕΗΙΚΜΝΟΡΤΧΥΖ": "ABEHlKMNOPTXYZ",  # Greek
    "հոօս": "hnou",  # Armenian
    "ɑɡı": "agi",  # Latin
    "\u2010\u2012\u2013\u2212\u2044\u2215": "----//",
    "I10": "llO",
}
_TO_ASCII: Final = str.maketrans("".join(_LOOKALIKES), "".join(_LOOKALIKES.values()))
_BESIDE_ASCII_LETTER: Final = re.compile(r"(?<=[A-Za-z])[^\x00-\x7f]|[^\x00-\x7f](?=[A-Za-z])")
_UNIT_SYMBOLS: Final = "\N{MICRO SIGN}\N{GREEK SMALL LETTER MU}\N{GREEK CAPITAL LETTER OMEGA}\N{OHM SIGN}"


def find_lookalikes(path: PropertyPath, before: Any, after: Any) -> list[str]:
    """Return the characters that can mislead a reader of a change, each once.

    Args:
        path: The keys that lead to the values. A renamed key is two findings, so it is judged alone.
        before: The earlier value, or `ABSENT`.
        after: The later value, or `ABSENT`.
    """
    old = _list_texts(before)
    new = _list_texts(after)
    keys = [step for step in path if isinstance(step, str)]
    found = list(_iter_swapped(old, new))
    for text in (*keys, *old, *new):
        found += filter(_is_foreign_letter, _BESIDE_ASCII_LETTER.findall(text))
    for key in keys:
        if not key.isascii() and _fold(key).isascii():
            found += filter(_is_foreign_letter, key)
    return list(dict.fromkeys(found))


def _list_texts(value: Any) -> list[str]:
    # In a text with JSON, the `n` of `\n` would count as a letter, and an escape would hide a lookalike.
    parsed = list(map(try_parse_json, iter_strings(value)))
    return [*iter_strings(parsed), *(str(key) for key, _ in iter_fields([value, parsed]))]


def _iter_swapped(old: list[str], new: list[str]) -> Iterator[str]:
    """Yield the first differing character of each removed text, and of the added text that looks like it."""
    removed = {_fold(text): text for text in sorted(set(old) - set(new))}
    for text in sorted(set(new) - set(old)):
        if original := removed.get(_fold(text)):
            start = count_common_start(original, text)
            yield from original[start : start + 1] + text[start : start + 1]


def _fold(text: str) -> str:
    """Return the same result for texts that look alike. NFKC covers fullwidth letters and unusual spaces."""
    return unicodedata.normalize("NFKC", text).translate(_TO_ASCII)


def _is_foreign_letter(char: str) -> bool:
    """Scripts without capitals, such as Japanese, do not resemble Latin, and often touch a Latin word."""
    has_case = unicodedata.category(char) in ("Ll", "Lu")
    return has_case and char not in _UNIT_SYMBOLS and not unicodedata.name(char, "").startswith("LATIN")
