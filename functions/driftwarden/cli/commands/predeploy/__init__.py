"""The `predeploy` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import (
    FormatOptions,
    ScannerDataOptions,
    fail_on_option,
    ignore_file_option,
    json_option,
    output_option,
    pass_options,
    scanner_data_options,
    show_values_option,
    stack_region_option,
)
from driftwarden.core.severity import SeverityLevel

UNDETERMINED: Final = 2
"""Exit code if the effect of the deploy is unknown, which includes every error."""


@dataclass(frozen=True, kw_only=True)
class PredeployOptions(ScannerDataOptions, FormatOptions):
    """The arguments and options of `predeploy`."""

    arguments: tuple[str, ...] = field(repr=False)
    parameters: tuple[str, ...] = field(repr=False)  # A parameter's value can be a secret.
    tags: tuple[str, ...]
    change_set: str | None
    stack_region: str | None
    output_file: Path | None
    fail_on: SeverityLevel | None
    ignore_file: Path | None


@click.command(
    cls=SectionedCommand,
    examples={
        "predeploy template.yaml Shop --parameters Size=2": "Check a template",
        "predeploy template.yaml Shop --parameters file://live.json": "Read the parameters from a file",
        "predeploy Shop --change-set release-7": "Check a change set",
        "predeploy cdk.out": "Check all stacks of a CDK app",
        "predeploy cdk.out 'Prod/*' --format markdown -o predeploy.md": "Write a comment for a pull request",
    },
    exit_statuses={
        0: "No edit was found to be at risk.",
        1: "An edit may be lost or fail the update, or keeping it replaces a resource.",
        2: "The effect is unknown, a resource may be replaced, or an error occurred.",
    },
)
@click.argument("arguments", nargs=-1, required=True, metavar="TEMPLATE|FOLDER [STACK]...")
@click.option(
    "--parameters",
    multiple=True,
    metavar="[STACK:]KEY=VALUE",
    help="A parameter that you will pass to the stack update; may be repeated. It also takes SAM's "
    "'A=1 B=2', and a JSON file of the AWS CLI or CodePipeline. Other parameters keep their deployed values.",
)
@click.option(
    "--tags",
    multiple=True,
    metavar="KEY=VALUE",
    help="A stack tag that you will pass to the stack update; may be repeated. It also takes "
    "Key=KEY,Value=VALUE, and a JSON file.",
)
@click.option(
    "--change-set",
    metavar="NAME",
    help="Check this change set instead of a template. Give the stack's name as the only argument.",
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
@show_values_option
@pass_options(PredeployOptions)
def predeploy(options: PredeployOptions) -> int:
    """Warn before a stack update overwrites an edit.

    Name a template file and its stack, or the folder that `cdk synth` writes. For each finding, the CLI
    prints the deployed, live and new values, and what the stack update would do to the edit. Accepted and
    ignored findings are included, because the update can overwrite them too. Nothing is changed in AWS.
    """
    from driftwarden.cli.commands.predeploy.run import run_predeploy

    return run_predeploy(options)
