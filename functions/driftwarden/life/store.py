"""Stores finding histories in the reports bucket. If one is lost, all findings count as new."""

from __future__ import annotations

from pydantic import ValidationError

from driftwarden.frozen import dataclass
from driftwarden.life.findings import History
from driftwarden.model import StackId
from driftwarden.reports_bucket.bucket import ReportBucket, Reports
from driftwarden.reports_bucket.conditional import held, replaced
from driftwarden.reports_bucket.keys import history_key


@dataclass(frozen=True, slots=True)
class Kept:
    """A finding history and the ETag of its S3 object, which is None if no object exists yet."""

    history: History
    etag: str | None = None


def load(bucket: Reports, stack: StackId) -> Kept:
    """Load a stack's finding history, or an empty one if it is missing or invalid.

    Raises:
        PublishError: s3:GetObject failed.
    """
    empty = History(stack=stack.name, region=stack.region, account=stack.account)
    found = held(bucket, history_key(stack))
    if found.body is None:
        return Kept(empty)
    try:
        return Kept(History.model_validate_json(found.body), found.etag)
    except ValidationError:
        return Kept(empty, found.etag)


def save(bucket: ReportBucket, stack: StackId, history: History, etag: str | None) -> bool:
    """Save a history if the object still has the given ETag (or does not exist, for None).

    Returns:
        False if another writer changed the object first.

    Raises:
        PublishError: s3:PutObject failed for another reason.
    """
    return replaced(bucket, history_key(stack), history.json_bytes(), etag)
