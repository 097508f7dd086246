"""The second step of a scan: stores its findings and its report. If one fails, the other is still stored."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TypeVar

from driftwarden.core.errors import PublishError
from driftwarden.core.finding_status import ChangeActor
from driftwarden.findings.evidence import ScanEvidence
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.lifecycle import (
    apply_attributions,
    apply_scan,
    detect_destroyed,
    list_unattributed,
    restore_findings,
)
from driftwarden.findings.model import SCAN_FAILURE_ID
from driftwarden.findings.outbox import queue_events
from driftwarden.findings.scan_lease import UnsavedUpdates
from driftwarden.findings.store import StoredRecord, locate_history
from driftwarden.notifications.context import StoredReport
from driftwarden.notifications.sinks.updates import mark_delivered
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.formats import FORMATS
from driftwarden.reports.storage.latest import check_latest_report
from runtime.function import log_error, redactor
from scan_stack.comparison import Comparison
from scan_stack.context import ScanContext

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredScan:
    """The history and the report after a scan.

    Attributes:
        had_failed: The scan before this one failed.
        errors: Redacted messages.
        has_unsaved_findings: The stored history lacks this scan, or what the sinks received.
    """

    history: StoredRecord[FindingHistory]
    report: StoredReport
    had_failed: bool
    errors: tuple[str, ...]
    has_unsaved_findings: bool = False


def store_scan(
    context: ScanContext, comparison: Comparison, nested: Sequence[str], unsaved: UnsavedUpdates
) -> StoredScan:
    """Apply a scan to the stack's history, and store its report.

    Args:
        context: The scan.
        comparison: Its result.
        nested: Names to add to the history's nested stacks.
        unsaved: What the previous scan could not save.
    """
    bucket, document, errors = context.bucket, comparison.document, list[str]()
    latest_notices = None
    # Unsaved notices wait for a full scan, whose alert shows the whole stack.
    if not document.is_partial:
        latest_notices = _try(partial(check_latest_report, bucket, context.stack), errors)
        document = document.add_notices((*unsaved.notices, *(latest_notices or ())))
    empty = locate_history(bucket, context.stack)
    before = _try(empty.load, errors) or replace(empty, is_saved=False)
    evidence = ScanEvidence(detect_destroyed(document, before.record), comparison.inputs)
    authors = _find_authors(context, comparison, before.record, evidence)

    def update(history: FindingHistory) -> FindingHistory:
        history = mark_delivered(restore_findings(history, unsaved.findings), unsaved.sent.sinks)
        # The scan may reopen a finding whose end the gate recorded.
        history = queue_events(history)
        after = apply_attributions(apply_scan(history, evidence), authors)
        owner = after.owner if comparison.owner is None else redactor.sanitize_text(comparison.owner)
        after = after.model_copy(update={"nested": sorted({*after.nested, *nested}), "owner": owner})
        return queue_events(after, history.suppressed)

    history = _save_history(before, update, errors)
    report = _store_report(context, _add_history(evidence.document, history.record), history.record, errors)
    if latest_notices is not None:
        _try(partial(bucket.store_latest, report.document), errors)
    had_failed = any(finding.logical_id == SCAN_FAILURE_ID for finding in before.record.open_findings)
    return StoredScan(history=history, report=report, had_failed=had_failed, errors=tuple(errors))


def _find_authors(
    context: ScanContext, comparison: Comparison, before: FindingHistory, evidence: ScanEvidence
) -> Mapping[str, ChangeActor | None]:
    if not (comparison.attributor and context.event.attribution) or evidence.document.during_deployment:
        return {}
    findings = list_unattributed(apply_scan(before, evidence))
    return comparison.attributor.attribute(findings, redactor.sanitize_text)


def _save_history(
    before: StoredRecord[FindingHistory],
    update: Callable[[FindingHistory], FindingHistory],
    errors: list[str],
) -> StoredRecord[FindingHistory]:
    """Return the updated history, which is only in memory if S3 fails."""
    if before.is_saved and (saved := _try(partial(before.update, update), errors)):
        return saved
    history = before.record
    if before.error and before.error.is_newer:
        history = history.add_notices([Notice(kind="historyNotSaved", message=errors[-1])])
    return replace(before, record=update(history), is_saved=False)


def _store_report(
    context: ScanContext, document: ScanReport, history: FindingHistory, errors: list[str]
) -> StoredReport:
    # Skip the HTML report when no notification will link to it.
    is_linked = document.exit_status or document.findings or document.notices
    has_sinks = context.event.security_hub or context.event.event_bus
    needs_page = is_linked or has_sinks or any(map(history.is_open_or_unsent, history.findings))
    page = FORMATS["html"]([document]) if needs_page and not document.error else None
    location = _try(partial(context.bucket.store, document, page), errors)
    return StoredReport(document, location, "" if location else errors[-1])


def _add_history(document: ScanReport, history: FindingHistory) -> ScanReport:
    tracked = {finding.key: finding for finding in history.open_findings}
    findings = [
        replace(finding, status=entry.status)
        if (entry := tracked.get(document.get_key(finding)))
        else finding
        for finding in document.findings
    ]
    return document.model_copy(update={"findings": findings}).add_notices(history.pending_notices)


def _try(operation: Callable[[], T], errors: list[str]) -> T | None:
    try:
        return operation()
    except PublishError as error:
        errors.append(log_error(error))
        return None
