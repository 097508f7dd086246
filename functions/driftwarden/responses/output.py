"""Where a response reports what it does, such as a terminal."""

from typing import Protocol

from driftwarden.secrets.by_value.redact import Redactor


class Output(Protocol):
    """Receives whole sentences, and redacts them."""

    def print_line(self, text: str) -> None:
        """Report progress, which only a terminal shows."""

    def print_note(self, text: str) -> None:
        """Report background, which only a terminal shows."""

    def warn(self, *lines: str) -> None:
        """Report something that the person must know, in any interface."""


class WarningLog:
    """An `Output` that keeps only the warnings, for an interface without a terminal.

    Attributes:
        warnings: Each redacted warning once, with its lines joined by spaces.
    """

    def __init__(self, redactor: Redactor) -> None:
        self.warnings: list[str] = []
        self._sanitize = redactor.sanitize_text

    def print_line(self, text: str) -> None:
        """Drop the text."""

    def print_note(self, text: str) -> None:
        """Drop the text."""

    def warn(self, *lines: str) -> None:
        """Record a warning."""
        text = " ".join(map(self._sanitize, lines))
        if text and text not in self.warnings:
            self.warnings.append(text)
