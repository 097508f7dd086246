"""Lays out the rows and the summary of `status` for the terminal."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from driftwarden.cli.output.listing import ListingEntry, describe_location
from driftwarden.core.formatting.lines import Style, StyledLine
from driftwarden.fleet.report import FleetReport


def build_row_entry(row: Mapping[str, str]) -> ListingEntry:
    """Lay out a row of `iter_rows` for the terminal."""
    if "id" in row:
        return _build_finding_entry(row)
    location = describe_location(account=row.get("account", ""), region=row.get("region", ""))
    subject = ": ".join(row[column] for column in ("stack", "detail") if row.get(column))
    return ListingEntry(
        label=row["status"], severity=row.get("severity"), lines=[[subject, *location]], scope=location
    )


def _build_finding_entry(row: Mapping[str, str]) -> ListingEntry:
    location = describe_location(stack=row["stack"], account=row["account"], region=row["region"])
    headline = [row["summary"]]
    if row["status"] != "open":
        headline.append(f"({row['status']})")
    facts = [row["id"], f"seen for {row['age']}"]
    if row["author"]:
        facts.append(f"by {row['author']}")
    return ListingEntry(
        label=row["severity"],
        severity=row["severity"],
        lines=[headline, [row["finding"], *location], facts, [row["detail"]]],
        scope=location,
    )


def format_summary(report: FleetReport) -> Iterator[StyledLine]:
    """Yield the totals, and a line for each kind of thing that was hidden or not checked."""
    totals = report.totals
    counts = [len(row.findings) for row in report.stacks if row.findings and not row.ref.is_placeholder]
    unmanaged = sum(len(row.findings) for row in report.stacks if row.ref.is_placeholder)
    if totals.stacks:
        yield StyledLine(
            f"{sum(counts):,} open finding(s) in {len(counts):,} of {totals.stacks:,} stack(s).",
            "title",
        )
    elif not (report.destroyed or report.stacks):
        yield StyledLine("No scan result was found, so nothing is known about drift.", "warn")

    unwatched = sum(item.kind == "stack" for item in report.unwatched)
    notes = {
        "open finding(s) are about resources that belong to no stack.": unmanaged,
        "stack(s) were not scanned: the scan failed, is overdue or never ran.": totals.not_scanned,
        "suppressed finding(s) are accepted or ignored (--all).": len(report.list_suppressed()),
        "stack(s) were destroyed; retained resources are not scanned (--verbose).": len(report.destroyed),
        "resource(s) or value(s) were not compared (--verbose).": sum(row.gap_count for row in report.stacks),
        "account(s) or state bucket(s) are not watched (--verbose).": len(report.unwatched) - unwatched,
    }
    for text, count in notes.items():
        if count:
            yield StyledLine(f"{count:,} {text}", "warn")
    for warning in report.warnings:
        yield StyledLine(warning, "warn")
    for exclusion in report.exclusions:
        yield StyledLine(f"Excluded: {exclusion.scope} ({exclusion.reason})", "warn")

    style: Style = "warn" if unwatched else "dim"
    yield StyledLine(
        f"{unwatched:,} unwatched stack(s) in {report.unwatched_scope}. Other places were not checked.", style
    )
