"""Where a sender finds what its messages are about."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from driftwarden.core.model import StackId
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.store import StoredRecord
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.location import ReportLocation
from driftwarden.secrets.redact import Redactor


class StoredReport(NamedTuple):
    """A scan's report and its location, or else the redacted reason why it could not be stored."""

    document: ScanReport
    location: ReportLocation | None
    storage_error: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertSources:
    """The names, links and loaders that rendering and recording need.

    Attributes:
        name: The fleet, listed stack or account, as a subject names it.
        stack: The stack whose history is the sender's own record; None for any other sender.
        account: The deployment's account, in which its commands run.
        page: The fleet's status page, or the report of a listed stack.
        load_history: Returns a stack's history, or raises `PublishError`.
        load_report: Returns the report with this key or one that can stand in for it, or None.
    """

    name: str
    stack: StackId | None = None
    deployment: str
    account: str
    page: ReportLocation | None
    redactor: Redactor
    load_history: Callable[[StackId], StoredRecord[FindingHistory]]
    load_report: Callable[[str], StoredReport | None]
