"""Replace a range of characters in a YAML or JSON file, without losing the comments in it."""

from __future__ import annotations

import re
from collections.abc import Sequence

from driftwarden.keep.positions import Node, find_line_end


class Splicer:
    """A text, and the ranges of its scalars. All positions count characters from its start."""

    def __init__(self, text: str, scalars: Sequence[Node]) -> None:
        self._text = text
        self._scalars = scalars

    def splice(self, start: int, end: int, new: str) -> str:
        """Return the text with a range replaced. The comments in it move to lines of their own above it."""
        text = self._text
        newline = "\n"
        if "\r\n" in text:
            newline = "\r\n"

        line_start = self.find_line_start(start)
        indentation = re.split(r"\S", text[line_start:], maxsplit=1)[0]
        comments = "".join(indentation + comment + newline for comment in self._list_comments(start, end))
        return text[:line_start] + comments + text[line_start:start] + new.replace("\n", newline) + text[end:]

    def _list_comments(self, start: int, end: int) -> list[str]:
        # Blank out the scalars, because a `#` in one of them starts no comment.
        characters = list(self._text[start:end])
        for node in self._scalars:
            content_start = node.start
            if node.is_block_scalar:  # Its first line can end with a comment.
                content_start = find_line_end(self._text, node.start)
            for position in range(max(content_start, start), min(node.end, end)):
                characters[position - start] = "\n"
        return re.findall(r"#[^\r\n]*", "".join(characters))

    def find_line_start(self, position: int) -> int:
        """Return the start of the line that has this position."""
        return self._text.rfind("\n", 0, position) + 1

    def starts_line(self, position: int) -> bool:
        """Return whether only whitespace precedes a position on its line."""
        return not self._text[self.find_line_start(position) : position].strip()

    def get_indentation(self, position: int) -> str:
        """Return the whitespace that indents another line to the column of this position."""
        return re.sub(r"\S", " ", self._text[self.find_line_start(position) : position])
