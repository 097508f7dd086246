"""Writes the stack's page, on which people read an edit's values and find the input for each response.

The page is written before the alert, which links to it only if the history says `has_page`. A stack that has
no recent edit has no page, and its scan makes no request for one.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from driftwarden.core.errors import PublishError, summarize_error
from driftwarden.core.formatting.timestamps import get_current_time
from driftwarden.core.model_copy import copy_with
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import StoredFacts
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.findings.tracking.overlap import is_overtaken
from driftwarden.findings.tracking.retention import list_recent_edits
from driftwarden.notifications.model.sender import StoredReport
from driftwarden.storage.keys import HISTORY_PAGE_KEY, STATUS_PAGE_KEY
from runtime.function import redactor
from scan_stack.comparison import Comparison
from scan_stack.context import ScanContext


def update_page(
    context: ScanContext, comparison: Comparison, stored: StoredFacts[FindingHistory], report: StoredReport
) -> StoredFacts[FindingHistory]:
    """Write the page if it has or had an edit, and return the history that says so. It never raises."""
    history = stored.content
    now = get_current_time()
    edits = list_recent_edits(history, now)
    if not (edits or history.has_page):
        return stored
    if is_overtaken(history, context.metadata.started):
        # The later scan writes the page, which lacks any edit that only this scan saw.
        has_added = any(edit.timeline.scan_id == report.document.scan_id for edit in history.open_findings)
        if has_added:
            return _record(context, stored, has_page=False)
        return stored
    if not (stored.is_saved and report.location):
        # A response is checked against the stored history and report, so no input would work.
        return _record(context, stored, has_page=history.has_page and not edits)

    try:
        now_secret = _write_page(
            context, comparison, IndexedScan(report.document, comparison.inputs), history, edits, now
        )
    except Exception as error:
        # Only its summary is logged, because the error itself could quote a hidden value.
        context.errors.add(
            f"The page of {context.stack.description} was not updated: {summarize_error(error)}"
        )
        # If the page has yet to be emptied, `has_page` stays, so that the next scan tries again.
        return _record(context, stored, has_page=not edits)
    return _record(context, stored, has_page=bool(edits), now_secret=now_secret)


def _write_page(
    context: ScanContext,
    comparison: Comparison,
    scan: IndexedScan,
    history: FindingHistory,
    edits: Sequence[TrackedFinding],
    now: datetime,
) -> list[str]:
    """Render and store the page, and return the history's new `now_secret`."""
    # Imported lazily: most stacks have no page.
    from driftwarden.responses.page import StackPageSettings, render_stack_page
    from driftwarden.responses.page_values import load_page_findings
    from driftwarden.storage.stack_page import store_stack_page

    rules = None
    if file := comparison.rules.file:
        rules = [rule for rule in file.rules if isinstance(rule, IgnoreRule)]
    settings = StackPageSettings(
        deployment=context.environment.deployment,
        respond_arn=context.environment.respond_arn,
        status_url=context.bucket.get_url(STATUS_PAGE_KEY),
        history_url=context.bucket.get_url(HISTORY_PAGE_KEY),
        rules=rules,
        get_key=context.value_key.get,
        now=now,
    )
    findings = load_page_findings(context.bucket, scan, history, edits, redactor)
    page = render_stack_page(settings, scan.document, history, findings)
    store_stack_page(context.bucket, context.stack, page, context.metadata.started)
    return findings.now_secret


def _record(
    context: ScanContext, stored: StoredFacts[FindingHistory], **fields: bool | list[str]
) -> StoredFacts[FindingHistory]:
    """Set fields of the history. If S3 fails, set them in memory, for this scan's own alert."""
    if stored.is_saved:
        try:
            return stored.update(lambda history: copy_with(history, **fields))
        except PublishError as error:
            context.errors.add(error)
    return replace(stored, content=copy_with(stored.content, **fields))
