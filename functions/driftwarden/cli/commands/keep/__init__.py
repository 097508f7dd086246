"""The `keep` command: its options and help. `run.py` does the work."""

import re
import shlex
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import click

from driftwarden.cli.help import SectionedCommand
from driftwarden.cli.options import (
    ScannerDataOptions,
    ignore_file_option,
    json_option,
    pass_options,
    scanner_data_options,
    show_values_option,
    stack_regions_option,
)
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import is_finding_id

_TEMPLATE_SUFFIXES: Final = (".yaml", ".yml", ".json", ".template", ".out")
_CDK_SOURCE: Final = re.compile(r"cdk\.json|.+\.(?:[cm]?[jt]s|py|java|kt|cs|fs|go)")


@dataclass(frozen=True, kw_only=True)
class KeepOptions(ScannerDataOptions):
    """The arguments and options of `keep`."""

    stack: str
    template: Path | None
    write: bool
    yes: bool
    only: tuple[str, ...]
    regions: tuple[str, ...]
    as_json: bool
    ignore_file: Path | None

    @property
    def selectors(self) -> tuple[str, ...]:
        """The values of `--only`. A finding's id in place of the stack counts as one."""
        if is_finding_id(self.stack):
            return (*self.only, self.stack)
        return self.only


def _refuse_cdk_source(file: Path | None) -> Path | None:
    if file and _CDK_SOURCE.fullmatch(file.name):
        raise UsageError(
            f"{file} is not a template, and `keep` cannot change a CDK app's code. Run `cdk synth` in the "
            "app's folder, and then `driftwarden keep STACK` there, without --template. That prints the "
            "construct and the value to set."
        )
    return file


@click.command(
    cls=SectionedCommand,
    context_settings={"allow_extra_args": True},
    examples={
        "keep Shop --template template.yaml": "Print the diff",
        "keep Shop --template template.yaml --only FINDING_ID --write": "Write one value into the file",
    },
    exit_statuses={
        0: "Success. You may still have to change a parameter or the CDK app.",
        1: "An error occurred.",
        2: "A value could not be kept. The output says why.",
    },
)
@click.argument("stack", metavar="STACK|ID")
@click.option(
    "--template",
    type=click.Path(path_type=Path),
    callback=lambda _context, _parameter, file: _refuse_cdk_source(file),
    metavar="FILE",
    help="The stack's CloudFormation or SAM template, or the output of `cdk synth`. Default: cdk.out.",
)
@click.option(
    "--write", is_flag=True, help="Apply the diff to the file. In a terminal, you are asked to confirm."
)
@click.option("-y", "--yes", is_flag=True, help="Do not ask before --write changes the file.")
@click.option(
    "--only",
    multiple=True,
    metavar="ID|RESOURCE[:PATH]",
    help="Keep only this finding, resource or property; may be repeated. A critical finding is kept only if "
    "you name it.",
)
@stack_regions_option
@json_option
@ignore_file_option
@scanner_data_options
@show_values_option
@pass_options(KeepOptions)
def keep(options: KeepOptions) -> int:
    """Write live values into the stack's template, for example after a hotfix.

    The CLI prints a diff of your template file, and applies the diff if you add --write. For a CDK app, it
    prints the construct and the value to set instead. Nothing is changed in AWS. If you give a finding's id,
    only that value is kept.
    """
    from driftwarden.cli.commands.keep.run import run_keep

    if extra := click.get_current_context().args:
        raise UsageError(_advise_on_arguments(options.stack, extra[0]))
    return run_keep(options)


def _advise_on_arguments(stack: str, second: str) -> str:
    """Return the error for `keep Shop FILE`, `keep FILE Shop` or `keep Shop ID`. Raises it for CDK code."""
    for argument in (stack, second):
        _refuse_cdk_source(Path(argument))
    if _is_file_name(stack):
        stack, second = second, stack
    option = "--template" if _is_file_name(second) else "--only"
    command = shlex.join(("driftwarden", "keep", stack, option, second))
    return f"`keep` takes only one stack or id. Put {option} before {second}: {command}"


def _is_file_name(text: str) -> bool:
    return Path(text).suffix in _TEMPLATE_SUFFIXES
