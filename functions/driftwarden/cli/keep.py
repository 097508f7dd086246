"""The `keep` command."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import (
    create_session,
    ignore_file_option,
    json_option,
    scanner_data_options,
    stack_regions_option,
)
from driftwarden.core.finding_ids import is_finding_id


@click.command(cls=SectionedCommand)
@click.argument("stack", metavar="STACK|ID")
@click.option(
    "--template",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="The stack's CloudFormation or SAM template, or the output of `cdk synth`. Default: cdk.out.",
)
@click.option("--write", is_flag=True, help="Change the file. Otherwise the diff is only printed.")
@click.option(
    "--only",
    multiple=True,
    metavar="ID|RESOURCE[:PATH]",
    help="Keep only this finding, resource or property; may be repeated. A critical finding must be named.",
)
@stack_regions_option
@json_option
@ignore_file_option
@scanner_data_options
def keep(**options: Any) -> int:
    """Write live values into the stack's template, for example after a hotfix.

    It prints a diff of your template file, and applies it if you add --write. For a CDK app, it prints the
    construct and the value to set. It changes nothing in AWS. With a finding's id, it keeps only that value.
    """
    from driftwarden.cli.commands.keep.run import run_keep

    if is_finding_id(options["stack"]):
        options["only"] += (options["stack"],)
    return run_keep(create_session(options))
