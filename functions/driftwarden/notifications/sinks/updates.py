"""Computes the finding updates that a sink has not received yet.

The history stores a fingerprint of the last update delivered to each sink, so failed updates are retried and
successful ones are not repeated.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

from driftwarden.reports.document import HistoryEntry, ScanReport
from driftwarden.reports.formats import ReportView
from driftwarden.reports.formats.rows import FindingKind, FindingRow
from driftwarden.reports.history.model import COVERAGE_GAP_ID, FindingHistory, FindingState, TrackedFinding

UpdateKind: TypeAlias = Literal["new", "changed", "resolved"]
Fingerprints: TypeAlias = Mapping[str, str]
"""Fingerprints of delivered updates, by finding key."""

_STATE_VALUES: Final = frozenset(state.value for state in FindingState)


@dataclass(frozen=True, slots=True, kw_only=True)
class FindingUpdate:
    """A new, changed or resolved finding to send to a sink. `fingerprint` is stored after delivery."""

    change: UpdateKind
    row: FindingRow
    history_entry: HistoryEntry
    fingerprint: str

    @property
    def is_scan_health(self) -> bool:
        """Whether the update concerns the scan itself instead of a resource."""
        return not self.row.resource_type


def iter_pending_updates(
    history: FindingHistory,
    document: ScanReport,
    sink_name: str,
    *,
    deferred_keys: Collection[str],
    refresh_period: str = "",
) -> Iterator[FindingUpdate]:
    """Yield a sink's pending updates: open findings by severity, then closed ones.

    Findings in `deferred_keys` are skipped. A new `refresh_period` makes every open finding pending again,
    for sinks that expire findings.
    """
    rows: dict[str, FindingRow] | None = None
    for finding in (
        *history.open_findings,
        *(finding for finding in history.findings if not finding.is_open),
    ):
        last, fingerprint = (
            finding.delivered.get(sink_name, ""),
            _compute_fingerprint(finding, refresh_period),
        )
        if fingerprint == last or finding.key in deferred_keys or not (finding.is_open or _is_open(last)):
            continue
        if rows is None:
            rows = _index_rows(document)
        is_in_report = finding.is_open and finding.type
        row = rows.get(finding.key) if is_in_report else _build_history_row(finding, document)
        if row is not None:
            change: UpdateKind = "resolved" if not finding.is_open else "changed" if _is_open(last) else "new"
            yield FindingUpdate(
                change=change, row=row, history_entry=finding.report_entry, fingerprint=fingerprint
            )


def mark_delivered(history: FindingHistory, delivered: Mapping[str, Fingerprints]) -> FindingHistory:
    """Return a copy of the history with the delivered fingerprints recorded by sink name.

    Args:
        history: The history to copy.
        delivered: Fingerprints by sink name, then by finding key.
    """
    if not any(delivered.values()):
        return history
    findings = []
    for finding in history.findings:
        new = {
            sink_name: fingerprints[finding.key]
            for sink_name, fingerprints in delivered.items()
            if finding.key in fingerprints
        }
        findings.append(
            finding.model_copy(update={"delivered": {**finding.delivered, **new}}) if new else finding
        )
    return history.model_copy(update={"findings": findings})


def _compute_fingerprint(finding: TrackedFinding, refresh_period: str) -> str:
    if not finding.is_open:
        return finding.state.value
    # With `since`, a reopened finding is sent even if the delivery of its end was not recorded.
    actor_flag = " who" if finding.who else ""
    return (
        f"{finding.level.value} {finding.digest[:12]}{actor_flag} {finding.since} {refresh_period}".rstrip()
    )


def _is_open(fingerprint: str) -> bool:
    return bool(fingerprint) and fingerprint not in _STATE_VALUES


def _index_rows(document: ScanReport) -> dict[str, FindingRow]:
    scan = ReportView.from_scan_report(document)
    return {row.key: row for row in scan.rows} if scan else {}


def _build_history_row(finding: TrackedFinding, document: ScanReport) -> FindingRow:
    """Build a row for a closed or scan-health finding, which the report does not list."""
    kind: FindingKind = "closed" if finding.type else "recovered"
    reason = finding.end_reason
    if finding.is_open:
        kind, reason = _describe_scan_health(finding, document)
    return FindingRow(
        account=document.account,
        stack=document.stack,
        region=document.region,
        kind=kind,
        logical_id=finding.logical_id,
        resource_type=finding.type,
        path=finding.path,
        sides={},
        level=finding.level,
        reason=reason,
        rule=finding.rule,
        controls=(),
        history_entry=finding.report_entry,
    )


def _describe_scan_health(finding: TrackedFinding, document: ScanReport) -> tuple[FindingKind, str]:
    if finding.logical_id == COVERAGE_GAP_ID:
        return "incomplete", f"{document.summary.not_compared:,} resources were not fully compared"
    error = document.error
    return "failed", f"{error.error_class}: {error.message}" if error else ""
