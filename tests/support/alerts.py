"""Alerts about scan reports that no scan produced."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.property_paths import overlaps
from driftwarden.findings.alert_policy import find_alertable_changes
from driftwarden.findings.evidence import ScanEvidence, ScanInputs
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model import FindingEnd, FindingState
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.store import load_history
from driftwarden.notifications.alert.message import Alert, AlertContext, build_alert
from driftwarden.notifications.publisher import PublishResult, ReportPublisher
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.s3 import ReportBucket


def build_first_alert(document: ScanReport, **context: Any) -> Alert:
    """Build the alert of a stack without a history. `context` has the other fields of `AlertContext`."""
    history = apply_scan(FindingHistory(stack=document.stack, region=document.region), ScanEvidence(document))
    changes = find_alertable_changes(history, document.finished_at)
    return build_alert(document, AlertContext(changes=changes, **context))


def assume_ends(document: ScanReport, history: FindingHistory) -> ScanInputs:
    """Return the inputs of a scan that proved the end of each finding whose path it found clean."""
    names, evidence = {resource.logical_id for resource in document.resources}, ScanEvidence(document)
    ends = {
        f.key: FindingEnd(FindingState.RESOLVED if f.logical_id in names else FindingState.REMOVED)
        for f in history.list_live_findings()
        if evidence.was_compared(f.logical_id, path := parse_path(f.path))
        and not overlaps(
            path, (other.path for other in document.findings if other.logical_id == f.logical_id)
        )
    }
    return ScanInputs(ends=ends)


def publish_report(
    publisher: ReportPublisher, bucket: ReportBucket, document: ScanReport, *options: Any, **more: Any
) -> PublishResult:
    """Publish a report with the inputs of `assume_ends`."""
    inputs = None
    with suppress(PublishError):
        inputs = assume_ends(document, load_history(bucket, document.stack_id).record)
    return publisher.publish(document, *options, inputs=inputs, **more)
