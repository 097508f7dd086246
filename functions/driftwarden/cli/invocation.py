"""What `main` shares with the command that it runs, as the object of click's context."""

from collections.abc import Sequence
from functools import cached_property
from typing import TYPE_CHECKING

import click

from driftwarden.cli.command_line import advise_on_region
from driftwarden.core.errors import DriftwardenError, summarize_error
from driftwarden.core.showing import shows_values

if TYPE_CHECKING:
    from driftwarden.aws.clients import Clients
    from driftwarden.cli.output.console import ConsoleOutput
    from driftwarden.secrets.by_value.redact import Redactor


class Invocation:
    """One run of the CLI.

    All its output uses one redactor. A secret that the command has resolved is therefore also masked in an
    error that `main` prints. The redactor and the output are slow to import, and `--help` needs neither, so
    they are created on first use. The commands of a walk-through print each note and warning once in all.

    Attributes:
        confirmations: How many times the user has answered yes. `--interactive` runs several commands.
        handled_ids: The findings that a command accepted, reverted or sent for approval, with any partners.
        is_quiet: Print only documents, and the error that ends the command.
    """

    def __init__(self) -> None:
        self.confirmations = 0
        self.handled_ids: set[str] = set()
        self.is_quiet = False
        self._printed: set[str] = set()
        self._clients: dict[tuple[str | None, str | None], Clients] = {}

    def get_clients(self, profile: str | None, region: str | None) -> Clients:
        """Return the clients of a profile. Commands share them, so that it asks for one MFA code.

        `region` is the value of the deprecated `--region`. It replaces the default region, with a warning.
        """
        from driftwarden.aws.clients import Clients

        if (profile, region) not in self._clients:
            if region:
                self.warn(f"--region is deprecated. {advise_on_region(click.get_current_context().command)}")
            self._clients[profile, region] = Clients(profile=profile, region=region)
        return self._clients[profile, region]

    @cached_property
    def redactor(self) -> Redactor:
        from driftwarden.secrets.by_value.redact import Redactor

        return Redactor()

    def create_output(self, *, json: bool) -> ConsoleOutput:
        """Return an output that prints its deferred notes when the running command ends."""
        from driftwarden.cli.output.console import ConsoleOutput

        out = ConsoleOutput(
            json=json,
            redactor=self.redactor,
            on_confirm=self._count_confirmation,
            is_quiet=self.is_quiet,
            printed=self._printed,
            how_to_read=_advise_on_hidden_values(),
        )
        click.get_current_context().call_on_close(out.print_deferred_notes)
        return out

    def _count_confirmation(self) -> None:
        self.confirmations += 1

    def warn(self, text: str) -> None:
        if not self.is_quiet:
            self._problem_output.warn(text)

    def print_exception(self, error: Exception) -> None:
        self._problem_output.print_error(*describe_error(error))

    @cached_property
    def _problem_output(self) -> ConsoleOutput:
        from driftwarden.cli.output.console import ConsoleOutput

        return ConsoleOutput(json=False, redactor=self.redactor)


def _advise_on_hidden_values() -> str:
    if shows_values():
        return "Your credentials could not read the stored text, or it has expired."
    context = click.get_current_context(silent=True)
    if context and any(parameter.name == "show_values" for parameter in context.command.params):
        return "To print it, add --show-values."
    return "To print it, run `driftwarden explain ID --show-values`."


def describe_error(error: Exception) -> Sequence[str]:
    """Return the lines to print. They never include a traceback, which could contain a secret."""
    if isinstance(error, click.ClickException):
        return [line.strip() for line in error.format_message().splitlines()]
    if isinstance(error, DriftwardenError):
        return error.lines
    if isinstance(error, OSError):
        return [f"I/O error: {error.strerror or type(error).__name__}"]

    # Imported here, because it loads botocore.
    from driftwarden.aws.error_codes import describe_credential_error

    if problem := describe_credential_error(error):
        return [f"{problem}."]
    return [f"Internal error ({summarize_error(error)}). Please report it."]


def get_invocation() -> Invocation:
    """Return the invocation of the running command."""
    return click.get_current_context().ensure_object(Invocation)
