"""Notices that a page has a value such as `(hidden 1)`, so that every page explains it, and only once."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from markupsafe import Markup, escape

from driftwarden.secrets.by_form.free_text import MARKER
from driftwarden.wording.hidden_values import explain_hidden_values, has_showable_value

_PLACE: Final = Markup("<!--hidden-->")
"""No value can imitate it, because each `<` is escaped."""


@dataclass(slots=True)
class HiddenNote:
    """The note stands above the values, so it is inserted last. Templates have this as `hidden_note`."""

    _is_needed: bool = False
    _is_showable: bool = False
    _how_to_read: str = ""

    def place(self, how_to_read: str) -> Markup:
        """Return what a template prints where the note belongs. See `explain_hidden_values`."""
        self._how_to_read = how_to_read
        return _PLACE

    def add(self, lines: Iterable[str], physical_id: str = "") -> str:
        """Take a resource's changes, as `has_showable_value` does. Return "", for a template to print."""
        self._is_showable = self._is_showable or has_showable_value(lines, physical_id)
        return ""

    def watch(self, html: str) -> None:
        """Look at the next part of the page."""
        self._is_needed = self._is_needed or MARKER.search(html) is not None

    def insert(self, page: bytes) -> bytes:
        """Return the whole page, with the note if it needs one. A plan's page has its own."""
        if not self._is_needed or escape(explain_hidden_values(is_showable=False)).encode() in page:
            return page
        text = explain_hidden_values(is_showable=self._is_showable, how_to_read=self._how_to_read)
        note = Markup('<p class="notice" id="hidden-values">{}</p>').format(text)
        return page.replace(_PLACE.encode(), note.encode(), 1)
