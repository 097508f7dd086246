"""Argument parsing for the `status` and `history` commands."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import datetime
from typing import Any

import click

from driftwarden.cli.options import (
    create_session,
    json_option,
    region_filter_option,
    scanner_data_options,
)
from driftwarden.core.model import SeverityLevel

_names_argument = click.argument("names", nargs=-1, metavar="[STACK|ID|ACCOUNT]...")


def _parse_time(context: click.Context, parameter: click.Parameter, value: str) -> str:
    """Return a prefix of a timestamp, which can be compared with timestamps as text."""
    with suppress(ValueError):
        if not value or (
            re.fullmatch(r"\d{4}-\d\d-\d\d(T\d\d(:\d\d){1,2}Z?)?", value) and datetime.fromisoformat(value)
        ):
            return value.removesuffix("Z")
    raise click.BadParameter("use a UTC day or time, such as 2026-01-31 or 2026-01-31T08:15.")


@click.command()
@_names_argument
@region_filter_option
@click.option(
    "--severity",
    type=click.Choice([level.value for level in SeverityLevel]),
    help="Only this severity and higher.",
)
@click.option("--owner", default="*", metavar="PATTERN", help="Only the stacks of this owner.")
@click.option(
    "--all", "show_suppressed", is_flag=True, help="Also list suppressed findings, such as accepted ones."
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
    type=click.Path(writable=True),
    help="Write to a file. For html, name a FOLDER/ to also get each stack's page.",
)
@scanner_data_options
def status(**options: Any) -> int:
    """List the open findings of all watched stacks.

    It reads the deployment's last reports, and scans nothing. To narrow the list, name stacks, patterns, CDK
    construct paths, finding ids or account ids. --verbose adds the values that could not be compared, the
    stacks without drift, and the stacks that are not watched.
    """
    from driftwarden.cli.commands.status.run import print_status

    return print_status(create_session(options))


@click.command()
@_names_argument
@region_filter_option
@click.option(
    "--since",
    default="",
    metavar="TIME",
    callback=_parse_time,
    help="First day or time (UTC), such as 2026-01-31T08:15.",
)
@click.option("--until", default="", metavar="TIME", callback=_parse_time, help="Last day or time (UTC).")
@json_option
@scanner_data_options
def history(**options: Any) -> int:
    """Print the event log: when findings opened, changed and ended.

    Name stacks (also deleted ones), patterns, CDK construct paths, finding ids or account ids. Without a name
    or a time, it prints the last 30 days of all stacks.
    """
    from driftwarden.cli.commands.history.run import print_history

    return print_history(create_session(options))
