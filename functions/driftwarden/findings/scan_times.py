"""Records in a finding history when its stack and each of its resources were last scanned."""

from typing import Any

from driftwarden.core.model import NotComparedCause
from driftwarden.findings.history import OTHER_RESOURCES, FindingHistory
from driftwarden.findings.last_scan import summarize_scan
from driftwarden.reports.document import ScanReport


def record_scan(history: FindingHistory, document: ScanReport) -> FindingHistory:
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
