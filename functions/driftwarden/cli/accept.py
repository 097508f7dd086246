"""Argument parsing for the `accept` command."""

from __future__ import annotations

from typing import Any

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import (
    create_session,
    scanner_data_options,
)
from driftwarden.core.errors import UsageError


@click.command(cls=SectionedCommand)
@click.argument("finding_id", metavar="ID")
@click.option("--reason", default="", help="Why the value is correct. Required, except with --withdraw.")
@click.option("--withdraw", is_flag=True, help="Withdraw the finding's acceptance, so that it alerts again.")
@click.option("-y", "--yes", is_flag=True, help="Skip confirmation.")
@scanner_data_options
def accept(**options: Any) -> int:
    """Accept a finding's live value as correct, so that it stops alerting.

    If the value changes again, you get a new finding. The template stays as it is, so a deploy can overwrite
    the value. To put the value in the template, use `keep`.
    """
    from driftwarden.cli.commands.accept.run import run_accept

    if not (options["withdraw"] or options["reason"].strip()):
        raise UsageError("Say why the change stays: add --reason TEXT.")
    return run_accept(create_session(options))
