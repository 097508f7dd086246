"""The `drift` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal

import click

from driftwarden.cli.help import BriefCommand
from driftwarden.cli.options import (
    DriftAction,
    FormatOptions,
    ScannerDataOptions,
    check_interactive,
    connection_options,
    deployment_option,
    fail_on_option,
    ignore_file_option,
    interactive_option,
    json_option,
    output_option,
    parse_expiry,
    pass_options,
    reports_option,
    show_values_option,
    stack_regions_option,
)
from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.errors import UsageError
from driftwarden.core.severity import SeverityLevel

_OUTPUT_FORMATS: Final = ("text", "json", *FORMATS, "diagnostics")


@dataclass(frozen=True, kw_only=True)
class DriftOptions(ScannerDataOptions, FormatOptions):
    """The arguments and options of `drift`."""

    stacks: tuple[str, ...]
    all_stacks: bool
    regions: tuple[str, ...]
    only: tuple[str, ...]

    undeclared: Literal["report", "drift", "ignore"] | None
    strict: bool
    ignore_file: Path | None
    fail_on: SeverityLevel | None
    output_file: Path | None

    interactive: bool
    accept: bool
    reason: str
    expires: str
    revert: bool
    remove_undeclared: bool
    dry_run: bool
    concurrency: int
    yes: bool

    def __post_init__(self) -> None:
        if self.accept and self.revert:
            raise UsageError("--accept and --revert are mutually exclusive.")
        if self.remove_undeclared and not self.revert:
            raise UsageError("--remove-undeclared requires --revert.")
        if (self.reason or self.expires) and not self.accept:
            raise UsageError("--reason and --expires require --accept.")
        if self.remediates and (self.fail_on or self.output_format or self.output_file):
            raise UsageError("--fail-on, --format and --output cannot be combined with --accept or --revert.")
        if self.verbose and self.output_format == "diagnostics":
            raise UsageError(
                "--verbose cannot be combined with --format diagnostics, because it prints names."
            )
        if self.interactive:
            check_interactive(
                {
                    "--json": self.as_json,
                    "--format": self.output_format not in (None, "text"),
                    "--output": self.output_file,
                    "--accept": self.accept,
                    "--revert": self.revert,
                    "--dry-run": self.dry_run,
                    "--yes": self.yes,
                }
            )

    @property
    def remediates(self) -> bool:
        """Whether the drift is accepted or reverted, and not only reported."""
        return self.accept or self.revert

    @property
    def action(self) -> DriftAction:
        if self.accept:
            return DriftAction.ACCEPT
        if self.revert:
            return DriftAction.REVERT
        return DriftAction.REPORT


@click.command(
    cls=BriefCommand,
    rare_options=(
        "--undeclared", "--reason", "--expires", "--concurrency", "--deployment", "--control-bucket",
        "--reports-bucket", "--show-values",
    ),
    examples={
        "drift --all --stack-region all": "Compare all stacks in all regions",
        "drift 'Shop-*' Billing --interactive": "Respond to the findings of some stacks, one at a time",
        "drift --all --ignore-file ignore.toml --fail-on high": "Fail a CI job on high or critical drift",
        "drift --all --format sarif -o drift.sarif": "Write a file for a code scanning service",
        "drift --all --format diagnostics": "Print a summary for a bug report",
        "drift Shop --revert --only Orders:Tags --dry-run": "Preview the revert of one property",
        "drift Shop --revert --remove-undeclared": "Revert a stack, and remove what was added to it",
    },
    exit_statuses={
        0: "No drift was found. With --accept or --revert: success.",
        1: "Drift, or an error. With --accept or --revert: an error.",
        2: "Something could not be compared. With --revert: drift remains.",
    },
)  # fmt: skip
@click.argument("stacks", nargs=-1, metavar="[STACK|ID]...")
@click.option("--all", "all_stacks", is_flag=True, help="Compare all stacks.")
@stack_regions_option
@json_option
@click.option(
    "--undeclared",
    type=click.Choice(["report", "drift", "ignore"]),
    help="How to treat values and attachments that the template does not declare: `report` lists them "
    "without counting them as drift, `drift` counts them, and `ignore` leaves them out. Default: drift. For "
    "cdkd stacks without --strict, only those that `cdkd drift` counts.",
)
@click.option(
    "--strict",
    is_flag=True,
    help="Treat cdkd stacks like CloudFormation stacks: compare with the snapshot that scheduled scans "
    "store, and count every finding as drift.",
)
@deployment_option
@ignore_file_option
@click.option(
    "--only",
    multiple=True,
    metavar="ID|RESOURCE[:PATH]",
    help="Only this finding, resource or property. The option may be repeated, and also limits what "
    "--accept and --revert change. RESOURCE is a logical id, or a CDK construct path such as Shop/Orders.",
)
@click.option(
    "--format",
    "output_format",
    type=click.Choice(_OUTPUT_FORMATS),
    metavar="NAME",
    help=f"One of: {', '.join(_OUTPUT_FORMATS)}. Use diagnostics for bug reports, because it omits names "
    "and values.",
)
@output_option
@fail_on_option
@reports_option
@interactive_option
@click.option(
    "--accept", is_flag=True, help="Accept the live values as correct. The template is not changed."
)
@click.option(
    "--reason", default="", help="With --accept: why the values are correct. Reports and alerts show it."
)
@click.option(
    "--expires",
    metavar="YYYY-MM-DD",
    callback=parse_expiry,
    help="With --accept: the last day (UTC) on which the values are accepted.",
)
@click.option("--revert", is_flag=True, help="Undo the edits with your own credentials.")
@click.option(
    "--remove-undeclared",
    is_flag=True,
    help="With --revert: also remove values and attachments that the template does not declare.",
)
@click.option("--dry-run", is_flag=True, help="With --accept or --revert: only print the plan.")
@click.option(
    "--concurrency",
    type=click.IntRange(min=1),
    default=4,
    show_default=True,
    metavar="N",
    help="With --revert: how many resources to update at once.",
)
@click.option("-y", "--yes", is_flag=True, help="With --accept or --revert: do not ask.")
@connection_options
@show_values_option
@pass_options(DriftOptions)
def drift(options: DriftOptions) -> int:
    """Compare stacks with their live resources.

    Name stacks, patterns such as 'Shop-*', CDK construct paths such as Shop/Orders, or finding ids. Only
    --interactive, --revert and --accept change anything, and they ask first.
    \f

    You can omit the name if there is only one stack.

    In a CloudFormation stack, any finding that is not accepted or ignored causes exit status 1. In a cdkd
    stack, only critical findings and what `cdkd drift` counts do, unless you add --strict.
    """  # noqa: D301 - click ends the help at the form feed, and the command reference has the rest.
    from driftwarden.cli.commands.drift.run import run_drift

    return run_drift(options)
