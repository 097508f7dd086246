"""Removes what comes along when someone pastes an id or a word.

For example, an id from a chat message ends with a comma, and one from a Windows file with a carriage return.
"""

import unicodedata
from typing import Final

_CURLY_QUOTES: Final = "\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb"
_PUNCTUATION: Final = ",;.:!()[]<>`'\"" + _CURLY_QUOTES


def trim_spaces(text: str) -> str:
    """Return a text without the spaces, line ends and invisible characters around it."""
    return text.strip(_list_blanks(text))


def trim_id(text: str) -> str:
    """Like `trim_spaces`, and also without punctuation, with which no id starts or ends."""
    return text.strip(_list_blanks(text) + _PUNCTUATION)


def normalize_word(value: object) -> object:
    """Return a keyword, such as a severity or a decision, in lower case. What is not text stays as it is."""
    if isinstance(value, str):
        return trim_spaces(value).lower()
    return value


def name_odd_character(text: str) -> str:
    """Name the first character that a word processor or a web page may have put in, or return ""."""
    for char in text:
        if char in _CURLY_QUOTES:
            return f"a curly quote ({char}). Replace it with a straight quote"
        if char == "\N{NO-BREAK SPACE}":
            return "a non-breaking space. Replace it with an ordinary space, or delete it"
        if not char.isascii() and unicodedata.category(char) in ("Zs", "Cf"):
            return f"the invisible character U+{ord(char):04X}. Delete it"
    return ""


def explain_syntax_error(text: str, line_number: int, column: int) -> str:
    """Return a sentence with the likely cause of a parser's error, or "". It quotes no part of the file.

    The sentence starts with a space, so that it can follow another. Both numbers start at 1.
    """
    line = "".join(text.split("\n")[line_number - 1 : line_number]).removesuffix("\r")
    if not text.strip():
        return " The file is empty."
    if line.lstrip().startswith("```"):
        return " That line is a Markdown code fence. Delete it."
    if "\r" in line:
        return " Lines end with a carriage return only. Save the file with LF or CRLF line ends."
    # A parser stops at the character, or at the end of a string that the character should have closed.
    if odd := name_odd_character(line[column - 1 :] + line):
        return f" That line has {odd}."
    return ""


def _list_blanks(text: str) -> str:
    return "".join(char for char in set(text) if char.isspace() or unicodedata.category(char) == "Cf")
