"""Runs a command line, and converts each error to a message and an exit code."""

import signal
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import click

from driftwarden.aws.file_limit import raise_file_limit
from driftwarden.cli.command_line import move_leading_options
from driftwarden.cli.commands.predeploy import UNDETERMINED, predeploy
from driftwarden.cli.exit_codes import FAILED, INTERRUPTED, SUCCESS
from driftwarden.cli.invocation import Invocation
from driftwarden.cli.output.streams import escape_unencodable_output, redirect_logged_warnings
from driftwarden.cli.program import program


def main(arguments: Sequence[str] | None = None) -> None:
    """Run the CLI and exit. All errors, including usage errors, exit with status 1, or 2 in `predeploy`."""
    if arguments is None:
        arguments = sys.argv[1:]
    raise_file_limit()
    escape_unencodable_output(sys.stdout, sys.stderr)
    sys.exit(_run(move_leading_options(program, arguments)))


def _run(arguments: list[str]) -> int:
    invocation = Invocation()
    try:
        with _interrupt_on_sigterm(), redirect_logged_warnings(invocation.warn):
            status = program(arguments, prog_name="driftwarden", standalone_mode=False, obj=invocation)
            return status or SUCCESS
    except KeyboardInterrupt, click.Abort:
        # Printed by click, because the import of our own output may be what was interrupted.
        click.secho("error: interrupted", fg="red", err=True)
        return INTERRUPTED
    except click.exceptions.NoArgsIsHelpError as help_request:
        click.echo(help_request.message, err=True)
    except Exception as error:
        invocation.print_exception(error)

    if arguments[:1] == [predeploy.name]:
        return UNDETERMINED  # Its status 1 would claim that an edit is at risk.
    return FAILED


@contextmanager
def _interrupt_on_sigterm() -> Iterator[None]:
    """Raise KeyboardInterrupt on SIGTERM so that the stack unwinds and locks are released."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    previous_handler = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous_handler)
