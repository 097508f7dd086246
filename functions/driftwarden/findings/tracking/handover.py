"""Passes the findings of a resource that has moved from one stack's history to another's. No I/O.

A finding keeps its age, its revisions and the record of its last alerts, so the move causes no alert. If it
has paged, its new stack keeps the incident open.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from driftwarden.core.model import StackId
from driftwarden.findings.model.finding import FindingState, Revisions, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Closure
from driftwarden.findings.model.sent import Incident, IncidentMember, SentAlert
from driftwarden.reports.storage.keys import build_stack_path


@dataclass(frozen=True)
class Handover:
    """Findings of the history `source`, with the keys and logical ids that they have in their new stack."""

    source: FindingHistory
    findings: tuple[TrackedFinding, ...]


def receive_findings(history: FindingHistory, handovers: Iterable[Handover]) -> FindingHistory:
    """Return the new stack's history with the findings. One that it already tracks is left as it is."""
    for handover in handovers:
        known_ids = {finding.revisions.id for finding in history.findings}
        open_keys = {finding.key for finding in history.open_findings}
        received = {
            finding.key: _withdraw_unsent_end(finding, handover.source)
            for finding in handover.findings
            if finding.revisions.id not in known_ids and finding.key not in open_keys
        }
        kept = [finding for finding in history.findings if finding.key not in received]
        history = history.model_copy(update={"findings": [*kept, *received.values()]})
        ids = {finding.revisions.id for finding in received.values()}
        # After a failed save, the history has the findings again, but not their last alerts.
        restored_ids = known_ids & {finding.revisions.id for finding in handover.findings}
        ids |= restored_ids - history.sent.alerts.keys() - history.sent.urgent.keys()
        history = _copy_last_alerts(history, handover.source, ids)
    return history


def release_findings(
    history: FindingHistory, handover: Handover, target: StackId, now: str
) -> FindingHistory:
    """Return the old stack's history without the findings. They have no revision left, so no end is sent."""
    ids = {finding.revisions.id for finding in handover.findings}
    findings = []
    for finding in history.findings:
        if finding.revisions.id in ids:
            findings.append(close_continued(finding, f"it continues in stack {target.name}", now))
        else:
            findings.append(finding)

    incidents = {}
    for name, incident in history.sent.incidents.items():
        if members := [member for member in incident.members if member.id not in ids]:
            incidents[name] = incident.model_copy(update={"members": members})
    # Without a revision, the stack is scanned again, which updates its sinks and its event log.
    return history.model_copy(update={"findings": findings, "revision": ""}).replace_incidents(incidents)


def close_continued(finding: TrackedFinding, note: str, now: str) -> TrackedFinding:
    """Close a finding whose revisions went to another key, so that this end causes no alert."""
    return replace(
        finding,
        state=FindingState.REMOVED,
        timeline=replace(finding.timeline, since=now),
        closure=Closure(end_note=note),
        suppression=None,
        revisions=Revisions(),
    )


def _withdraw_unsent_end(finding: TrackedFinding, source: FindingHistory) -> TrackedFinding:
    """Reopen a finding that ended when its resource left, unless subscribers know of that end."""
    revisions = finding.revisions
    if finding.is_open or not revisions.values:
        return finding
    sent = source.sent.alerts.get(revisions.id)
    if sent and sent.revision >= revisions.number:
        return finding
    last = revisions.values[-1]
    edits = tuple(edit for edit in revisions.edits if edit.revision <= last.revision)
    return replace(
        finding,
        state=FindingState.UNKNOWN,
        timeline=replace(finding.timeline, since=last.seen_at),
        closure=Closure(),
        revisions=replace(revisions, number=last.revision, edits=edits, is_end_unchecked=False),
    )


def _copy_last_alerts(history: FindingHistory, source: FindingHistory, ids: set[str]) -> FindingHistory:
    """Return the history with what each route has received about the findings with these revision ids."""

    def select(alerts: Mapping[str, SentAlert]) -> dict[str, SentAlert]:
        return {key: alert for key, alert in alerts.items() if key in ids}

    own = history.sent
    pages = select(source.sent.urgent)
    update = {"alerts": own.alerts | select(source.sent.alerts), "urgent": own.urgent | pages}
    if own.chat is not None or source.sent.chat is not None:
        update["chat"] = _get_chat_alerts(history) | select(_get_chat_alerts(source))
    history = history.model_copy(update={"sent": own.model_copy(update=update)})

    # A fleet's sender moves these members into its own incidents.
    for key, page in pages.items():
        if page.is_open and page.incident:
            member = IncidentMember(stack=build_stack_path(history.stack_id), id=key, value_id=key)
            history = history.add_incidents({page.incident: Incident(paged_at=page.at, members=[member])})
    return history


def _get_chat_alerts(history: FindingHistory) -> dict[str, SentAlert]:
    if history.sent.chat is None:
        return history.sent.alerts
    return history.sent.chat
