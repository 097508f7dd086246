"""The result of a delivery, and the log of its errors."""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from typing import Generic, TypeVar

from driftwarden.core.errors import DriftwardenError, summarize_error
from driftwarden.core.model import StackId
from driftwarden.findings.facts import FactRecord
from driftwarden.findings.sent import Incident
from driftwarden.findings.store import StoredRecord
from driftwarden.notifications.causes import Update
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.grouping import Message

R = TypeVar("R", bound=FactRecord)

log = logging.getLogger(__name__)


@dataclass(slots=True, kw_only=True)
class DeliveryOutcome(Generic[R]):
    """What a delivery did. What was not sent or not recorded stays due.

    Attributes:
        scope: The record of the fleet, listed stack, account or rule file afterwards.
        sent: The messages that subscribers received, apart from those for chat.
        held: The updates that wait.
        unsent: The stacks that have an update that could not be sent or recorded, apart from those for chat.
        unsaved_incidents: The open incidents that the stored `scope` may lack, by name.
        errors: Redacted messages.
        failures: Those `errors` that no other alert or alarm reports.
        has_failed: A message could not be published to an owner's, the shared or the urgent topic.
        lacks_subscriber: An owner's or the shared topic has no confirmed subscriber.
    """

    scope: StoredRecord[R]
    sent: list[Message] = field(default_factory=list)
    held: list[Update] = field(default_factory=list)
    unsent: set[StackId] = field(default_factory=set)
    unsaved_incidents: dict[str, Incident] = field(default_factory=dict)
    errors: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    has_failed: bool = False
    lacks_subscriber: bool = False


class ErrorLog(Generic[R]):
    """Logs the errors of a delivery, and adds them to its outcome."""

    def __init__(self, outcome: DeliveryOutcome[R], context: SenderContext) -> None:
        self._outcome = outcome
        self._context = context

    def add_failure(self, error: Exception) -> None:
        """Log an error that no other alert or alarm reports."""
        text = self.add(error)
        self._outcome.failures.append(text)

    def add(self, error: Exception) -> str:
        """Log an error, add it to the outcome, and return its redacted message."""
        text = self._context.redactor.sanitize_text(summarize_error(error))
        self._outcome.errors.append(text)
        log.error("%s", text, exc_info=not isinstance(error, DriftwardenError))
        return text
