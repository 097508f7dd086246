"""Works out which findings a sink, such as EventBridge, has not yet received in their current state.

For each sink, the finding history stores a fingerprint of what was last delivered about each finding. For
example, a queue's timeout drifts to 60, and is sent as `new`. The next scan computes the same fingerprint and
sends nothing. When the timeout becomes 90, the fingerprint differs, so the finding is sent as `changed`. A
failed delivery stores no fingerprint, so it is retried.

A tracked finding is the history's entry for a finding. A scan-health finding stands for a failed or
incomplete scan, and has no resource.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Final, Literal, TypeAlias

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.severity import Wording
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.scan_problems import INCOMPLETE_SCAN
from driftwarden.findings.storage.store import StoredFacts
from driftwarden.findings.tracking.destroyed import close_if_destroyed
from driftwarden.reports.document import ScanReport

UpdateKind: TypeAlias = Literal["new", "changed", "accepted", "resolved"]
Fingerprints: TypeAlias = Mapping[str, str]
"""Fingerprints of delivered updates, by finding key."""

_STATE_VALUES: Final = frozenset(state.value for state in FindingState)


@dataclass(frozen=True, slots=True, kw_only=True)
class FindingUpdate:
    """A change of one finding, to send to a sink.

    Attributes:
        finding: The finding as the scan reported it, or as rebuilt from the history if the report does not
            list it.
        tracked: The history's entry for the finding, with its state and who made the edit.
        fingerprint: Stored after delivery, so that the same state is not sent again.
    """

    change: UpdateKind
    finding: Finding
    tracked: TrackedFinding
    fingerprint: str


def iter_pending_updates(
    stored: StoredFacts[FindingHistory], document: ScanReport, sink_name: str, refresh_period: str
) -> Iterator[FindingUpdate]:
    """Yield the updates that a sink has not received: open findings by severity, then closed findings.

    A finding is skipped while a running stack update may explain it. A closure is sent only if the sink was
    told that the finding is open. A new `refresh_period` makes every open finding pending again, for sinks
    that expire findings.
    """
    history = close_if_destroyed(stored.content)
    delivered = history.sent.sinks.get(sink_name, {})
    reported = {document.get_key(finding): finding for finding in document.findings}

    findings = history.open_findings
    # Closures wait until the history is saved. Otherwise the stored history would still say that the sink
    # has the finding as open, and the sink would not be told if the drift returned.
    if stored.is_saved:
        findings.extend(finding for finding in history.findings if not finding.is_open)

    for tracked in findings:
        last = delivered.get(tracked.key, "")
        fingerprint = _compute_fingerprint(tracked, refresh_period)
        awaits_stack_update = bool(tracked.revisions.pending_since)
        if fingerprint == last or awaits_stack_update:
            continue
        was_open = _is_open(last)
        if not tracked.is_open and not was_open:
            continue

        if tracked.is_open and not tracked.scan_problem:
            finding = reported.get(tracked.key)
        else:
            finding = _build_unlisted_finding(tracked, document)
        if finding is not None:
            change = _classify_change(tracked, was_open=was_open)
            yield FindingUpdate(change=change, finding=finding, tracked=tracked, fingerprint=fingerprint)


def _classify_change(finding: TrackedFinding, *, was_open: bool) -> UpdateKind:
    if not was_open:
        return "new"
    if finding.is_open:
        return "changed"
    if finding.suppression and finding.suppression.is_exception:
        return "accepted"
    return "resolved"


def mark_delivered(
    history: FindingHistory, delivered: Mapping[str, Fingerprints], unsaved: Iterable[TrackedFinding] = ()
) -> FindingHistory:
    """Return a copy of the finding history that records what each sink, such as EventBridge, has received.

    A fingerprint is a short text for the state in which a finding was sent. Storing it keeps the next scan
    from sending the same state again.

    Args:
        history: The history to copy.
        delivered: Fingerprints by sink name, then by finding key.
        unsaved: The findings that the history is about to get back, because a scan could not save them.
    """
    if not any(delivered.values()):
        return history
    keys = {finding.key for finding in (*history.findings, *unsaved)}
    sinks = dict(history.sent.sinks)
    for name, new in delivered.items():
        fingerprints = {**sinks.get(name, {}), **new}
        sinks[name] = {key: text for key, text in fingerprints.items() if key in keys}
    return history.model_copy(update={"sent": history.sent.model_copy(update={"sinks": sinks})})


def _compute_fingerprint(finding: TrackedFinding, refresh_period: str) -> str:
    """Return a text that changes whenever the sink must be sent the finding again.

    That is the state of a closed finding, or a text such as `high 2fa85535a67b who 2026-01-01T08:00:00Z`.
    """
    if not finding.is_open:
        return finding.state.value
    words = [finding.level.value, finding.live_hash[:12]]
    if finding.attribution.who:
        # Learning who made the edit, and each correction (`who1`, `who2`), sends the finding again.
        words.append(f"who{finding.attribution.author_corrections or ''}")
    # With `since`, a reopened finding is sent even if the delivery of its closure was not recorded.
    words += [format_timestamp(finding.timeline.since), refresh_period]
    return " ".join(words).rstrip()


def _is_open(fingerprint: str) -> bool:
    """Return whether the sink was last told that the finding is open. "" means that it was told nothing."""
    return bool(fingerprint) and fingerprint not in _STATE_VALUES


def _build_unlisted_finding(tracked: TrackedFinding, document: ScanReport) -> Finding:
    """Build a `Finding` from the finding history, for a closed finding or a failed or incomplete scan.

    The scan's report lists neither. The severity's explanation is replaced with why the finding closed, or
    with what went wrong in the scan.
    """
    reason = tracked.end_reason or tracked.state.value
    if tracked.is_open and tracked.scan_problem is INCOMPLETE_SCAN:
        reason = f"{document.summary.not_compared:,} resources were not fully compared"
    elif tracked.is_open and document.error:
        reason = f"{document.error.error_class}: {document.error.message}"
    finding = tracked.to_finding(document.stack_id)
    return replace(finding, severity=finding.severity.reword(Wording(consequence=reason)))
