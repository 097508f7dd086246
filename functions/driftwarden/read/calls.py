"""Sends the read calls that a resource type declares, merges their pages and interprets their errors.

The type's first call is the main call, which shows whether the resource exists, such as `GetRole`. The others
are sub-calls, such as `ListRolePolicies`.

A botocore error becomes a ReadError that names the request, and says what to do.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from http import HTTPStatus
from typing import Any, Final

from botocore import xform_name
from botocore.exceptions import BotoCoreError, ClientError, ParamValidationError

from driftwarden.aws.denials import advise_on_denied_read, advise_on_unlisted_type, find_denied_action
from driftwarden.aws.error_codes import (
    ACCESS_DENIED_CODES,
    THROTTLING_CODES,
    UNKNOWN_OPERATION_CODES,
    describe_credential_error,
    get_error_code,
    get_error_message,
)
from driftwarden.aws.errors import find_fault
from driftwarden.aws.failures import log_failure
from driftwarden.aws.validation.checks import EMPTY_BODY
from driftwarden.aws.validation.session import MalformedResponseError
from driftwarden.core.advice import CHECK_DECLARATION
from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.quotas import ReadDeadlineError
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import InconsistentNotFoundError, ResourceDeletedError, get_path
from driftwarden.resources.spec.types import ResourceType

_THROTTLE_RETRIES: Final = 6
"""Retries at a reduced rate after botocore gives up on a throttled call."""
ALL_LISTS: Final = "*"
"""Value of `paginate_path` that merges every top-level list across pages."""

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


class CallSender:
    """Sends the calls of one resource read, and lists them in `called_operations` as `service:Operation`."""

    def __init__(self, spec: ResourceType, access: ReadAccess) -> None:
        self.called_operations: list[str] = []
        self._spec = spec
        self.access = access

        read_calls = (*spec.calls, *spec.extra_read_calls)
        self._declared_calls = {call.operation: call for call in (*read_calls, *spec.update_read_calls)}
        self._main_operation = ""
        if read_calls:
            self._main_operation = read_calls[0].operation

    def send(
        self,
        operation: str,
        params: Mapping[str, Any],
        *,
        record: ResourceState,
        not_configured_codes: tuple[str, ...],
        paginate_path: str,
        region: str,
    ) -> Any:
        """Return the response, or the merged list of all pages if `paginate_path` is set.

        For an error response, the first rule that applies decides:

        1. "Not configured" returns ABSENT. If the endpoint lacks the operation, later reads skip it.
        2. "Not found" means deleted in the main call. In a sub-call, it contradicts the main call.
        3. Throttling is retried. The rate limiter supplies the delay.
        4. Anything else, or the last throttled attempt, raises ReadError.
        """
        declared = self._declared_calls[operation]
        service = declared.service or self._spec.service
        if not_configured_codes and (service, operation, region) in self.access.unsupported_operations:
            return ABSENT

        self.called_operations.append(f"{service}:{operation}")
        for retries_left in range(_THROTTLE_RETRIES, -1, -1):
            try:
                return self._send_once(service, declared, params, paginate_path, region)
            except ClientError as error:
                code = get_error_code(error)
                if _matches_code(error, code, not_configured_codes):
                    if _matches_code(error, code, UNKNOWN_OPERATION_CODES):
                        self.access.unsupported_operations.add((service, operation, region))
                    return ABSENT
                if declared.detects_deletion and _matches_code(error, code, self._spec.not_found_codes):
                    if operation != self._main_operation:
                        raise InconsistentNotFoundError(f"{service}:{operation}", code) from error
                    raise ResourceDeletedError from error
                if code not in THROTTLING_CODES or not retries_left:
                    log_failure(f"{service}:{operation}", error)
                    raise wrap_client_error(error, service, declared, code, record) from error
            except BotoCoreError as error:
                log_failure(f"{service}:{operation}", error)
                raise _wrap_botocore_error(error, f"{service}:{operation}", record) from error
        raise AssertionError("unreachable: the last attempt returns or raises")

    def _send_once(
        self, service: str, declared: Call, params: Mapping[str, Any], paginate_path: str, region: str
    ) -> Any:
        if not hasattr(self.access.clients.retrying_client(service, region), xform_name(declared.operation)):
            operation = f"{service}:{declared.operation}"
            raise ReadError(
                f"the installed botocore does not know {operation}. Upgrade boto3 and botocore.",
                operation=operation,
                code="OutdatedBotocore",
            )
        if not paginate_path:
            return self.access.request(service, declared.operation, params, region)

        tokens = None
        if isinstance(declared.paginate, tuple):
            tokens = declared.paginate
        pages = self.access.paginate(service, declared.operation, params, region, tokens)
        merged = merge_pages(pages, paginate_path)
        if merged is ABSENT:
            return declared.default
        return merged


def merge_pages(pages: Iterator[Mapping[str, Any]], list_path: str) -> Any:
    """Join the pages' lists at a dotted path, or return ABSENT if none has one. ALL_LISTS gives a dict."""
    if list_path != ALL_LISTS:
        parts = [get_path(page, list_path) for page in pages]
        found = [part for part in parts if part is not ABSENT]
        if not found:
            return ABSENT
        return [item for part in found for item in part]

    lists: dict[str, list[Any]] = {}
    for page in pages:
        for name, value in page.items():
            if isinstance(value, list):
                lists.setdefault(name, []).extend(value)
    return lists


