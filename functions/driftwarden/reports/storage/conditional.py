"""Optimistic locking for objects in the reports bucket, using S3 conditional requests."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from driftwarden.aws.error_codes import NO_SUCH_KEY_CODES, WRITE_CONFLICT_CODES, get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.reports.storage.s3 import AWS_ERRORS, ReportBucket, ReportSource


@dataclass(frozen=True, slots=True)
class VersionedObject:
    """An object's body and ETag. Both are None if it is missing or access is denied."""

    body: bytes | None = None
    etag: str | None = None


def get_versioned(reports: ReportSource, key: str) -> VersionedObject:
    """Read an object with its ETag.

    Raises:
        PublishError: s3:GetObject failed.
    """
    stored = reports.get(key)
    return VersionedObject(*stored) if stored else VersionedObject()


def put_if_unchanged(bucket: ReportBucket, key: str, body: bytes, etag: str | None) -> bool:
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
        if get_error_code(error.__cause__) in WRITE_CONFLICT_CODES:
            return False
        raise
    return True


def delete_if_unchanged(bucket: ReportBucket, key: str, etag: str | None) -> bool:
    """Delete an object if it still has the given ETag (or unconditionally, for None).

    Returns:
        False if the precondition failed or S3 reported the object as missing.

    Raises:
        PublishError: s3:DeleteObject failed for another reason.
    """
    condition: dict[str, Any] = {"IfMatch": etag} if etag else {}
    try:
        bucket.client.delete_object(**bucket.bucket_params, Key=key, **condition)
    except AWS_ERRORS as error:
        if get_error_code(error) in WRITE_CONFLICT_CODES | NO_SUCH_KEY_CODES:
            return False
        raise bucket.build_error("DeleteObject", key, error) from error
    return True
