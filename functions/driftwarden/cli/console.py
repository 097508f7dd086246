"""Console output: results go to stdout, warnings and errors to stderr.

With `--json`, stdout carries only JSON and all text moves to stderr.
"""

from __future__ import annotations

import io
import logging
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from itertools import chain
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

from driftwarden.core.errors import UsageError
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.safe_json import dumps, stream_json_array
from driftwarden.reports.formats.cdkd import build_stack_object
from driftwarden.reports.text import format_report
from driftwarden.secrets import Redactor

if TYPE_CHECKING:
    from rich.progress import Progress

_STYLES: Final = {
    "": "",
    "good": "green",
    "bad": "red",
    "warn": "yellow",
    "added": "green",
    "removed": "red",
    "dim": "dim",
    "title": "bold",
    "critical": "bold red",
}
_HANGING_INDENT: Final = 4


class ConsoleOutput:
    """Writer for a command's stdout and stderr that redacts secrets. With `json`, text goes to stderr."""

    def __init__(self, *, json: bool, redactor: Redactor) -> None:
        self.json = json
        self._verbose = False
        self._redactor = redactor
        self._stderr = _create_console(sys.stderr)
        self._text_console = self._stderr if json else _create_console(sys.stdout)
        self._bar: Progress | None = None

    def print_line(self, text: str) -> None:
        """Print a line of text."""
        self._print(self._text_console, StyledLine(text))

    def print_note(self, text: str) -> None:
        """Print information about the run to stderr."""
        self._print(self._stderr, StyledLine(text, "dim"))

    def warn(self, text: str) -> None:
        """Print a warning to stderr."""
        self._print(self._stderr, StyledLine(f"warning: {text}", "warn"))

    def print_error(self, text: str) -> None:
        """Print an error to stderr."""
        self._print(self._stderr, StyledLine(f"error: {text}", "bad"))

    def print_reports(self, reports: Iterable[StackReport], file: Path | None = None) -> None:
        """Stream stack reports as JSON or text to `file`, or to stdout if it is None."""
        if self.json:
            # Redact before serializing, so that a secret that is a common word cannot alter field names.
            redacted = (build_stack_object(self._redactor.redact_report(report)) for report in reports)
            self.write_document(stream_json_array(redacted), file)
            return
        if file is not None:
            self.write_document((self._render_text(report) for report in reports), file)
            return
        for number, report in enumerate(reports):
            with self._pause_progress():
                if number:
                    self.print_line("")
                self.print_lines(format_report(report, self._width, verbose=self._verbose))

    def _render_text(self, report: StackReport) -> bytes:
        return "".join(
            f"{self._redactor.sanitize_text(line.text)}\n"
            for line in format_report(report, verbose=self._verbose)
        ).encode()

    def write_document(self, chunks: Iterable[bytes], file: Path | None) -> None:
        """Write already redacted chunks unchanged to `file`, or to stdout if it is None."""
        if file is None:
            sys.stdout.flush()
            for chunk in chunks:
                with self._pause_progress():
                    sys.stdout.buffer.write(chunk)
                    sys.stdout.buffer.flush()
            return
        # Do not truncate an existing file until the first chunk is ready.
        remaining = iter(chunks)
        first = next(remaining, b"")
        with file.open("wb") as stream:
            stream.writelines(chain((first,), remaining))
        self.print_line(f"written: {file}")

    @contextmanager
    def _pause_progress(self) -> Iterator[None]:
        if self._bar is None:
            yield
            return
        self._bar.stop()
        try:
            yield
        finally:
            self._bar.start()

    @property
    def _width(self) -> int:
        """Terminal width in columns, or 0 if the output is not a terminal."""
        return self._text_console.width if self._text_console.is_terminal else 0

    def print_lines(self, lines: Iterable[StyledLine]) -> None:
        """Print styled lines of text."""
        for line in lines:
            self._print(self._text_console, line)

    def prompt(self, question: str) -> str:
        """Print a question and return the next line of stdin, which is empty only at its end."""
        self._text_console.print(Text(self._redactor.sanitize_text(f"{question} ")), end="", soft_wrap=True)
        return sys.stdin.readline()

    def confirm(self, question: str) -> bool:
        """Prompt the user and return True for "y" or "yes". Raise UsageError at the end of stdin."""
        if not (response := self.prompt(f"{question} [y/N]")):
            raise UsageError("No confirmation received. For non-interactive use, add --yes.")
        return response.strip().lower() in {"y", "yes"}

    def print_json(self, value: object) -> None:
        """Print a value to stdout as redacted, indented JSON."""
        self.write_document([dumps(self._redactor.redact(value), indent=True) + b"\n"], None)

    def enable_debug_logging(self) -> None:
        """Print this package's log records below the WARNING level."""
        self._verbose = True
        handler = _DebugLineHandler(lambda text: self._print(self._text_console, StyledLine(text, "dim")))
        handler.addFilter(lambda record: record.levelno < logging.WARNING)
        logger = logging.getLogger("driftwarden")
        logger.setLevel(logging.DEBUG)
        logger.addHandler(handler)

    @contextmanager
    def redact_logged_warnings(self) -> Iterator[None]:
        """Redact logged warnings, which Python's default handler would print verbatim."""
        handler = logging.StreamHandler(sys.stderr)
        handler.setLevel(logging.WARNING)
        handler.setFormatter(_RedactingFormatter(self._redactor))
        root = logging.getLogger()
        root.addHandler(handler)
        try:
            yield
        finally:
            root.removeHandler(handler)

    @contextmanager
    def show_progress(self, description: str) -> Iterator[Callable[[int, int], None] | None]:
        """Show a progress bar and yield its (done, total) callback, or None if stderr is not a terminal."""
        if not self._stderr.is_terminal:
            yield None
            return
        from driftwarden.cli.progress import create_progress_bar

        # Text stays above the bar only if the same console writes both.
        with create_progress_bar(
            self._text_console if self._text_console.is_terminal else self._stderr
        ) as bar:
            task = bar.add_task(description, total=None)
            self._bar = bar if sys.stdout.isatty() else None
            try:
                yield lambda done, total: bar.update(task, completed=done, total=total)
            finally:
                self._bar = None

    def _print(self, console: Console, line: StyledLine) -> None:
        text, style = self._redactor.sanitize_text(line.text), _STYLES[line.style]
        if not console.is_terminal:
            # Bypass Rich, which is ten times slower for unstyled output.
            console.file.write(f"{text}\n")
            return
        for part in _wrap_line(console, text):
            console.print(Text(part, style=style), soft_wrap=True)


