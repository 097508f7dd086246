"""Optimistic locking for objects in the reports bucket, using S3 conditional requests."""

from __future__ import annotations

from driftwarden.errors import PublishError
from driftwarden.frozen import dataclass
from driftwarden.refusals import NO_OBJECT, NOT_THE_SAME, code_of
from driftwarden.reports_bucket.bucket import AWS_FAILURES, ReportBucket, Reports


@dataclass(frozen=True, slots=True)
class Held:
    """An object's body and ETag. Both are None if it is missing or access is denied."""

    body: bytes | None = None
    etag: str | None = None


def held(reports: Reports, key: str) -> Held:
    """Read an object with its ETag.

    Raises:
        PublishError: s3:GetObject failed.
    """
    found = reports.get(key)
    return Held(*found) if found else Held()


def replaced(bucket: ReportBucket, key: str, body: bytes, etag: str | None) -> bool:
    """Write a JSON object if it still has the given ETag (or does not exist, for None).

    Returns:
        False if the precondition failed.

    Raises:
        PublishError: s3:PutObject failed for another reason.
    """
    condition = {"IfMatch": etag} if etag else {"IfNoneMatch": "*"}
    try:
        bucket.put(key, body, **condition)
    except PublishError as error:
        if code_of(error.__cause__) in NOT_THE_SAME:
            return False
        raise
    return True


def removed(bucket: ReportBucket, key: str, etag: str | None) -> bool:
    """Delete an object if it still has the given ETag (or unconditionally, for None).

    Returns:
        False if the precondition failed or S3 reported the object as missing.

    Raises:
        PublishError: s3:DeleteObject failed for another reason.
    """
    try:
        bucket.client.delete_object(**bucket.where, Key=key, **({"IfMatch": etag} if etag else {}))
    except AWS_FAILURES as error:
        if code_of(error) in NOT_THE_SAME | NO_OBJECT:
            return False
        raise bucket.failure("DeleteObject", key, error) from error
    return True
