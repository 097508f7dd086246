"""The `status` command: what is drifted now, and what is not known, across all stacks."""

import os
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from driftwarden.cli.commands.status import StatusOptions
from driftwarden.cli.commands.status.rows import CSV_COLUMNS, iter_rows, iter_unknown_rows
from driftwarden.cli.commands.status.text import format_edits
from driftwarden.cli.exit_codes import FAILED, SUCCESS
from driftwarden.cli.lookup.status import StatusFilters, add_unwatched_stacks, build_status_report
from driftwarden.cli.options import INTERACTIVE_HINT, is_terminal
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.output.listing import ListingEntry, describe_location, format_entries
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.advice import format_cli_command
from driftwarden.core.errors import ConfigurationError, PublishError
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import StackId
from driftwarden.core.unmanaged import UNMANAGED_STACK
from driftwarden.reports.formats.csv import render_table
from driftwarden.status.document import FleetReport, UnreadableLocation
from driftwarden.status.edits import StackEdit, describe_total, list_stack_edits
from driftwarden.status.filters import StackFilter
from driftwarden.status.loader import EstateStatus, find_unused_rules, load_status
from driftwarden.status.problems import ScanProblem, list_problems
from driftwarden.storage.s3 import ReportBucket
from driftwarden.wording.display import format_gap_count

_MAX_UNWATCHED_NAMES: Final = 5
_NO_DEPLOYMENT_READ: Final = (
    "The Driftwarden deployment's configuration was not read, because --reports-bucket or its environment "
    "variable is set. This list therefore does not show a fleet whose scans have stopped, or a configured "
    "stack that was never scanned."
)
_NO_UNMANAGED: Final = (
    "No open finding is about an unmanaged resource (a resource that belongs to no stack). Only fleets look "
    "for unmanaged resources, and they find only newly created resources."
)


def run_status(options: StatusOptions) -> int:
    """Print the status in one of the formats `text`, `json`, `csv` and `html`.

    Returns:
        Exit code 0 even if stacks have drifted, or 1 without a deployment. All stacks are then unwatched.
    """
    session = create_session(
        options, prints_document=options.selected_format != "text", regions=options.regions
    )
    now = datetime.now(UTC)
    reports, status = _load(session, options, now)
    if reports:
        try:
            for warning in find_unused_rules(reports, status):
                session.out.warn(warning)
        except PublishError as error:
            session.out.warn(f"it is unknown whether each ignore rule still matches. {error}")

    add_unwatched_stacks(session, status, options.regions)

    filters = StatusFilters(
        names=options.names,
        regions=options.regions,
        source=options.source,
        severity=options.severity or SeverityLevel.LOW,
        owner=options.owner,
    )
    report = build_status_report(session, reports, status, now, filters)
    _write_report(session.out, options, report, reports)
    if reports is None:
        return FAILED
    if options.interactive:
        # Imported lazily because the responses need all the code that scans.
        from driftwarden.cli.walkthrough.items import iter_stored_items
        from driftwarden.cli.walkthrough.run import walk_through

        walk_through(session.out, iter_stored_items(session, reports, report))
    elif report.list_findings() and is_terminal() and not (session.out.json or options.output):
        if not options.verbose:
            session.out.print_note("To see the values, add --verbose.")
        session.out.print_note(INTERACTIVE_HINT)
        session.out.print_note(f"To respond in a browser: {format_cli_command(options.deployment, 'ui')}")
    return SUCCESS


def _load(
    session: CommandSession, options: StatusOptions, now: datetime
) -> tuple[ReportBucket | None, EstateStatus]:
    def select(stacks: set[StackId]) -> set[StackId]:
        if not options.names:  # The other filters count the findings that they leave out.
            return stacks
        return StackFilter.list_candidates(
            options.names, stacks, regions=options.regions, source=options.source
        )

    if name := session.reports_bucket:
        reports = ReportBucket(session.clients, name)
        status = load_status(reports, None, now, select=select)
        status.warnings.append(_NO_DEPLOYMENT_READ)
        return reports, status
    _ = session.clients.account_id  # A wrong profile or role must raise here, and not be reported twice.
    try:
        deployment = session.deployment.find()
    except ConfigurationError as error:
        advice = (
            "You can also pass --reports-bucket. To scan without a Driftwarden deployment, run `driftwarden "
            "drift --all`."
        )
        session.out.print_error(f"{error} {advice}")
        return None, EstateStatus(
            unreadable=[UnreadableLocation(location="the deployment", reason="not available")]
        )
    return deployment.reports, load_status(deployment.reports, deployment, now, select=select)


