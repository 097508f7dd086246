"""Sends finding updates to every configured sink and alerts on delivery failures."""

from __future__ import annotations

import logging
from collections.abc import Collection, Mapping, Sequence
from dataclasses import field, replace
from typing import Final

from driftwarden.alert.message import Alert
from driftwarden.clients import Clients
from driftwarden.delivery.chat import chat_message
from driftwarden.delivery.receivers import Answer, Receiver, tell
from driftwarden.delivery.topic import publish_alert, publish_text
from driftwarden.delivery.undelivered import complaints, still_deaf, undelivered
from driftwarden.delivery.updates import heard
from driftwarden.errors import DriftwardenError
from driftwarden.frozen import dataclass
from driftwarden.life.findings import History
from driftwarden.report.document import Document
from driftwarden.reports_bucket.location import ReportLocation
from driftwarden.secrets.redact import Redactor

CHAT: Final = "chat"

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Relayed:
    """Delivery results by sink name, the last alert time of each failing sink, and redacted errors."""

    answers: Mapping[str, Answer] = field(default_factory=dict)
    deaf: Mapping[str, str] = field(default_factory=dict)
    problems: tuple[str, ...] = ()

    def noted(self, history: History) -> History:
        """Return a copy of the history that records these deliveries and failures."""
        if not self.answers:
            return history
        after = heard(history, {name: answer.marks for name, answer in self.answers.items()})
        return after.model_copy(update={"deaf": dict(self.deaf)})


@dataclass(frozen=True, slots=True, kw_only=True)
class Relay:
    """Delivers findings to a stack's sinks. `chat_topic` is the ARN of the SNS topic for chat channels."""

    clients: Clients
    topic_arn: str
    redactor: Redactor
    receivers: Sequence[Receiver] = ()
    chat_topic: str | None = None

    def tell(
        self,
        history: History,
        document: Document,
        *,
        held: Collection[str],
        report: ReportLocation | None,
        alert: Alert | None,
    ) -> Relayed:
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
        answers = {
            receiver.name: answer
            for receiver in self.receivers
            if (answer := tell(receiver, history, document, held=held, report=report))
        }
        if self.chat_topic and alert:
            answers[CHAT] = self._chat(self.chat_topic, alert)
        if not answers:
            return Relayed()
        safe = self.redactor.safe_text
        answers = {name: replace(answer, problem=safe(answer.problem)) for name, answer in answers.items()}
        problems = [answer.problem for answer in answers.values() if answer.problem]
        due = complaints(history.deaf, answers, document.finished_at)
        told: Collection[str] = due
        if due:
            try:
                publish_alert(self.clients, self.topic_arn, undelivered(document, due))
            except DriftwardenError as error:
                problems.append(safe(str(error)))
                told = ()
        for problem in problems:
            log.error("%s", problem)
        deaf = still_deaf(history.deaf, answers, told, document.finished_at)
        return Relayed(answers=answers, deaf=deaf, problems=tuple(problems))

    def _chat(self, topic_arn: str, alert: Alert) -> Answer:
        try:
            publish_text(self.clients, topic_arn, chat_message(alert))
        except DriftwardenError as error:
            return Answer(waiting=1, problem=str(error))
        return Answer()
