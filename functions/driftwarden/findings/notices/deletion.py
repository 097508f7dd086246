"""Records that a stack was deleted and who deleted it, and announces each deletion once.

A scan sees a deletion in one of two ways: the stack is missing, or it has a new stack id. For example, Alice
deletes Shop at 09:10, and a pipeline deploys it again at 09:20. The scan at 10:00 finds no drift, but Shop's
table is empty. CloudFormation gives each new stack a new id, so the scan can still report the deletion. A
cdkd stack has no id, so its deletion is seen only while its state is missing.

The alert never waits for CloudTrail. If the DeleteStack call is not there yet, later scans look again, and
the daily digest names the author.
"""

import re
from typing import Final

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.history import OTHER_RESOURCES, FindingHistory, StackDeletion
from driftwarden.findings.notices.retained import describe_retained
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.wording.description import describe_write

_FAILED_CREATIONS: Final = frozenset({"CREATE_FAILED", "ROLLBACK_FAILED"})
_STACK_ARN: Final = re.compile(r"arn:.+/(?P<id>[\w-]+)")
"""Only the id at the end is compared, because a mask can replace another part in some scans."""


def track_deletion(before: FindingHistory, after: FindingHistory, scan: IndexedScan) -> FindingHistory:
    """Return the history `after` a scan with its last `deletion`, and with a notice if that is news."""
    document = scan.document
    if document.state:
        after = after.model_copy(update={"is_unused": _is_unused_now(before, scan)})
    elif not document.destroyed:
        return after  # A failed scan does not show whether the stack exists.

    known = get_last_deletion(before)
    is_known_as_missing = known is not None and not known.returned_at
    is_new = not is_known_as_missing and _is_deleted(before, document)
    deletion = _create_deletion(before, document) if is_new else known
    if deletion is None:
        return after
    if not document.destroyed and not deletion.returned_at:
        deletion = deletion.model_copy(update={"returned_at": document.finished_at})
    if deletion.is_pending:
        deletion = scan.inputs.find_deleter(deletion)

    after = after.model_copy(update={"deletion": deletion})
    if is_new:
        return after.add_notices([_build_notice(after, deletion)])
    if deletion == known:
        return after
    if any(notice.kind == "stackDestroyed" for notice in after.pending_notices):
        return _update_unsent_notice(after, deletion)
    if deletion.who and before.awaits_deleter:
        message = f"The stack was deleted {describe_write(deletion.who)}."
        late = Notice(
            kind="deleterFound", message=message, severity=SeverityLevel.LOW, author=deletion.who.name
        )
        return after.add_notices([late])
    return after


def forget_snapshot(before: FindingHistory, after: FindingHistory, document: ScanReport) -> FindingHistory:
    """Return the history `after` a scan without its `snapshot_id`, if that snapshot's stack is gone."""
    if document.destroyed or _has_new_id(before, document):
        return after.model_copy(update={"snapshot_id": ""})
    return after


def get_last_deletion(history: FindingHistory) -> StackDeletion | None:
    """Return the stack's last deletion, if any. Releases up to 0.13.0 stored only its time."""
    if history.deletion is None and history.destroyed_at:
        return StackDeletion(found_at=history.destroyed_at, doubt="no scan searched CloudTrail for it")
    return history.deletion


def _is_deleted(before: FindingHistory, document: ScanReport) -> bool:
    """Return whether the stack that the last scan read is gone, and that is worth a notice.

    A stack whose creation failed must be deleted before the next attempt, which loses no data.
    """
    if document.destroyed:
        return bool(before.updated_at)
    return _has_new_id(before, document) and not _was_unused(before)


def _has_new_id(before: FindingHistory, document: ScanReport) -> bool:
    old = _STACK_ARN.fullmatch(before.state_uri)
    new = document.state and _STACK_ARN.fullmatch(document.state.stack_arn)
    return bool(old and new and old["id"] != new["id"])


def _was_unused(history: FindingHistory) -> bool:
    """Return `is_unused`, which releases up to 0.13.0 did not store."""
    is_empty = history.last_scan is not None and history.last_scan.resources == 0
    return history.is_unused or is_empty or history.failed_status in _FAILED_CREATIONS


def _is_unused_now(before: FindingHistory, scan: IndexedScan) -> bool:
    document = scan.document
    if document.during_deploy:
        return not before.state_uri or _has_new_id(before, document) or _was_unused(before)
    has_failed = document.state is not None and document.state.failed_status in _FAILED_CREATIONS
    return has_failed or not scan.inputs.records


def _create_deletion(before: FindingHistory, document: ScanReport) -> StackDeletion:
    now = document.finished_at
    appeared_at = before.deletion.returned_at if before.deletion else None
    if document.source is SourceKind.CDKD:
        doubt = "CloudTrail event history does not record the deletion of a cdkd state file"
        return StackDeletion(found_at=now, appeared_at=appeared_at, doubt=doubt)

    # A deletion takes minutes, so it can start before the last scan. `read_at` skips the scans that ran
    # during a stack operation. A call from before the previous deletion was found is about an earlier stack.
    intact_at = before.get_read_time(OTHER_RESOURCES) or before.updated_at or now
    if before.deletion:
        intact_at = max(intact_at, before.deletion.found_at)
    return StackDeletion(
        stack_arn=before.state_uri,
        appeared_at=appeared_at,
        intact_at=intact_at,
        found_at=now,
        is_pending=True,
    )


def _update_unsent_notice(history: FindingHistory, deletion: StackDeletion) -> FindingHistory:
    """Reword the deletion's queued notice, because the stack is back or its author is known.

    A notice without a fingerprint is from a release up to 0.13.0.
    """
    current = _build_notice(history, deletion)
    notices = []
    for notice in history.pending_notices:
        if notice.kind == current.kind and notice.fingerprint in ("", current.fingerprint):
            notices.append(current)
        else:
            notices.append(notice)
    return history.model_copy(update={"pending_notices": notices})


def _build_notice(history: FindingHistory, deletion: StackDeletion) -> Notice:
    summary = "The stack no longer exists, so its resources are not scanned."
    if deletion.returned_at:
        summary = "The stack was deleted, and now exists again. Check its resources: their data may be gone."
    sentences = (summary, _describe_author(deletion), describe_retained(history, deletion.found_at))
    author = deletion.who.name if deletion.who else ""
    return Notice(
        kind="stackDestroyed",
        message=" ".join(filter(None, sentences)),
        fingerprint=format_timestamp(deletion.found_at),
        author=author,
    )


def _describe_author(deletion: StackDeletion) -> str:
    if deletion.who:
        return f"It was deleted {describe_write(deletion.who)}."
    if deletion.is_pending:
        advice = "If a later scan finds the author, the daily digest names them."
        return f"It is not known yet who deleted it: {deletion.doubt}. {advice}"
    return f"It is not known who deleted it: {deletion.doubt}."
