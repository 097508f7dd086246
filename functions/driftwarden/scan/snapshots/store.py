"""Loads a stack's snapshot for a scheduled scan, and saves the next one.

A failure of S3 or KMS must neither stop the scan nor make an edit the expected value. For example, if KMS
denies the snapshot's key, the scan still reports its differences from the template and keeps earlier findings
open. It warns that undeclared values were not compared, and leaves the stored snapshot as it is.

If the snapshot and its backup are both missing or corrupt, a new snapshot records the current values. It gets
a new id, which tells later scans that the earlier values were lost.

Scanners lack s3:ListBucket, so S3 answers AccessDenied for a deleted snapshot too. A deletion is therefore
announced only after the new snapshot is saved: those conditional writes fail if either object still exists.
"""

import logging
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final
from uuid import uuid4

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.core.errors import PublishError
from driftwarden.core.findings import StackReport
from driftwarden.core.stacks import StackId
from driftwarden.findings.health.storage import (
    SNAPSHOT,
    StorageResult,
    StorageStatus,
    has_failed,
    has_problem,
)
from driftwarden.findings.lifecycle import restore_findings
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.reports.document import Notice
from driftwarden.scan.snapshots.memory import LoadedMemory
from driftwarden.scan.snapshots.open_findings.key_changes import repeat_unchecked_values, restore_hashes
from driftwarden.scan.snapshots.reconcile import Reconciled
from driftwarden.scan.snapshots.storage.bucket_objects import SnapshotObjects
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from driftwarden.scan.snapshots.storage.hash_key import HashKey
from driftwarden.storage.s3 import ReportBucket

log = logging.getLogger(__name__)

_DELETED_OR_DENIED: Final = (
    "An earlier scan saved a snapshot, which has been deleted or may no longer be read. This scan cannot "
    "tell which."
)


@dataclass(frozen=True, kw_only=True)
class WritableMemory(LoadedMemory):
    """A scanner's memory of a stack.

    Attributes:
        missing_id: The snapshot that an earlier scan saved, if S3 returned neither copy.
    """

    objects: SnapshotObjects
    key: HashKey
    missing_id: str


def load_memory(
    bucket: ReportBucket,
    stack: StackId,
    history: FindingHistory | None,
    *,
    key_clients: Clients,
    kms_key: str | None,
    unsaved: Sequence[TrackedFinding] = (),
    events: EventHistory | None = None,
) -> WritableMemory:
    """Load a stack's snapshot. If S3 fails, the result's `problem` says why.

    Args:
        bucket: The reports bucket.
        stack: The stack to scan.
        history: Its finding history, or None if that could not be read.
        key_clients: Clients for KMS.
        kms_key: Encrypts the HMAC key. Without it, secret values are left out of the snapshot.
        unsaved: The open findings that the previous scan could not save in the history.
        events: CloudTrail's event history in the stack's account.
    """
    objects = SnapshotObjects(bucket)
    key = HashKey(key_clients, kms_key, objects)
    problem = missing_id = ""
    try:
        objects.load(stack)
        if history and not (objects.loaded or objects.invalid):
            missing_id = history.snapshot_id
            if history.scanned_at and not history.snapshot_id:
                objects.load_from_earlier_key()
    except PublishError as error:
        problem = str(error)

    loaded = objects.loaded_or_empty
    ids = {"id": loaded.id or uuid4().hex, "deleted_id": loaded.deleted_id or missing_id}
    return WritableMemory(
        history=history,
        findings=restore_findings(
            history or FindingHistory.from_ref(stack.ref), unsaved
        ).list_live_findings(),
        snapshot=loaded.model_copy(update=ids),
        problem=problem,
        is_writable=True,
        is_first=objects.loaded is None,
        bucket=bucket,
        key_clients=key_clients,
        get_key=lambda: key.plaintext,
        get_optional_key=lambda: key.plaintext_if_available,
        events=events,
        objects=objects,
        key=key,
        missing_id=missing_id,
    )


