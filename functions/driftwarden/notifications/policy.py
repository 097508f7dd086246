"""Decides which messages are due. `decide` is the only place that does, and it does no I/O.

An update with news has one of three outcomes. It is due, and goes into a message. It is held, and a later
delivery decides again. Or it is silent, and is only recorded because another message stands for it. For
example, a known tag that spreads to one more stack is left to the reminder.

Terms:
    Update: A finding, problem or notice, compared with its last alert. An `open` update is unchanged.
    Cause: What the updates of several stacks can share, such as the same property of one resource type.
    Route: Where a message goes: an owner's topic, chat, or the urgent topic, which pages.
    Metadata: A tag or a description.
    Run: One scheduled pass over all stacks. Between runs, change events cause deliveries for single stacks.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Final, TypeAlias

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.core.rules.rule_file import REMINDER_INTERVALS
from driftwarden.findings.sent import IncidentMember, SentRecord
from driftwarden.notifications.causes import Hold, Route, Update, compute_id
from driftwarden.notifications.grouping import Message, group_updates
from driftwarden.notifications.incidents import find_ended_members, name_page, split_repeated_pages
from driftwarden.notifications.updates import WEEKLY

DAY: Final = timedelta(days=1)
WEEK: Final = timedelta(days=7)
CAUSE_INTERVAL: Final = timedelta(minutes=5)
"""Between runs, a fleet sends at most one message per cause in this time."""
NOTICE_WINDOW: Final = timedelta(hours=1)
_NOTICE_MESSAGES: Final = 10
"""Messages about one rule file within `NOTICE_WINDOW`."""
_HOLDS_SKIPPED_BY_EVERY_SCAN: Final = (Hold.DEPLOY, Hold.OTHER_DEPLOY, Hold.SWITCHING)
_LEVELS: Final = {level.value: level for level in SeverityLevel}

OpenItem: TypeAlias = tuple[str, str, str]
"""The owner, the `Update.period` and the time of the last alert of something that is still open."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """What `decide` needs besides the updates. A listed stack is a fleet of one, without a name.

    Attributes:
        now: Current time (ISO 8601).
        is_run: All stacks were considered. False after an event, which concerns only some.
        routes: The routes that exist.
        reminders: The intervals of the rule file. Zero alerts on every scan, also during a deployment.
        interval_minutes: The longest time between two runs.
        initial_stacks: The stacks whose first findings belong in an inventory.
        watched_stacks: All stacks of the fleet, which an inventory counts.
        short_lived: The deleted stacks that appeared after the first run, and lived under a week.
        open_metadata: The owner and topic of each open metadata finding that is not among the updates.
        has_account_record: A role that cannot be assumed is a problem there, and not in each stack.
        is_saved: False if the facts could not be stored.
        loaded: The stacks whose stored facts are all among the updates. None stands for the record of the
            fleet or account. An incident can end only for these.
        run_started: When a fleet's run started, if that is earlier than `now`.
        retries_pages: A page is pending, and the urgent topic now has a confirmed subscriber.
    """

    now: str
    fleet: str = ""
    is_run: bool = True
    routes: Collection[Route] = (Route.TOPIC,)
    reminders: Mapping[SeverityLevel, timedelta] = field(default_factory=dict)
    interval_minutes: int = 60
    initial_stacks: Collection[StackId] = ()
    watched_stacks: Collection[StackId] = ()
    short_lived: Collection[StackId] = ()
    open_metadata: Collection[tuple[str, str]] = ()
    has_account_record: bool = False
    is_saved: bool = True
    loaded: Collection[StackId | None] = ()
    run_started: str = ""
    retries_pages: bool = False

    def get_interval(self, period: str) -> timedelta:
        """Return the time between the reminders of an `Update.period`."""
        level = _LEVELS.get(period)
        if not level:
            return WEEK
        return self.reminders.get(level, REMINDER_INTERVALS[level])

    def alerts_every_scan(self, update: Update) -> bool:
        """Return whether the rule file sets `every-scan` for an update's severity."""
        return not self.get_interval(update.cause.level.value)


@dataclass(frozen=True, slots=True)
class Decision:
    """What to do with each update that is not merely open.

    Attributes:
        messages: To publish, in this order.
        silent: To record without a message. Each `status.grouping` says why.
        held: To leave due, each with its `hold`.
        ended_members: Those that no longer keep their incident open, by its name.
    """

    messages: list[Message]
    silent: list[Update]
    held: list[Update]
    ended_members: dict[str, list[IncidentMember]]


