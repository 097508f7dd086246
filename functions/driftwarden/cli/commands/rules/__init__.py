"""The `rules` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass
from pathlib import Path

import click

from driftwarden.cli.help import DocumentedGroup
from driftwarden.cli.options import ControlOptions, connection_options, deployment_option, pass_options

_file_argument = click.argument("file", type=click.Path(dir_okay=False, path_type=Path))


@dataclass(frozen=True, kw_only=True)
class LocalFileOptions(ControlOptions):
    """The arguments and options of `rules validate` and `rules store`."""

    file: Path


@click.group(
    cls=DocumentedGroup,
    examples={
        "rules show > ignore.toml": "Download the rule file",
        "rules store ignore.toml": "Store it after you have edited it",
    },
)
def rules() -> None:
    """Show, validate and store the rule file.

    The rule file contains ignore rules, your changes to severities, the stacks to exclude from scans, and
    alert settings. It is stored in an S3 bucket of the Driftwarden deployment. To change the file, save the
    output of `rules show`, edit it, and upload it with `rules store`.

    The ignore rules of cdkd stacks are in a second rule file, in cdkd's state bucket. Select that file with
    `--source cdkd`.
    """


@rules.command(
    examples={"rules show > ignore.toml": "Download the rule file"},
)
@deployment_option
@connection_options
@pass_options(ControlOptions)
def show(options: ControlOptions) -> int:
    """Print the stored rule file.

    Keep the `driftwarden-version` comment when you edit the output. `rules store` uses that comment to detect
    whether someone else has changed the stored file in the meantime.
    """
    from driftwarden.cli.commands.rules.run import show_rules

    return show_rules(options)


@rules.command(
    examples={"rules validate ignore.toml": "Print any error with its line number"},
)
@_file_argument
@deployment_option
@connection_options
@pass_options(LocalFileOptions)
def validate(options: LocalFileOptions) -> int:
    """Check a local rule file for errors, without calling AWS."""
    from driftwarden.cli.commands.rules.run import validate_rules

    return validate_rules(options)


@rules.command(
    examples={"rules store ignore.toml": "Store the file that you have edited"},
)
@_file_argument
@deployment_option
@connection_options
@pass_options(LocalFileOptions)
def store(options: LocalFileOptions) -> int:
    """Validate a local rule file and store it in S3.

    Nothing is stored if someone else has changed the stored file since you ran `rules show`.
    """
    from driftwarden.cli.commands.rules.run import store_rules

    return store_rules(options)
