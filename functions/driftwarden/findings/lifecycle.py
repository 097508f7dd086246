"""Updates a stack's finding history with a scan, a lookup of authors or a revert.

A finding is identified by account, region, stack, logical id and property path. If its resource could not be
compared, its state becomes unknown, never resolved. `transitions.py` has the rules for a single finding.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.model import NotComparedCause, SourceKind
from driftwarden.findings.authors import AuthorSource, track_authors
from driftwarden.findings.coverage import track_coverage
from driftwarden.findings.evidence import ScanEvidence
from driftwarden.findings.failed_stacks import track_failure
from driftwarden.findings.history import OTHER_RESOURCES, FindingHistory
from driftwarden.findings.last_scan import summarize_scan
from driftwarden.findings.lost_watch import track_lost_watch
from driftwarden.findings.model import (
    EVENT_HISTORY_LAG,
    FindingState,
    TrackedFinding,
)
from driftwarden.findings.moves import move_findings
from driftwarden.findings.notices import track_notices
from driftwarden.findings.reverts import check_reverts
from driftwarden.findings.revisions import (
    add_end,
    add_value,
)
from driftwarden.findings.rules import track_rules
from driftwarden.findings.schedule import track_schedule
from driftwarden.findings.transitions import close_finding, list_suppressed, update_findings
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

    findings = _sort_and_limit(update_findings(before, evidence), before)
    suppressed = list_suppressed(before, evidence)[:MAX_TRACKED_FINDINGS]
    after = before.model_copy(update={"findings": findings, "suppressed": suppressed})
    after = _record_scan(after, document)

    # The order matters. Lost watch needs the coverage from before this scan, withheld reads need the notices
    # about coverage, and `track_notices` sorts and limits the notices of all earlier steps.
    after = track_lost_watch(after, document)
    after = check_reverts(after, evidence)
    after = track_coverage(after, evidence)
    after = track_failure(before, after, document)
    after = track_withheld_reads(after, document)
    after = track_rules(after, evidence)
    after = track_notices(before, after, evidence)
    after = track_authors(before, after, evidence, authors)
    return track_schedule(before, after, evidence)


def _sort_and_limit(findings: list[TrackedFinding], before: FindingHistory) -> list[TrackedFinding]:
    """List the open findings by severity, and then the closed ones. Within each group, the newest leads."""
    newest_first = sorted(findings, key=lambda finding: finding.timeline.since, reverse=True)
    ranked = [finding for finding in newest_first if finding.is_open]
    ranked.sort(key=lambda finding: finding.level.rank)
    ranked += [finding for finding in newest_first if not finding.is_open]

    still_needed = filter(before.is_open_or_unsent, ranked[MAX_TRACKED_FINDINGS:])
    return [*ranked[:MAX_TRACKED_FINDINGS], *still_needed]


def _record_scan(history: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return the history with the time, scope and outcome of a scan."""
    now = document.finished_at
    update: dict[str, Any] = {
        "account": document.account,
        "updated_at": now,
        "scan_id": document.scan_id,
        "read_at": _track_read_times(history, document),
        "recheck_at": _find_recheck_time(history, document),
        "scanned_at": history.scanned_at,
        "last_scan": history.last_scan,
        "state_uri": history.state_uri,
        "destroyed_at": "",
    }
    if not document.is_partial:
        update["scanned_at"] = now
    if document.error or not document.is_partial:
        update["last_scan"] = summarize_scan(document)
    if document.state:
        update["state_uri"] = document.state.location
    if document.destroyed:
        update["destroyed_at"] = history.destroyed_at or now
    return history.model_copy(update=update)


def _is_conclusive(document: ScanReport) -> bool:
    """Return whether the scan would have shown an edit of the resources that it read."""
    return not (document.error or document.during_deployment or document.snapshot_reset)


def _find_recheck_time(history: FindingHistory, document: ScanReport) -> str:
    """Return when a deploy's side effects must be checked again, or "".

    Only a conclusive full scan clears the old time.
    """
    times = list(document.side_effects.values())
    if document.is_partial or not _is_conclusive(document):
        times.append(history.recheck_at)
    return max(times, default="")


