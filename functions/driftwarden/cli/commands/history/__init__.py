"""The `history` command: its options and help. `run.py` does the work."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Final

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.options import (
    FormatOptions,
    ScannerDataOptions,
    json_option,
    names_argument,
    output_option,
    pass_options,
    region_filter_option,
    scanner_data_options,
)

_DAY_OR_TIME: Final = re.compile(r"\d{4}-\d\d-\d\d(T\d\d(:\d\d){1,2}Z?)?")


def _parse_time(context: click.Context, parameter: click.Parameter, value: str) -> str:
    """Return a prefix of a timestamp, which can be compared with timestamps as text."""
    if value and not _is_valid_time(value):
        raise click.BadParameter("use a UTC day or time, such as 2026-01-31 or 2026-01-31T08:15.")
    return value.removesuffix("Z")


def _is_valid_time(value: str) -> bool:
    try:
        datetime.fromisoformat(value)
    except ValueError:
        return False
    return _DAY_OR_TIME.fullmatch(value) is not None


@dataclass(frozen=True, kw_only=True)
class HistoryOptions(ScannerDataOptions, FormatOptions):
    """The arguments and options of `history`."""

    names: tuple[str, ...]
    regions: tuple[str, ...]
    since: str
    until: str
    search: str
    output_file: Path | None

    @property
    def selects_edits(self) -> bool:
        """Whether the result has whole edits. Otherwise, each event is selected by its own time."""
        return bool(self.search.strip()) or self.selected_format == "csv"


@click.command(
    cls=DocumentedCommand,
    examples={
        "history Shop": "Show what happened to one stack",
        "history --search acme-receipts": "Find each edit of a bucket, also a reverted one",
        "history --since 2026-01-01 --until 2026-03-31 --format csv": "Export a quarter, for an audit",
    },
)
@names_argument
@region_filter_option
@click.option(
    "--since",
    default="",
    metavar="TIME",
    callback=_parse_time,
    help="First day or time (UTC), such as 2026-01-31T08:15.",
)
@click.option("--until", default="", metavar="TIME", callback=_parse_time, help="Last day or time (UTC).")
@click.option(
    "--search",
    default="",
    metavar="TEXT",
    help="Only the edits that have each word, such as a resource's name, a value, or by:AUTHOR.",
)
@click.option(
    "--format",
    "output_format",
    type=click.Choice(["text", "json", "csv"]),
    help="Default: text. A CSV file has one line for each edit.",
)
@json_option
@output_option
@scanner_data_options
@pass_options(HistoryOptions)
def history(options: HistoryOptions) -> int:
    """Show when findings opened, changed and ended.

    Name stacks (also deleted ones), patterns, CDK construct paths such as Shop/Orders, finding ids or
    account ids. Without a name, a search or a time, it prints the last 30 days of all stacks.
    """
    from driftwarden.cli.commands.history.run import run_history

    return run_history(options)
