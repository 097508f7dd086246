"""The `index` command: status of all stacks, unreadable state sources and coverage gaps."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

from driftwarden.cli.commands.accounts import (
    FleetContext,
    SourceListing,
    list_sources,
    select_fleet_stacks,
)
from driftwarden.cli.commands.session import CommandSession
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import SourceKind, StackRef
from driftwarden.fleet.collect import collect_stack_rows, find_unwatched_accounts, find_unwatched_buckets
from driftwarden.fleet.download import download_pages
from driftwarden.fleet.listing import StackListing, list_source_stacks
from driftwarden.fleet.page import render_fleet_page
from driftwarden.fleet.report import UnreadableSource, UnwatchedItem, build_fleet_report
from driftwarden.fleet.sources import StateSource
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.s3 import ReportBucket


class _StateCheck:
    """Detects stacks that were destroyed after their last scan, with one listing per state location."""

    def __init__(self, session: CommandSession, listings: Sequence[SourceListing]) -> None:
        self._session = session
        self._clients = {
            item.session.clients.account_id: item.session.clients for item in listings if not item.error
        }
        self._stacks: dict[tuple[str, StateSource], set[StackRef] | None] = {}
        self._lock = threading.Lock()

    def is_destroyed(self, report: ScanReport) -> bool:
        """Return True only if the stack's state location can be listed and lacks the stack."""
        if (source := _get_state_source(report)) is None:
            return False
        location = (report.account, source)
        with self._lock:
            if location not in self._stacks:
                self._stacks[location] = self._list_stacks(*location)
        stacks = self._stacks[location]
        # Unreadable legacy state is listed without a region.
        return stacks is not None and stacks.isdisjoint(
            StackRef(report.stack, region, source.kind) for region in (report.region, "")
        )

    def _list_stacks(self, account: str, source: StateSource) -> set[StackRef] | None:
        clients = self._clients.get(account, self._session.clients)
        try:
            if clients.account_id != account:
                return None
            listing = list_source_stacks(source, clients)
        except DriftwardenError as error:
            listing = StackListing((), {"": str(error)})
        for problem in listing.errors:
            self._session.out.warn(f"stacks destroyed since their last scan may still be listed. {problem}")
        return None if listing.errors else set(listing.refs)


def _get_state_source(report: ScanReport) -> StateSource | None:
    """Return where the scanned stack is listed, or None if the report does not show it."""
    if report.state is None:
        return None
    if report.stack_id.source == SourceKind.CLOUDFORMATION:
        return StateSource(kind=SourceKind.CLOUDFORMATION, state_prefix="", include=(("*", report.region),))
    prefix, found, _ = report.state.key.rpartition(f"/{report.stack}/")
    return StateSource(state_bucket=report.state.bucket, state_prefix=prefix, include=()) if found else None


def write_fleet_report(
    session: CommandSession,
    reports: ReportBucket,
    *,
    fleet: FleetContext | None,
    as_html: bool,
    file: Path | None,
    directory: Path | None,
) -> int:
    """Write the fleet report as HTML or JSON, or with all stack reports into `directory`.

    Args:
        session: The command's clients, state store and output.
        reports: Storage of the scan reports and finding histories.
        fleet: State sources to check for unwatched stacks; None skips the check.
        as_html: Write HTML instead of JSON.
        file: Output file; None for standard output.
        directory: Output directory. It overrides `as_html` and `file`.

    Returns:
        Exit code 0, even if stacks have drifted.
    """
    now = datetime.now(UTC)
    listings = list_sources(fleet) if fleet else []
    owners = {
        entry.get_stack_id(ref): entry.source.get_owner(ref.name)
        for entry in select_fleet_stacks(listings, ())
        for ref in entry.refs
    }
    states = _StateCheck(session, listings)
    rows = list(collect_stack_rows(reports, now, lambda stack: owners.get(stack, ""), states.is_destroyed))
    watched = {row.stack_id for row in rows if not row.destroyed_at}
    coverage_gaps = [
        *_find_unreadable_sources(session, listings),
        *(
            UnwatchedItem(kind="stack", account=stack.account, name=stack.name, region=stack.region)
            for stack in owners
            if stack not in watched
        ),
        *(_find_unwatched(session, listings) if fleet else ()),
    ]
    report = build_fleet_report(
        rows,
        now=now,
        unreadable=[entry for entry in coverage_gaps if isinstance(entry, UnreadableSource)],
        unwatched=[entry for entry in coverage_gaps if isinstance(entry, UnwatchedItem)],
    )
    if directory:
        session.out.print_line(f"Open {download_pages(report, reports, directory).resolve().as_uri()}")
    else:
        document = render_fleet_page(report, reports.get_url) if as_html else report.to_json_bytes()
        session.out.write_document([document], file)
    return 0


def _find_unreadable_sources(
    session: CommandSession, listings: Sequence[SourceListing]
) -> Iterator[UnreadableSource]:
    for listing in listings:
        for error in filter(None, (listing.error, *listing.gaps)):
            yield UnreadableSource(source=str(listing.source), reason=session.redactor.sanitize_text(error))


def _find_unwatched(
    session: CommandSession, listings: Sequence[SourceListing]
) -> Iterator[UnreadableSource | UnwatchedItem]:
    readable = {
        listing.session.clients.account_id: listing.session.clients
        for listing in listings
        if not listing.error
    }
    buckets = {
        listing.session.store.control.bucket.name
        for listing in listings
        if not listing.error and listing.source.kind == SourceKind.CDKD
    }
    for clients in readable.values():
        yield from find_unwatched_buckets(clients, buckets)
    yield from find_unwatched_accounts(session.clients, readable.keys())
