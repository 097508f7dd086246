"""Classify and describe the errors of write requests."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from botocore.exceptions import ClientError

from driftwarden.aws.denials import advise_on_denied_write, find_denied_action
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_message
from driftwarden.core.errors import UpdateFailed

RETRYABLE_CODES: Final = frozenset(
    {
        "ConcurrentModification",
        "ConcurrentModificationException",
        "ConcurrentOperationException",
        "ConcurrentUpdateException",
        "ConflictException",
        "InvalidCacheClusterState",
        "InvalidDBClusterStateFault",
        "InvalidDBInstanceState",
        "InvalidDBInstanceStateFault",
        "OperationAborted",
        "PriorRequestNotComplete",
        "RequestLimitExceeded",
        "ResourceConflictException",
        "ResourceInUseException",
        "ScalingActivityInProgress",
        "SlowDown",
        "Throttling",
        "ThrottlingException",
        "TooManyRequestsException",
        "TooManyUpdates",
        "UpdateInProgressException",
    }
)
"""Error codes that guarantee the request had no effect. Other errors are unsafe to retry."""


def check_failed_entries(response: Mapping[str, Any], operation: str) -> Mapping[str, Any]:
    """Return the response, or raise if it reports a partial failure."""
    if response.get("Unsuccessful"):
        raise UpdateFailed(f"{operation} failed: {response['Unsuccessful'][0].get('Error')}")
    if response.get("FailedEntryCount"):
        first: Mapping[str, Any] = next(iter(response.get("FailedEntries", ())), {})
        detail = " ".join(text for text in first.values() if isinstance(text, str))
        raise UpdateFailed(f"{operation} rejected some entries: {detail}")
    return response


def build_validation_error(operation: str) -> UpdateFailed:
    """Return the error for invalid parameters, without botocore's report, which quotes their values."""
    return UpdateFailed(f"{operation} was not sent, because parameter validation failed")


def build_update_error(error: ClientError, operation: str, code: str, action: str) -> UpdateFailed:
    """Return the error for a failed write, with advice if the IAM `action` was denied."""
    message = get_error_message(error)
    text = f"{operation} failed with {code or 'no error code'}"
    if message:
        text += f" ({message})"
    if code in ACCESS_DENIED_CODES or find_denied_action(message):
        text += f". {advise_on_denied_write(action, message)}"
    return UpdateFailed(text, code=code)
