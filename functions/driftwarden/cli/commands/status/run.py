"""The `status` command: what is drifted now, and what is not known, across all stacks."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from driftwarden.cli.output.listing import Entry, describe_location, format_entries
from driftwarden.cli.session import FAILED, CommandSession
from driftwarden.core.construct_paths import is_construct_path
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.timestamps import format_age
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.event import FindingEvent
from driftwarden.fleet.download import download_pages
from driftwarden.fleet.filters import StackFilter
from driftwarden.fleet.page import render_fleet_page
from driftwarden.fleet.report import FindingRow, FleetReport, StackRow, UnreadableSource, build_fleet_report
from driftwarden.fleet.sources import StateSource
from driftwarden.fleet.status import EstateStatus, check_account, find_unused_rules, load_status
from driftwarden.gate.event_log import list_open_requests
from driftwarden.reports.formats.csv import render_table
from driftwarden.reports.storage.s3 import ReportBucket

_CSV_COLUMNS: Final = (
    "severity",
    "id",
    "age",
    "status",
    "account",
    "region",
    "stack",
    "finding",
    "author",
    "detail",
    "source",
    "owner",
    "logicalId",
    "type",
    "rule",
    "firstSeen",
    "scannedAt",
    "summary",
    "reason",
    "expected",
    "live",
)


def print_status(session: CommandSession) -> int:
    """Print the status in one of the formats `text`, `json`, `csv` and `html`.

    Returns:
        Exit code 0 even if stacks have drifted, or 1 without a deployment. All stacks are then unwatched.
    """
    options, output_format = session.options, session.options["output_format"]
    now, clients, out = datetime.now(UTC), session.clients, session.out
    reports, status = _load(session, now)
    for warning in find_unused_rules(reports, status) if reports else ():
        out.warn(warning)
    state = StateSource(
        state_bucket=options["state_bucket"],
        state_prefix=options["state_prefix"],
        include=(),
        is_required=False,
    )
    check_account(status, clients, state, {clients.region, *options["regions"]}, options["deployment"])
    requests = {event.finding_id: event for event in (list_open_requests(reports, now) if reports else ())}
    report = _build_report(session, reports, status, requests, now)
    rows = list(
        _iter_cells(report, suppressed=options["show_suppressed"], verbose=options["verbose"] or not reports)
    )
    file = Path(options["output"]) if options["output"] else None
    if output_format == "text":
        entries = [_build_entry(row) for row in rows]
        out.print_lines([*format_entries(entries, out.width), *_summarize(report)], file)
    elif output_format == "csv":
        out.write_document([render_table(_CSV_COLUMNS, rows)], file)
        for line in _summarize(report):
            out.print_note(line.text)
    elif output_format == "json":
        out.write_document([report.to_json_bytes()], file)
    elif reports and file and (file.is_dir() or options["output"].endswith(("/", os.sep))):
        out.print_line(f"Open {download_pages(report, reports, file).resolve().as_uri()}")
    else:
        out.write_document([render_fleet_page(report, reports.get_url if reports else str)], file)
    return 0 if reports else FAILED


def _load(session: CommandSession, now: datetime) -> tuple[ReportBucket | None, EstateStatus]:
    if name := session.options["reports_bucket"]:
        reports = ReportBucket(session.clients, name)
        return reports, load_status(reports, None, now)
    _ = session.clients.account_id  # A wrong profile or role must raise here, and not be reported twice.
    try:
        deployment = session.deployment.find()
    except ConfigurationError as error:
        advice = (
            "You can also pass --reports-bucket. To scan without a deployment, run `driftwarden drift --all`."
        )
        session.out.print_error(f"{error} {advice}")
        return None, EstateStatus(
            unreadable=[UnreadableSource(source="the deployment", reason="not available")]
        )
    return deployment.reports, load_status(deployment.reports, deployment, now)


def _build_report(
    session: CommandSession,
    reports: ReportBucket | None,
    status: EstateStatus,
    requests: Mapping[str, FindingEvent],
    now: datetime,
) -> FleetReport:
    """Apply the filters. A severity never hides a stack whose state is unknown."""
    options = session.options
    unwatched = {
        StackId(i.account, i.region, i.name, i.source): i for i in status.unwatched if i.kind == "stack"
    }
    selection = StackFilter(options["names"], options, {*unwatched, *(row.stack_id for row in status.rows)})
    stacks = selection.stacks
    if reports:
        found = (f for row in status.rows if row.stack_id in stacks for f in (*row.findings, *row.suppressed))
        selection.check_names(reports, {finding.id: finding.construct_path for finding in found})
    minimum = SeverityLevel(options["severity"] or SeverityLevel.LOW)

    def select(row: StackRow, findings: list[FindingRow]) -> list[FindingRow]:
        return [
            replace(finding, request=f"revert requested, plan {request.plan_id[:12]}")
            # A request does not cover the same edit made again.
            if (request := requests.get(finding.id)) and finding.first_seen <= request.occurred_at
            else finding
            for finding in findings
            if not finding.type
            or (
                finding.severity.is_at_least(minimum)
                and selection.matches(row.stack_id, finding.id, finding.construct_path)
            )
        ]

    rows = [
        row.model_copy(
            update={"findings": select(row, row.findings), "suppressed": select(row, row.suppressed)}
        )
        for row in status.rows
        if row.stack_id in stacks and fnmatchcase(row.owner, options["owner"])
        if row.findings or not row.is_excluded
    ]
    if status.rows and not rows and options["owner"] != "*":
        session.out.warn(f"no selected stack has the owner {options['owner']}.")
    if any(map(is_construct_path, options["names"])) and not any(r.findings or r.suppressed for r in rows):
        session.out.warn("no finding has this construct path. If it is mistyped, name the stack instead.")
    redact = session.redactor.sanitize_text
    notes = {name: getattr(status, name) for name in ("unwatched_scope", "exclusions", "warnings")}
    return build_fleet_report(
        rows,
        now=now,
        unreadable=[item.model_copy(update={"reason": redact(item.reason)}) for item in status.unreadable],
        unwatched=[
            *(item for stack, item in unwatched.items() if stack in stacks),
            *(item for item in status.unwatched if item.kind != "stack"),
        ],
    ).model_copy(update=notes)


def _iter_cells(report: FleetReport, *, suppressed: bool, verbose: bool) -> Iterator[dict[str, str]]:
    """Yield a table row per finding, then one for each stack, source or value whose drift is unknown."""
    for row, finding in (
        *report.list_findings(),
        *(report.list_findings(suppressed=True) if suppressed else ()),
    ):
        tool = find_managing_tool(row.stack_id.ref)
        note = f"excluded, not checked since {row.updated_at}" if row.is_excluded else finding.request
        yield _build_stack_cells(row) | {
            "severity": finding.severity,
            "id": finding.id,
            "age": format_age(finding.first_seen, report.generated_at),
            "status": finding.status,
            "finding": finding.location,
            "summary": finding.summary,
            "reason": finding.reason,
            **finding.excerpts,
            "author": finding.author,
            "detail": note or finding.suppression or (f"managed by {tool.name}" if tool else ""),
            "logicalId": finding.logical_id,
            "type": finding.type,
            "rule": finding.rule,
            "firstSeen": finding.first_seen,
        }
    for row in report.stacks:
        if row.problem:
            yield _build_stack_cells(row) | {
                "severity": "high",
                "status": "not scanned",
                "detail": row.problem,
            }
        for gap in row.list_gaps() if verbose else ():
            yield _build_stack_cells(row) | {"status": "not compared", "detail": gap}
        if verbose and not (row.level or row.suppressed or row.gaps):
            yield _build_stack_cells(row) | {"status": "clean"}
    for row in report.destroyed if verbose else ():
        yield _build_stack_cells(row) | {"status": "destroyed", "detail": row.destroyed_at}
    yield from ({"status": "not readable", "detail": f"{i.source}: {i.reason}"} for i in report.unreadable)
    for item in report.unwatched if verbose else ():
        name = (
            {"stack": item.name, "source": item.source}
            if item.kind == "stack"
            else {"detail": f"{item.kind} {item.name}"}
        )
        yield {"status": "not watched", "account": item.account, "region": item.region, **name}


def _build_stack_cells(row: StackRow) -> dict[str, str]:
    location = {"account": row.account, "region": row.region, "stack": row.stack, "source": row.source}
    return location | {"owner": row.owner, "scannedAt": row.scanned_at}


def _build_entry(row: Mapping[str, str]) -> Entry:
    """Lay out a row of `_iter_cells` for the terminal."""
    if "id" in row:
        return _build_finding_entry(row)
    location = describe_location(account=row.get("account", ""), region=row.get("region", ""))
    subject = ": ".join(filter(None, (row.get("stack"), row.get("detail"))))
    return Entry(
        label=row["status"], severity=row.get("severity"), lines=[[subject, *location]], scope=location
    )


def _build_finding_entry(row: Mapping[str, str]) -> Entry:
    location = describe_location(stack=row["stack"], account=row["account"], region=row["region"])
    headline = [row["summary"]]
    if row["status"] != "open":
        headline.append(f"({row['status']})")
    facts = [row["id"], f"seen for {row['age']}"]
    if row["author"]:
        facts.append(f"by {row['author']}")
    return Entry(
        label=row["severity"],
        severity=row["severity"],
        lines=[headline, [row["finding"], *location], facts, [row["detail"]]],
        scope=location,
    )


def _summarize(report: FleetReport) -> Iterator[StyledLine]:
    totals, drifted = report.totals, sum(bool(row.findings) for row in report.stacks)
    if totals.stacks:
        yield StyledLine(
            f"{len(report.list_findings()):,} open finding(s) in {drifted:,} of {totals.stacks:,} stack(s).",
            "title",
        )
    elif not report.destroyed:
        yield StyledLine("No scan result was found, so nothing is known about drift.", "warn")
    stacks = sum(item.kind == "stack" for item in report.unwatched)
    notes = {
        "stack(s) were not scanned: the scan failed, is overdue or never ran.": totals.not_scanned,
        "suppressed finding(s) are accepted or ignored (--all).": len(report.list_findings(suppressed=True)),
        "stack(s) were destroyed; retained resources are not scanned (--verbose).": len(report.destroyed),
        "resource(s) or value(s) were not compared (--verbose).": sum(row.gap_count for row in report.stacks),
        "account(s) or state bucket(s) are not watched (--verbose).": len(report.unwatched) - stacks,
    }
    yield from (StyledLine(f"{count:,} {text}", "warn") for text, count in notes.items() if count)
    yield from (StyledLine(text, "warn") for text in report.warnings)
    yield from (StyledLine(f"Excluded: {item.scope} ({item.reason})", "warn") for item in report.exclusions)
    yield StyledLine(
        f"{stacks:,} unwatched stack(s) in {report.unwatched_scope}. Other places were not checked.",
        "warn" if stacks else "dim",
    )
