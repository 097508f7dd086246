"""Sends the alerts of a fleet's run. They come from the stored finding histories, and need no scan."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from functools import cache, partial
from typing import Final, NamedTuple

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from coordinate_fleet.sender import MessageSender
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.alert_policy import (
    FLEET_INTERVALS,
    ReminderIntervals,
    ReminderPeriod,
    get_fleet_interval,
    iter_reminders,
)
from driftwarden.findings.model import FindingHistory, FindingState
from driftwarden.fleet.alert_state import AlertState
from driftwarden.fleet.inventory import StackInventory
from driftwarden.fleet.report import FleetReport, StackRow
from driftwarden.notifications.alert.grouped import format_extent
from driftwarden.notifications.causes import Update
from driftwarden.notifications.grouping import Message, group_updates
from driftwarden.notifications.sinks.sns import has_owner_topic
from driftwarden.reports.display import format_levels
from driftwarden.reports.document import Notice
from driftwarden.reports.storage.keys import build_fleet_key, build_stack_path, parse_stack_key

_MAX_WORKERS: Final = 16
_OWNERS_PER_ACCOUNT: Final = 20
_TOPIC_LOOKUPS_PER_ACCOUNT: Final = 200
_INVENTORY_NOTES: Final = (
    "A stack's own custom resources and tools often make such changes. Check before you undo one.",
    "These findings stay open. Until a value changes, it appears only in a weekly reminder.",
)


class _ReminderSchedule(NamedTuple):
    """The arguments of `AlertState.find_due_reminder` for one run, and the intervals of the rule file."""

    now: str
    tolerance: timedelta
    intervals: ReminderIntervals


def send_alerts(
    event: FleetEvent,
    environment: FleetEnvironment,
    inventory: StackInventory,
    rows: Sequence[StackRow],
    previous: FleetReport | None,
    now: datetime,
) -> list[str]:
    """Send the updates, inventories and reminders that are due. One failure does not stop the others.

    Args:
        event: The run.
        environment: The function's settings.
        inventory: The fleet's stacks.
        rows: Their current status.
        previous: The report of the previous run, which a fleet's first run does not have.
        now: Current time in UTC.

    Returns:
        The errors. What was not sent stays due.

    Raises:
        PublishError: The fleet's `alerts.json` could not be read or written.
    """
    bucket, key = environment.open_bucket(), build_fleet_key(event.name, "alerts.json")
    stored = bucket.load(key, AlertState)
    # Without its state, an upgraded fleet must not take its accounts for new ones.
    state = (stored or AlertState()).add_accounts(inventory, starts_inventory=bool(stored or not previous))
    owners = _assign_owners(rows, environment)
    # A stack that left the fleet may have an update that was not sent.
    departed = {
        *(stack.stack_id for stack in inventory.destroyed),
        *(row.stack_id for row in (previous.stacks if previous else ())),
        *filter(None, (parse_stack_key(f"{path}.json", "") for path in state.unsent_stacks)),
    } - owners.keys()
    paths = set(state.initial_stacks)
    initial = [row for row in rows if build_stack_path(row.stack_id) in paths]
    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        sender = MessageSender(event, environment, pool)
        updates = sender.load_updates([*(row.stack_id for row in rows if row.alert_due), *sorted(departed)])
        owners = {update.history.stack_id: update.history.owner for update in updates} | owners
        sender.record_sent([update for update in updates if _is_announced(update)], "cause")
        for message in _build_messages([u for u in updates if not _is_announced(u)], initial, owners):
            sender.send(message)
        schedule = _ReminderSchedule(
            now=format_timestamp(now),
            tolerance=timedelta(minutes=min(event.interval_minutes, 24 * 60) / 2),
            intervals=inventory.reminders,
        )
        state = _send_reminders(sender, state, rows, owners, schedule)
    pending = (row for row in initial if row.resources is None or row.stack_id in sender.unsent)
    update = {
        "initial_stacks": [build_stack_path(row.stack_id) for row in pending],
        "unsent_stacks": sorted(map(build_stack_path, sender.unsent)),
    }
    if (state := state.model_copy(update=update)) != stored:
        bucket.put(key, state.to_json_bytes())
    return sender.problems


def _assign_owners(rows: Sequence[StackRow], environment: FleetEnvironment) -> dict[StackId, str]:
    """Return who gets each stack's alerts. An account cannot multiply messages by inventing owner tags."""
    counts = Counter(account for account, _ in {(row.account, row.owner) for row in rows})
    has_topic = cache(
        partial(
            has_owner_topic, get_default_clients(), environment.alerts_topic_arn, environment.owner_topics
        )
    )

    def is_addressed(row: StackRow) -> bool:
        count = counts[row.account]
        return count <= _OWNERS_PER_ACCOUNT or (count <= _TOPIC_LOOKUPS_PER_ACCOUNT and has_topic(row.owner))

    return {row.stack_id: row.owner if is_addressed(row) else "" for row in rows}


