"""Selects the stacks that a run can skip, because change events keep their findings current."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from functools import cache
from typing import Final

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.aws.clients import Clients, build_session_name
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackId
from driftwarden.fleet.inventory import EventDelivery, FleetMember, StackInventory, group_by_region
from driftwarden.reports.history.schedule import is_scan_due
from driftwarden.reports.history.store import load_history
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.attribution.events import get_event_region
from driftwarden.scan.change_events.delivery import find_delivery_problem
from runtime.function import redactor

_MAX_WORKERS: Final = 16


def check_event_delivery(
    event: FleetEvent, environment: FleetEnvironment, members: Sequence[FleetMember], previous: StackInventory
) -> dict[str, EventDelivery]:
    """Check each `{account}/{region}` that has stacks, and the region of the account's IAM events."""
    now, session = format_timestamp(datetime.now(UTC)), build_session_name("discover", event.fleet["name"])
    accounts: dict[str, list[FleetMember]] = {}
    for (account, _), (member, *_) in group_by_region(members).items():
        accounts.setdefault(account, []).append(member)

    def check_account(regions: list[FleetMember]) -> dict[str, EventDelivery]:
        clients = Clients(role_arn=regions[0].role_arn, session_name=session)
        check = cache(lambda region: find_delivery_problem(clients, region, environment.changes_bus_arn))
        results = {}
        for member in regions:
            problem = check(member.region) or check(get_event_region("AWS::IAM::Role", member.region))
            since = "" if problem else previous.get_event_delivery(member.stack_id).since or now
            results[member.stack_id.location] = EventDelivery(
                since=since, problem=redactor.sanitize_text(problem)
            )
        return results

    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        return {key: value for found in pool.map(check_account, accounts.values()) for key, value in found.items()}


def find_due_stacks(
    bucket: ReportBucket, environment: FleetEnvironment, inventory: StackInventory
) -> dict[StackId, bool]:
    """Return whether a full scan is due, for the stacks whose events have arrived since their last one."""
    now = format_timestamp(datetime.now(UTC))

    def check_stack(member: FleetMember) -> bool | None:
        if not (since := inventory.get_event_delivery(member.stack_id).since):
            return None
        history = load_history(bucket, member.stack_id).history
        if history.scanned_at < since:
            return None
        return is_scan_due(history, member.revision, now, environment.reminders)

    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        results = zip(inventory.members, pool.map(check_stack, inventory.members), strict=True)
        return {member.stack_id: is_due for member, is_due in results if is_due is not None}
