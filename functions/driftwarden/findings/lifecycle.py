"""The lifecycle of findings across scans.

A finding is identified by account, region, stack, logical id and property path. If its resource could not be
compared, its state becomes unknown, never resolved.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.model import NotComparedCause, SeverityLevel, SourceKind
from driftwarden.findings.authors import AuthorSource, track_authors
from driftwarden.findings.conversion import convert_finding, extract_findings
from driftwarden.findings.coverage import track_coverage
from driftwarden.findings.evidence import ScanEvidence, identify_value
from driftwarden.findings.failed_stacks import track_failure
from driftwarden.findings.gaps import follow_gaps
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.last_scan import summarize_scan
from driftwarden.findings.lost_watch import track_lost_watch
from driftwarden.findings.model import (
    COVERAGE_GAP_ID,
    END_REASONS,
    EVENT_HISTORY_LAG,
    FindingState,
    Revisions,
    TrackedFinding,
)
from driftwarden.findings.moves import move_findings
from driftwarden.findings.notices import track_notices
from driftwarden.findings.reverts import check_reverts
from driftwarden.findings.revisions import (
    MAX_DEFERRAL,
    add_end,
    add_value,
    confirm_end,
    confirm_value,
    discard_values,
    track_rating,
)
from driftwarden.findings.rules import track_rules
from driftwarden.findings.schedule import track_schedule
from driftwarden.findings.withheld import track_withheld_reads
from driftwarden.reports.document import ScanReport

MAX_TRACKED_FINDINGS: Final = 5_000


def apply_scan(
    before: FindingHistory, evidence: ScanEvidence, authors: AuthorSource | None = None
) -> FindingHistory:
    """Return a copy of the history updated with a scan's results.

    Findings that could not be checked become unknown. Findings outside the scope of a partial scan are
    unchanged. Above `MAX_TRACKED_FINDINGS`, the oldest closed findings are dropped once their end was sent.
    Without `authors`, no author is looked up.
    """
    document = evidence.document
    before = move_findings(before, document)
    now = document.finished_at
    max_hold = MAX_DEFERRAL - evidence.inputs.next_scan_within
    previous = {finding.key: finding for finding in before.findings}
    seen = {
        finding.key: _update_present(previous.get(finding.key), finding, now, before)
        for finding in _iter_reported(document, previous)
    }
    if not (before.state_uri or document.is_partial):
        seen = {key: replace(finding, is_initial=True) for key, finding in seen.items()}
    for old in before.suppressed:
        if (new := seen.get(old.key)) and new.state is FindingState.NEW and new.digest == old.digest:
            if _stays_ignored(old, new, evidence):
                del seen[old.key]
                continue
            # Nobody made a new edit, so the finding keeps its age and author.
            first = old.first_seen
            seen[old.key] = replace(
                new, was_suppressed=True, first_seen=first, since=first, who=old.who, is_author_final=True
            )
    for key, finding in seen.items():
        # Only a scan confirms a finding, so one waits only if the next scan is certain to be in time.
        if finding.awaits_deployment and has_elapsed(finding.first_seen, now, max_hold):
            seen[key] = replace(finding, awaits_deployment=False)
    absent = (
        _update_absent(finding, evidence, now) if document.covers(finding.logical_id) else finding
        for key, finding in previous.items()
        if key not in seen
    )
    confirmed = (
        *(confirm_value(finding, document) for finding in seen.values()),
        *(finding if finding.is_open else confirm_end(finding, evidence) for finding in absent),
    )
    ranked = sorted(confirmed, key=lambda finding: finding.since, reverse=True)
    ranked.sort(key=lambda finding: finding.level.rank if finding.is_open else len(SeverityLevel))
    findings = [
        f for number, f in enumerate(ranked) if number < MAX_TRACKED_FINDINGS or before.is_open_or_unsent(f)
    ]
    is_rechecked = _is_conclusive(document) and not document.is_partial
    after = before.model_copy(
        update={
            "account": document.account,
            "updated_at": now,
            "scan_id": document.scan_id,
            "findings": findings,
            "suppressed": _list_suppressed(before, evidence),
            "scanned_at": before.scanned_at if document.is_partial else now,
            "read_at": _track_read_times(before, document),
            "recheck_at": max(("" if is_rechecked else before.recheck_at, *document.side_effects.values())),
            "last_scan": before.last_scan
            if document.is_partial and not document.error
            else summarize_scan(document),
            "state_uri": state.location if (state := document.state) else before.state_uri,
            "destroyed_at": (before.destroyed_at or now) if document.destroyed else "",
        }
    )
    after = track_coverage(check_reverts(track_lost_watch(after, document), evidence), evidence)
    after = track_failure(before, after, document)
    after = track_withheld_reads(after, document)
    after = track_notices(before, track_rules(after, evidence), evidence)
    after = track_authors(before, after, evidence, authors)
    return track_schedule(before, after, evidence)


def restore_findings(history: FindingHistory, unsaved: Iterable[TrackedFinding]) -> FindingHistory:
    """Add findings that were sent but not saved, so that their end is sent too. Newer records are kept."""
    findings = {finding.key: finding for finding in history.findings}
    for finding in unsaved:
        stored = findings.get(finding.key)
        if stored and stored.is_open:
            is_news = finding.revisions.current and finding.revisions.number > stored.revisions.number
            findings[finding.key] = add_value(stored, finding) if is_news else stored
        elif stored is None or stored.since <= finding.last_seen:
            findings[finding.key] = finding
    return history.model_copy(update={"findings": list(findings.values())})


def close_if_destroyed(history: FindingHistory) -> FindingHistory:
    """Return the history as sinks see it: a stack without state has no open findings.

    The stored findings stay open, because the state may have been deleted by mistake or to hide drift.
    """
    if not history.destroyed_at:
        return history
    closed: dict[str, Any] = {"state": FindingState.REMOVED, "since": history.destroyed_at}
    findings = [replace(f, **closed) if f.is_open else f for f in history.findings]
    return history.model_copy(update={"findings": findings})


def detect_destroyed(document: ScanReport, history: FindingHistory) -> ScanReport:
    """Set `destroyed` if the stack is missing where an earlier scan read it.

    A wrong name, bucket or prefix does not count. Account, region and name locate a CloudFormation stack.
    """
    if not (document.error and document.is_state_missing and history.state_uri):
        return document
    is_same_place = document.source is not SourceKind.CDKD or history.state_uri in document.error.message
    if not is_same_place:
        return document
    return document.model_copy(update={"destroyed": True})


def _iter_reported(document: ScanReport, previous: Mapping[str, TrackedFinding]) -> Iterator[TrackedFinding]:
    """Yield the findings that a scan adds or updates. `previous` has those of the history, by key."""
    for finding in extract_findings(document):
        if finding.logical_id != COVERAGE_GAP_ID:
            yield finding
        elif incomplete := follow_gaps(previous.get(finding.key), finding, document):
            yield incomplete


def _is_conclusive(document: ScanReport) -> bool:
    return not (document.error or document.during_deployment or document.snapshot_reset)


def _track_read_times(before: FindingHistory, document: ScanReport) -> dict[str, str]:
    if not _is_conclusive(document):
        return before.read_at
    read = (None, NotComparedCause.UNRESOLVED_TOKEN)
    # A side effect can still turn out to be an edit, whose author wrote before the scans that listed it.
    kept = {*document.side_effects, *(r.logical_id for r in document.resources if r.cause not in read)}
    if document.is_partial:
        return before.read_at | dict.fromkeys(
            sorted({*document.scanned_resources} - kept), document.started_at
        )
    return {"": document.started_at} | {name: before.get_read_time(name) for name in sorted(kept)}


def list_unattributed(history: FindingHistory) -> list[TrackedFinding]:
    """List the last scan's findings whose author can still change, most severe first."""
    findings = (f for f in history.open_findings if f.type and f.last_seen == history.updated_at)
    return [finding for finding in findings if not finding.is_author_final]


