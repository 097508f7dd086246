"""A lease that prevents concurrent scans of a stack, based on S3 conditional writes."""

from __future__ import annotations

import json
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from botocore.exceptions import ClientError

from driftwarden.aws.error_codes import (
    NO_SUCH_KEY_CODES,
    WRITE_CONFLICT_CODES,
    format_aws_error,
    get_error_code,
)
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackId
from driftwarden.reports.storage.keys import build_lease_key
from driftwarden.reports.storage.s3 import AWS_ERRORS, ReportBucket

_CONFLICT_CODES: Final = WRITE_CONFLICT_CODES | NO_SUCH_KEY_CODES
_MAX_ATTEMPTS: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseAcquired:
    """A lease held by this scan. `etag` is needed to release it."""

    etag: str


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseHeld:
    """A lease held by another scan until `expires` (ISO 8601) at the latest."""

    scan_id: str
    expires: str
    is_partial: bool = False


def acquire_lease(
    bucket: ReportBucket,
    stack: StackId,
    *,
    scan_id: str,
    now: datetime,
    expires: datetime,
    is_partial: bool = False,
) -> LeaseAcquired | LeaseHeld:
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
    lease: dict[str, Any] = {
        "scanId": scan_id,
        "startedAt": format_timestamp(now),
        "expiresAt": format_timestamp(expires),
        **({"partial": True} if is_partial else {}),
    }
    body = json.dumps(lease).encode()
    holder = LeaseHeld(scan_id="unknown", expires="unknown")
    try:
        for _ in range(_MAX_ATTEMPTS):
            if etag := _put(bucket, stack, body, IfNoneMatch="*"):
                return LeaseAcquired(etag=etag)
            if (stored := _read_lease(bucket, stack)) is None:
                continue
            holder, holder_etag = stored
            can_take_over = holder.scan_id == scan_id or (holder.is_partial and not is_partial)
            if holder.expires > format_timestamp(now) and not can_take_over:
                return holder
            if etag := _put(bucket, stack, body, IfMatch=holder_etag):
                return LeaseAcquired(etag=etag)
    except AWS_ERRORS as error:
        raise PublishError(
            f"Could not acquire the scan lease s3://{bucket.name}/{build_lease_key(stack)} "
            f"({format_aws_error(error)}). Allow s3:GetObject, s3:PutObject, s3:DeleteObject on it."
        ) from error
    return holder


def release_lease(bucket: ReportBucket, stack: StackId, lease: LeaseAcquired) -> None:
    """Delete the lease unless another scan has taken it over.

    Raises:
        PublishError: s3:DeleteObject failed.
    """
    try:
        bucket.client.delete_object(**bucket.bucket_params, Key=build_lease_key(stack), IfMatch=lease.etag)
    except ClientError as error:
        if get_error_code(error) not in _CONFLICT_CODES:
            raise _build_release_error(bucket, stack, format_aws_error(error)) from error
    except AWS_ERRORS as error:
        raise _build_release_error(bucket, stack, format_aws_error(error)) from error


def _put(bucket: ReportBucket, stack: StackId, body: bytes, **condition: Any) -> str | None:
    """Write the lease and return its ETag, or None if the precondition failed."""
    try:
        response = bucket.client.put_object(
            **bucket.bucket_params,
            Key=build_lease_key(stack),
            Body=body,
            ContentType="application/json",
            **condition,
        )
    except ClientError as error:
        if get_error_code(error) in _CONFLICT_CODES:
            return None
        raise
    return str(response["ETag"])


def _read_lease(bucket: ReportBucket, stack: StackId) -> tuple[LeaseHeld, str] | None:
    """Return the holder and the ETag, or None if the lease has been released."""
    try:
        response = bucket.client.get_object(**bucket.bucket_params, Key=build_lease_key(stack))
    except ClientError as error:
        if get_error_code(error) in _CONFLICT_CODES:
            return None
        raise
    return _parse_lease(response["Body"].read()), str(response["ETag"])


def _parse_lease(body: bytes) -> LeaseHeld:
    try:
        lease: Any = json.loads(body)
        return LeaseHeld(
            scan_id=str(lease["scanId"]),
            expires=str(lease["expiresAt"]),
            is_partial=lease.get("partial") is True,
        )
    except (ValueError, KeyError, TypeError, AttributeError):
        return LeaseHeld(scan_id="", expires="")


def _build_release_error(bucket: ReportBucket, stack: StackId, detail: str) -> PublishError:
    return PublishError(
        f"Could not release the scan lease s3://{bucket.name}/{build_lease_key(stack)} ({detail}). Scans of "
        "this stack are skipped until it expires; allow the role s3:DeleteObject and s3:GetObject on it."
    )
