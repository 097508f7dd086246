"""Optimistic locking for objects in the reports bucket, using S3 conditional requests."""

from collections.abc import Callable
from typing import Final

from driftwarden.aws.error_codes import NO_SUCH_KEY_CODES, WRITE_CONFLICT_CODES, get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.storage.s3 import AWS_ERRORS, JSON, ReportBucket

_CONCURRENT_WRITE_CODES: Final = frozenset({"ConditionalRequestConflict", "409"})
"""Another write to the key is in progress. Only a retry shows which writer won."""
_PRECONDITION_CODES: Final = (WRITE_CONFLICT_CODES | NO_SUCH_KEY_CODES) - _CONCURRENT_WRITE_CODES
_MAX_RETRIES: Final = 3
_MAX_CONFLICTS: Final = 5


def put_if_unchanged(
    bucket: ReportBucket, key: str, body: bytes, etag: str | None, content_type: str = JSON
) -> str | None:
    """Write an object with a conditional s3:PutObject.

    Args:
        bucket: The reports bucket.
        key: Object key.
        body: The object's content.
        etag: Sent as `If-Match`. None requires that the object does not exist (`If-None-Match`).
        content_type: That of the body.

    Returns:
        The new ETag, or None if another writer created, changed or deleted the object first.

    Raises:
        PublishError: s3:PutObject failed for another reason.
    """
    if etag:
        condition = {"IfMatch": etag}
    else:
        condition = {"IfNoneMatch": "*"}

    retries = _MAX_RETRIES
    while True:
        try:
            return bucket.put(key, body, content_type, **condition)
        except PublishError as error:
            code = get_error_code(error.__cause__)
            if code in _PRECONDITION_CODES:
                return None
            if code not in _CONCURRENT_WRITE_CODES or not retries:
                raise
        retries -= 1


def put_or_resolve(
    bucket: ReportBucket,
    key: str,
    body: bytes,
    etag: str | None,
    resolve: Callable[[bytes], bytes | None],
    content_type: str = JSON,
) -> bool:
    """Write an object that another scan may have written since it was read. Return whether it was written.

    An object that cannot be read in two attempts is overwritten, or else it would never be replaced.

    Args:
        bucket: The reports bucket.
        key: Object key.
        body: The object's content.
        etag: Of the version that was read, or None if there was none.
        resolve: Takes the other writer's body. Returns what to write in its place, or None to keep it.
        content_type: That of the body.

    Raises:
        PublishError: An S3 request failed, or every write conflicted.
    """
    for _ in range(_MAX_CONFLICTS):
        if put_if_unchanged(bucket, key, body, etag, content_type):
            return True
        try:
            stored = bucket.get(key)
        except PublishError:
            if etag:
                raise
            stored = None
        if stored:
            resolved = resolve(stored[0])
            if resolved is None:
                return False
            body = resolved
            etag = stored[1]
        elif etag:
            etag = None  # It was deleted.
        else:
            bucket.put(key, body, content_type)
            return True
    raise PublishError(f"s3://{bucket.name}/{key} was not saved because every write conflicted.")


def create_object(bucket: ReportBucket, key: str, body: bytes) -> None:
    """Write an object that seemed to be missing. A denied read looks the same, so it may exist.

    Raises:
        PublishError: The object exists, or s3:PutObject failed.
    """
    if not put_if_unchanged(bucket, key, body, None):
        raise build_unreadable_error(bucket, key)


def build_unreadable_error(bucket: ReportBucket, key: str) -> PublishError:
    """Return the error for an object that seemed to be missing, but is known to exist."""
    return PublishError(
        f"s3://{bucket.name}/{key} exists, but could not be read. "
        "Check that the role has s3:GetObject on it, and kms:Decrypt on the bucket's key."
    )


def delete_if_unchanged(bucket: ReportBucket, key: str, etag: str) -> None:
    """Delete an object with a conditional s3:DeleteObject, unless it has changed or is missing.

    Args:
        bucket: The reports bucket.
        key: Object key.
        etag: Sent as `If-Match`.

    Raises:
        PublishError: s3:DeleteObject failed for another reason.
    """
    try:
        bucket.client.delete_object(**bucket.bucket_params, Key=key, IfMatch=etag)
    except AWS_ERRORS as error:
        if get_error_code(error) not in WRITE_CONFLICT_CODES | NO_SUCH_KEY_CODES:
            raise bucket.build_error("DeleteObject", key, error) from error
