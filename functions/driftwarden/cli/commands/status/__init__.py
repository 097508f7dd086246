"""The `status` command: its options and help. `run.py` does the work."""

from dataclasses import dataclass

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import (
    FormatOptions,
    OutputPath,
    ScannerDataOptions,
    check_interactive,
    interactive_option,
    json_option,
    names_argument,
    parse_severity,
    pass_options,
    region_filter_option,
    scanner_data_options,
)
from driftwarden.core.severity import SeverityLevel


@dataclass(frozen=True, kw_only=True)
class StatusOptions(ScannerDataOptions, FormatOptions):
    """The arguments and options of `status`."""

    names: tuple[str, ...]
    regions: tuple[str, ...]
    severity: SeverityLevel | None
    owner: str
    show_suppressed: bool
    interactive: bool
    output: str | None
    """Not a `Path`, which would drop the final slash that marks a folder."""

    def __post_init__(self) -> None:
        if self.interactive:
            check_interactive(
                {
                    "--json": self.as_json,
                    "--format": self.output_format not in (None, "text"),
                    "--output": self.output,
                    "--all": self.show_suppressed,
                }
            )


@click.command(
    cls=DocumentedCommand,
    examples={
        "status --severity high --owner payments": "List one team's high and critical findings",
        "status --interactive": "Respond to one edit at a time",
        "status 'Shop-*' --all --verbose": "Show everything about some stacks",
        "status --format html -o drift-report/": "Save the findings as web pages",
    },
    exit_statuses={
        0: "The findings were listed, even if there is drift.",
        1: "An error occurred, or no Driftwarden deployment was found.",
    },
)
@names_argument
@region_filter_option
@click.option(
    "--severity",
    type=click.Choice([level.value for level in SeverityLevel]),
    callback=parse_severity,
    help="List only findings of this severity or higher.",
)
@click.option(
    "--owner",
    default="*",
    metavar="PATTERN",
    help="List only the stacks of this owner (the team that gets their alerts).",
)
@click.option(
    "--all",
    "show_suppressed",
    is_flag=True,
    help="Also list suppressed findings, such as accepted and ignored ones.",
)
@click.option(
    "--format",
    "output_format",
    type=click.Choice(["text", "json", "csv", "html"]),
    help="Default: text.",
)
@json_option
@click.option(
    "-o",
    "--output",
    type=OutputPath(writable=True),
    help="Write to a file. With --format html, name a folder with a final slash to also get a page for each "
    "stack.",
)
@interactive_option
@scanner_data_options
@pass_options(StatusOptions)
def status(options: StatusOptions) -> int:
    """List the open findings of all stacks that scheduled scans cover.

    The CLI reads the latest stored reports, and does not start a scan. To narrow the list, name stacks,
    patterns, CDK construct paths such as Shop/Orders, finding ids or account ids. --verbose adds the values
    of each edit, what was not compared, the stacks without drift, and the stacks that are not scanned.
    """
    from driftwarden.cli.commands.status.run import run_status

    return run_status(options)
