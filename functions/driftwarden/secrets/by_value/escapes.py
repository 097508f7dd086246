"""Unescape text and map positions back to the original.

A secret can appear with any mix of escapes (`&eacute;`, `&#xE9;`, `%C3%A9`, JSON escapes). There are too many
combinations to enumerate, so the text is unescaped before it is searched.
"""

import html
import re
from bisect import bisect_right
from collections.abc import Iterator
from typing import Final
from urllib.parse import unquote

from driftwarden.secrets.text.matcher import Span

_MAX_LAYERS: Final = 3
_ESCAPE: Final = re.compile(
    r"&(?:#[0-9]{1,7}|#[xX][0-9a-fA-F]{1,6}|[A-Za-z][A-Za-z0-9]{1,31});"  # HTML: &#233; &#xE9; &eacute;
    r"|\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}"  # A surrogate pair: \ud83d\ude00
    r"|\\u[0-9a-fA-F]{4}"  # \u00e9
    r"|\\x[0-9a-fA-F]{2}"  # \xe9
    r"|\\[\"'\\/bfnrt]"  # \n or \"
    r"|(?:%[0-9a-fA-F]{2})+"  # URL: %C3%A9
)
_CONTROL_ESCAPES: Final = {"b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t"}


class UnescapedText:
    """A string with one layer of HTML, URL and backslash escapes decoded."""

    def __init__(self, text: str) -> None:
        parts: list[str] = []
        self._starts: list[int] = []  # Where each decoded escape starts in the unescaped text.
        self._escapes: list[tuple[int, Span]] = []  # Its decoded length, and its span in the original.
        consumed = 0  # Characters read from the original.
        size = 0  # Characters written to the unescaped text.
        for match in _ESCAPE.finditer(text):
            decoded = _unescape(match[0])
            parts += [text[consumed : match.start()], decoded]
            size += match.start() - consumed
            self._starts.append(size)
            self._escapes.append((len(decoded), match.span()))
            size += len(decoded)
            consumed = match.end()
        self.text = "".join((*parts, text[consumed:]))

    @property
    def changed(self) -> bool:
        """Whether the original text contained any escapes."""
        return bool(self._escapes)

    def to_original_span(self, span: Span) -> Span:
        """Map a span of the unescaped text to the original text."""
        start, end = span
        original_start, _ = self._locate_character(start)
        _, original_end = self._locate_character(end - 1)
        return original_start, original_end

    def _locate_character(self, position: int) -> Span:
        """Return the original span of one unescaped character, counting from the nearest earlier escape."""
        index = bisect_right(self._starts, position) - 1
        if index < 0:
            return position, position + 1
        size, (start, end) = self._escapes[index]
        offset = position - self._starts[index] - size
        if offset < 0:
            return start, end
        return end + offset, end + offset + 1


def iter_unescaped(text: str) -> Iterator[tuple[str, list[UnescapedText]]]:
    """Yield the text after each of up to three unescaping passes, with the layers decoded so far."""
    layers: list[UnescapedText] = []
    while len(layers) < _MAX_LAYERS:
        if not ("&" in text or "\\" in text or "%" in text):
            return
        layer = UnescapedText(text)
        if not layer.changed:
            return
        layers.append(layer)
        text = layer.text
        yield text, layers


def _unescape(escape: str) -> str:
    if escape[0] == "&":
        return html.unescape(escape)
    if escape[0] == "%":
        return unquote(escape)
    if escape[1] in "ux":
        raw = "".join(chr(int(code[1:], 16)) for code in escape.split("\\")[1:])
        return raw.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    return _CONTROL_ESCAPES.get(escape[1], escape[1])
