"""Sends a fleet's alerts at the end of a run.

Only the finding histories that may have something to send are loaded. Each stack's status row shows that.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta

from coordinate_fleet.sender import FleetSender
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.store import StoredRecord
from driftwarden.fleet.alert_state import AlertState, parse_stack_paths
from driftwarden.fleet.inventory import StackInventory
from driftwarden.fleet.report import StackRow
from driftwarden.notifications.causes import Update, format_topic, is_metadata
from driftwarden.notifications.claims import claim_record
from driftwarden.notifications.reminders import find_due_reminders
from driftwarden.notifications.situation import WEEK, Situation
from driftwarden.notifications.updates import list_updates
from driftwarden.reports.storage.keys import build_stack_path


def send_run_alerts(
    sender: FleetSender,
    state: StoredRecord[AlertState],
    inventory: StackInventory,
    rows: Sequence[StackRow],
    previous: Collection[StackId],
) -> None:
    """Send all that is due in a fleet, including reminders and the alert about first scans.

    Args:
        sender: Collects the errors.
        state: The fleet's state, with the accounts and problems of this run.
        inventory: The fleet's stacks.
        rows: Their current status, which shows whose histories to load.
        previous: The stacks of the previous run. One that has left may have an update that was not sent.
    """
    now = sender.situation.now
    sender.send_rule_changes()
    claimed = claim_record(state, now, takes_over=True) or state
    owners = {row.stack_id: sender.stacks.find_owner(row.stack_id, row.owner) for row in rows}

    departed = {*previous, *(member.stack_id for member in inventory.destroyed)} - owners.keys()
    due = [
        *(row.stack_id for row in rows if row.alert_due),
        *sorted(departed),
        *sorted(parse_stack_paths((*state.record.unsent_stacks, *state.record.waiting_stacks))),
        *_list_incident_stacks(claimed.record, rows),
    ]
    updates = list_updates(claimed.record, now, routes=sender.routes)
    updates += sender.stacks.load_updates(due)
    reminded = _find_reminded_owners(sender.situation, claimed.record, rows, owners, updates)
    updates += sender.stacks.load_updates(
        row.stack_id for row in rows if row.levels and owners[row.stack_id] in reminded
    )
    if not claimed.is_saved:
        # Without the stored state, every run would repeat the reminders.
        updates = [update for update in updates if update.change != "unchanged"]

    destroyed = {row.stack_id for row in rows if row.destroyed_at}
    situation = replace(
        sender.situation,
        run_started=inventory.listed_at,
        initial_stacks=parse_stack_paths(state.record.initial_stacks) & owners.keys(),
        watched_stacks=owners.keys() - destroyed,
        short_lived=_find_short_lived(inventory, destroyed, now),
        open_metadata=_collect_open_metadata(rows, owners),
    )
    unscanned = {row.stack_id for row in rows if row.resources is None}

    def update_initial_stacks(after: AlertState, failed: Collection[StackId]) -> AlertState:
        """Keep a stack for the next inventory alert only if its first findings have not been sent."""
        pending = (stack for stack in situation.initial_stacks if stack in unscanned or stack in failed)
        return after.model_copy(update={"initial_stacks": sorted(map(build_stack_path, pending))})

    sender.send(claimed, updates, situation, update_initial_stacks)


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

    items = [
        (update.owner, update.reminder_period, update.alert_record.at)
        for update in updates
        if update.reminder_period
    ]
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
