"""Sends finding updates to every configured sink and alerts on delivery failures."""

from __future__ import annotations

import logging
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.findings.model import FindingHistory
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.failure_alert import (
    build_failure_alert,
    build_failure_notice,
    select_failures_to_alert,
    update_failing_sinks,
)
from driftwarden.notifications.sinks.base import DeliveryResult, Sink, send_updates
from driftwarden.notifications.sinks.chat import build_chat_message
from driftwarden.notifications.sinks.sns import publish_alert, publish_to_chat
from driftwarden.notifications.sinks.updates import mark_delivered
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.storage.location import ReportLocation
from driftwarden.secrets.redact import Redactor

CHAT: Final = "chat"

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class DispatchResult:
    """Delivery results by sink name, the last alert time of each failing sink, and redacted errors.

    `reached_chat` is whether the alert was published to a chat topic that has a subscriber.
    """

    results: Mapping[str, DeliveryResult] = field(default_factory=dict)
    failing_sinks: Mapping[str, str] = field(default_factory=dict)
    problems: tuple[str, ...] = ()
    notices: tuple[Notice, ...] = ()
    reached_chat: bool = False

    def apply_to(self, history: FindingHistory) -> FindingHistory:
        """Return a copy of the history that records these deliveries and failures."""
        if not self.results:
            return history
        after = mark_delivered(history, {name: result.fingerprints for name, result in self.results.items()})
        notices = list(dict.fromkeys((*history.pending_notices, *self.notices)))
        return after.model_copy(
            update={"failing_sinks": dict(self.failing_sinks), "pending_notices": notices}
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class SinkDispatcher:
    """Delivers findings to a stack's sinks.

    Attributes:
        chat_topic: ARN of the SNS topic for chat channels.
        is_in_fleet: Report failed deliveries as a notice instead of an alert.
    """

    clients: Clients
    topic_arn: str
    redactor: Redactor
    sinks: Sequence[Sink] = ()
    chat_topic: str | None = None
    is_in_fleet: bool = False

    def dispatch(
        self,
        history: FindingHistory,
        document: ScanReport,
        *,
        deferred_keys: Collection[str],
        report: ReportLocation | None,
        alert: Alert | None,
    ) -> DispatchResult:
        """Send finding updates to every configured sink.

        A failing sink does not affect the others; the next scan retries its updates.

        Args:
            history: Finding history, including what each sink has received.
            document: The scan report.
            deferred_keys: Keys of findings to defer until the running deployment ends.
            report: Location of the stored report, used for links.
            alert: Alert to post to the chat topic, if one is due.

        Returns:
            The result per sink, with redacted error messages.
        """
        results = {
            sink.name: result
            for sink in self.sinks
            if (result := send_updates(sink, history, document, deferred_keys=deferred_keys, report=report))
        }
        reached_chat = False
        if self.chat_topic and alert:
            results[CHAT], reached_chat = self._post_to_chat(self.chat_topic, alert)
        if not results:
            return DispatchResult()
        redact = self.redactor.sanitize_text
        results = {name: replace(result, problem=redact(result.problem)) for name, result in results.items()}
        problems = [result.problem for result in results.values() if result.problem]
        due = select_failures_to_alert(history.failing_sinks, results, document.finished_at)
        alerted: Collection[str] = due
        notices = (build_failure_notice(due),) if due and self.is_in_fleet else ()
        if due and not notices:
            try:
                publish_alert(self.clients, self.topic_arn, build_failure_alert(document, due))
            except DriftwardenError as error:
                problems.append(redact(str(error)))
                alerted = ()
        for problem in problems:
            log.error("%s", problem)
        failing_sinks = update_failing_sinks(history.failing_sinks, results, alerted, document.finished_at)
        return DispatchResult(
            results=results,
            failing_sinks=failing_sinks,
            problems=tuple(problems),
            notices=notices,
            reached_chat=reached_chat,
        )

    def _post_to_chat(self, topic_arn: str, alert: Alert) -> tuple[DeliveryResult, bool]:
        try:
            return DeliveryResult(), publish_to_chat(self.clients, topic_arn, build_chat_message(alert))
        except DriftwardenError as error:
            return DeliveryResult(pending_count=1, problem=str(error)), False
