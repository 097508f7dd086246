"""Convert botocore's errors to a ReadError that names the request, and says what to do."""

from __future__ import annotations

import re
from collections.abc import Sequence
from http import HTTPStatus
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError, ParamValidationError

from driftwarden.aws.denials import advise_on_denied_read, find_denied_action
from driftwarden.aws.error_codes import (
    ACCESS_DENIED_CODES,
    THROTTLING_CODES,
    describe_credential_error,
    get_error_message,
)
from driftwarden.aws.validation import MalformedResponseError
from driftwarden.aws.validation.checks import EMPTY_BODY
from driftwarden.core.advice import CHECK_DECLARATION
from driftwarden.core.errors import ReadError
from driftwarden.core.model import ResourceState
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.reads import Call
from driftwarden.scan.read.quotas import DeadlineExceededError

_REJECTION_STATUSES: Final = (
    HTTPStatus.BAD_REQUEST,
    HTTPStatus.NOT_FOUND,
    HTTPStatus.METHOD_NOT_ALLOWED,
    HTTPStatus.NOT_IMPLEMENTED,
)
_TRANSIENT_CODE: Final = re.compile(
    r"Busy|Concurrent|Conflict|Expired|InProgress|Internal|LimitExceeded|NetworkFailure|NotReady|Signature"
    r"|Throttl|Timeout|TooMany|Unavailable"
)
"""Many services send such errors with status 400, such as `RequestTimeout` and `ExpiredToken` in S3."""


def wrap_botocore_error(error: BotoCoreError, operation: str, record: ResourceState) -> ReadError:
    """Describe a request that got no valid response. `operation` has the form `sqs:GetQueueAttributes`."""
    if isinstance(error, ParamValidationError):
        detail = (
            "was not sent because the stack has an invalid physical id, type or name for "
            f"{record.logical_id}; {CHECK_DECLARATION}"
        )
    elif isinstance(error, DeadlineExceededError):
        detail = (
            f"was not sent because {error}. Run fewer scans at once in this account, split the stack, "
            "or use `driftwarden drift`, which has no time limit"
        )
    elif isinstance(error, MalformedResponseError):
        detail = f"returned a malformed response ({error.defect}). Check the endpoint and the proxy"
    elif problem := describe_credential_error(error):
        detail = f"was not sent. {problem}"
    else:
        detail = (
            f"got no response ({type(error).__name__}: {error}). Run the scan again; if this persists, "
            "check the network and the endpoint"
        )
    # Such a response was already retried, so the endpoint has nothing else to return.
    is_permanent = isinstance(error, MalformedResponseError) and error.defect == EMPTY_BODY
    return ReadError(
        f"{operation} {detail}.", operation=operation, code=type(error).__name__, is_permanent=is_permanent
    )


def wrap_client_error(
    error: ClientError, service: str, declared: Call, code: str, record: ResourceState
) -> ReadError:
    """Describe an error response. For a denial, the result's `action` is the IAM action to grant."""
    operation = f"{service}:{declared.operation}"
    message = get_error_message(error)
    summary = f"{operation} failed with {code or 'no error code'}"
    if message:
        summary += f" ({message})"

    # Cloud Control reports some denials of its handlers under other error codes.
    denied = find_denied_action(message)
    if code not in ACCESS_DENIED_CODES and not denied:
        is_permanent = _is_permanent(error, code)
        return ReadError(
            f"{summary}. Run the scan again.", operation=operation, code=code, is_permanent=is_permanent
        )

    action = declared.action or get_iam_action(service, declared.operation)
    needed_actions: Sequence[str] = [action]
    if service == "cloudcontrol":
        schema = get_schema(record.resource_type)
        if schema and schema.read_actions:
            needed_actions = schema.read_actions
    advice = advise_on_denied_read(needed_actions, message)
    return ReadError(
        f"{summary}. {advice}.", operation=operation, code=code, action=denied or action, is_permanent=True
    )


def _is_permanent(error: ClientError, code: str) -> bool:
    """Return whether the request is invalid for this resource, or the endpoint does not offer it."""
    status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode")
    return status in _REJECTION_STATUSES and code not in THROTTLING_CODES and not _TRANSIENT_CODE.search(code)
