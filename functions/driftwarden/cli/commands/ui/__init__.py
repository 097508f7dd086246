"""The `ui` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import ScannerDataOptions, pass_options, scanner_data_options


@dataclass(frozen=True, kw_only=True)
class UiOptions(ScannerDataOptions):
    """The arguments and options of `ui`."""

    target: str | None
    """The id of a finding or of a plan."""
    port: int | None
    no_browser: bool


@click.command(
    cls=DocumentedCommand,
    examples={
        "ui": "Open the overview",
        "ui FINDING_ID": "Open one edit",
        "ui PLAN_ID": "Open one plan, to approve or reject it",
        "ui --port 8765 --no-browser": "Serve the pages for an SSH tunnel",
    },
    exit_statuses={
        0: "You stopped it with Ctrl-C.",
        1: "An error occurred, or no Driftwarden deployment was found.",
    },
)
@click.argument("target", required=False, metavar="[ID]")
@click.option(
    "--port",
    type=click.IntRange(1, 65535),
    metavar="PORT",
    help="Listen on this port, on 127.0.0.1 and ::1. The link then uses a random subdomain of localhost, "
    "which Safari may not resolve. Default: a free port on 127.0.0.1.",
)
@click.option("--no-browser", is_flag=True, help="Print the link without opening a browser.")
@scanner_data_options
@pass_options(UiOptions)
def ui(options: UiOptions) -> int:
    """Review and respond to drift in your browser.

    The CLI serves the pages on 127.0.0.1 until you press Ctrl-C, and calls AWS with your own credentials. The
    link that it prints can be opened only once.

    To reach the pages through an SSH tunnel, use the same port at both ends, and make the tunnel listen on
    both 127.0.0.1 and ::1. The guide "Review findings" has the ssh command.
    """
    from driftwarden.cli.commands.ui.run import run_ui

    return run_ui(options)