def apply_attributions(history: FindingHistory, authors: Mapping[str, ChangeActor | None]) -> FindingHistory:
    """Return the history with the `authors` that a scan looked up, by finding key. None keeps an author."""

    def update(finding: TrackedFinding) -> TrackedFinding:
        who = authors[finding.key] or finding.who
        is_corrected = bool(who and finding.who and who.summary != finding.who.summary)
        return replace(
            finding,
            who=who,
            is_author_final=has_elapsed(finding.since, history.updated_at, EVENT_HISTORY_LAG),
            author_corrections=finding.author_corrections + is_corrected,
        )

    findings = [update(f) if f.is_open and f.key in authors else f for f in history.findings]
    return history.model_copy(update={"findings": findings})


def mark_reverted(history: FindingHistory, verified: Collection[tuple[str, str]], now: str) -> FindingHistory:
    """Return a copy of the history with findings closed as reverted.

    Args:
        history: The stack's finding history.
        verified: `(logical id, dotted path)` pairs confirmed to match the baseline after the revert.
        now: ISO 8601 timestamp.
    """
    findings = [
        replace(
            add_end(finding),
            state=FindingState.REVERTED,
            summary="",
            excerpts={},
            since=now,
        )
        if finding.is_open and (finding.logical_id, finding.path) in verified
        else finding
        for finding in history.findings
    ]
    return history.model_copy(update={"findings": findings})


