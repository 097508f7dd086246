"""The summary step of a fleet run."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final

from driftwarden.clients import Clients, own_clients, session_name
from driftwarden.errors import ConfigurationError
from driftwarden.fleet.gather import unwatched_accounts, unwatched_buckets
from driftwarden.fleet.page import fleet_page
from driftwarden.fleet.report import StackRow, Unread, Unwatched, fleet_report, row_of, row_without_scan
from driftwarden.fleet.roster import Member
from driftwarden.life.store import load
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.keys import fleet_key
from driftwarden.reports_bucket.latest import last_report
from driftwarden.wording.moments import parsed_time
from oversee_fleet.digest import tell_owners
from oversee_fleet.discover import places_by_role, roster_of
from oversee_fleet.event import FleetEnvironment, FleetEvent
from oversee_fleet.metrics import emit_fleet_metrics

_READS_AT_ONCE: Final = 16


def sum_up(event: FleetEvent, environment: FleetEnvironment) -> dict[str, Any]:
    """Publish the fleet's JSON report, HTML page, metrics and digests.

    Stored scan results are the input, so a redriven run needs no special handling.

    Returns:
        The report's `totals` and its S3 key (`report`).
    """
    bucket = ReportBucket(own_clients(), environment.reports_bucket, owner=environment.reports_bucket_owner)
    name = str(event.fleet["name"])
    roster, now = roster_of(bucket, name), datetime.now(UTC)
    with ThreadPoolExecutor(_READS_AT_ONCE) as pool:
        rows = list(pool.map(partial(_row, bucket, parsed_time(event.started), now), roster.members))
    beside = list(_beside(event, environment))
    report = fleet_report(
        rows,
        now=now,
        unread=[
            *(Unread(place=gap.place, reason=gap.reason) for gap in roster.gaps),
            *(one for one in beside if isinstance(one, Unread)),
        ],
        unwatched=[one for one in beside if isinstance(one, Unwatched)],
    )
    key = fleet_key(name, "latest.json")
    bucket.put(key, report.json_bytes())
    bucket.put(fleet_key(name, "latest.html"), fleet_page(report), "text/html; charset=utf-8")
    emit_fleet_metrics(name, report, now)
    if event.digest:
        tell_owners(event, environment, bucket, report, now)
    return {"totals": report.totals.model_dump(by_alias=True, mode="json"), "report": key}


def _beside(event: FleetEvent, environment: FleetEnvironment) -> Iterator[Unread | Unwatched]:
    """Yield unconfigured state buckets and accounts. Failing roles were already reported by discovery."""
    roles = {str(place.role_arn) for place in places_by_role(event, environment)}
    for role in sorted(roles | {environment.own_reader_arn}):
        clients = Clients(role_arn=role, session_name=session_name("discover", str(event.fleet["name"])))
        try:
            _ = clients.account_id
        except ConfigurationError:
            continue
        if role in roles:
            yield from unwatched_buckets(clients, event.watched_buckets)
        if role == environment.own_reader_arn:
            yield from unwatched_accounts(clients, event.watched_accounts)


def _row(bucket: ReportBucket, started: datetime, now: datetime, member: Member) -> StackRow:
    """Load a stack's row, and flag it if its latest report predates this run."""
    stack = member.stack_id
    last = last_report(bucket, stack)
    if last is None:
        return row_without_scan(stack, "The stack has no scan report yet.", owner=member.owner)
    row = row_of(load(bucket, stack).history, last, now=now, owner=member.owner)
    if row.problem or parsed_time(last.started_at) >= started:
        return row
    problem = f"The last run did not scan this stack; the result is from {last.finished_at}."
    return row.model_copy(update={"problem": problem})
