"""Decides when an owner is reminded of findings and problems that are still open.

Each has a period (its severity, or weekly), which selects its reminder interval. A reminder also covers all
shorter intervals: a weekly one includes what is reminded of daily. An interval of zero means `every-scan`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from typing import TypeAlias

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.grouping import group_by
from driftwarden.findings.sent import SentRecord
from driftwarden.notifications.causes import WEEKLY, Route, Update
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.situation import DAY, WEEK, Situation

OpenItem: TypeAlias = tuple[str, str, str]
"""The owner, the `Update.reminder_period` and the time of the last alert of something that is still open."""


def find_due_reminders(
    items: Iterable[OpenItem], sent: SentRecord, situation: Situation
) -> dict[tuple[Route, str], timedelta]:
    """Return the longest due reminder interval by route and owner. By default, each gets one a day."""
    counts = ((owner, WEEKLY, counted.since) for owner, counted in sent.counts.items())
    reminders = {Route.TOPIC: sent.reminders}
    if Route.CHAT in situation.routes:
        reminders[Route.CHAT] = sent.reminders | sent.chat_reminders
    due: dict[tuple[Route, str], timedelta] = {}
    for owner, period, alerted_at in {*items, *counts}:
        interval = situation.get_interval(period)
        # Between runs, only a listed stack with `every-scan` is reminded.
        is_allowed = situation.is_run or not (interval or situation.fleet)
        is_old = has_elapsed(alerted_at, situation.now, interval)
        for route, times in reminders.items():
            if is_allowed and is_old and not _was_reminded(times.get(owner, {}), interval, situation):
                due[route, owner] = max(interval, due.get((route, owner), interval))
    return due


def _was_reminded(times: Mapping[str, str], interval: timedelta, situation: Situation) -> bool:
    """Return whether an owner had a reminder of this interval within it, or any reminder within a day.

    `times` has the time of the owner's last reminder of each interval, by that interval in seconds.
    """
    # Runs do not start at exact times.
    tolerance = min(timedelta(minutes=situation.interval_minutes), DAY) / 2
    for seconds, at in times.items():
        wait = interval
        if int(seconds) < interval.total_seconds():
            wait = min(interval, DAY)
        if not has_elapsed(at, situation.now, wait - tolerance):
            return True
    return False


def build_reminders(updates: Sequence[Update], sent: SentRecord, situation: Situation) -> Iterator[Message]:
    """Yield a reminder of the unchanged `updates` for each route and owner that is due for one."""

    def get_period(update: Update) -> str:
        is_every_scan = situation.alerts_every_scan(update) and update.alert_record.grouping != "inventory"
        if is_every_scan:
            return update.cause.level.value
        return update.reminder_period

    by_owner = group_by(updates, lambda update: update.owner)
    items = {(update.owner, get_period(update), update.alert_record.at) for update in updates}
    for (route, owner), interval in sorted(find_due_reminders(items, sent, situation).items()):
        covered = [u for u in by_owner.get(owner, ()) if situation.get_interval(get_period(u)) <= interval]
        counts = None
        if interval >= WEEK:
            counts = sent.counts.get(owner)
        yield Message(route, owner, "reminder", covered, interval, counts)
