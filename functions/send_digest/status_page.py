"""Writes the status page of the listed stacks, for people who have only the S3 console."""

from __future__ import annotations

from datetime import UTC, datetime

from driftwarden.fleet.report.collect import StoredResults
from driftwarden.fleet.report.document import build_fleet_report
from driftwarden.fleet.report.page import render_fleet_page
from driftwarden.reports.missing_page import describe_page_error, render_missing_page
from driftwarden.reports.storage.keys import STATUS_PAGE_KEY, parse_stack_paths
from runtime.function import log_error
from send_digest.environment import DigestEnvironment


def write_status_page(environment: DigestEnvironment) -> None:
    """Store the page. A stack without a readable history appears as not scanned.

    Raises:
        PublishError: The histories could not be listed, or the page could not be stored.
    """
    bucket = environment.bucket
    now = datetime.now(UTC)
    results = StoredResults(bucket, reads_reports=False)
    listed = parse_stack_paths(environment.settings.stacks)
    nested = {stack for stack in results.modified if listed.intersection(stack.with_ancestors)}
    report = build_fleet_report(results.collect_rows(listed | nested, (), now), now=now)
    try:
        page = render_fleet_page(report, bucket.get_url, environment.fleets)
    except Exception as error:
        page = render_missing_page(log_error(describe_page_error(error)))
    bucket.put(STATUS_PAGE_KEY, page, "text/html; charset=utf-8")
