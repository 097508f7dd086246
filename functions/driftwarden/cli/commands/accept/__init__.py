"""The `accept` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import (
    ResponseOptions,
    pass_options,
    region_filter_option,
    response_options,
    scanner_data_options,
    show_values_option,
)
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import require_full_id
from driftwarden.responses.fields import check_acceptance_reason


@dataclass(frozen=True, kw_only=True)
class AcceptOptions(ResponseOptions):
    """The arguments and options of `accept`."""

    names: tuple[str, ...]
    regions: tuple[str, ...]
    reason: str
    withdraw: bool

    def __post_init__(self) -> None:
        for name in self.names:
            if ":" in name and not name.startswith("arn:"):
                raise UsageError(
                    f"To accept {name}, give the id of its finding instead. `driftwarden status` and "
                    "`driftwarden drift` print the ids."
                )
        if not self.withdraw:
            check_acceptance_reason(self.reason, is_rule=bool(self.ignore_file), hint=": add --reason TEXT")
        if self.withdraw and self.expires:
            raise UsageError("--withdraw cannot be combined with --expires.")
        if self.withdraw:
            for name in self.names:
                require_full_id(name)


@click.command(
    cls=DocumentedCommand,
    examples={
        "accept FINDING_ID --reason 'longer timeout for the import'": "Accept a value",
        "accept Shop --reason 'reviewed' --expires 2099-01-31": "Accept a stack's findings until a date",
        "accept FINDING_ID --reason 'tuned' --ignore-file ignore.toml": "Accept a value in a local file",
        "accept FINDING_ID --withdraw": "Stop accepting the value, so that the finding alerts again",
    },
    exit_statuses={
        0: "Success.",
        1: "An error occurred, or you declined.",
        2: "Some findings of a named stack, such as critical ones, were not accepted.",
    },
)
@click.argument("names", nargs=-1, required=True, metavar="ID|STACK...")
@click.option("--reason", default="", help="Why the values are correct. Required, except with --withdraw.")
@click.option("--withdraw", is_flag=True, help="Stop accepting these findings, so that they alert again.")
@response_options
@region_filter_option
@scanner_data_options
@show_values_option
@pass_options(AcceptOptions)
def accept(options: AcceptOptions) -> int:
    """Accept live values as correct, so that their findings stop alerting.

    Name findings by their ids. A stack name, or a pattern such as 'Shop-*', selects all open findings of
    those stacks, except that you must name a critical finding by its id. The CLI shows the values and asks
    for confirmation.

    Only the current value is accepted: if it changes again, you get a new finding. The template is not
    changed, so a later stack update can overwrite the value. To put the value in the template, use `keep`.
    """
    from driftwarden.cli.commands.accept.run import run_accept

    return run_accept(options)
