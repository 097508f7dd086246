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
    resources = None
    checked = None
    problem = ""
    if report.error:
        problem = f"{report.error.error_class}: {report.error.message}"
    else:
        resources = report.summary.resources
        checked = report.summary.checked

    gaps = _list_gaps(report)
    return LastScan(
        exit_status=report.exit_status,
        resources=resources,
        checked=checked,
        problem=problem,
        # The end of a gap's text says how to fix it.
        gaps=[shorten_middle(gap, _MAX_GAP_LENGTH) for gap in gaps[:_MAX_GAPS]],
        gap_count=len(gaps),
        report_key=_select_report_key(report),
        scanner=report.scanner,
    )


def _list_gaps(report: ScanReport) -> list[str]:
    gaps = []
    if not report.resources and not report.error:
        gaps.append("The stack has no resource to compare.")
    if report.during_deployment:
        gaps.append(f"The scan ran during a deploy: {report.during_deployment}")
    gaps.extend(list_warnings((), report.resources))
    gaps.extend(list_unsupported(report.resources))
    gaps.extend(format_gap(resource, gap) for resource, gap in sort_gaps(report.resources))
    return gaps


def _select_report_key(report: ScanReport) -> str:
    # A scanner always stores the HTML page if findings are open.
    has_page = not report.error and (report.findings or report.exit_status == INCOMPLETE)
    if has_page:
        return build_html_key(build_report_key(report.stack_id, report.finished_at, report.scan_id))
    return build_latest_key(report.stack_id)
