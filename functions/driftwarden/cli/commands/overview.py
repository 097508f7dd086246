"""The `index` command: status of all stacks, unreadable state sources and coverage gaps."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

from driftwarden.cli.commands.accounts import (
    FleetContext,
    StateBucketListing,
    list_state_buckets,
    select_fleet_stacks,
)
from driftwarden.cli.commands.session import CommandSession
from driftwarden.fleet.collect import collect_stack_rows, find_unwatched_accounts, find_unwatched_buckets
from driftwarden.fleet.page import render_fleet_page
from driftwarden.fleet.report import UnreadableSource, UnwatchedItem, build_fleet_report
from driftwarden.reports.storage.s3 import ReportSource


def write_fleet_report(
    session: CommandSession,
    reports: ReportSource,
    *,
    fleet: FleetContext | None,
    as_html: bool,
    file: Path | None,
) -> int:
    """Write the fleet report as HTML or JSON. Unwatched stacks are listed only if `fleet` is given."""
    now = datetime.now(UTC)
    listings = list_state_buckets(fleet) if fleet else []
    owners = {
        entry.get_stack_id(ref): entry.source.get_owner(ref.name)
        for entry in select_fleet_stacks(listings, ())
        for ref in entry.refs
    }
    rows = list(collect_stack_rows(reports, now, lambda stack: owners.get(stack, "")))
    watched = {(row.account, row.region, row.stack) for row in rows}
    coverage_gaps = [
        *_find_unreadable_sources(session, listings),
        *(
            UnwatchedItem(kind="stack", account=stack.account, name=stack.name, region=stack.region)
            for stack in owners
            if (stack.account, stack.region, stack.name) not in watched
        ),
        *(_find_unwatched(session, listings) if fleet else ()),
    ]
    report = build_fleet_report(
        rows,
        now=now,
        unreadable=[entry for entry in coverage_gaps if isinstance(entry, UnreadableSource)],
        unwatched=[entry for entry in coverage_gaps if isinstance(entry, UnwatchedItem)],
    )
    session.out.write_document([render_fleet_page(report) if as_html else report.to_json_bytes()], file)
    return 0


def _find_unreadable_sources(
    session: CommandSession, listings: Sequence[StateBucketListing]
) -> Iterator[UnreadableSource]:
    for listing in listings:
        if listing.error:
            yield UnreadableSource(
                source=str(listing.source), reason=session.redactor.sanitize_text(listing.error)
            )


def _find_unwatched(
    session: CommandSession, listings: Sequence[StateBucketListing]
) -> Iterator[UnreadableSource | UnwatchedItem]:
    readable = {
        listing.session.clients.account_id: listing.session.clients
        for listing in listings
        if not listing.error
    }
    buckets = {listing.session.store.bucket.name for listing in listings if not listing.error}
    for clients in readable.values():
        yield from find_unwatched_buckets(clients, buckets)
    yield from find_unwatched_accounts(session.clients, readable.keys())
