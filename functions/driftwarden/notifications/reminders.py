"""Decides when an owner is reminded of lost watch, failed scans and gaps. The digest lists open findings.

A reminder also covers all shorter intervals: a weekly one includes what is reminded of daily. With
`every_scan`, the interval is zero, and findings are repeated too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Final, TypeAlias

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.grouping import group_by
from driftwarden.findings.model.sent import SentRecord
from driftwarden.notifications.causes import DAILY, WEEKLY, Route, Update
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.situation import DAY, WEEK, Situation

EVERY_SCAN: Final = "every scan"
_INTERVALS: Final = {EVERY_SCAN: timedelta(), DAILY: DAY, WEEKLY: WEEK}

OpenItem: TypeAlias = tuple[str, str, str]
"""The owner, the `Update.reminder_period` and the time of the last alert of something that is still open."""


def find_due_reminders(
    items: Iterable[OpenItem], sent: SentRecord, situation: Situation
) -> dict[tuple[Route, str], timedelta]:
    """Return the longest due reminder interval by route and owner. By default, each gets one a day."""
    reminders = {Route.TOPIC: sent.reminders}
    if Route.CHAT in situation.routes:
        reminders[Route.CHAT] = sent.reminders | sent.chat_reminders
    due: dict[tuple[Route, str], timedelta] = {}
    for owner, period, alerted_at in set(items):
        interval = _INTERVALS.get(period, WEEK)  # The status rows of 0.6.0 have other periods.
        # Between runs, only a listed stack with `every_scan` is reminded.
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


def get_reminder_period(update: Update, situation: Situation) -> str:
    """Return how often an unchanged update is repeated, or "" if it never is."""
    if situation.alerts_every_scan(update) and update.alert_record.grouping != "inventory":
        return EVERY_SCAN
    return update.reminder_period


def build_reminders(updates: Sequence[Update], sent: SentRecord, situation: Situation) -> Iterator[Message]:
    """Yield a reminder of the unchanged `updates` for each route and owner that is due for one."""
    periods = {update: get_reminder_period(update, situation) for update in updates}
    repeated = [update for update in updates if periods[update]]
    by_owner = group_by(repeated, lambda update: update.owner)
    items = {(update.owner, periods[update], update.alert_record.at) for update in repeated}
    for (route, owner), interval in sorted(find_due_reminders(items, sent, situation).items()):
        covered = [update for update in by_owner[owner] if _INTERVALS[periods[update]] <= interval]
        yield Message(route, owner, "reminder", covered, interval)
