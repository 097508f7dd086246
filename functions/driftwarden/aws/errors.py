"""Classifies botocore's errors, and converts them to errors with advice."""

from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError, HTTPClientError, IncompleteReadError
from botocore.exceptions import ConnectionError as NoConnectionError

from driftwarden.aws.error_codes import THROTTLING_CODES, format_aws_error, get_error_code
from driftwarden.core.errors import DriftwardenError

NETWORK_ERRORS: Final = (HTTPClientError, NoConnectionError, IncompleteReadError)
"""The request got no complete response."""


def is_aws_unavailable(error: BaseException | None) -> bool:
    """Return whether an error or one of its causes is a server error, throttling or a network error."""
    if error is None:
        return False
    if isinstance(error, ClientError):
        status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)
        return bool(status >= HTTPStatus.INTERNAL_SERVER_ERROR) or get_error_code(error) in THROTTLING_CODES
    return isinstance(error, NETWORK_ERRORS) or is_aws_unavailable(error.__cause__)


@contextmanager
def wrap_aws_errors(error_class: type[DriftwardenError], problem: str, advice: str = "") -> Iterator[None]:
    """Raise an AWS error in the block as `error_class`, with the message `{problem} ({error}). {advice}`."""
    try:
        yield
    except (BotoCoreError, ClientError) as error:
        raise error_class(f"{problem} ({format_aws_error(error)}). {advice}".rstrip()) from error
