"""Keeps a copy of a corrupt bookkeeping object before it is replaced."""

from __future__ import annotations

import hashlib

from driftwarden.core.errors import PublishError
from driftwarden.reports.storage.s3 import ReportBucket


def preserve_corrupt(bucket: ReportBucket, key: str, body: bytes, prefix: str) -> str:
    """Save a copy of a corrupt object with s3:PutObject, before the caller replaces it.

    Args:
        bucket: The reports bucket.
        key: Key of the corrupt object.
        body: Its content.
        prefix: Key prefix of the copy, ending in a slash. See `build_corrupt_prefix`.

    Returns:
        A message for the alert. It is the same for the same body, and never quotes it.

    Raises:
        PublishError: The copy failed, so the caller must not replace the object.
    """
    copy_key = f"{prefix}{key.partition('/')[0]}-{hashlib.sha256(body).hexdigest()[:16]}"
    problem = f"s3://{bucket.name}/{key} is corrupt"
    try:
        bucket.put(copy_key, body, "application/octet-stream")
    except PublishError as error:
        raise PublishError(f"{problem} and could not be copied. {error}") from error
    return f"{problem} and is being replaced. A copy is at s3://{bucket.name}/{copy_key}."
