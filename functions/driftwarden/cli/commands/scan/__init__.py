"""The `scan` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import (
    DeploymentOptions,
    account_option,
    deployment_options,
    pass_options,
    region_filter_option,
    show_values_option,
    source_option,
)
from driftwarden.core.stacks import SourceKind


@dataclass(frozen=True, kw_only=True)
class ScanOptions(DeploymentOptions):
    """The arguments and options of `scan`."""

    names: tuple[str, ...]
    account: str
    regions: tuple[str, ...]
    source: SourceKind | None


@click.command(
    cls=DocumentedCommand,
    examples={
        "scan": "Scan every stack that scheduled scans cover",
        "scan Shop --account 444455556666": "Scan one stack of another account",
    },
    exit_statuses={
        0: "No drift was found.",
        1: "Drift was found, or an error occurred.",
        2: "Something could not be compared, or a scan was skipped.",
    },
)
@click.argument("names", nargs=-1, metavar="[STACK|FLEET]...")
@account_option
@region_filter_option
@source_option
@deployment_options
@show_values_option
@pass_options(ScanOptions)
def scan(options: ScanOptions) -> int:
    """Run the deployed scanners now, and print the results.

    The scanners are the Lambda functions that run Driftwarden's scheduled scans. Name the stacks to scan, in
    any account and region, or a fleet (a set of stacks that Driftwarden discovers). Without names, every
    stack that the scanners cover is scanned. To compare stacks with your own credentials instead, use
    `drift`.

    `status` shows the results immediately. Alerts follow within a few minutes.
    """
    from driftwarden.cli.commands.scan.run import run_scan

    return run_scan(options)
