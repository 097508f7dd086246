"""Stores finding histories in the reports bucket. If one is lost, all findings count as new."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from driftwarden.core.errors import PublishError
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.model import StackId
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.model import FindingHistory, TrackedFinding
from driftwarden.reports.storage.conditional import get_versioned, put_if_unchanged
from driftwarden.reports.storage.corrupt import preserve_invalid
from driftwarden.reports.storage.keys import build_corrupt_prefix, build_history_key
from driftwarden.reports.storage.s3 import ReportBucket

_MAX_ATTEMPTS: Final = 3


@dataclass(frozen=True, slots=True)
class VersionedHistory:
    """A finding history and the ETag of its S3 object, which is None if no object exists yet."""

    history: FindingHistory
    etag: str | None = None
    error: InvalidObjectError | None = None
    """Why the stored object cannot be used. `history` is then empty."""


def load_history(bucket: ReportBucket, stack: StackId) -> VersionedHistory:
    """Load a stack's finding history, or an empty one if it is missing or invalid.

    Raises:
        PublishError: s3:GetObject failed.
    """
    empty = FindingHistory(
        stack=stack.name, region=stack.region, source=stack.source, account=stack.account, findings=[]
    )
    stored = get_versioned(bucket, build_history_key(stack))
    if stored.body is None:
        return VersionedHistory(empty)
    try:
        return VersionedHistory(_parse_history(stored.body, stack), stored.etag)
    except InvalidObjectError as error:
        return VersionedHistory(empty, stored.etag, error)


def update_history(
    bucket: ReportBucket,
    stack: StackId,
    stored: VersionedHistory,
    update: Callable[[FindingHistory], FindingHistory],
) -> VersionedHistory:
    """Update a stack's finding history with a conditional s3:PutObject.

    A corrupt or outdated object is copied first, and the new history gets a notice about it.

    Args:
        bucket: The reports bucket.
        stack: The stack that the history belongs to.
        stored: The result of `load_history` or of an earlier update.
        update: Returns the new history. After a write conflict, it is called again on the reloaded one.

    Returns:
        The saved history and its ETag.

    Raises:
        PublishError: An S3 request failed, every attempt conflicted, or the object has a newer version.
    """
    key = build_history_key(stack)
    for _ in range(_MAX_ATTEMPTS):
        history = stored.history
        if stored.error:
            notice = preserve_invalid(bucket, key, stored.error, build_corrupt_prefix(stack))
            notice = notice.append("Open findings are alerted again as new.")
            history = history.model_copy(update={"pending_notices": [notice]})
        history = update(history).keep_unknown_fields(stored.history)
        if etag := put_if_unchanged(bucket, key, history.to_json_bytes(), stored.etag):
            return VersionedHistory(history, etag)
        stored = load_history(bucket, stack)
    raise PublishError(
        f"s3://{bucket.name}/{key} was not saved because every write conflicted. "
        "Check that the role has s3:GetObject on it."
    )


def has_valid_keys(stack: StackId, findings: Iterable[TrackedFinding]) -> bool:
    """Check stored findings. One with a corrupt id would never be reported again, and would look resolved."""
    return all(f.key == compute_finding_key(stack, f.logical_id, f.path) for f in findings)


def _parse_history(body: bytes, stack: StackId) -> FindingHistory:
    history = FindingHistory.parse(body)
    is_valid = (history.stack, history.region) == (stack.name, stack.region) and has_valid_keys(
        stack, history.findings
    )
    # The scanner scans every name in `nested`.
    is_valid = is_valid and all(name.startswith(f"{stack.name}~") for name in history.nested)
    if not is_valid or "findings" not in history.model_fields_set:
        raise InvalidObjectError(body)
    return history
