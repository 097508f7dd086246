"""The two occasions on which a fleet delivers its alerts: the end of a run, and a request from a scan.

A run loads only the histories that may have something to send, which each stack's status row shows.

`StackInventory` is the list of the fleet's stacks. An inventory alert is the one message with the first
findings of the `initial_stacks`.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from pydantic import ValidationError

from coordinate_fleet.event import FleetEnvironment
from coordinate_fleet.sender import FleetSender
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.formatting.timestamps import format_timestamp, has_elapsed, parse_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.store import StoredRecord
from driftwarden.fleet.alert_queue import AlertRequest, queue_alerts
from driftwarden.fleet.alert_state import AlertState, locate_alert_state, parse_stack_paths
from driftwarden.fleet.inventory import StackInventory
from driftwarden.fleet.report import StackRow
from driftwarden.notifications.causes import Hold, Update, compute_id, format_topic, is_metadata
from driftwarden.notifications.claims import claim_record
from driftwarden.notifications.holds import CAUSE_INTERVAL
from driftwarden.notifications.reminders import find_due_reminders
from driftwarden.notifications.situation import WEEK, Situation
from driftwarden.notifications.updates import list_updates
from driftwarden.reports.storage.keys import build_stack_path
from runtime.function import log_error, logger
from runtime.inventory_cache import load_cached_inventory

_RETRY_DELAY: Final = timedelta(minutes=1)
"""How long a request waits while another delivery is running."""


def send_run_alerts(
    sender: FleetSender,
    state: StoredRecord[AlertState],
    inventory: StackInventory,
    rows: Sequence[StackRow],
    previous: Collection[StackId],
) -> None:
    """Send all that is due in a fleet, including inventories and reminders.

    Args:
        sender: Collects the errors.
        state: The fleet's state, with the accounts and problems of this run.
        inventory: The fleet's stacks.
        rows: Their current status, which shows whose histories to load.
        previous: The stacks of the previous run. One that has left may have an update that was not sent.
    """
    now = sender.situation.now
    record = state.record
    sender.send_rule_changes()
    state = claim_record(state, now, takes_over=True) or state
    owners = {row.stack_id: sender.find_owner(row.stack_id, row.owner) for row in rows}

    known = {*previous, *(member.stack_id for member in inventory.destroyed)}
    departed = known - owners.keys()
    due = [row.stack_id for row in rows if row.alert_due]
    due += sorted(departed)
    due += sorted(parse_stack_paths((*record.unsent_stacks, *record.waiting_stacks)))
    due += _list_incident_stacks(state.record, rows)

    updates = list_updates(state.record, now, routes=sender.routes)
    updates += sender.load_updates(due)
    reminded = _find_reminded_owners(sender.situation, state.record, rows, owners, updates)
    updates += sender.load_updates(
        row.stack_id for row in rows if row.levels and owners[row.stack_id] in reminded
    )
    if not state.is_saved:
        # Without the stored state, every run would repeat the reminders.
        updates = [update for update in updates if update.change != "open"]

    destroyed = {row.stack_id for row in rows if row.destroyed_at}
    situation = replace(
        sender.situation,
        run_started=inventory.listed_at,
        initial_stacks=parse_stack_paths(record.initial_stacks) & owners.keys(),
        watched_stacks=owners.keys() - destroyed,
        short_lived=_find_short_lived(inventory, destroyed, now),
        open_metadata=_collect_open_metadata(rows, owners),
    )
    unscanned = {row.stack_id for row in rows if row.resources is None}

    def update_initial_stacks(after: AlertState, failed: Collection[StackId]) -> AlertState:
        """Keep a stack for the next inventory only if its first findings have not been sent."""
        pending = (stack for stack in situation.initial_stacks if stack in unscanned or stack in failed)
        return after.model_copy(update={"initial_stacks": sorted(map(build_stack_path, pending))})

    sender.send(state, updates, situation, update_initial_stacks)


def _find_reminded_owners(
    situation: Situation,
    state: AlertState,
    rows: Sequence[StackRow],
    owners: Mapping[StackId, str],
    updates: Sequence[Update],
) -> set[str]:
    """Return the owners who may get a reminder now, so that all their open findings must be loaded."""
    # The interval zero is `every-scan`, which reminds of more than the rows show.
    if timedelta() in situation.reminders.values():
        return set(owners.values())

    items = [(update.owner, update.period, update.status.at) for update in updates if update.period]
    for row in rows:
        for period, alerted_at in row.alerted_at.items():
            items.append((owners[row.stack_id], period, alerted_at))
    return {owner for _, owner in find_due_reminders(items, state.sent, situation)}


def _find_short_lived(inventory: StackInventory, destroyed: Collection[StackId], now: str) -> set[StackId]:
    """Return the deleted stacks that appeared less than a week ago."""
    deleted = [member for member in inventory.members if member.stack_id in destroyed]
    short_lived = set()
    for member in (*deleted, *inventory.destroyed):
        if member.appeared_at and not has_elapsed(member.appeared_at, now, WEEK):
            short_lived.add(member.stack_id)
    return short_lived


def _collect_open_metadata(rows: Sequence[StackRow], owners: Mapping[StackId, str]) -> set[tuple[str, str]]:
    """Return the owner and `Cause.topic` of each open finding about a tag or a description."""
    found = set()
    for row in rows:
        if row.destroyed_at:
            continue
        for finding in row.findings:
            if is_metadata(finding.rule, finding.severity):
                found.add((owners[row.stack_id], format_topic(finding.type, finding.path)))
    return found


def _list_incident_stacks(state: AlertState, rows: Sequence[StackRow]) -> list[StackId]:
    """List the stacks that are in an open incident, or should be."""
    incidents = state.sent.incidents.values()
    stacks = parse_stack_paths(member.stack for incident in incidents for member in incident.members)
    stacks.update(row.stack_id for row in rows if SeverityLevel.CRITICAL in row.levels)
    return sorted(stacks)


def send_requested_alerts(batch: Mapping[str, Any], environment: FleetEnvironment) -> dict[str, Any]:
    """Serve an SQS batch of `AlertRequest` messages, with one delivery for each fleet.

    Raises:
        PublishError: An alert was not sent or recorded. SQS redelivers the batch.
    """
    requests = []
    for record in batch["Records"]:
        try:
            requests.append(AlertRequest.model_validate_json(record["body"]))
        except ValidationError:
            logger.warning("Dropped an invalid SQS message", extra={"messageId": record.get("messageId")})

    senders = []
    for fleet, own in group_by(requests, lambda request: request.fleet).items():
        if fleet not in environment.settings:
            continue
        merged = AlertRequest(
            fleet=fleet,
            stacks=sorted({path for request in own for path in request.stacks}),
            has_rule_changes=any(request.has_rule_changes for request in own),
        )
        senders.append(_send_requested(merged, environment))

    for sender in senders:
        sender.raise_errors()
    return {"requests": len(requests)}


def _send_requested(request: AlertRequest, environment: FleetEnvironment) -> FleetSender:
    now = format_timestamp(datetime.now(UTC))
    bucket = environment.bucket
    settings = environment.settings[request.fleet]
    inventory = load_cached_inventory(bucket, request.fleet)
    sender = FleetSender(environment, settings, inventory, now)
    queue = settings.alerts_queue or ""
    if request.has_rule_changes:
        sender.send_rule_changes()
    state, error = locate_alert_state(bucket, request.fleet).store_facts(lambda unchanged: unchanged)
    if error:
        sender.errors.append(log_error(error))
    claimed = claim_record(state, now)
    if claimed is None:
        queue_alerts(get_default_clients(), queue, request, _RETRY_DELAY)
        return sender
    stacks = parse_stack_paths((*request.stacks, *claimed.record.waiting_stacks))
    updates = sender.load_updates(sorted(stacks.intersection(m.stack_id for m in inventory.members)))
    outcome = sender.send(claimed, updates, replace(sender.situation, is_run=False))

    # Request another delivery for the time when the first held cause may be sent again.
    if causes := {update.cause for update in outcome.held if update.hold is Hold.SAME_CAUSE}:
        sent_at = min(claimed.record.sent.recent_causes[compute_id(*cause)] for cause in causes)
        delay = parse_timestamp(sent_at) + CAUSE_INTERVAL - parse_timestamp(now)
        queue_alerts(get_default_clients(), queue, AlertRequest(fleet=request.fleet), delay)
    return sender
