"""Writes a browsable copy of the reports: an index page that links to one page per stack.

The latest report is that of the last full scan, so a revert or a partial scan does not change it. A stack's
page takes its values from that report, and each finding's state from the history, as the index page does.
"""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.value_hashes import identify_value
from driftwarden.findings.tracking.old_values import forget_free_text
from driftwarden.pages import report as report_page
from driftwarden.pages.missing import describe_page_error, render_missing_page
from driftwarden.pages.status import render_status_page
from driftwarden.reports.document import ScanReport
from driftwarden.status.collect import StoredResults
from driftwarden.status.document import FleetReport, StackRow
from driftwarden.status.edits import convert_row
from driftwarden.status.rows import build_finding_row
from driftwarden.storage.latest import load_latest_report
from driftwarden.storage.s3 import ReportBucket
from driftwarden.wording.description import FindingView

_MAX_NAME_LENGTH: Final = 80


def download_pages(report: FleetReport, reports: ReportBucket, directory: Path) -> Path:
    """Write `index.html`, `index.json` and `stacks/*.html`, and return the path of the index page.

    Links are relative, so the directory can be moved or shared.

    Args:
        report: The stacks to include.
        reports: Storage from which each stack's latest report is read.
        directory: Destination, created if needed. Existing files are overwritten.

    Raises:
        PublishError: The reports could not be read.
        OSError: A file could not be written.
    """
    (directory / "stacks").mkdir(parents=True, exist_ok=True)
    paths = map_concurrently(
        partial(_write_stack_page, reports, StoredResults(reports), directory), report.stacks
    )
    urls = {row.report_key: path for row, path in zip(report.stacks, paths, strict=True)}
    (directory / "index.json").write_bytes(report.to_json_bytes())
    index = directory / "index.html"
    index.write_bytes(render_status_page(report, lambda key: urls.get(key, "")))
    return index


def _write_stack_page(reports: ReportBucket, results: StoredResults, directory: Path, row: StackRow) -> str:
    """Return the page's relative path, or "" if the last scan failed. The index shows that error."""
    if row.stack_id not in results.modified:
        return ""
    last = load_latest_report(reports, row.stack_id)
    if last is None or last.error:
        return ""
    # Stack names are untrusted, and repeat across accounts and regions.
    name = re.sub(r"[^A-Za-z0-9-]", "_", row.stack)[:_MAX_NAME_LENGTH]
    path = f"stacks/{name}-{compute_finding_key(row.stack_id)[:12]}.html"
    scan, updates = _apply_history(last, forget_free_text(results.load_history(row.stack_id)))
    try:
        page = report_page.render([scan], index_url="../index.html", updates=updates)
    except Exception as error:
        page = render_missing_page(describe_page_error(error))
    (directory / path).write_bytes(page)
    return path


def _apply_history(
    scan: ScanReport, history: FindingHistory
) -> tuple[ScanReport, report_page.HistoryAdditions]:
    """Return the report with the present state of its findings, and the changes that it has no values for."""
    current = {
        item.key: item for item in (*history.suppressed, *history.open_findings) if not item.scan_problem
    }
    closed = {item.key: item for item in history.findings if not item.is_open}
    has_later_scan = history.scan_id not in ("", scan.scan_id)
    findings = []
    ended = []
    for finding in scan.findings:
        key = scan.get_key(finding)
        if key in current:
            if _has_same_value(scan, finding, current[key]):
                findings.append(_copy_state(finding, current.pop(key)))
        elif finding.suppression:
            # The history has each accepted or ignored value that is still live, but no other suppressed one.
            if not (finding.suppression.is_exception and has_later_scan):
                findings.append(finding)
        elif key in closed:
            ended.append(_describe_ended(finding, closed[key]))
        else:
            findings.append(finding)

    others = [convert_row(build_finding_row(history, item)) for item in current.values()]
    return scan.model_copy(update={"findings": findings}), report_page.HistoryAdditions(others, ended)


def _describe_ended(finding: Finding, tracked: TrackedFinding) -> FindingView:
    return replace(
        tracked.to_details(""),  # No command acts on it any more, so it needs no id.
        severity=finding.severity,
        seen_at=format_timestamp(tracked.timeline.since),
        end_reason=tracked.end_reason or tracked.state,
        remains_live=tracked.closure.remains_live,
    )


def _has_same_value(scan: ScanReport, finding: Finding, tracked: TrackedFinding) -> bool:
    if tracked.level is not finding.severity.level:
        return False
    # A stored report lacks the hash of a masked value.
    return tracked.timeline.scan_id == scan.scan_id or tracked.live_hash == identify_value(finding)


def _copy_state(finding: Finding, tracked: TrackedFinding) -> Finding:
    if tracked.is_open:
        return replace(finding, suppression=None, status=tracked.status)
    status = replace(tracked.status, since=format_timestamp(tracked.timeline.found_at))
    return replace(finding, suppression=tracked.suppression, status=status)
