"""Selects the findings of a stack's page, and loads the values that the last scan did not see.

The history has no whole values. For example, a stack update overwrote a hotfix last week, so its value is
only in the report of the last scan that saw it. A partial scan also lacks the values of the resources that it
did not read, and a failed scan lacks all.
"""

import logging
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.findings import Finding
from driftwarden.core.grouping import group_by
from driftwarden.core.model_copy import copy_with
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.value_hashes import has_redacted_value
from driftwarden.findings.tracking.conversion import identify_deploy
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.reports.document import ScanReport
from driftwarden.responses.stored import StoredFinding
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.keys import build_report_key
from driftwarden.storage.s3 import ReportBucket

_MAX_REPORTS: Final = 20
"""The alert waits for the page, so only this many earlier reports are read."""
_MAX_CONCURRENT_READS: Final = 4
"""A large stack's report takes much of a scanner's memory until it is reduced to the page's findings."""
_MAX_OPEN: Final = 200
_MAX_OTHERS: Final = 100

log = logging.getLogger(__name__)


class FindingSection(NamedTuple):
    """The findings that a page lists under one heading, and the number of those that it has no room for."""

    findings: Sequence[StoredFinding]
    omitted: int


class PageFindings(NamedTuple):
    """The findings of a page. One without a `report` has no values.

    Attributes:
        now_secret: See `FindingHistory`.
    """

    open: FindingSection
    suppressed: FindingSection
    closed: FindingSection
    now_secret: list[str]


def load_page_findings(
    bucket: ReportBucket,
    scan: IndexedScan,
    history: FindingHistory,
    edits: Sequence[TrackedFinding],
    redactor: Redactor,
) -> PageFindings:
    """Return as many of the `edits` as a page has room for, each with a report that has its values.

    Args:
        bucket: Has the stack's earlier reports. If one cannot be read, its findings have no values.
        scan: The last scan.
        history: The stack's history after that scan.
        edits: The result of `list_recent_edits`.
        redactor: Knows the secrets that the scan has met.
    """
    suppressed_keys = {item.key for item in history.suppressed}
    opened = [item for item in edits if item.is_open]
    suppressed = [item for item in edits if not item.is_open and item.key in suppressed_keys]
    closed = [item for item in edits if not item.is_open and item.key not in suppressed_keys]
    shown_open = _select_live(opened, _MAX_OPEN)
    shown_suppressed = _select_live(suppressed, _MAX_OTHERS)
    shown_closed = _select_closed(closed)

    # As in the stored report, which a response reads. With evidence, a changed masked value is refused.
    document = copy_with(
        scan.document, findings=[replace(item, evidence=None) for item in scan.document.findings]
    )
    reported = {finding.id: finding for finding in document.findings}
    reports = {
        item.key: document
        for item in (*shown_open, *shown_suppressed)
        if _has_value(item, reported.get(history.get_id(item)))
    }
    # In the order of their claim to one of the reads.
    lacking = [item for item in (*shown_open, *shown_suppressed, *shown_closed) if item.key not in reports]
    now_secret = set(history.now_secret).intersection(map(_identify_sighting, edits))
    wanted = [item for item in lacking if _identify_sighting(item) not in now_secret]
    for tracked, finding, report in _load_earlier(bucket, history, wanted):
        if not _may_be_secret_now(scan, redactor, tracked, finding, report):
            reports[tracked.key] = report
        elif not document.during_deploy:  # During a stack update, any declared value can be unknown.
            now_secret.add(_identify_sighting(tracked))

    def build_section(shown: Sequence[TrackedFinding], total: int) -> FindingSection:
        findings = [StoredFinding(history.stack_id, history, reports.get(item.key), item) for item in shown]
        return FindingSection(findings, total - len(shown))

    return PageFindings(
        open=build_section(shown_open, len(opened)),
        suppressed=build_section(shown_suppressed, len(suppressed)),
        closed=build_section(shown_closed, len(closed)),
        now_secret=sorted(now_secret),
    )


def _select_live(findings: Sequence[TrackedFinding], limit: int) -> list[TrackedFinding]:
    """Return the most severe findings. A quarter of the room is for the newest, which have just alerted."""
    by_level = sorted(findings, key=lambda item: item.level.rank)
    newest = sorted(by_level, key=lambda item: item.timeline.found_at, reverse=True)
    worst = sorted(newest, key=lambda item: item.level.rank)
    ranked = dict.fromkeys(item.key for item in (*newest[: limit // 4], *worst))
    selected = set(list(ranked)[:limit])
    return [item for item in worst if item.key in selected]


def _select_closed(findings: Sequence[TrackedFinding]) -> list[TrackedFinding]:
    """Return the lost edits, whose values someone may need again, and then the others. The newest first."""
    newest = sorted(findings, key=lambda item: item.timeline.since, reverse=True)
    return sorted(newest, key=lambda item: not item.is_lost_edit)[:_MAX_OTHERS]


def _has_value(tracked: TrackedFinding, finding: Finding | None) -> bool:
    return finding is not None and has_redacted_value(tracked.live_hash, finding)


def _identify_sighting(tracked: TrackedFinding) -> str:
    return f"{tracked.key}/{tracked.timeline.scan_id}"


def _load_earlier(
    bucket: ReportBucket, history: FindingHistory, findings: Sequence[TrackedFinding]
) -> list[tuple[TrackedFinding, Finding, ScanReport]]:
    """Return the findings that were found in the report of the last scan that saw them, with that report."""

    def get_key(item: TrackedFinding) -> str:
        return build_report_key(history.stack_id, item.timeline.last_seen, item.timeline.scan_id)

    by_report = group_by((item for item in findings if item.timeline.scan_id), get_key)
    keys = list(by_report)[:_MAX_REPORTS]
    load = partial(_load_report, bucket, {item.logical_id for item in findings})

    found = []
    for key, report in zip(keys, map_concurrently(load, keys, _MAX_CONCURRENT_READS), strict=True):
        if report is None:
            continue
        reported = {finding.id: finding for finding in report.findings if not finding.is_hidden}
        for tracked in by_report[key]:
            if finding := reported.get(history.get_id(tracked)):
                found.append((tracked, finding, report))
    return found


def _load_report(bucket: ReportBucket, logical_ids: set[str], key: str) -> ScanReport | None:
    """Return a report with only some of its resources, or None if it has expired or cannot be read."""
    try:
        report = bucket.load(key, ScanReport)
    except PublishError as error:
        log.warning("The stack's page lacks the values of an earlier scan: %s", error)
        return None
    if report is None:
        return None
    return copy_with(
        report,
        findings=[item for item in report.findings if item.logical_id in logical_ids],
        resources=[item for item in report.resources if item.logical_id in logical_ids],
    )


def _may_be_secret_now(
    scan: IndexedScan, redactor: Redactor, tracked: TrackedFinding, finding: Finding, report: ScanReport
) -> bool:
    """Return whether a value has become a secret since it was reported, so that it must not be copied.

    For example, someone set a password by hand, and a stack update now passes it as a NoEcho parameter.
    """
    if any(redactor.redact(value) != value for value in (finding.expected, finding.live)):
        return True
    deploy = identify_deploy(scan.document)
    is_same_deploy = bool(deploy) and deploy == identify_deploy(report)
    # Without a record, the scan has failed or the resource has left the stack, so nothing is declared.
    is_declared = bool(tracked.path) and tracked.logical_id in scan.inputs.records
    return is_declared and not is_same_deploy and scan.may_be_secret(tracked)
