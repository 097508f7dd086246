"""What `main` shares with the command that it runs, as the object of click's context."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

import click

if TYPE_CHECKING:
    from driftwarden.cli.output.console import ConsoleOutput
    from driftwarden.secrets import Redactor


class Invocation:
    """One run of the CLI.

    All its output uses one redactor. A secret that the command has resolved is therefore also masked in an
    error that `main` prints. The redactor and the output are slow to import, and `--help` needs neither, so
    they are created on first use.
    """

    @cached_property
    def redactor(self) -> Redactor:
        from driftwarden.secrets import Redactor

        return Redactor()

    def create_output(self, *, json: bool) -> ConsoleOutput:
        from driftwarden.cli.output.console import ConsoleOutput

        return ConsoleOutput(json=json, redactor=self.redactor)

    def warn(self, text: str) -> None:
        self._problem_output.warn(text)

    def print_error(self, *lines: str) -> None:
        self._problem_output.print_error(*lines)

    @cached_property
    def _problem_output(self) -> ConsoleOutput:
        return self.create_output(json=False)


def get_invocation() -> Invocation:
    """Return the invocation of the running command."""
    return click.get_current_context().ensure_object(Invocation)
