"""Classifies botocore's errors, and converts them to errors with advice."""

from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError, HTTPClientError, IncompleteReadError
from botocore.exceptions import ConnectionError as NoConnectionError

from driftwarden.aws.denials import find_caller_policy
from driftwarden.aws.error_codes import (
    THROTTLING_CODES,
    describe_credential_error,
    format_aws_error,
    get_error_code,
    get_error_message,
)
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.faults import Fault

NETWORK_ERRORS: Final = (HTTPClientError, NoConnectionError, IncompleteReadError)
"""The request got no complete response."""


def is_aws_unavailable(error: BaseException | None) -> bool:
    """Return whether an error or one of its causes is a server error, throttling or a network error."""
    if error is None:
        return False
    if isinstance(error, ClientError):
        return is_server_error(error)
    return isinstance(error, NETWORK_ERRORS) or is_aws_unavailable(error.__cause__)


def is_server_error(error: BaseException | None) -> bool:
    """Return whether an error or one of its causes is a server error or throttling."""
    if error is None:
        return False
    if not isinstance(error, ClientError):
        return is_server_error(error.__cause__)
    status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)
    return bool(status >= HTTPStatus.INTERNAL_SERVER_ERROR) or get_error_code(error) in THROTTLING_CODES


def is_internal_failure(error: BaseException | None) -> bool:
    """Return whether an error or one of its causes is a server error other than throttling."""
    while error is not None and not isinstance(error, ClientError):
        error = error.__cause__
    return is_server_error(error) and get_error_code(error) not in THROTTLING_CODES


def may_have_taken_effect(error: BaseException | None) -> bool:
    """Return whether a request that raised this botocore error was not refused, but only left unanswered."""
    return is_aws_unavailable(error) and get_error_code(error) not in THROTTLING_CODES


def select_advice(error: BotoCoreError | ClientError, default: str) -> str:
    """Return what to do about an error. `default` is for one that the resource or a permission can cause."""
    if isinstance(error, NETWORK_ERRORS):
        return "AWS did not respond. Check the network connection and any proxy."
    if is_server_error(error):
        return "AWS is throttling requests or has a fault, which is usually temporary."
    if describe_credential_error(error):
        return "Renew the credentials."
    return default


def find_fault(error: BaseException | None, service: str) -> Fault | None:
    """Return the fault behind an error or one of its causes, if other stacks can share it.

    A denial that AWS does not blame on the caller's policies is not shared, because an intruder may have
    locked the scanner out of one resource.
    """
    if error is None:
        return None
    if not isinstance(error, ClientError | BotoCoreError):
        return find_fault(error.__cause__, service)
    if policy := find_caller_policy(get_error_message(error)):
        return Fault(f"{service} is denied by {policy}", is_denial=True)
    if get_error_code(error) in THROTTLING_CODES:
        return Fault(f"{service} is throttled", is_temporary=True)
    if is_aws_unavailable(error):
        return Fault(f"{service} is unavailable", is_temporary=True)
    return None


@contextmanager
def wrap_aws_errors(error_class: type[DriftwardenError], problem: str, advice: str = "") -> Iterator[None]:
    """Raise an AWS error in the block as `error_class`, with the message `{problem} ({error}). {advice}`."""
    try:
        yield
    except (BotoCoreError, ClientError) as error:
        raise error_class(f"{problem} ({format_aws_error(error)}). {advice}".rstrip()) from error