class _DebugLineHandler(logging.Handler):
    """Logging handler that passes each record to a print callback."""

    def __init__(self, show: Callable[[str], None]) -> None:
        super().__init__()
        self._show = show

    def emit(self, record: logging.LogRecord) -> None:
        self._show(f"debug: {record.getMessage()}")


class _RedactingFormatter(logging.Formatter):
    def __init__(self, redactor: Redactor) -> None:
        super().__init__()
        self._redactor = redactor

    def format(self, record: logging.LogRecord) -> str:
        # Without the traceback, which botocore logs when it cannot refresh credentials.
        return self._redactor.sanitize_text(record.getMessage())


def escape_unencodable_output(*streams: object) -> None:
    """Make streams escape characters that their encoding lacks, instead of raising mid-report."""
    for stream in streams:
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def _wrap_line(console: Console, text: str) -> list[str]:
    if cell_len(text) <= console.width:
        return [text]
    body = text.lstrip(" ")
    indent = " " * min(len(text) - len(body), console.width // 2)
    width = max(console.width - len(indent) - _HANGING_INDENT, 1)
    first, *rest = (part.plain.rstrip() for part in Text(body).wrap(console, width))
    return [indent + first, *(indent + " " * _HANGING_INDENT + part for part in rest)]


def _create_console(stream: IO[str]) -> Console:
    return Console(file=stream, highlight=False, markup=False, emoji=False)
