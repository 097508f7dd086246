"""The `init` command: its options and help. `run.py` does the work."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import (
    ConnectionOptions,
    OutputPath,
    connection_options,
    pass_options,
    stack_regions_option,
)


@dataclass(frozen=True, kw_only=True)
class InitOptions(ConnectionOptions):
    """The arguments and options of `init`."""

    stacks: tuple[str, ...]
    subscribe: tuple[str, ...]
    allow_reverts: bool
    output: Path | None
    yes: bool
    regions: tuple[str, ...]


@click.command(
    cls=DocumentedCommand,
    examples={
        "init --subscribe ops@example.com": "Watch this region's stacks, and send alerts by email",
        "init 'Shop-*'": "Watch the current and future stacks that match",
        "init Billing": "If the file exists, add this stack to it",
    },
)
@click.argument("stacks", nargs=-1, metavar="[STACK|PATTERN]...")
@click.option(
    "--subscribe",
    multiple=True,
    metavar="ADDRESS",
    help="Email address, HTTPS URL or SQS queue ARN for alerts; may be repeated.",
)
@click.option("--allow-reverts", is_flag=True, help="Let the deployment revert edits after an approval.")
@click.option(
    "-o",
    "--output",
    type=OutputPath(dir_okay=False, path_type=Path),
    help="File to create or extend. Default: watched-stacks.toml, in infra/ if that exists.",
)
@click.option("-y", "--yes", is_flag=True, help="Do not ask before adding to an existing file.")
@stack_regions_option
@connection_options
@pass_options(InitOptions)
def init(options: InitOptions) -> int:
    """Write a configuration file, from which `make deploy` creates a deployment.

    Without names, the deployment will watch all current and future stacks of the regions that this command
    searches. A pattern limits that fleet to the stacks that match. A name gives that stack its own Lambda
    function.

    The file lists the secrets that the stacks reference, for you to review. The command reads no secret
    value. If the file exists, it shows the new tables and asks before it appends them.
    """
    from driftwarden.cli.commands.init.run import run_init

    return run_init(options)