def _update_present(
    previous: TrackedFinding | None, finding: TrackedFinding, now: str, history: FindingHistory
) -> TrackedFinding:
    finding = replace(finding, edited_after=history.get_read_time(finding.logical_id))
    if previous is None:
        return finding
    finding = _keep_evidence(finding, previous if previous.is_open else None)
    state = FindingState.PERSISTING
    since = now
    if not previous.is_open:
        state = FindingState.NEW
    elif previous.digest != finding.digest:
        state = FindingState.CHANGED
    else:
        since = previous.since
    origin = previous if state is FindingState.PERSISTING else finding
    finding = replace(
        finding,
        state=state,
        since=since,
        first_seen=previous.first_seen if previous.is_open else now,
        ended_before=previous.last_ended_at,
        count=previous.count + 1,
        revisions=previous.revisions if previous.revisions.id else finding.revisions,
        unknown_fields=previous.unknown_fields,
        is_initial=previous.is_initial and state is FindingState.PERSISTING,
        who=origin.who,
        author=origin.author,
        edited_after=origin.edited_after,
        is_author_final=origin.is_author_final,
        author_corrections=origin.author_corrections,
        was_suppressed=origin.was_suppressed,
    )
    return track_rating(previous, finding, now)


def _keep_evidence(finding: TrackedFinding, previous: TrackedFinding | None) -> TrackedFinding:
    """A scan during a deployment can see any step of it, so the evidence of the scan before it is kept."""
    if not (previous and finding.observation and finding.observation.is_provisional):
        return finding
    names = ("expectation", "observation", "from_snapshot")
    return replace(finding, **{name: getattr(previous, name) for name in names})


def _update_absent(previous: TrackedFinding, evidence: ScanEvidence, now: str) -> TrackedFinding:
    update: dict[str, Any] = {}
    if previous.state in END_REASONS:
        # Its resource is back in the stack, and the scan has proof.
        end = evidence.inputs.ends.get(previous.key)
        is_settled = end and end.state is not previous.state and not end.remains_live
        if not is_settled:
            return previous
        return replace(previous, remains_live=False)
    if (end := evidence.find_end(previous)) is None:
        # An unchecked finding may be unchanged, so it keeps its age, and an ignored one stays ignored.
        update["state"] = FindingState.UNKNOWN if previous.is_open else previous.state
    elif (state := end.state) is not previous.state:
        update |= {"state": state, "since": now}
        # The deployment that ends a finding can turn its values into secrets.
        update |= {"end_note": end.note, "remains_live": end.remains_live, "summary": "", "excerpts": {}}
        update["suppression"] = evidence.get_suppression(previous, state)
        if state is FindingState.IGNORED and _needs_no_end(previous, update["suppression"]):
            # Either the operator changed the `undeclared` setting, or the alert about the new rule is enough.
            # The finding is new again once that is undone.
            previous = discard_values(previous)
        if state is FindingState.RESOLVED and (routine := evidence.find_routine(previous)):
            update["suppression"] = routine.suppression
            if identify_value(routine) == previous.digest:
                # Nothing happened in AWS. An earlier release did not know that the change is routine.
                previous = discard_values(previous)
    return replace(previous, **update)


def _needs_no_end(finding: TrackedFinding, suppression: Suppression | None) -> bool:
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


def _list_suppressed(before: FindingHistory, evidence: ScanEvidence) -> list[TrackedFinding]:
    """List the accepted and ignored findings. One that the scan could not check stays in the list."""
    document = evidence.document
    previous = {finding.key: finding for finding in before.suppressed}
    origins = {finding.key: finding for finding in before.open_findings} | previous
    findings = {
        k: f for k, f in previous.items() if not evidence.was_compared(f.logical_id, parse_path(f.path))
    }
    for reported in document.findings:
        findings.pop(key := document.get_key(reported), None)
        if key in previous and _stays_ignored(previous[key], convert_finding(reported, document), evidence):
            findings[key] = replace(previous[key], last_seen=document.finished_at)
        if reported.suppression and reported.suppression.is_exception:
            finding = convert_finding(reported, document)
            origin = origins.get(key, finding)
            is_rule = reported.suppression.kind is SuppressionKind.RULE
            finding = _keep_author(finding, origins.get(key), before)
            findings[key] = replace(
                _keep_evidence(finding, origins.get(key)),
                state=FindingState.IGNORED if is_rule else FindingState.ACCEPTED,
                first_seen=origin.first_seen,
                since=previous.get(key, finding).since,
                revisions=Revisions(),
            )
    return sorted(findings.values(), key=lambda finding: finding.level.rank)[:MAX_TRACKED_FINDINGS]


def _keep_author(
    finding: TrackedFinding, previous: TrackedFinding | None, history: FindingHistory
) -> TrackedFinding:
    """Return a suppressed finding with what is known about the author of its value."""
    if previous is None or previous.digest != finding.digest:
        return replace(finding, edited_after=history.get_read_time(finding.logical_id))
    return replace(finding, who=previous.who, author=previous.author, edited_after=previous.edited_after)
