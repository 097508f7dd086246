"""What a delivery reports back to the Lambda function that started it: what was sent, and what failed.

A delivery continues after an error, so it collects errors instead of raising them. For example, publishing
the alert about the stack Shop fails, and 40 other alerts succeed. The outcome lists Shop as `unsent` and has
the redacted error, so the caller can fail its invocation afterwards.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from typing import Generic, TypeVar

from driftwarden.core.errors import DriftwardenError, NoSubscriber, summarize_error
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.facts import Facts
from driftwarden.findings.model.sent import Incident
from driftwarden.findings.storage.store import StoredFacts
from driftwarden.notifications.causes import Update
from driftwarden.notifications.grouping import Message
from driftwarden.secrets.by_value.redact import Redactor

F = TypeVar("F", bound=Facts)

log = logging.getLogger(__name__)


@dataclass(slots=True, kw_only=True)
class DeliveryOutcome(Generic[F]):
    """What a delivery sent, delayed and failed to do. A later delivery retries whatever was not recorded.

    Attributes:
        sender_facts: The stored object of the fleet, listed stack, account or rule file, after the delivery.
        sent: The alerts and pager messages that were published. Chat messages are not included.
        held: The updates that were delayed until a later delivery.
        unsent: The stacks with an update that could not be published, queued or recorded. A failure to
            publish to chat does not count.
        unsaved_incidents: The open pager incidents that could not be written to `sender_facts` in S3, by
            name. The caller can keep them elsewhere, so that they are still closed later.
        errors: The redacted messages of all errors.
        unreported_errors: Those `errors` that no alert or alarm will report, so the caller has to.
        lacks_subscriber: An owner's or the shared SNS topic has no confirmed subscriber.
    """

    sender_facts: StoredFacts[F]
    sent: list[Message] = field(default_factory=list)
    held: list[Update] = field(default_factory=list)
    unsent: set[StackId] = field(default_factory=set)
    unsaved_incidents: dict[str, Incident] = field(default_factory=dict)
    errors: list[str] = field(default_factory=list)
    unreported_errors: list[str] = field(default_factory=list)
    lacks_subscriber: bool = False


@dataclass
class ErrorLog:
    """Logs the errors of sending and recording alerts, and collects them, redacted, for `DeliveryOutcome`."""

    redactor: Redactor
    errors: list[str] = field(default_factory=list)
    unreported_errors: list[str] = field(default_factory=list)
    lacks_subscriber: bool = False

    def add_publish_error(self, error: Exception) -> None:
        """Log a failure to publish or queue. A missing subscriber sets `lacks_subscriber`.

        Any other failure is added to `unreported_errors`.
        """
        if isinstance(error, NoSubscriber):
            self.add(error)
            self.lacks_subscriber = True
        else:
            self.add_unreported(error)

    def add_unreported(self, error: Exception) -> None:
        """Log an error, and add it to `unreported_errors` because no alert or alarm will report it."""
        text = self.add(error)
        self.unreported_errors.append(text)

    def add(self, error: Exception) -> str:
        """Log an error, and return its redacted message."""
        text = self.redactor.sanitize_text(summarize_error(error))
        self.errors.append(text)
        log.error("%s", text, exc_info=not isinstance(error, DriftwardenError))
        return text
