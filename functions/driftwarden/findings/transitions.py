"""Works out the next state of each finding from one scan.

A finding that the scan reports is new, changed or persisting. One that it does not report closes only if the
scan proves its end. For example, an open finding on a queue that could not be read becomes unknown.

Terms:
    Digest: Identifies a finding's live value.
    Revision: A numbered new value or end of a finding. Alerts are sent for revisions, so `discard_values`
        closes a finding without an alert.
    Suppressed: Hidden by an acceptance or an ignore rule. The history lists these findings separately.
    Routine change: One that the tool which manages the stack is known to make.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.conversion import convert_finding, extract_findings
from driftwarden.findings.digests import identify_value
from driftwarden.findings.ends import find_end, find_routine, get_suppression
from driftwarden.findings.evidence import ScanEvidence
from driftwarden.findings.gaps import follow_gaps
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import (
    COVERAGE_GAP_ID,
    END_REASONS,
    FindingEnd,
    FindingState,
    Revisions,
    TrackedFinding,
)
from driftwarden.findings.parts import Attribution, Closure
from driftwarden.findings.revisions import (
    MAX_DEFERRAL,
    confirm_end,
    confirm_value,
    discard_values,
    track_rating,
)
from driftwarden.reports.document import ScanReport


def update_findings(before: FindingHistory, evidence: ScanEvidence) -> list[TrackedFinding]:
    """Return the findings that a scan reports, and then the history's others, each with its revisions."""
    document = evidence.document
    previous = {finding.key: finding for finding in before.findings}
    reported = _update_reported(before, previous, evidence)
    findings = [confirm_value(finding, document) for finding in reported.values()]

    for key, stored in previous.items():
        if key in reported:
            continue
        finding = stored
        if document.covers(finding.logical_id):
            finding = _update_absent(finding, evidence)
        if not finding.is_open:
            finding = confirm_end(finding, evidence)
        findings.append(finding)
    return findings


def list_suppressed(before: FindingHistory, evidence: ScanEvidence) -> list[TrackedFinding]:
    """List the accepted and ignored findings, most severe first. One that was not checked stays listed."""
    document = evidence.document
    previous = {finding.key: finding for finding in before.suppressed}
    known = {finding.key: finding for finding in before.open_findings} | previous

    findings = {}
    for key, finding in previous.items():
        if not evidence.was_path_compared(finding.logical_id, parse_path(finding.path)):
            findings[key] = finding

    for reported in document.findings:
        key = document.get_key(reported)
        findings.pop(key, None)
        old = previous.get(key)
        # An exception is a person's acceptance or ignore rule.
        if reported.suppression and reported.suppression.is_exception:
            finding = _suppress(convert_finding(reported, document), reported.suppression, before)
            if key in known:
                finding = _continue_suppressed(known[key], finding)
            if old:
                finding = _change_timeline(finding, since=old.timeline.since)
            findings[key] = finding
        elif old and _stays_ignored(old, convert_finding(reported, document), evidence):
            findings[key] = _change_timeline(old, last_seen=document.finished_at)
    return sorted(findings.values(), key=lambda finding: finding.level.rank)


def close_finding(finding: TrackedFinding, state: FindingState, now: str) -> TrackedFinding:
    """Return a closed finding without its values. The deployment that ended it can make them secrets."""
    return replace(
        finding,
        state=state,
        value=replace(finding.value, summary="", excerpts={}),
        timeline=replace(finding.timeline, since=now),
    )


def _update_reported(
    before: FindingHistory, previous: Mapping[str, TrackedFinding], evidence: ScanEvidence
) -> dict[str, TrackedFinding]:
    """Return the findings that the scan reports as open, by key."""
    document = evidence.document
    is_first_scan = not before.state_uri and not document.is_partial

    reported = {}
    for found in _iter_reported(document, previous):
        finding = _start_attribution(found, before)
        if finding.key in previous:
            finding = _update_present(previous[finding.key], finding, document.finished_at)
        if is_first_scan:
            finding = _change_timeline(finding, is_initial=True)
        reported[finding.key] = finding

    # A value that was suppressed before is no new edit: its acceptance or rule has ended, or is unreadable.
    for old in before.suppressed:
        new = reported.get(old.key)
        if new is None or new.state is not FindingState.NEW or new.digest != old.digest:
            continue
        if _stays_ignored(old, new, evidence):
            del reported[old.key]
        else:
            reported[old.key] = _reopen_suppressed(old, new)

    return {key: _limit_deferral(finding, evidence) for key, finding in reported.items()}


def _iter_reported(document: ScanReport, previous: Mapping[str, TrackedFinding]) -> Iterator[TrackedFinding]:
    """Yield the findings that a scan adds or updates. `previous` has those of the history, by key."""
    for finding in extract_findings(document):
        if finding.logical_id != COVERAGE_GAP_ID:
            yield finding
        elif incomplete := follow_gaps(previous.get(finding.key), finding, document):
            yield incomplete


def _start_attribution(finding: TrackedFinding, before: FindingHistory) -> TrackedFinding:
    """Assume that the value is new, so that it was written after its resource was last read."""
    return replace(finding, attribution=Attribution(edited_after=before.get_read_time(finding.logical_id)))


