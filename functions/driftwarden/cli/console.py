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

from driftwarden.errors import UsageError
from driftwarden.model import StackReport
from driftwarden.report.stack import stack_object
from driftwarden.report.text import report_lines
from driftwarden.secrets import Redactor
from driftwarden.wording.lines import Line
from driftwarden.wording.plain_json import array, dumps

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
_HANG: Final = 4


class Output:
    """Writer for a command's stdout and stderr that redacts secrets."""

    def __init__(self, *, json: bool, redactor: Redactor) -> None:
        self._json = json
        self._redactor = redactor
        self._errors = _console(sys.stderr)
        self._humans = self._errors if json else _console(sys.stdout)
        self._bar: Progress | None = None

    def say(self, text: str) -> None:
        """Print a line of text."""
        self._print(self._humans, Line(text))

    def warn(self, text: str) -> None:
        """Print a warning to stderr."""
        self._print(self._errors, Line(f"warning: {text}", "warn"))

    def fail(self, text: str) -> None:
        """Print an error to stderr."""
        self._print(self._errors, Line(f"error: {text}", "bad"))

    def reports(self, reports: Iterable[StackReport], file: Path | None = None) -> None:
        """Stream stack reports as JSON or text to `file`, or to stdout if it is None."""
        if self._json:
            # Redact before serializing, so that a secret that is a common word cannot alter field names.
            clean = (stack_object(self._redactor.redact_report(report)) for report in reports)
            self.document(array(clean), file)
            return
        if file is not None:
            self.document((self._text(report) for report in reports), file)
            return
        for number, report in enumerate(reports):
            with self._above_the_bar():
                if number:
                    self.say("")
                self.lines(report_lines(report, self._width))

    def _text(self, report: StackReport) -> bytes:
        return "".join(f"{self._redactor.safe_text(line.text)}\n" for line in report_lines(report)).encode()

    def document(self, pieces: Iterable[bytes], file: Path | None) -> None:
        """Write already redacted chunks unchanged to `file`, or to stdout if it is None."""
        if file is None:
            sys.stdout.flush()
            for piece in pieces:
                with self._above_the_bar():
                    sys.stdout.buffer.write(piece)
                    sys.stdout.buffer.flush()
            return
        # Do not truncate an existing file until the first chunk is ready.
        waiting = iter(pieces)
        first = next(waiting, b"")
        with file.open("wb") as written:
            written.writelines(chain((first,), waiting))
        self.say(f"written: {file}")

    @contextmanager
    def _above_the_bar(self) -> Iterator[None]:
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
        return self._humans.width if self._humans.is_terminal else 0

    @property
    def json(self) -> bool:
        """Whether stdout is reserved for machine-readable output."""
        return self._json

    def lines(self, lines: Iterable[Line]) -> None:
        """Print styled lines of text."""
        for line in lines:
            self._print(self._humans, line)

    def confirm(self, question: str) -> bool:
        """Prompt the user and return True for "y" or "yes". Raise UsageError at the end of stdin."""
        self._humans.print(Text(self._redactor.safe_text(f"{question} [y/N] ")), end="", soft_wrap=True)
        answer = sys.stdin.readline()
        if not answer:
            raise UsageError("No confirmation received. For non-interactive use, add --yes.")
        return answer.strip().lower() in {"y", "yes"}

    def payload(self, value: object) -> None:
        """Print a value to stdout as redacted, indented JSON."""
        self._write(self._redactor.redact(value))

    def log_to_humans(self) -> None:
        """Print this package's log records below the WARNING level."""
        handler = _Lines(lambda text: self._print(self._humans, Line(text, "dim")))
        handler.addFilter(lambda record: record.levelno < logging.WARNING)
        logger = logging.getLogger("driftwarden")
        logger.setLevel(logging.DEBUG)
        logger.addHandler(handler)

    @contextmanager
    def library_warnings(self) -> Iterator[None]:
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
    def progress(self, what: str) -> Iterator[Callable[[int, int], None] | None]:
        """Show a progress bar and yield its (done, total) callback, or None if stderr is not a terminal."""
        if not self._errors.is_terminal:
            yield None
            return
        from driftwarden.cli.progress import progress_bar

        # Text stays above the bar only if the same console writes both.
        with progress_bar(self._humans if self._humans.is_terminal else self._errors) as bar:
            task = bar.add_task(what, total=None)
            self._bar = bar if sys.stdout.isatty() else None
            try:
                yield lambda done, total: bar.update(task, completed=done, total=total)
            finally:
                self._bar = None

    def _write(self, value: object) -> None:
        # Write bytes so that JSON is UTF-8 in any locale.
        sys.stdout.flush()
        sys.stdout.buffer.write(dumps(value, indent=True) + b"\n")

    def _print(self, console: Console, line: Line) -> None:
        text, style = self._redactor.safe_text(line.text), _STYLES[line.style]
        if not console.is_terminal:
            # Bypass Rich, which is ten times slower for unstyled output.
            console.file.write(f"{text}\n")
            return
        for part in _wrapped(console, text):
            console.print(Text(part, style=style), soft_wrap=True)


class _Lines(logging.Handler):
    """Logging handler that passes each record to a print callback."""

    def __init__(self, show: Callable[[str], None]) -> None:
        super().__init__()
        self._show = show

    def emit(self, record: logging.LogRecord) -> None:
        self._show(f"debug: {record.getMessage()}")


class _RedactingFormatter(logging.Formatter):
    def __init__(self, redactor: Redactor) -> None:
        super().__init__("%(message)s")
        self._redactor = redactor

    def format(self, record: logging.LogRecord) -> str:
        return self._redactor.safe_text(super().format(record))


def write_any_text(*streams: object) -> None:
    """Make streams escape characters that their encoding lacks, instead of raising mid-report."""
    for stream in streams:
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def _wrapped(console: Console, text: str) -> list[str]:
    if cell_len(text) <= console.width:
        return [text]
    body = text.lstrip(" ")
    indent = " " * min(len(text) - len(body), console.width // 2)
    room = max(console.width - len(indent) - _HANG, 1)
    first, *rest = (part.plain.rstrip() for part in Text(body).wrap(console, room))
    return [indent + first, *(indent + " " * _HANG + part for part in rest)]


def _console(stream: IO[str]) -> Console:
    return Console(file=stream, highlight=False, markup=False, emoji=False)