def decide(updates: Iterable[Update], sent: SentRecord, situation: Situation) -> Decision:
    """Return the messages that are due.

    Args:
        updates: From `list_updates`, for the record that has `sent` and for any number of its stacks.
        sent: What was sent for the whole fleet, listed stack, account or rule file.
        situation: The time and the settings.
    """
    urgent: list[Update] = []
    news: list[Update] = []
    still_open: list[Update] = []
    for update in updates:
        if update.route not in situation.routes:
            if update.route is Route.CHAT:  # It was turned off while it was behind.
                news.append(replace(update, is_covered=True))
            continue
        if update.route is Route.URGENT:
            urgent.append(update)
        elif update.change == "open":
            still_open.append(update)
        else:
            news.append(update)
    repeated_pages, urgent_news = split_repeated_pages(
        urgent, sent.incidents, situation.loaded, retries_pages=situation.retries_pages
    )
    news += urgent_news

    rules = _Rules(sent, situation, news, still_open)
    due: list[Update] = []
    silent: list[Update] = []
    held: list[Update] = []
    for update in news:
        if grouping := rules.find_silence(update):
            silent.append(_mark_silent(update, grouping))
        elif hold := rules.find_hold(update):
            held.append(replace(update, hold=hold))
        else:
            due.append(update)
    # A held change also has an `open` update, for reminders. If `every-scan` sends the change anyway, that
    # update is dropped, so that the finding is not listed twice.
    released = {(update.stack, update.id) for update in due if update.hold and update.route is not Route.CHAT}
    still_open = [u for u in still_open if (u.stack, u.id) not in released]
    reminders = list(_build_reminders(still_open, sent, situation))
    messages = [*repeated_pages, *_build_messages(due, reminders, situation)]
    return Decision(messages, silent, held, _find_ended_members(urgent, sent, situation))


def _mark_silent(update: Update, grouping: str) -> Update:
    status = replace(update.status, grouping=grouping)
    if grouping == "account":
        # The account's problem has its own reminders and its own end.
        status = status.as_ended()
    return replace(update, status=status)


def _find_ended_members(
    urgent: Sequence[Update], sent: SentRecord, situation: Situation
) -> dict[str, list[IncidentMember]]:
    if Route.URGENT not in situation.routes:
        return {}
    run_started = ""
    if situation.is_run:
        run_started = situation.run_started or situation.now
    return find_ended_members(sent.incidents, urgent, situation.loaded, run_started)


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
    """Return whether an owner had a reminder of this interval within it, or any reminder within a day."""
    # Runs do not start at exact times.
    tolerance = min(timedelta(minutes=situation.interval_minutes), DAY) / 2
    if interval <= tolerance:
        return False

    for seconds, at in times.items():
        wait = interval
        if int(seconds) < interval.total_seconds():
            wait = min(interval, DAY)
        if not has_elapsed(at, situation.now, wait - tolerance):
            return True
    return False


class _Rules:
    """The reasons not to send an update."""

    def __init__(
        self, sent: SentRecord, situation: Situation, news: Sequence[Update], still_open: Sequence[Update]
    ) -> None:
        self._sent = sent
        self._situation = situation
        self._is_between_runs = bool(situation.fleet) and not situation.is_run
        self._only_counted_stacks = _find_only_counted_stacks(news, situation)

        self._open_metadata = set(situation.open_metadata)
        for update in (*news, *still_open):
            if update.cause.is_metadata and update.cause.kind == "drift":
                self._open_metadata.add((update.owner, update.cause.topic))

        recent = [at for at in sent.notice_times if not has_elapsed(at, situation.now, NOTICE_WINDOW)]
        self._has_too_many_notices = len(recent) >= _NOTICE_MESSAGES

    def find_silence(self, update: Update) -> str:
        """Return what stands in for an update's own message, or "" if it needs one. The first match applies.

        - `cause`: Another alert announces it.
        - `automation`, `deleted`: The weekly reminder counts a tool's edit, or a short-lived stack.
        - `account`: One problem stands for all stacks whose role cannot be assumed.
        - `reminder`: A known metadata change reached another stack, or ended while it is open elsewhere.
        """
        cause = update.cause
        if update.is_covered:
            return "cause"
        if update.automation and not self._situation.alerts_every_scan(update):
            return "automation"
        if update.stack in self._only_counted_stacks:
            return "deleted"
        if self._situation.has_account_record and cause.is_role_failure:
            return "account"
        if not self._is_known_metadata(update) or update.hold or self._situation.alerts_every_scan(update):
            return ""
        is_spread = update.change == "new" and update.stack not in self._situation.initial_stacks
        is_partial_end = cause.kind == "ended" and (update.owner, cause.topic) in self._open_metadata
        if is_spread or is_partial_end:
            return "reminder"
        return ""

    def find_hold(self, update: Update) -> Hold | None:
        """Return why an update must wait."""
        situation = self._situation
        if update.hold and not (
            update.hold in _HOLDS_SKIPPED_BY_EVERY_SCAN and situation.alerts_every_scan(update)
        ):
            return update.hold
        if update.change == "ended" and not situation.is_saved:
            # The stored record still has it as open and sent, so its return would not alert.
            return Hold.UNSAVED
        if update.change == "notice" and update.stack is None and self._has_too_many_notices:
            return Hold.TOO_MANY
        if not self._is_between_runs:
            return None
        is_end_of_metadata = update.cause.kind == "ended" and self._is_known_metadata(update)
        if update.is_initial or is_end_of_metadata or update.cause.kind == "destroyed":
            return Hold.NEXT_RUN
        last_sent = self._sent.recent_causes.get(compute_id(*update.cause))
        is_recent = last_sent and not has_elapsed(last_sent, situation.now, CAUSE_INTERVAL)
        if not is_recent:
            return None
        return Hold.SAME_CAUSE

    def _is_known_metadata(self, update: Update) -> bool:
        key = compute_id(update.owner, update.cause.topic)
        return update.cause.is_metadata and key in self._sent.metadata_causes


