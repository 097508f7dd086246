"""The `predeploy` command."""

from __future__ import annotations

from typing import Any

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import (
    create_session,
    fail_on_option,
    ignore_file_option,
    json_option,
    output_option,
    scanner_data_options,
    stack_region_option,
)
from driftwarden.core.model import SourceKind


@click.command(cls=SectionedCommand)
@click.argument("arguments", nargs=-1, required=True, metavar="TEMPLATE|FOLDER [STACK]...")
@click.option(
    "--parameters",
    multiple=True,
    metavar="[STACK:]KEY=VALUE",
    help="A parameter that the deploy passes; may be repeated. Others keep their deployed values.",
)
@click.option(
    "--tags",
    multiple=True,
    metavar="KEY=VALUE",
    help="A stack tag that the deploy passes; may be repeated.",
)
@click.option(
    "--change-set", metavar="NAME", help="Check this change set. The only argument is then the stack."
)
@stack_region_option
@json_option
@click.option(
    "--format", "output_format", type=click.Choice(["text", "json", "markdown"]), help="Default: text."
)
@output_option
@fail_on_option
@ignore_file_option
@scanner_data_options
def predeploy(**options: Any) -> int:
    """Warn before a deploy overwrites an edit.

    Name a template file and its stack, or the folder that `cdk synth` writes. For each finding, it prints the
    deployed, live and new values, and what the deploy would do to the edit. Accepted and ignored findings are
    included. It changes nothing in AWS.
    """
    from driftwarden.cli.commands.predeploy.run import run_predeploy

    if options["change_set"]:
        options["source"] = options["source"] or SourceKind.CLOUDFORMATION
    return run_predeploy(create_session(options))
