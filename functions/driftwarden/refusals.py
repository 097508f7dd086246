"""AWS error codes and helpers for reading botocore errors.

The helpers accept any exception, so callers need not import botocore.
"""

from __future__ import annotations

from typing import Final

DENIED: Final = frozenset(
    {
        "403",
        "AccessDenied",
        "AccessDeniedException",
        "AllAccessDisabled",
        "AuthorizationError",
        "AuthorizationErrorException",
        "Client.UnauthorizedOperation",
        "Forbidden",
        "ForbiddenException",
        "InsufficientPrivilegesException",
        "NotAuthorized",
        "UnauthorizedException",
        "UnauthorizedOperation",
    }
)
"""The caller lacks a permission."""

THROTTLED: Final = frozenset(
    {
        "BandwidthLimitExceeded",
        "EC2ThrottledException",
        "PriorRequestNotComplete",
        "ProvisionedThroughputExceededException",
        "RequestLimitExceeded",
        "RequestThrottled",
        "RequestThrottledException",
        "SlowDown",
        "ThrottledException",
        "Throttling",
        "ThrottlingException",
        "TooManyRequestsException",
    }
)
"""The request rate is too high. botocore retries these codes."""

NOT_OFFERED: Final = (
    "InvalidAction",
    "InvalidOperationException: Unknown action",
    "UnknownOperation",
    "UnknownOperationException",
)
"""The operation is not available in this region or on this endpoint."""

NO_OBJECT: Final = frozenset({"NoSuchKey", "404"})
"""The S3 object does not exist. The code is "404" if the echoed key makes the error invalid XML."""

NO_OBJECT_TO_SEE: Final = NO_OBJECT | {"AccessDenied", "403"}
"""Without s3:ListBucket, S3 reports a missing object as access denied."""

NOT_THE_SAME: Final = frozenset({"PreconditionFailed", "ConditionalRequestConflict", "412", "409"})
"""An S3 conditional write failed because the object changed or is being written."""


def code_of(error: BaseException | None) -> str:
    """Return the AWS error code, or "" if there is none."""
    return _detail(error).get("Code", "")


def message_of(error: BaseException) -> str:
    """Return the AWS error message, or "" if there is none."""
    return _detail(error).get("Message", "").strip()


def describe(error: BaseException) -> str:
    """Format an AWS error as `Code: message`, and any other as `ClassName: text`."""
    if not hasattr(error, "response"):
        return f"{type(error).__name__}: {error}"
    return f"{code_of(error) or 'no code'}: {message_of(error) or 'no message'}"


def _detail(error: BaseException | None) -> dict[str, str]:
    answer = getattr(error, "response", None)
    found = answer.get("Error") if isinstance(answer, dict) else None
    return {key: str(value) for key, value in (found or {}).items() if value is not None}
