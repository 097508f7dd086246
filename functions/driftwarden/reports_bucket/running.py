"""A lease that prevents concurrent scans of a stack, based on S3 conditional writes."""

from __future__ import annotations

import json
from datetime import datetime
from typing import Any, Final

from botocore.exceptions import ClientError

from driftwarden.errors import PublishError
from driftwarden.frozen import dataclass
from driftwarden.model import StackId
from driftwarden.refusals import NO_OBJECT, NOT_THE_SAME, code_of, describe
from driftwarden.reports_bucket.bucket import AWS_FAILURES, ReportBucket
from driftwarden.reports_bucket.keys import running_key
from driftwarden.wording.moments import timestamp

_LOST: Final = NOT_THE_SAME | NO_OBJECT
_ATTEMPTS: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class Mine:
    """A lease held by this scan. `etag` is needed to release it."""

    etag: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Theirs:
    """A lease held by another scan until `expires` (ISO 8601) at the latest."""

    scan_id: str
    expires: str
    part: bool = False


def claim(
    bucket: ReportBucket,
    stack: StackId,
    *,
    scan_id: str,
    now: datetime,
    expires: datetime,
    part: bool = False,
) -> Mine | Theirs:
    """Try to acquire the scan lease for a stack.

    An existing lease is taken over if it is expired, malformed or left by an earlier attempt of the same
    scan. A full scan also takes over from a partial scan.

    Args:
        bucket: The reports bucket.
        stack: The stack to scan.
        scan_id: Id of this scan.
        now: Current time in UTC.
        expires: Time in UTC by which the caller will have stopped.
        is_partial: Whether this scan covers only selected resources.

    Returns:
        The acquired lease, or the details of its current holder.

    Raises:
        PublishError: An S3 request failed.
    """
    marker: dict[str, Any] = {
        "scanId": scan_id,
        "startedAt": timestamp(now),
        "expiresAt": timestamp(expires),
        **({"part": True} if part else {}),
    }
    body = json.dumps(marker).encode()
    theirs = Theirs(scan_id="unknown", expires="unknown")
    try:
        for _ in range(_ATTEMPTS):
            if etag := _put(bucket, stack, body, IfNoneMatch="*"):
                return Mine(etag=etag)
            if (found := _held(bucket, stack)) is None:
                continue
            theirs, held = found
            gives_way = theirs.scan_id == scan_id or (theirs.part and not part)
            if theirs.expires > timestamp(now) and not gives_way:
                return theirs
            if etag := _put(bucket, stack, body, IfMatch=held):
                return Mine(etag=etag)
    except AWS_FAILURES as error:
        raise PublishError(
            f"Could not acquire the scan lease s3://{bucket.name}/{running_key(stack)} "
            f"({describe(error)}). Allow s3:GetObject, s3:PutObject, s3:DeleteObject on it."
        ) from error
    return theirs


def release(bucket: ReportBucket, stack: StackId, mine: Mine) -> None:
    """Delete the lease unless another scan has taken it over.

    Raises:
        PublishError: s3:DeleteObject failed.
    """
    try:
        bucket.client.delete_object(**bucket.where, Key=running_key(stack), IfMatch=mine.etag)
    except ClientError as error:
        if code_of(error) not in _LOST:
            raise _not_released(bucket, stack, describe(error)) from error
    except AWS_FAILURES as error:
        raise _not_released(bucket, stack, describe(error)) from error


def _put(bucket: ReportBucket, stack: StackId, body: bytes, **condition: str) -> str | None:
    """Write the lease and return its ETag, or None if the precondition failed."""
    try:
        answer = bucket.client.put_object(
            **bucket.where, Key=running_key(stack), Body=body, ContentType="application/json", **condition
        )
    except ClientError as error:
        if code_of(error) in _LOST:
            return None
        raise
    return str(answer["ETag"])


def _held(bucket: ReportBucket, stack: StackId) -> tuple[Theirs, str] | None:
    """Return the holder and the ETag, or None if the lease has been released."""
    try:
        answer = bucket.client.get_object(**bucket.where, Key=running_key(stack))
    except ClientError as error:
        if code_of(error) in _LOST:
            return None
        raise
    return _holder(answer["Body"].read()), str(answer["ETag"])


def _holder(body: bytes) -> Theirs:
    try:
        marker: Any = json.loads(body)
        return Theirs(
            scan_id=str(marker["scanId"]), expires=str(marker["expiresAt"]), part=marker.get("part") is True
        )
    except (ValueError, KeyError, TypeError, AttributeError):
        return Theirs(scan_id="", expires="")


def _not_released(bucket: ReportBucket, stack: StackId, detail: str) -> PublishError:
    return PublishError(
        f"Could not release the scan lease s3://{bucket.name}/{running_key(stack)} ({detail}). Scans of "
        "this stack are skipped until it expires; allow the role s3:DeleteObject and s3:GetObject on it."
    )