def _write_report(
    out: ConsoleOutput, options: StatusOptions, report: FleetReport, reports: ReportBucket | None
) -> None:
    # Without a deployment, the unwatched stacks are all that there is to list.
    verbose = options.verbose or reports is None
    file = None
    is_folder = False
    if options.output:
        file = Path(options.output)
        is_folder = file.is_dir() or options.output.endswith(("/", os.sep))

    match options.selected_format:
        case "text":
            edits = _select_edits(report, options)
            width = 0 if file else out.width
            lines = list(format_edits(edits, report.generated_at, width, verbose=verbose))
            entries = list(map(_build_problem_entry, list_problems(report)))
            entries += map(_build_row_entry, iter_unknown_rows(report, verbose=verbose))
            out.print_lines(
                [*lines, *format_entries(entries, width), *_format_summary(report, options)], file
            )
        case "csv":
            rows = list(iter_rows(report, suppressed=options.show_suppressed, verbose=verbose))
            out.write_document([render_table(CSV_COLUMNS, rows)], file)
            for line in _format_summary(report, options):
                out.print_note(line.text)
        case "json":
            out.write_document([report.to_json_bytes()], file)
        case "html":
            from driftwarden.pages.download import download_pages
            from driftwarden.pages.status import render_status_page

            if reports is None:  # The page has no report to link to.
                out.write_document([render_status_page(report, lambda _: "")], file)
            elif file and is_folder:
                index = download_pages(report, reports, file)
                out.print_line(f"Open {index.resolve().as_uri()}")
            else:
                out.write_document([render_status_page(report, reports.get_url)], file)


def _build_problem_entry(problem: ScanProblem) -> ListingEntry:
    lines = [[text] for text in (problem.title, *problem.lines)]
    return ListingEntry(label="problem", severity=SeverityLevel.HIGH, lines=lines)


def _build_row_entry(row: Mapping[str, str]) -> ListingEntry:
    """Lay out a row of `iter_unknown_rows` for the terminal."""
    location = describe_location(account=row.get("account", ""), region=row.get("region", ""))
    subject = ": ".join(row[column] for column in ("stack", "detail") if row.get(column))
    return ListingEntry(label=row["status"], lines=[[subject, *location]], scope=location)


def _select_edits(report: FleetReport, options: StatusOptions) -> list[StackEdit]:
    if options.interactive:  # The findings follow one at a time.
        return []
    edits = [edit for stack in report.stacks for edit in list_stack_edits(stack)]
    if options.show_suppressed:
        edits += [edit for stack in report.stacks for edit in list_stack_edits(stack, suppressed=True)]
    return edits


def _format_summary(report: FleetReport, options: StatusOptions) -> Iterator[StyledLine]:
    """Yield the total, and a line for each kind of thing that was hidden or not checked."""
    if report.stacks:
        yield StyledLine(describe_total(report), "title")
    elif any(StackQuery.parse(name).name == UNMANAGED_STACK for name in options.names):
        yield StyledLine(_NO_UNMANAGED)
    elif report.filter_note and not report.destroyed:
        yield StyledLine("No scanned stack matches the filters.", "warn")
    elif not report.destroyed:
        yield StyledLine("No scan result was found, so nothing is known about drift.", "warn")

    unwatched = [item for item in report.unwatched if item.kind == "stack"]
    for text in _iter_omissions(report):
        yield StyledLine(text, "warn")
    for warning in report.warnings:
        yield StyledLine(warning, "warn")
    for exclusion in report.exclusions:
        yield StyledLine(f"Excluded: {exclusion.description}", "warn")

    scope = f"in {report.unwatched_scope}"
    limit = "No other region or account was searched."
    if unwatched:
        names = escape_controls(join_names([item.name for item in unwatched], _MAX_UNWATCHED_NAMES))
        yield StyledLine(
            f"{format_count(len(unwatched), 'unwatched stack')} {scope}: {names}. {limit}", "warn"
        )
    elif options.verbose:
        yield StyledLine(f"No unwatched stack was found {scope}, apart from bootstrap stacks. {limit}", "dim")


def _iter_omissions(report: FleetReport) -> Iterator[str]:
    if report.filter_note:
        yield report.filter_note
    if count := report.totals.not_scanned:
        yield f"Not scanned: {format_count(count, 'stack')}. The scan failed, is overdue or never ran."
    if count := len(report.list_suppressed()):
        yield f"Accepted or ignored: {format_count(count, 'finding')} (--all)."
    if count := len(report.destroyed):
        yield f"Destroyed: {format_count(count, 'stack')}. Retained resources are not scanned (--verbose)."
    if count := sum(row.gap_count for row in report.stacks):
        yield f"Not compared: {format_gap_count(count)} (--verbose)."
    for kind, noun in (("account", "account"), ("bucket", "state bucket")):
        if count := sum(item.kind == kind for item in report.unwatched):
            yield f"Not watched: {format_count(count, noun)} (--verbose)."
