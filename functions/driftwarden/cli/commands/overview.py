"""The `index` command: status of all stacks, unreadable state sources and coverage gaps."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

from driftwarden.cli.commands.accounts import Fleet, Opened, chosen_stacks, open_places
from driftwarden.cli.commands.session import Session
from driftwarden.fleet.gather import stack_rows, unwatched_accounts, unwatched_buckets
from driftwarden.fleet.page import fleet_page
from driftwarden.fleet.report import Unread, Unwatched, fleet_report
from driftwarden.reports_bucket.bucket import Reports


def index(
    session: Session, reports: Reports, *, fleet: Fleet | None, as_page: bool, file: Path | None
) -> int:
    """Write the fleet report as HTML or JSON. Unwatched stacks are listed only if `fleet` is given."""
    now = datetime.now(UTC)
    found = open_places(fleet) if fleet else []
    owners = {
        one.id_of(ref): one.place.owner_of(ref.name) for one in chosen_stacks(found, ()) for ref in one.refs
    }
    rows = list(stack_rows(reports, now, lambda stack: owners.get(stack, "")))
    watched = {(row.account, row.region, row.stack) for row in rows}
    told = [
        *_unread(session, found),
        *(
            Unwatched(kind="stack", account=stack.account, name=stack.name, region=stack.region)
            for stack in owners
            if (stack.account, stack.region, stack.name) not in watched
        ),
        *(_unwatched(session, found) if fleet else ()),
    ]
    report = fleet_report(
        rows,
        now=now,
        unread=[one for one in told if isinstance(one, Unread)],
        unwatched=[one for one in told if isinstance(one, Unwatched)],
    )
    session.out.document([fleet_page(report) if as_page else report.json_bytes()], file)
    return 0


def _unread(session: Session, found: Sequence[Opened]) -> Iterator[Unread]:
    for one in found:
        if one.problem:
            yield Unread(place=str(one.place), reason=session.redactor.safe_text(one.problem))


def _unwatched(session: Session, found: Sequence[Opened]) -> Iterator[Unread | Unwatched]:
    readable = {one.session.clients.account_id: one.session.clients for one in found if not one.problem}
    buckets = {one.session.store.bucket.name for one in found if not one.problem}
    for clients in readable.values():
        yield from unwatched_buckets(clients, buckets)
    yield from unwatched_accounts(session.clients, readable.keys())
