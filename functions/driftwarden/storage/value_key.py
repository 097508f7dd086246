"""Loads the deployment's `ValueKey`. The first scan or plan that needs the key creates it."""

import logging
import secrets
from typing import Final

from driftwarden.core.errors import PublishError
from driftwarden.core.value_key import ValueKey
from driftwarden.storage.conditional import build_unreadable_error, put_if_unchanged
from driftwarden.storage.keys import VALUE_KEY
from driftwarden.storage.s3 import ReportBucket

log = logging.getLogger(__name__)

_KEY_BYTES: Final = 32


def load_value_key(bucket: ReportBucket) -> ValueKey | None:
    """Return the key, or None if there is no usable one or the caller may not read it.

    Raises:
        PublishError: s3:GetObject failed for another reason.
    """
    body = bucket.get_body(VALUE_KEY)
    if body is None or len(body) < _KEY_BYTES:
        return None
    return ValueKey(body)


def ensure_value_key(bucket: ReportBucket) -> ValueKey:
    """Return the key, which is created if there is none. An existing object is never replaced.

    If it cannot be used, the result `is_temporary`, because drift must still be reported.
    """
    try:
        return ValueKey(_read_or_create(bucket))
    except PublishError as error:
        log.warning("The key for hidden values cannot be used: %s", error)
        return ValueKey(secrets.token_bytes(_KEY_BYTES), str(error))


def _read_or_create(bucket: ReportBucket) -> bytes:
    body = bucket.get_body(VALUE_KEY)
    if body is None:
        created = secrets.token_hex(_KEY_BYTES).encode()
        if put_if_unchanged(bucket, VALUE_KEY, created, None):
            return created
        body = bucket.get_body(VALUE_KEY)  # Another scan may have just created it.
    if body is None:
        raise build_unreadable_error(bucket, VALUE_KEY)
    if len(body) < _KEY_BYTES:
        raise PublishError(
            f"s3://{bucket.name}/{VALUE_KEY} is too short to be a key. Restore its previous version, or "
            "delete it so that the next scan creates another."
        )
    return body