def _matches_code(error: ClientError, code: str, codes: tuple[str, ...]) -> bool:
    """Match an error against entries of the form `Code` or `Code: start of the message`."""
    message = f"{code}: {get_error_message(error)}"
    return any(code == pattern or (": " in pattern and message.startswith(pattern)) for pattern in codes)


def _wrap_botocore_error(error: BotoCoreError, operation: str, record: ResourceState) -> ReadError:
    """Describe a request that got no valid response. `operation` has the form `sqs:GetQueueAttributes`."""
    if isinstance(error, ParamValidationError):
        detail = (
            "was not sent because the stack has an invalid physical id, type or name for "
            f"{record.logical_id}. To find the cause, {CHECK_DECLARATION}"
        )
    elif isinstance(error, ReadDeadlineError):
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
            f"got no response ({type(error).__name__}: {error}). Run the scan again. If this persists, "
            "check the network and the endpoint"
        )
    # Such a response was already retried, so the endpoint has nothing else to return.
    is_permanent = isinstance(error, MalformedResponseError) and error.defect == EMPTY_BODY
    fault = find_fault(error, operation.partition(":")[0])
    return ReadError(
        f"{operation} {detail}.",
        operation=operation,
        code=type(error).__name__,
        is_permanent=is_permanent,
        fault=fault,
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
    fault = find_fault(error, service)
    if code not in ACCESS_DENIED_CODES and not denied:
        is_permanent = _is_permanent(error, code)
        return ReadError(
            f"{summary}. Run the scan again.",
            operation=operation,
            code=code,
            is_permanent=is_permanent,
            fault=fault,
        )

    action = declared.action or get_iam_action(service, declared.operation)
    needed_actions: Sequence[str] = [action]
    if service == "cloudcontrol":
        schema = get_schema(record.resource_type)
        if schema and schema.read_actions:
            needed_actions = schema.read_actions
    advice = advise_on_unlisted_type(record.resource_type, needed_actions, message)
    advice = advice or advise_on_denied_read(needed_actions, message)
    return ReadError(
        f"{summary}. {advice}.",
        operation=operation,
        code=code,
        action=denied or action,
        is_permanent=True,
        fault=fault,
    )


def _is_permanent(error: ClientError, code: str) -> bool:
    """Return whether the request is invalid for this resource, or the endpoint does not offer it."""
    status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode")
    return status in _REJECTION_STATUSES and code not in THROTTLING_CODES and not _TRANSIENT_CODE.search(code)
