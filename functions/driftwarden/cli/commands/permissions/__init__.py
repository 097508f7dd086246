"""The `permissions` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import ConnectionOptions, connection_options, pass_options, stack_regions_option


@dataclass(frozen=True, kw_only=True)
class PermissionsOptions(ConnectionOptions):
    """The arguments and options of `permissions`."""

    stack: str
    regions: tuple[str, ...]
    revert: bool


@click.command(
    cls=DocumentedCommand,
    examples={"permissions Shop --revert > policy.json": "Save a policy that can scan and revert Shop"},
)
@click.argument("stack")
@stack_regions_option
@click.option("--revert", is_flag=True, help="Include the permissions needed to revert.")
@connection_options
@pass_options(PermissionsOptions)
def permissions(options: PermissionsOptions) -> int:
    """Print the least-privilege IAM policy for scanning a stack."""
    from driftwarden.cli.commands.permissions.run import run_permissions

    return run_permissions(options)
