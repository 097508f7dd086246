"""Watches a command's output for `(hidden 1)`, so that one note can explain all such values."""

from typing import Final

from driftwarden.core.showing import HIDDEN
from driftwarden.wording.hidden_values import explain_hidden_values, has_showable_value

_OPTION: Final = "--show-values"
_MARKS: Final = " +-/~"


class HiddenValueNote:
    """`how_to_read` is the step that works for the running command."""

    def __init__(self, how_to_read: str) -> None:
        self._how_to_read = how_to_read
        self._has_hidden = False
        self._is_showable = False
        self._resource = ""
        self._path = ""

    def add_line(self, text: str) -> None:
        """Take a printed line. The names of its value can be in the headings above it."""
        if _OPTION in text:
            self._leave_advice_to_output()
        if HIDDEN in text:
            self._has_hidden = True
            if not self._is_showable:
                change = f"{self._path} {text.lstrip(_MARKS)}".lstrip()
                self._is_showable = has_showable_value([change], self._resource)
        elif "AWS::" in text or "physical id:" in text:
            self._resource = text
            self._path = ""
        elif text.endswith(":"):
            self._path = text.lstrip(_MARKS)

    def add_document(self, chunk: bytes) -> None:
        """Take a part of a document, such as JSON. Its lines do not show whose value is hidden."""
        self._has_hidden = self._has_hidden or HIDDEN.encode() in chunk
        if _OPTION.encode() in chunk:
            self._leave_advice_to_output()

    def _leave_advice_to_output(self) -> None:
        """An output that names the option has hidden something, as `keep` does with a whole diff."""
        self._has_hidden = True
        self._how_to_read = ""

    def describe(self) -> str:
        """Return the note, or "" if no value was hidden."""
        if not self._has_hidden:
            return ""
        return explain_hidden_values(is_showable=self._is_showable, how_to_read=self._how_to_read)
