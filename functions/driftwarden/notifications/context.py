"""Where a sender finds what its messages are about, and where it publishes them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from driftwarden.aws.clients import Clients
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import StoredFacts
from driftwarden.notifications.causes import Route
from driftwarden.reports.document import ScanReport
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.location import ReportLocation


class StoredReport(NamedTuple):
    """A scan's report and its location, or else the redacted reason why it could not be stored."""

    document: ScanReport
    location: ReportLocation | None
    storage_error: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SenderContext:
    """The topics, names and loaders of one sender.

    Attributes:
        topics: The ARN of each route that exists. That of `TOPIC` is the shared topic.
        owner_prefix: Starts the names of the owners' topics; "" if there are none.
        name: The fleet, listed stack or account, as a subject names it.
        load_history: Returns a stack's history, or raises `PublishError`.
        load_report: Returns the report with this key or one that can stand in for it, or None.
        page: The status page for a fleet, or the report of a listed stack.
    """

    clients: Clients
    topics: dict[Route, str]
    owner_prefix: str
    deployment: str
    redactor: Redactor
    name: str
    load_history: Callable[[StackId], StoredFacts[FindingHistory]]
    load_report: Callable[[str], StoredReport | None]
    page: ReportLocation | None = None

    def has_pager(self) -> bool:
        """Ask SNS whether the urgent topic has a confirmed subscriber."""
        # Imported lazily: most scans send no alert.
        from driftwarden.notifications.sinks.sns import has_confirmed_subscriber

        if Route.URGENT not in self.topics:
            return False
        return has_confirmed_subscriber(self.clients, self.topics[Route.URGENT])

    def has_owner_topic(self, owner: str) -> bool:
        """Ask SNS whether an owner has a topic."""
        from driftwarden.notifications.sinks.sns import has_owner_topic

        return has_owner_topic(self.clients, self.topics[Route.TOPIC], self.owner_prefix, owner)
