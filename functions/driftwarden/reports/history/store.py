"""Stores finding histories in the reports bucket. If one is lost, all findings count as new."""

from __future__ import annotations

from dataclasses import dataclass

from pydantic import ValidationError

from driftwarden.core.model import StackId
from driftwarden.reports.history.model import FindingHistory
from driftwarden.reports.storage.conditional import get_versioned, put_if_unchanged
from driftwarden.reports.storage.keys import build_history_key
from driftwarden.reports.storage.s3 import ReportBucket, ReportSource


@dataclass(frozen=True, slots=True)
class VersionedHistory:
    """A finding history and the ETag of its S3 object, which is None if no object exists yet."""

    history: FindingHistory
    etag: str | None = None


def load_history(bucket: ReportSource, stack: StackId) -> VersionedHistory:
    """Load a stack's finding history, or an empty one if it is missing or invalid.

    Raises:
        PublishError: s3:GetObject failed.
    """
    empty = FindingHistory(stack=stack.name, region=stack.region, account=stack.account)
    stored = get_versioned(bucket, build_history_key(stack))
    if stored.body is None:
        return VersionedHistory(empty)
    try:
        return VersionedHistory(FindingHistory.model_validate_json(stored.body), stored.etag)
    except ValidationError:
        return VersionedHistory(empty, stored.etag)


def save_history(bucket: ReportBucket, stack: StackId, history: FindingHistory, etag: str | None) -> bool:
    """Save a history if the object still has the given ETag (or does not exist, for None).

    Returns:
        False if another writer changed the object first.

    Raises:
        PublishError: s3:PutObject failed for another reason.
    """
    return put_if_unchanged(bucket, build_history_key(stack), history.to_json_bytes(), etag)
