"""The `keep` command: its options and help. `run.py` does the work."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import (
    ScannerDataOptions,
    ignore_file_option,
    json_option,
    pass_options,
    scanner_data_options,
    stack_regions_option,
)
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id


@dataclass(frozen=True, kw_only=True)
class KeepOptions(ScannerDataOptions):
    """The arguments and options of `keep`."""

    stack: str
    template: Path | None
    write: bool
    confirm: bool
    only: tuple[str, ...]
    regions: tuple[str, ...]
    as_json: bool
    ignore_file: Path | None

    def __post_init__(self) -> None:
        if self.confirm and (self.write or self.as_json):
            raise UsageError("--confirm cannot be combined with --write or --json.")

    @property
    def selectors(self) -> tuple[str, ...]:
        """The values of `--only`. A finding's id in place of the stack counts as one."""
        if is_finding_id(self.stack):
            return (*self.only, self.stack)
        return self.only


@click.command(
    cls=SectionedCommand,
    examples={
        "keep Shop --template template.yaml": "Print the diff",
        "keep Shop --template template.yaml --only FINDING_ID --write": "Write one value into the file",
    },
    exit_statuses={
        0: "No finding was refused. A parameter or CDK app may still need a change.",
        1: "An error.",
        2: "A finding was refused. The output says why.",
    },
)
@click.argument("stack", metavar="STACK|ID")
@click.option(
    "--template",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="The stack's CloudFormation or SAM template, or the output of `cdk synth`. Default: cdk.out.",
)
@click.option("--write", is_flag=True, help="Change the file. Otherwise the diff is only printed.")
@click.option("--confirm", is_flag=True, help="Print the diff, and then ask whether to change the file.")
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
@pass_options(KeepOptions)
def keep(options: KeepOptions) -> int:
    """Write live values into the stack's template, for example after a hotfix.

    It prints a diff of your template file, and applies it if you add --write. For a CDK app, it prints the
    construct and the value to set. It changes nothing in AWS. With a finding's id, it keeps only that value.
    """
    from driftwarden.cli.commands.keep.run import run_keep

    return run_keep(options)
