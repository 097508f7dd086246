"""Builds the first alert about a scan report."""

from __future__ import annotations

from typing import Any

from driftwarden.notifications.alert.message import Alert, AlertContext, build_alert
from driftwarden.reports.document import ScanReport
from driftwarden.reports.history.alert_policy import find_alertable_changes
from driftwarden.reports.history.evidence import ScanEvidence
from driftwarden.reports.history.lifecycle import apply_scan
from driftwarden.reports.history.model import FindingHistory


def build_first_alert(document: ScanReport, **context: Any) -> Alert:
    """Build the alert of a stack without a history. `context` has the other fields of `AlertContext`."""
    history = apply_scan(FindingHistory(stack=document.stack, region=document.region), ScanEvidence(document))
    changes = find_alertable_changes(history, document.finished_at)
    return build_alert(document, AlertContext(changes=changes, **context))
