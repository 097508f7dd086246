"""Publishes the messages of a fleet's run, and records them in the stacks' finding histories."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from concurrent.futures import Executor
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import lru_cache

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import NoSubscriber, PublishError, summarize_error
from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackId
from driftwarden.findings.alert_policy import (
    AlertableChanges,
    find_unsent_changes,
    mark_sending,
    mark_sent,
)
from driftwarden.findings.model import FindingHistory
from driftwarden.findings.store import VersionedHistory, load_history, update_history
from driftwarden.notifications.alert.grouped import FleetContext, build_grouped_alert
from driftwarden.notifications.alert.message import Alert, AlertContext, build_alert
from driftwarden.notifications.causes import Update, list_updates, select_changes
from driftwarden.notifications.grouping import Message
from driftwarden.notifications.sinks.chat import build_chat_message, build_fleet_message
from driftwarden.notifications.sinks.sns import publish_to_chat, publish_to_owner
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import build_fleet_key, build_report_key
from runtime.function import logger, redactor, report_missing_subscriber


class MessageSender:
    """Sends messages for one run. Methods collect errors instead of raising them.

    Attributes:
        problems: The redacted errors.
        unsent: The stacks whose updates are still due.
    """

    def __init__(self, event: FleetEvent, environment: FleetEnvironment, pool: Executor) -> None:
        self.problems: list[str] = []
        self.unsent: set[StackId] = set()
        self._event = event
        self._environment = environment
        self._pool = pool
        self._bucket = environment.open_bucket()
        self._stored: dict[StackId, VersionedHistory] = {}
        self._changes: dict[StackId, AlertableChanges] = {}
        self._load_report = lru_cache(maxsize=8)(self._fetch_report)
        region, account = environment.alerts_topic_arn.split(":")[3:5]
        self._context = FleetContext(
            fleet=event.name,
            deployment=environment.deployment,
            location=(account, region),
            page=self._bucket.get_location(build_fleet_key(event.name, "latest.html")),
            load_report=lambda update: self._load_report(_get_report_key(update)),
        )

    def load_histories(self, stacks: Collection[StackId]) -> list[FindingHistory]:
        """Return the finding histories that can be read."""

        def load(stack: StackId) -> None:
            with self._collect_errors([stack]):
                self._stored[stack] = load_history(self._bucket, stack)

        list(self._pool.map(load, set(stacks) - self._stored.keys()))
        return [self._stored[stack].history for stack in stacks if stack in self._stored]

    def load_updates(self, stacks: Collection[StackId]) -> list[Update]:
        """Return the updates that are due as of each stack's last scan."""
        histories = [history for history in self.load_histories(stacks) if history.updated_at]
        self._changes = {history.stack_id: find_unsent_changes(history) for history in histories}
        return [u for history in histories for u in list_updates(history, self._changes[history.stack_id])]

    def send(self, message: Message) -> None:
        """Publish a message of updates from `load_updates`, and record it."""
        run = self._event.run
        self._update_histories(message.updates, lambda history, changes: mark_sending(history, changes, run))
        # The history of such a stack still has an ended finding as alerted, so a recurrence would not alert.
        updates = [
            u for u in message.updates if u.cause.kind != "ended" or u.history.stack_id not in self.unsent
        ]
        if updates and self.publish(replace(message, updates=updates)):
            self.record_sent(updates, message.grouping)
        else:
            self.unsent.update(update.history.stack_id for update in updates)

    def record_sent(self, updates: Sequence[Update], grouping: str) -> None:
        """Record updates from `load_updates` as alerted."""
        self._update_histories(
            updates,
            lambda history, changes: mark_sent(
                history, changes, self._event.run, history.updated_at, grouping
            ),
        )

    def publish(self, message: Message) -> bool:
        """Publish a message to its owner's topic and to chat, and return whether anyone received it."""
        clients, environment = get_default_clients(), self._environment
        is_sent = reached_chat = False
        with self._collect_errors():
            alert = self._build_stack_alert(message)
            format_for_chat = build_chat_message if alert else build_fleet_message
            alert = alert or build_grouped_alert(message, self._context)
            if topic := self._event.settings.chat_topic_arn:
                with self._collect_errors():
                    reached_chat = publish_to_chat(clients, topic, format_for_chat(alert))
            # Otherwise every run would repeat the alert in chat.
            with suppress(*([NoSubscriber] if reached_chat else [])):
                topics = environment.owner_topics if message.owner else ""
                publish_to_owner(clients, environment.alerts_topic_arn, alert, owner_topic_prefix=topics)
            is_sent = True
        return is_sent

    def _build_stack_alert(self, message: Message) -> Alert | None:
        """Return the usual alert of one stack, if one stored report has all of the message's findings."""
        first = message.updates[0]
        if message.grouping or all(update.cause.kind == "undelivered" for update in message.updates):
            return None
        changes = select_changes(self._changes[first.history.stack_id], message.updates)
        key, *others = {_get_report_key(u) for u in message.updates if u.item in changes.listed} or {
            _get_report_key(first)
        }
        if others or not (report := self._load_report(key)):
            return None
        # Otherwise the clean report of a partial scan would say that the stack has no open finding.
        outside = tuple(f for f in changes.unchanged if not report.covers(f.logical_id))
        inside = tuple(f for f in changes.unchanged if report.covers(f.logical_id))
        changes = replace(changes, unchanged=inside, unscanned=(*changes.unscanned, *outside))
        context = AlertContext(changes=changes, location=self._bucket.get_location(key), owner=message.owner)
        return build_alert(report, context)

    def _fetch_report(self, key: str) -> ScanReport | None:
        """Return None if that fails. The alert is then sent without the values."""
        try:
            return self._bucket.load(key, ScanReport)
        except PublishError as error:
            logger.warning("%s", error)
            return None

    def _update_histories(
        self, updates: Iterable[Update], mark: Callable[[FindingHistory, AlertableChanges], FindingHistory]
    ) -> None:
        def save(stack: StackId, own: list[Update]) -> None:
            changes = select_changes(self._changes[stack], own)
            with self._collect_errors([stack]):
                self._stored[stack] = update_history(
                    self._bucket, stack, self._stored[stack], lambda history: mark(history, changes)
                )

        by_stack = group_by(updates, lambda update: update.history.stack_id)
        list(self._pool.map(save, by_stack, by_stack.values()))

    @contextmanager
    def _collect_errors(self, stacks: Iterable[StackId] = ()) -> Iterator[None]:
        """Leave the block on any error, so that one stack's data cannot stop the other stacks' alerts."""
        try:
            with report_missing_subscriber(self._environment.deployment):
                yield
        except Exception as error:
            logger.exception("Could not send or record an alert")
            self.problems.append(redactor.sanitize_text(summarize_error(error)))
            self.unsent.update(stacks)


def _get_report_key(update: Update) -> str:
    """Return the key of the last report that has an open finding, or else that of the stack's last scan."""
    history, finding = update.history, update.finding
    if finding and finding.is_open:
        return build_report_key(history.stack_id, finding.last_seen, finding.scan_id or history.scan_id)
    return build_report_key(history.stack_id, history.updated_at, history.scan_id)