def _find_only_counted_stacks(news: Sequence[Update], situation: Situation) -> set[StackId | None]:
    """Return the deleted short-lived stacks without news above low. The weekly reminder counts them."""
    deleted = set()
    noteworthy = set()
    for update in news:
        if update.cause.kind == "destroyed":
            deleted.add(update.stack)
        elif update.cause.level is not SeverityLevel.LOW:
            noteworthy.add(update.stack)
    return deleted.intersection(situation.short_lived) - noteworthy


def _build_reminders(updates: Sequence[Update], sent: SentRecord, situation: Situation) -> Iterator[Message]:
    def get_period(update: Update) -> str:
        is_every_scan = situation.alerts_every_scan(update) and update.status.grouping != "inventory"
        if is_every_scan:
            return update.cause.level.value
        return update.period

    by_owner = group_by(updates, lambda update: update.owner)
    items = {(update.owner, get_period(update), update.status.at) for update in updates}
    for (route, owner), interval in sorted(find_due_reminders(items, sent, situation).items()):
        covered = [u for u in by_owner.get(owner, ()) if situation.get_interval(get_period(u)) <= interval]
        counts = None
        if interval >= WEEK:
            counts = sent.counts.get(owner)
        yield Message(route, owner, "reminder", covered, interval, counts)


def _build_messages(
    due: Sequence[Update], reminders: Sequence[Message], situation: Situation
) -> Iterator[Message]:
    """Yield the messages of each route. Those of all owners share the urgent topic and chat."""
    by_route = group_by(due, lambda update: update.route)
    for page in _group_news(Route.URGENT, "", by_route.get(Route.URGENT, []), situation):
        yield name_page(page, situation.fleet)
    for route in (Route.CHAT, Route.TOPIC):
        news = by_route.get(route, [])
        own_reminders = [reminder for reminder in reminders if reminder.route is route]
        if not situation.fleet and own_reminders and own_reminders[0].updates:
            yield from _join_reminder(route, news, own_reminders[0])
            continue
        by_owner = {"": news}
        if route is Route.TOPIC:
            by_owner = group_by(news, lambda update: update.owner)
        for owner, own in by_owner.items():
            yield from _group_news(route, owner, own, situation)
        yield from own_reminders


def _join_reminder(route: Route, news: Sequence[Update], reminder: Message) -> Iterator[Message]:
    """A listed stack has one alert for what is new and what is still open."""
    # What the topic is reminded of can be news for chat.
    news_ids = {update.id for update in news if route is Route.CHAT}
    still_open = [update for update in reminder.updates if update.id not in news_ids]
    for message in group_updates(route, reminder.owner, (*news, *still_open)):
        has_reminder = any(update.change == "open" for update in message.updates)
        if has_reminder:
            yield replace(message, interval=reminder.interval, counts=reminder.counts)
        else:
            yield message


def _group_news(route: Route, owner: str, updates: list[Update], situation: Situation) -> Iterator[Message]:
    """Yield the messages for news. What a fleet's first scans found shares one message, the inventory."""
    inventory = []
    others = []
    for update in updates:
        is_first_result = update.is_initial or update.change == "notice"
        if update.stack in situation.initial_stacks and is_first_result and update.cause.kind != "destroyed":
            inventory.append(update)
        else:
            others.append(update)

    yield from group_updates(route, owner, others)
    if inventory:
        stacks = situation.watched_stacks
        accounts = {stack.account for stack in stacks}
        yield Message(route, owner, "inventory", inventory, watched=(len(stacks), len(accounts)))
