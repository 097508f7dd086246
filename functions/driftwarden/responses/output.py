"""Where a response reports what it does, such as a terminal."""

from __future__ import annotations

from typing import Protocol


class Output(Protocol):
    """Receives whole sentences, and redacts them."""

    def print_line(self, text: str) -> None:
        """Report progress, which only a terminal shows."""

    def print_note(self, text: str) -> None:
        """Report background, which only a terminal shows."""

    def warn(self, *lines: str) -> None:
        """Report something that the person must know, in any interface."""
