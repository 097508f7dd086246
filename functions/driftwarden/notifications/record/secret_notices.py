"""Removes the values that have become secret from queued notices, without sending a notice twice.

For example, the notice about an accepted host name reaches the pager but not the alerts topic, and a stack
update then makes that name a NoEcho parameter. A notice's id hashes its message, so the pager's record must
move to the id of the shorter message.
"""

from collections.abc import Sequence

from driftwarden.core.model_copy import copy_with
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sent import SentAlert
from driftwarden.findings.notices.pending import iter_suppression_notices
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.notifications.dedup.notices import get_notice_id
from driftwarden.reports.document import Notice


def cut_secrets(notices: Sequence[Notice], history: FindingHistory, scan: IndexedScan) -> list[Notice]:
    """Return the notices of earlier scans, in the same order, without the values that are now secret."""
    if all(notice.kind != "findingHidden" for notice in notices):
        return list(notices)
    current = set(iter_suppression_notices(scan.document))
    paths = {item.key: item.path for item in (*history.findings, *history.suppressed)}

    def cut(notice: Notice) -> Notice:
        if notice.kind != "findingHidden" or notice in current:
            return notice
        path = paths.get(notice.fingerprint.partition(" ")[0], "")
        if not scan.exposes_secret(notice.logical_id, path, notice.message):
            return notice
        # What was suppressed, and by whom, comes before the reason and the values.
        return copy_with(notice, message=notice.message.partition(": ")[0])

    return list(map(cut, notices))


def cut_pending_secrets(history: FindingHistory, scan: IndexedScan) -> FindingHistory:
    """Return the history with `cut_secrets` applied to its queue, and to the record of what was sent."""
    notices = cut_secrets(history.pending_notices, history, scan)
    if notices == history.pending_notices:
        return history
    ids = dict(zip(map(get_notice_id, history.pending_notices), map(get_notice_id, notices), strict=True))

    def move(alerts: dict[str, SentAlert]) -> dict[str, SentAlert]:
        return {ids.get(name, name): alert for name, alert in alerts.items()}

    sent = history.sent
    sent = copy_with(
        sent, alerts=move(sent.alerts), urgent=move(sent.urgent), chat=sent.chat and move(sent.chat)
    )
    return copy_with(history, pending_notices=notices, sent=sent)
