"""Keeps a copy of a corrupt object before it is replaced."""

import hashlib

from driftwarden.core.errors import PublishError
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.reports.document import Notice
from driftwarden.storage.s3 import ReportBucket


def preserve_invalid(bucket: ReportBucket, key: str, invalid: InvalidObjectError, prefix: str) -> Notice:
    """Save a copy of an unusable object with s3:PutObject, before the caller replaces it.

    Args:
        bucket: The reports bucket.
        key: Key of the object.
        invalid: The error from parsing it.
        prefix: Key prefix of the copy, ending in a slash. See `build_corrupt_prefix`.

    Returns:
        A notice for the alert. It is the same for the same body, and never quotes it.

    Raises:
        PublishError: The object has a newer version or the copy failed, so the caller must not replace it.
    """
    invalid.raise_if_newer(bucket.name, key)
    problem = f"s3://{bucket.name}/{key} {invalid}"
    copy_key = f"{prefix}{key.partition('/')[0]}-{hashlib.sha256(invalid.body).hexdigest()[:16]}"
    try:
        bucket.put(copy_key, invalid.body, "application/octet-stream")
    except PublishError as error:
        raise PublishError(f"{problem} and could not be copied. {error}") from error
    message = f"{problem} and is being replaced. A copy is at s3://{bucket.name}/{copy_key}."
    return Notice(kind="corruptObject", message=message)
