"""The lifecycle of findings across scans.

A finding is identified by account, region, stack, logical id and property path. If its resource could not be
compared, its state becomes unknown, never resolved.
"""

import hashlib
import re
from collections.abc import Collection, Iterator, Mapping
from datetime import timedelta
from typing import Any, Final

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.document import ChangeActor, ScanReport, StackObject
from driftwarden.reports.formats.rows import compute_finding_key, iter_finding_rows
from driftwarden.reports.history.model import (
    CLOSED_STATES,
    COVERAGE_GAP_ID,
    FLAPPING_THRESHOLD,
    FLAPPING_WINDOW,
    SCAN_FAILURE_ID,
    FindingHistory,
    FindingState,
    TrackedFinding,
)

ATTRIBUTION_WINDOW: Final = timedelta(hours=1)
MAX_TRACKED_FINDINGS: Final = 5_000
TREND_DAYS: Final = 30

# The hash after a masked value uses a new key in every scan, so digests must exclude it.
_MASK_WITH_HASH: Final = re.compile(rb"\*\*\* \(#[0-9a-f]+\)")


def apply_scan(before: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return a copy of the history updated with a scan's results.

    Findings that could not be checked become unknown. Findings outside the scope of a partial scan are
    unchanged. Above `MAX_TRACKED_FINDINGS`, the oldest closed findings are dropped first.
    """
    now = document.finished_at
    previous = {finding.key: finding for finding in before.findings}
    seen = {
        finding.key: _update_present(previous.get(finding.key), finding, now)
        for finding in _extract_findings(document)
        if not _requires_full_scan(previous.get(finding.key), document)
    }
    classifier = _AbsentFindingClassifier(before, document)
    absent = (
        _update_absent(finding, classifier, now) if document.covers(finding.logical_id) else finding
        for key, finding in previous.items()
        if key not in seen
    )
    findings = sorted((*seen.values(), *absent), key=_get_retention_rank)[:MAX_TRACKED_FINDINGS]
    after = before.model_copy(
        update={
            "account": document.account,
            "updated_at": now,
            "scan_id": document.scan_id,
            "findings": findings,
            **_build_full_scan_fields(document, now),
        }
    )
    return after.model_copy(update={"days": _update_daily_severity(before, after, now)})


def _requires_full_scan(previous: TrackedFinding | None, document: ScanReport) -> bool:
    """Return whether this is an open coverage finding, which a partial scan may not update."""
    return (
        document.is_partial
        and previous is not None
        and previous.is_open
        and previous.logical_id == COVERAGE_GAP_ID
    )


def _build_full_scan_fields(document: ScanReport, now: str) -> dict[str, str]:
    if document.is_partial:
        return {}
    return {"scanned_at": now} | ({"state_etag": document.state.etag} if document.state else {})


def list_unattributed(history: FindingHistory) -> list[str]:
    """List the logical ids of recent open findings without an attribution, most severe first.

    CloudTrail events can arrive late, so a finding stays eligible for an hour.
    """
    start = parse_timestamp(history.updated_at) - ATTRIBUTION_WINDOW
    logical_ids = [
        finding.logical_id
        for finding in history.open_findings
        if finding.who is None
        and finding.state is not FindingState.UNKNOWN
        and finding.logical_id not in (SCAN_FAILURE_ID, COVERAGE_GAP_ID)
        and parse_timestamp(finding.since) >= start
    ]
    return list(dict.fromkeys(logical_ids))


def apply_attributions(history: FindingHistory, actors: Mapping[str, ChangeActor]) -> FindingHistory:
    """Return the history with `actors` (by logical id) set on open findings that have none."""
    findings = [
        finding.model_copy(update={"who": actors[finding.logical_id]})
        if finding.is_open and finding.who is None and finding.logical_id in actors
        else finding
        for finding in history.findings
    ]
    return history.model_copy(update={"findings": findings}) if actors else history


def mark_reverted(history: FindingHistory, verified: Collection[tuple[str, str]], now: str) -> FindingHistory:
    """Return a copy of the history with findings closed as reverted.

    Args:
        history: The stack's finding history.
        verified: `(logical id, dotted path)` pairs confirmed to match the baseline after the revert.
        now: ISO 8601 timestamp.
    """
    findings = [
        finding.model_copy(
            update={
                "state": FindingState.REVERTED,
                "since": now,
                "transitions": [*_filter_recent(finding.transitions, now), now],
            }
        )
        if finding.is_open and (finding.logical_id, finding.path) in verified
        else finding
        for finding in history.findings
    ]
    return history.model_copy(update={"findings": findings})


def _update_present(previous: TrackedFinding | None, finding: TrackedFinding, now: str) -> TrackedFinding:
    if previous is None:
        return finding
    state, since, transitions = (
        FindingState.PERSISTING,
        previous.since,
        _filter_recent(previous.transitions, now),
    )
    if not previous.is_open:
        state, since, transitions = FindingState.NEW, now, [*transitions, now]
    elif previous.digest != finding.digest:
        state, since, transitions = FindingState.CHANGED, now, [*transitions, now]
    return finding.model_copy(
        update={
            "state": state,
            "since": since,
            "transitions": transitions,
            "first_seen": previous.first_seen if previous.is_open else now,
            "count": previous.count + 1,
            "last_alerted": previous.last_alerted,
            "delivered": previous.delivered,
            "who": previous.who if state is FindingState.PERSISTING else None,
        }
    )


def _update_absent(
    previous: TrackedFinding, classifier: "_AbsentFindingClassifier", now: str
) -> TrackedFinding:
    state = classifier.classify(previous)
    transitions = _filter_recent(previous.transitions, now)
    if state is previous.state:
        return previous.model_copy(update={"transitions": transitions})
    if state in CLOSED_STATES:
        transitions = [*transitions, now]
    # An unchecked finding may be unchanged, so it keeps its age.
    since = previous.since if state is FindingState.UNKNOWN else now
    return previous.model_copy(update={"state": state, "since": since, "transitions": transitions})


class _AbsentFindingClassifier:
    """Determines the new state of tracked findings that the latest scan did not report."""

    def __init__(self, before: FindingHistory, document: ScanReport) -> None:
        report = document.report
        self._failed = report is None
        self._snapshot_unavailable = document.snapshot_reset
        self._uncompared_ids = set(_iter_uncompared_ids(report)) if report else set()
        self._ignored = {
            (entry.logical_id, change.path)
            for entry in (report.ignored if report else [])
            for change in entry.changes
        }
        self._masked = {(e.logical_id, path) for e in (report.masked if report else []) for path in e.paths}
        etag = document.state.etag if document.state else ""
        self._state_changed = bool(before.state_etag and etag and before.state_etag != etag)

    def classify(self, finding: TrackedFinding) -> FindingState:
        if not finding.is_open and finding.state is not FindingState.IGNORED:
            return finding.state
        if (finding.logical_id, finding.path) in self._ignored:
            return FindingState.IGNORED
        location = (finding.logical_id, finding.path)
        is_uncompared = finding.logical_id in self._uncompared_ids or (
            finding.from_snapshot and self._snapshot_unavailable
        )
        if self._failed or is_uncompared or location in self._masked:
            return finding.state if finding.state is FindingState.IGNORED else FindingState.UNKNOWN
        is_scan_health = finding.logical_id in (SCAN_FAILURE_ID, COVERAGE_GAP_ID)
        return FindingState.ACCEPTED if self._state_changed and not is_scan_health else FindingState.RESOLVED


def _iter_uncompared_ids(report: StackObject) -> Iterator[str]:
    for entry in (*report.not_compared, *report.not_supported, *report.skipped):
        yield entry.logical_id


def _extract_findings(document: ScanReport) -> Iterator[TrackedFinding]:
    if document.error is not None:
        yield _create_finding(document, SCAN_FAILURE_ID, "", SeverityLevel.HIGH, document.error.error_class)
        return
    if document.report is None:
        return
    stack = document.report.model_dump(by_alias=True, exclude_unset=True, mode="json")
    uncompared = [
        [entry["logicalId"], entry["cause"]]
        for entry in stack["notCompared"]
        if entry["cause"] != "unresolvedToken"
    ]
    if uncompared:
        yield _create_finding(document, COVERAGE_GAP_ID, "", SeverityLevel.HIGH, uncompared)
    for row in iter_finding_rows(stack, document.account):
        yield _create_finding(
            document,
            row.logical_id,
            row.path,
            row.severity,
            dict(row.sides),
            resource_type=row.resource_type,
            rule=row.rule,
            from_snapshot=bool(row.since),
        )


def _create_finding(
    document: ScanReport,
    logical_id: str,
    path: str,
    level: SeverityLevel,
    content: Any,
    *,
    resource_type: str = "",
    rule: str = "",
    from_snapshot: bool = False,
) -> TrackedFinding:
    now = document.finished_at
    body = _MASK_WITH_HASH.sub(b"***", dumps(content))
    return TrackedFinding(
        key=compute_finding_key(document.stack_id, logical_id, path),
        logical_id=logical_id,
        path=path,
        level=level,
        digest=hashlib.sha256(body).hexdigest()[:32],
        state=FindingState.NEW,
        first_seen=now,
        last_seen=now,
        since=now,
        type=resource_type,
        rule=rule,
        from_snapshot=from_snapshot,
    )


def _update_daily_severity(before: FindingHistory, after: FindingHistory, now: str) -> Mapping[str, str]:
    """Return the highest severity of each recent day; `good` means no open findings."""
    today = now[:10]
    worst = next((finding.level.value for finding in after.open_findings), "good")
    earlier = before.days.get(today, "good")
    ranks = [level.value for level in SeverityLevel]
    highest = min((worst, earlier), key=lambda name: ranks.index(name) if name in ranks else len(ranks))
    days = {**before.days, today: highest}
    return dict(sorted(days.items())[-TREND_DAYS:])


def _filter_recent(timestamps: list[str], now: str) -> list[str]:
    start = parse_timestamp(now) - FLAPPING_WINDOW
    return [timestamp for timestamp in timestamps if parse_timestamp(timestamp) > start][
        -2 * FLAPPING_THRESHOLD :
    ]


def _get_retention_rank(finding: TrackedFinding) -> tuple[bool, int, str]:
    newest_first = "".join(chr(255 - ord(char)) for char in finding.since[:20])
    return (not finding.is_open, finding.level.rank if finding.is_open else 0, newest_first)