def _update_present(previous: TrackedFinding, finding: TrackedFinding, now: str) -> TrackedFinding:
    """Continue a stored finding with what the scan reports. `finding` arrives in the state `NEW`."""
    earlier = previous.timeline
    timeline = replace(finding.timeline, ended_before=previous.last_ended_at, count=earlier.count + 1)

    if previous.is_open:
        finding = _keep_evidence(finding, previous)
        timeline = replace(timeline, first_seen=earlier.first_seen)
        if previous.digest == finding.digest:
            finding = replace(finding, state=FindingState.PERSISTING, attribution=previous.attribution)
            timeline = replace(
                timeline,
                since=earlier.since,
                is_initial=earlier.is_initial,
                was_suppressed=earlier.was_suppressed,
            )
        else:
            finding = replace(finding, state=FindingState.CHANGED)

    revisions = previous.revisions
    if not revisions.id:  # Its revisions went to another key (see `moves.py`).
        revisions = finding.revisions
    finding = replace(finding, timeline=timeline, revisions=revisions, unknown_fields=previous.unknown_fields)
    return track_rating(previous, finding, now)


def _keep_evidence(finding: TrackedFinding, previous: TrackedFinding) -> TrackedFinding:
    """Keep the earlier evidence if this scan ran during a deployment, because it can see any step of that."""
    if finding.evidence.is_provisional:
        return replace(finding, evidence=previous.evidence)
    return finding


def _reopen_suppressed(old: TrackedFinding, new: TrackedFinding) -> TrackedFinding:
    """Open a finding whose acceptance or rule ended. There was no edit, so it keeps its age and author."""
    first_seen = old.timeline.first_seen
    return replace(
        new,
        timeline=replace(new.timeline, was_suppressed=True, first_seen=first_seen, since=first_seen),
        attribution=replace(new.attribution, who=old.attribution.who, is_author_final=True),
    )


def _limit_deferral(finding: TrackedFinding, evidence: ScanEvidence) -> TrackedFinding:
    """Stop waiting for another stack's deployment if the next scan may come after `MAX_DEFERRAL`."""
    if not finding.assessment.awaits_deployment:
        return finding
    max_wait = MAX_DEFERRAL - evidence.inputs.next_scan_within
    if not has_elapsed(finding.timeline.first_seen, evidence.document.finished_at, max_wait):
        return finding
    return replace(finding, assessment=replace(finding.assessment, awaits_deployment=False))


def _update_absent(previous: TrackedFinding, evidence: ScanEvidence) -> TrackedFinding:
    """Return a stored finding that is in the scan's scope, but that the scan does not report as open."""
    # 1. It had already ended. If its resource is back in the stack, the scan can prove the value gone.
    if previous.state in END_REASONS:
        proof = evidence.inputs.ends.get(previous.key)
        if proof and proof.state is not previous.state and not proof.remains_live:
            return replace(previous, closure=replace(previous.closure, remains_live=False))
        return previous

    # 2. The scan proves that it has ended.
    end = find_end(evidence, previous)
    if end and end.state is not previous.state:
        return _apply_end(previous, end, evidence)

    # 3. The scan could not check it. It may be unchanged, so it keeps its age.
    if end is None and previous.is_open:
        return replace(previous, state=FindingState.UNKNOWN)

    # 4. It stays ignored.
    return previous


def _apply_end(previous: TrackedFinding, end: FindingEnd, evidence: ScanEvidence) -> TrackedFinding:
    """Close a finding. Its end gets no alert if it would tell subscribers nothing new."""
    finding = close_finding(previous, end.state, evidence.document.finished_at)
    suppression = get_suppression(evidence, previous, end.state)

    if end.state is FindingState.IGNORED and _needs_no_end_alert(previous, suppression):
        # Either the operator changed the `undeclared` setting, or the alert about the new rule is enough.
        # The finding is new again once that is undone.
        finding = discard_values(finding)
    elif end.state is FindingState.RESOLVED:
        routine = find_routine(evidence, previous)
        if routine:
            suppression = routine.suppression
            if identify_value(routine) == previous.digest:
                # Nothing happened in AWS. An earlier release did not know that the change is routine.
                finding = discard_values(finding)

    closure = Closure(end_note=end.note, remains_live=end.remains_live)
    return replace(finding, suppression=suppression, closure=closure)


def _needs_no_end_alert(finding: TrackedFinding, suppression: Suppression | None) -> bool:
    """Return whether a setting hides the finding, or a rule hides one that was never above low."""
    if suppression is None:
        return True
    if any(edit.trusted_roles for edit in finding.revisions.edits):
        return False  # Someone else's value may still wait for its alert.
    return all(value.level is SeverityLevel.LOW for value in finding.revisions.values)


def _stays_ignored(old: TrackedFinding, new: TrackedFinding, evidence: ScanEvidence) -> bool:
    """Return whether the rules are unknown, and the last valid ones ignored this value at this severity."""
    is_same = (old.state, old.digest, old.level) == (FindingState.IGNORED, new.digest, new.level)
    return evidence.inputs.lacks_rules and is_same


def _suppress(finding: TrackedFinding, suppression: Suppression, before: FindingHistory) -> TrackedFinding:
    """Return a reported finding as a new entry of `FindingHistory.suppressed`."""
    state = FindingState.ACCEPTED
    if suppression.kind is SuppressionKind.RULE:
        state = FindingState.IGNORED
    return replace(_start_attribution(finding, before), state=state, revisions=Revisions())


def _continue_suppressed(previous: TrackedFinding, finding: TrackedFinding) -> TrackedFinding:
    """Return a suppressed finding with its earlier age, and with its author if the value is the same."""
    if previous.digest == finding.digest:
        known = previous.attribution
        attribution = Attribution(author=known.author, who=known.who, edited_after=known.edited_after)
        finding = replace(finding, attribution=attribution)
    finding = _keep_evidence(finding, previous)
    return _change_timeline(finding, first_seen=previous.timeline.first_seen)


def _change_timeline(finding: TrackedFinding, **fields: Any) -> TrackedFinding:
    return replace(finding, timeline=replace(finding.timeline, **fields))
