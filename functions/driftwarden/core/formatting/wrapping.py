"""Decides where a line of text may be broken.

A line break that a program inserts is copied with the text. Half of `driftwarden drift Shop --revert --only
ID` would revert the whole stack. Commands and links therefore stay on one line, however long it is. The
terminal then wraps that line, and joins it again when it is copied.
"""

import re
from collections.abc import Callable
from typing import Final

_PARTS_WITH_SPACES: Final = (
    r"`[^`]*`",  # A command inside a sentence.
    r"\b(?:driftwarden|aws) [a-z-].*",  # A command without backticks ends with its line.
    r"(?<=: )make .*",
    r'(?<=: )\{".*',  # The JSON input of a state machine.
    r"(?<!\S)--[a-z-]+ (?=[0-9A-Z])",  # An option and its value, as in "add --only ID".
)
_PARTS: Final = "|".join(_PARTS_WITH_SPACES)
UNBREAKABLE: Final = re.compile(rf'(?:{_PARTS}|\S)(?:{_PARTS}|(?!(?<=,)")\S)*')
"""Matches a word or a command. A link, an id, an ARN and each field of a JSON value are words."""


def wrap_text(text: str, width: int, measure: Callable[[str], int] = len) -> list[str]:
    """Return the lines of a text, broken only between words and commands. There is at least one line.

    Args:
        text: One line, whose leading spaces are kept.
        width: The columns of a line. A longer word or command gets a line of its own, which exceeds them.
        measure: Returns the columns that a text takes.
    """
    lines = [""]
    position = 0
    for match in UNBREAKABLE.finditer(text):
        extended = lines[-1] + text[position : match.end()]
        if position and measure(extended) > width:
            lines.append(match[0])
        else:
            lines[-1] = extended
        position = match.end()
    return lines
