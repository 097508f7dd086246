"""Summarizes a scan report for the finding history."""

from __future__ import annotations

from typing import Final

from driftwarden.core.exit_codes import INCOMPLETE
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.findings.history import LastScan
from driftwarden.reports.display import format_gap, list_unsupported, list_warnings, sort_gaps
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import build_html_key, build_latest_key, build_report_key

_MAX_GAPS: Final = 10
_MAX_GAP_LENGTH: Final = 300


def summarize_scan(report: ScanReport) -> LastScan:
    """Return the outcome, coverage and location of a full or failed scan."""
    gaps = [
        *(["The stack has no resource to compare."] if not (report.resources or report.error) else []),
        *([f"The scan ran during a deploy: {report.during_deployment}"] if report.during_deployment else []),
        *list_warnings((), report.resources),
        *list_unsupported(report.resources),
        *(format_gap(resource, gap) for resource, gap in sort_gaps(report.resources)),
    ]
    page_key = build_html_key(build_report_key(report.stack_id, report.finished_at, report.scan_id))
    # A scanner always stores the HTML page if findings are open.
    has_page = not report.error and (report.findings or report.exit_status == INCOMPLETE)
    return LastScan(
        exit_status=report.exit_status,
        resources=None if report.error else report.summary.resources,
        checked=None if report.error else report.summary.checked,
        problem=f"{report.error.error_class}: {report.error.message}" if report.error else "",
        # A gap ends with its fix.
        gaps=[shorten_middle(gap, _MAX_GAP_LENGTH) for gap in gaps[:_MAX_GAPS]],
        gap_count=len(gaps),
        report_key=page_key if has_page else build_latest_key(report.stack_id),
        scanner=report.scanner,
    )