def _track_read_times(history: FindingHistory, document: ScanReport) -> dict[str, str]:
    """Return the start of the last scan that compared each resource, by logical id."""
    if not _is_conclusive(document):
        return history.read_at

    # Authors are searched for from a resource's read time on, so it must not advance past an unseen edit. An
    # unread resource can have one, and what looks like a deploy's side effect can turn out to be one.
    unsettled = set(document.side_effects)
    for resource in document.resources:
        if resource.cause not in (None, NotComparedCause.UNRESOLVED_TOKEN):
            unsettled.add(resource.logical_id)

    if document.is_partial:
        compared = sorted(set(document.scanned_resources) - unsettled)
        return history.read_at | dict.fromkeys(compared, document.started_at)
    earlier_times = {name: history.get_read_time(name) for name in sorted(unsettled)}
    return {OTHER_RESOURCES: document.started_at} | earlier_times


def restore_findings(history: FindingHistory, unsaved: Iterable[TrackedFinding]) -> FindingHistory:
    """Add findings that were sent but not saved, so that their end is sent too. Newer records are kept."""
    findings = {finding.key: finding for finding in history.findings}
    for finding in unsaved:
        stored = findings.get(finding.key)
        if stored and stored.is_open:
            is_news = finding.revisions.current and finding.revisions.number > stored.revisions.number
            if is_news:
                findings[finding.key] = add_value(stored, finding)
        elif stored is None or stored.timeline.since <= finding.timeline.last_seen:
            findings[finding.key] = finding
    return history.model_copy(update={"findings": list(findings.values())})


def close_if_destroyed(history: FindingHistory) -> FindingHistory:
    """Return the history as sinks see it: a stack without state has no open findings.

    The stored findings stay open, because the state may have been deleted by mistake or to hide drift.
    """
    if not history.destroyed_at:
        return history

    def close(finding: TrackedFinding) -> TrackedFinding:
        if not finding.is_open:
            return finding
        timeline = replace(finding.timeline, since=history.destroyed_at)
        return replace(finding, state=FindingState.REMOVED, timeline=timeline)

    findings = [close(finding) for finding in history.findings]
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


def list_unattributed(history: FindingHistory) -> list[TrackedFinding]:
    """List the last scan's findings whose author can still change, most severe first."""
    findings = []
    for finding in history.open_findings:
        if finding.is_scan_health or finding.attribution.is_author_final:
            continue
        if finding.timeline.last_seen == history.updated_at:
            findings.append(finding)
    return findings


def apply_attributions(history: FindingHistory, authors: Mapping[str, ChangeActor | None]) -> FindingHistory:
    """Return the history with the `authors` that a scan looked up, by finding key. None keeps an author."""

    def update(finding: TrackedFinding) -> TrackedFinding:
        if not finding.is_open or finding.key not in authors:
            return finding
        known = finding.attribution
        who = authors[finding.key] or known.who
        corrections = known.author_corrections
        if who and known.who and who.summary != known.who.summary:
            corrections += 1
        is_final = has_elapsed(finding.timeline.since, history.updated_at, EVENT_HISTORY_LAG)
        attribution = replace(known, who=who, is_author_final=is_final, author_corrections=corrections)
        return replace(finding, attribution=attribution)

    return history.model_copy(update={"findings": [update(finding) for finding in history.findings]})


def mark_reverted(history: FindingHistory, verified: Collection[tuple[str, str]], now: str) -> FindingHistory:
    """Return a copy of the history with findings closed as reverted.

    Args:
        history: The stack's finding history.
        verified: `(logical id, dotted path)` pairs confirmed to match the baseline after the revert.
        now: ISO 8601 timestamp.
    """
    findings = []
    for finding in history.findings:
        if finding.is_open and (finding.logical_id, finding.path) in verified:
            findings.append(close_finding(add_end(finding), FindingState.REVERTED, now))
        else:
            findings.append(finding)
    return history.model_copy(update={"findings": findings})