def _is_announced(update: Update) -> bool:
    """Return whether a rule ignores or lowers a value that was alerted together with other stacks.

    The change of the rule has its own alert. Stacks are scanned at different times of the day, so these
    updates would otherwise repeat it in every run.
    """
    item = update.item
    if isinstance(item, Notice):
        grouped = (f for f in update.history.open_findings if f.alerted and f.alerted.grouping)
        return any(f.alerted and item.fingerprint == f"{f.key} {f.alerted.digest}" for f in grouped)
    return item.state is FindingState.IGNORED and bool(item.alerted and item.alerted.grouping)


def _build_messages(
    updates: Sequence[Update], initial: Sequence[StackRow], owners: Mapping[StackId, str]
) -> Iterator[Message]:
    stacks = {row.stack_id for row in initial}
    is_inventory = group_by(
        updates, lambda u: u.history.stack_id in stacks and (u.is_initial or isinstance(u.item, Notice))
    )
    yield from group_updates(is_inventory.get(False, ()), owners)
    for owner, found in group_by(is_inventory.get(True, ()), lambda u: owners[u.history.stack_id]).items():
        watched = [row for row in initial if owners[row.stack_id] == owner]
        introduction = (
            f"Driftwarden now watches {format_extent(len(watched), len({row.account for row in watched}))}. "
            f"Their first scan found {format_levels(update.cause.level for update in found)}.",
            *(_INVENTORY_NOTES if any(update.cause.kind == "drift" for update in found) else ()),
        )
        yield Message(owner, "inventory", found, introduction)


def _send_reminders(
    sender: MessageSender,
    state: AlertState,
    rows: Sequence[StackRow],
    owners: Mapping[StackId, str],
    schedule: _ReminderSchedule,
) -> AlertState:
    now, tolerance, intervals = schedule
    get_interval = partial(get_fleet_interval, reminders=intervals)
    by_owner = group_by((row for row in rows if row.alerted_at), lambda row: owners[row.stack_id])
    for owner, own in by_owner.items():
        earliest = (
            (period, at, get_interval(level, period))
            for row in own
            for period, at in row.alerted_at.items()
            for level in {finding.severity for finding in row.findings}
            if period == "weekly" or level.is_at_least(SeverityLevel.HIGH)
        )
        if not state.find_due_reminder(owner, earliest, now, tolerance):
            continue
        # The rows do not show what this run has just alerted.
        histories = sender.load_histories([row.stack_id for row in own])
        reminded = (entry for history in histories for entry in iter_reminders(history))
        times = ((period, at, get_interval(finding.level, period)) for finding, period, at in reminded)
        if (period := state.find_due_reminder(owner, times, now, tolerance)) and sender.publish(
            _build_reminder(
                owner, period, histories, "Reminder" if intervals else f"{period.capitalize()} reminder"
            )
        ):
            state = state.mark_reminded(
                owner, period, now, max(*FLEET_INTERVALS.values(), *intervals.values())
            )
    return state


def _build_reminder(
    owner: str, period: ReminderPeriod, histories: Collection[FindingHistory], title: str
) -> Message:
    findings = [
        (history, finding)
        for history in histories
        for finding, _, _ in iter_reminders(history)
        if period == "weekly" or not finding.is_in_inventory
    ]
    levels, oldest = format_levels(f.level for _, f in findings), min(f.first_seen for _, f in findings)
    introduction = f"{title}. Still open: {levels}. The oldest is from {oldest[:10]}."
    return Message(owner, "reminder", [Update(history, f, f) for history, f in findings], (introduction,))
