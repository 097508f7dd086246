"""Output that is kept in memory, for a session without a terminal."""

import io

from rich.console import Console

from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.errors import UsageError
from driftwarden.responses.output import WarningLog
from driftwarden.secrets.by_value.redact import Redactor


class RecordedOutput(ConsoleOutput):
    """Records the redacted warnings, and prints nothing.

    Attributes:
        warnings: Each warning once, with its lines joined by spaces.
    """

    def __init__(self, redactor: Redactor) -> None:
        self._log = WarningLog(redactor)
        self.warnings = self._log.warnings
        self._sanitize = redactor.sanitize_text
        console = Console(file=io.StringIO(), force_terminal=False)
        super().__init__(json=False, redactor=redactor, console=console)

    def warn(self, *lines: str) -> None:
        """Record a warning."""
        self._log.warn(*lines)

    def prompt(self, question: str) -> str:
        """Raise UsageError, because nobody can answer."""
        raise UsageError(f"This question needs a terminal: {self._sanitize(question)}")
