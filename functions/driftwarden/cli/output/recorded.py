"""Output that is kept in memory, for a session without a terminal."""

from __future__ import annotations

import io

from rich.console import Console

from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.errors import UsageError
from driftwarden.secrets import Redactor


class RecordedOutput(ConsoleOutput):
    """Records redacted text instead of printing it.

    Attributes:
        warnings: Each warning once, with its lines joined by spaces.
    """

    def __init__(self, redactor: Redactor) -> None:
        self.warnings: list[str] = []
        self._sanitize = redactor.sanitize_text
        self._text = io.StringIO()
        super().__init__(
            json=False, redactor=redactor, console=Console(file=self._text, force_terminal=False)
        )

    @property
    def notes(self) -> list[str]:
        """All lines that are not warnings."""
        return self._text.getvalue().splitlines()

    def warn(self, *lines: str) -> None:
        """Record a warning."""
        text = " ".join(map(self._sanitize, lines))
        if text and text not in self.warnings:
            self.warnings.append(text)

    def defer_note(self, text: str) -> None:
        """Record a note at once."""
        self.print_note(text)

    def prompt(self, question: str) -> str:
        """Raise UsageError, because nobody can answer."""
        raise UsageError(f"This question needs a terminal: {self._sanitize(question)}")
