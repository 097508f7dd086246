"""The `accept` command: its options and help. `run.py` does the work."""

from __future__ import annotations

from dataclasses import dataclass

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import ScannerDataOptions, pass_options, scanner_data_options
from driftwarden.core.errors import UsageError


@dataclass(frozen=True, kw_only=True)
class AcceptOptions(ScannerDataOptions):
    """The arguments and options of `accept`."""

    finding_id: str
    reason: str
    withdraw: bool
    yes: bool

    def __post_init__(self) -> None:
        if not self.withdraw and not self.reason.strip():
            raise UsageError("Say why the change stays: add --reason TEXT.")


@click.command(
    cls=SectionedCommand,
    examples={
        "accept FINDING_ID --reason 'longer timeout for the import'": "Accept a value",
        "accept FINDING_ID --withdraw": "Let it alert again",
    },
)
@click.argument("finding_id", metavar="ID")
@click.option("--reason", default="", help="Why the value is correct. Required, except with --withdraw.")
@click.option("--withdraw", is_flag=True, help="Withdraw the finding's acceptance, so that it alerts again.")
@click.option("-y", "--yes", is_flag=True, help="Skip confirmation.")
@scanner_data_options
@pass_options(AcceptOptions)
def accept(options: AcceptOptions) -> int:
    """Accept a finding's live value as correct, so that it stops alerting.

    If the value changes again, you get a new finding. The template stays as it is, so a deploy can overwrite
    the value. To put the value in the template, use `keep`.
    """
    from driftwarden.cli.commands.accept.run import run_accept

    return run_accept(options)
