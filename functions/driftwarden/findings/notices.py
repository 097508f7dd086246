"""Tracks notices across scans, so that each notice is alerted once."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.evidence import ScanEvidence, identify_value
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import FindingState
from driftwarden.reports.display import format_difference, format_location, format_suppression
from driftwarden.reports.document import Notice, ScanReport

_MAX_PENDING: Final = 1_000
_LASTING_KINDS: Final = frozenset({"findingHidden", "corruptObject"})
_DESTROYED: Final = Notice(
    kind="stackDestroyed", message="The stack no longer exists, so its resources are not scanned."
)
_RECREATED: Final = Notice(kind=_DESTROYED.kind, message="The stack was deleted, and now exists again.")


def track_notices(before: FindingHistory, history: FindingHistory, evidence: ScanEvidence) -> FindingHistory:
    """Return the `history` after a scan with the scan's new notices queued for an alert."""
    reported = [*evidence.document.notices, *_iter_suppression_notices(evidence.document)]
    announced = {notice.fingerprint or notice.message for notice in history.active_notices}
    # An acceptance is announced once, even if a scan in between could not compare its path.
    announced.update(f.fingerprint for f in before.suppressed if f.state is FindingState.ACCEPTED)
    # Release 0.5.0 had no notice for a critical value that a rule names.
    announced.update(f.fingerprint for f in before.suppressed if f.level is SeverityLevel.CRITICAL)
    # The alert that closes a known finding announces that value.
    closing = (FindingState.ACCEPTED, FindingState.IGNORED, FindingState.DECLARED)
    known = {f.key: value.digest for f in before.findings if (value := f.revisions.current)}
    announced.update(f"{f.key} {known.get(f.key)}" for f in history.findings if f.state in closing)
    announced.update(_iter_further_values(before, history))
    pending = [
        *(
            _RECREATED if n.kind == _DESTROYED.kind and not history.destroyed_at else n
            for n in history.pending_notices
        ),
        *(n for n in reported if (n.fingerprint or n.message) not in announced),
    ]
    if history.destroyed_at and before.updated_at and not before.destroyed_at:
        pending.append(_DESTROYED)
    lasting = [notice for notice in reported if notice.kind in _LASTING_KINDS]
    unchecked = {resource.logical_id for resource in evidence.document.uncompared}
    unchecked.update(f.logical_id for f in evidence.document.findings if f.awaits_deployment)
    lasting += (
        n
        for n in history.active_notices
        if n.logical_id in unchecked or not evidence.was_compared(n.logical_id)
    )
    return history.model_copy(
        update={
            "pending_notices": sorted(dict.fromkeys(pending), key=lambda n: n.severity.rank)[:_MAX_PENDING],
            "active_notices": list(dict.fromkeys(lasting)),
        }
    )


def _iter_further_values(before: FindingHistory, after: FindingHistory) -> Iterator[str]:
    """Yield the fingerprints of high findings that a rule is already known to hide, whatever their value."""
    announced = {notice.fingerprint for notice in before.active_notices}
    ignored = {
        f.key for f in before.suppressed if f.state is FindingState.IGNORED and f.fingerprint in announced
    }
    for finding in after.suppressed:
        is_ignored = finding.state is FindingState.IGNORED and finding.key in ignored
        if is_ignored and finding.level is not SeverityLevel.CRITICAL:
            yield finding.fingerprint


def _iter_suppression_notices(document: ScanReport) -> Iterator[Notice]:
    for finding in document.findings:
        level = finding.severity.highest_level
        if effect := _describe_suppression(finding, level):
            message = (
                f"A {level} finding on {format_location(finding)} is {effect}: {format_difference(finding)}"
            )
            yield Notice(
                kind="findingHidden",
                message=to_json_value(message.removesuffix(": ")),
                severity=level,
                logical_id=finding.logical_id,
                fingerprint=f"{document.get_key(finding)} {identify_value(finding)}",
            )


def _describe_suppression(finding: Finding, level: SeverityLevel) -> str:
    """Say what hides or lowers a finding whose own severity is `level`, or "" if that needs no notice."""
    suppression = finding.suppression
    if suppression and suppression.kind is SuppressionKind.ACCEPTANCE:
        return format_suppression(suppression)  # Unlike a rule, it is not announced when it is written.
    is_declared = suppression and suppression.kind is SuppressionKind.OTHER_STACK
    if not level.is_at_least(SeverityLevel.CRITICAL if is_declared else SeverityLevel.HIGH):
        return ""
    if suppression:
        # The alert about a rule announces the value that it names, but that alert does not page.
        is_announced = suppression.pins_value and level is not SeverityLevel.CRITICAL
        if is_announced or suppression.managed_by or suppression.author:
            return ""
        return format_suppression(suppression)
    if finding.severity.level is level:
        return ""
    return f"lowered to {finding.severity.level} by a severity override"