@dataclass(frozen=True, slots=True)
class PendingSnapshot:
    """The next snapshot. A scan saves it after it has tried to store its findings.

    Attributes:
        snapshot: None if nothing may be written.
        problem: Why the snapshot could not be compared, or why a corrupt one could not be copied, or "".
        notices: One for each corrupt object that was copied for later inspection.
    """

    memory: WritableMemory
    snapshot: StackSnapshot | None
    problem: str
    notices: Sequence[Notice]

    def save(self, *, is_partial: bool = False, keeps_values: bool = False) -> SavedSnapshot:
        """Save the snapshot if it changed. It never replaces what a later scan has saved.

        A partial scan creates no first snapshot, because it has not seen the other resources' secrets.
        Nothing is saved either if the finding history could not be read, because the snapshot might then
        expect the edited value of an open finding. With `keeps_values`, as during a deploy, only a new HMAC
        key is saved, with which the next scan can verify this scan's hashes.
        """
        memory = self.memory
        loaded = memory.objects.loaded
        key = {"encrypted_key": memory.key.encrypted}
        is_missing = is_partial and memory.is_first
        saved = None
        is_key_saved = False
        try:
            if self.snapshot and keeps_values and loaded and memory.key.is_new:
                is_key_saved = memory.objects.save(loaded.model_copy(update=key))
            elif self.snapshot and memory.history and not (keeps_values or is_missing):
                snapshot = self.snapshot.model_copy(update=key)
                if is_key_saved := memory.objects.save(snapshot):
                    saved = snapshot
        except PublishError as error:
            # A conflict proves that the object exists. A request that failed (the cause) proves nothing.
            reason = f"{_DELETED_OR_DENIED} {error}" if memory.missing_id and error.__cause__ else str(error)
            log.error("%s", reason)  # noqa: TRY400 - the reason says it all
            return SavedSnapshot(memory, StorageResult(SNAPSHOT, StorageStatus.FAILED, reason))

        result = StorageResult(SNAPSHOT, StorageStatus.UNKNOWN)
        if (problem := self.problem or memory.key.error) or saved:
            result = StorageResult.from_attempt(SNAPSHOT, problem)
        elif is_missing and self.snapshot:
            # A fleet then starts a full scan, which learns whether it exists by trying to create it.
            result = StorageResult(SNAPSHOT, StorageStatus.FAILED, "The snapshot is missing or unreadable.")
        return SavedSnapshot(memory, result, saved, is_key_saved)


def prepare_snapshot(
    memory: WritableMemory, reconciled: Reconciled, report: StackReport
) -> tuple[PendingSnapshot, StackReport]:
    """Copy each corrupt snapshot object for later inspection, so that the next snapshot may replace it.

    The returned report has the snapshot's id, and says if the snapshot was not compared or a copy failed.
    """
    snapshot = reconciled.next_snapshot
    problem = reconciled.problem
    if snapshot and memory.history and has_failed(memory.history, SNAPSHOT):
        # Try the key even if this scan needs none, or the problem would clear while KMS still denies it.
        memory.get_optional_key()

    if snapshot:
        report = replace(report, snapshot_id=snapshot.id)
    if problem or memory.missing_id:
        warning = f"undeclared values were not compared with the snapshot: {problem or _DELETED_OR_DENIED}"
        report = replace(report, snapshot_reset=True, warnings=(*report.warnings, warning))

    notices = []
    for key in memory.objects.invalid:
        try:
            notices.append(memory.objects.preserve(key))
        except PublishError as error:
            snapshot = None  # Without a copy, the object must not be overwritten.
            problem = str(error)
            report = replace(report, corrupt_objects=(*report.corrupt_objects, problem))
    return PendingSnapshot(memory, snapshot, problem, notices), report


@dataclass(frozen=True, slots=True)
class SavedSnapshot:
    """The outcome of a save. `result` is not redacted, and `snapshot` is None if no values were saved."""

    memory: WritableMemory
    result: StorageResult
    snapshot: StackSnapshot | None = None
    is_key_saved: bool = False

    def update_history(self, history: FindingHistory) -> FindingHistory:
        """Return the history with the id of the saved snapshot, and a notice if that replaced a deleted one.

        One write of the history stores the id and the notice, so a deletion is announced once. If this scan
        ends before that write, the next scan finds `deleted_id` in the snapshot, and announces the deletion.
        """
        history = self._check_hashes(history)
        saved = self.snapshot
        if saved is None:
            return history
        objects = self.memory.objects
        if saved.deleted_id and saved.deleted_id == history.snapshot_id:
            history = history.add_notices([objects.describe_deletion(saved.deleted_id)])
        history = history.add_notices(objects.describe_unconverted())
        snapshot_id = saved.id if saved.resources else ""  # An empty snapshot has no values to lose.
        return history.model_copy(update={"snapshot_id": snapshot_id})

    def _check_hashes(self, history: FindingHistory) -> FindingHistory:
        """Correct the history for scans that lacked the snapshot's HMAC key.

        Without that key, a second edit of a masked value could go unnoticed. So if this scan hashed with a
        new key that was not saved, the findings get their earlier hashes back. If the snapshot was unusable
        in earlier scans, the masked values that could not be checked are reported again.
        """
        before = self.memory.history or FindingHistory.from_ref(history.ref)
        if self.memory.key.is_new and not self.is_key_saved:
            return restore_hashes(before, history)
        if has_problem(before, SNAPSHOT):
            return repeat_unchecked_values(before, history)
        return history
