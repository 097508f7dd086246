"""Argument parsing for the `history` and `index` commands."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from driftwarden.cli.options import (
    connection_options,
    create_session,
    deployment_option,
    fleet_option,
    json_option,
    load_fleet,
    reports_option,
    stack_region_option,
)
from driftwarden.cli.stack_search import StackSearch
from driftwarden.core.errors import UsageError

if TYPE_CHECKING:
    from driftwarden.secrets import Redactor


@click.command()
@click.argument("stack", metavar="STACK|ID")
@stack_region_option
@reports_option
@deployment_option
@json_option
@connection_options
@click.pass_obj
def history(
    redactor: Redactor,
    /,
    *,
    stack: str,
    stack_region: str | None,
    reports_bucket: str | None,
    as_json: bool,
    **options: Any,
) -> int:
    """Print the history of a stack's findings, or of one: first seen, occurrences and notifications."""
    from driftwarden.cli.commands import scanner_data, triage

    session = create_session(redactor, options, as_json=as_json)
    bucket = scanner_data.require_reports_bucket(session, reports_bucket, options["deployment"])
    return triage.print_history(
        session,
        stack,
        StackSearch(session, {**options, "regions": [stack_region] if stack_region else []}, [stack]),
        bucket,
    )


@click.command()
@reports_option
@deployment_option
@fleet_option
@json_option
@click.option(
    "-o",
    "--output",
    type=click.Path(dir_okay=False, writable=True, path_type=Path),
    help="Write the report to a file.",
)
@click.option(
    "--download",
    type=click.Path(file_okay=False, writable=True, path_type=Path),
    metavar="FOLDER",
    help="Write a browsable copy: the index page and each stack's latest report.",
)
@connection_options
@click.pass_obj
def index(
    redactor: Redactor,
    /,
    *,
    reports_bucket: str | None,
    fleet_file: Path | None,
    as_json: bool,
    output: Path | None,
    download: Path | None,
    **options: Any,
) -> int:
    """Summarize all stacks as HTML or JSON: severity, age, coverage and owner.

    With --fleet, also list unwatched stacks, state buckets and accounts.
    """
    if download and (as_json or output):
        raise UsageError("--download cannot be combined with --json or --output.")
    from driftwarden.cli.commands import overview, scanner_data

    session = create_session(redactor, options, as_json=not download, reads_stacks=False)
    reports = scanner_data.require_reports_bucket(session, reports_bucket, options["deployment"])
    fleet = load_fleet(fleet_file, options, session) if fleet_file else None
    return overview.write_fleet_report(
        session, reports, fleet=fleet, as_html=not as_json, file=output, directory=download
    )
