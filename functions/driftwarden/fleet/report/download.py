"""Writes a browsable copy of the reports: an index page that links to one page per stack."""

from __future__ import annotations

import re
from functools import partial
from pathlib import Path
from typing import Final

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.findings.storage.store import load_history
from driftwarden.fleet.report.document import FleetReport, StackRow
from driftwarden.fleet.report.page import render_fleet_page
from driftwarden.reports.formats import html
from driftwarden.reports.missing_page import describe_page_error, render_missing_page
from driftwarden.reports.storage.latest import load_latest_report
from driftwarden.reports.storage.s3 import ReportBucket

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
    paths = map_concurrently(partial(_write_stack_page, reports, directory), report.stacks)
    urls = {row.report_key: path for row, path in zip(report.stacks, paths, strict=True)}
    (directory / "index.json").write_bytes(report.to_json_bytes())
    index = directory / "index.html"
    index.write_bytes(render_fleet_page(report, lambda key: urls.get(key, "")))
    return index


def _write_stack_page(reports: ReportBucket, directory: Path, row: StackRow) -> str:
    """Return the page's relative path, or "" if the last scan failed. The index shows that error."""
    last = load_latest_report(reports, row.stack_id)
    if last is None or last.error:
        return ""
    # Stack names are untrusted, and repeat across accounts and regions.
    name = re.sub(r"[^A-Za-z0-9-]", "_", row.stack)[:_MAX_NAME_LENGTH]
    path = f"stacks/{name}-{compute_finding_key(row.stack_id)[:12]}.html"
    history = load_history(reports, row.stack_id).record
    shown = set(map(last.get_key, last.findings))
    others = [
        (f"{finding.level}: {finding.logical_id}, {finding.description}", history.get_id(finding))
        for finding in history.open_findings
        if not finding.is_scan_health and finding.key not in shown
    ]
    try:
        page = html.render([last], index_url="../index.html", other_findings=others)
    except Exception as error:
        page = render_missing_page(describe_page_error(error))
    (directory / path).write_bytes(page)
    return path
