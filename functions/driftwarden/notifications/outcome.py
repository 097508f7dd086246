"""The result of a delivery, and the log of its errors."""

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
    """What a delivery did. What was not sent or not recorded stays due.

    Attributes:
        sender_facts: The facts of the fleet, listed stack, account or rule file afterwards.
        sent: The messages that subscribers received, apart from those for chat.
        held: The updates that wait.
        unsent: The stacks that have an update that could not be sent or recorded, apart from those for chat.
        unsaved_incidents: The open incidents that the stored `sender_facts` may lack, by name.
        errors: Redacted messages.
        unreported_errors: Those `errors` that no other alert or alarm reports.
        lacks_subscriber: An owner's or the shared topic has no confirmed subscriber.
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
    """Logs and collects the errors of a delivery, for the fields of the same names in `DeliveryOutcome`."""

    redactor: Redactor
    errors: list[str] = field(default_factory=list)
    unreported_errors: list[str] = field(default_factory=list)
    lacks_subscriber: bool = False

    def add_publish_error(self, error: Exception) -> None:
        """Log why a message or the end of an incident was not published."""
        if isinstance(error, NoSubscriber):
            self.add(error)
            self.lacks_subscriber = True
        else:
            self.add_unreported(error)

    def add_unreported(self, error: Exception) -> None:
        """Log an error that no other alert or alarm reports."""
        text = self.add(error)
        self.unreported_errors.append(text)

    def add(self, error: Exception) -> str:
        """Log an error, and return its redacted message."""
        text = self.redactor.sanitize_text(summarize_error(error))
        self.errors.append(text)
        log.error("%s", text, exc_info=not isinstance(error, DriftwardenError))
        return text
