"""AWS error codes and helpers for reading botocore errors.

The helpers accept any exception, so callers need not import botocore.
"""

from typing import Final

from driftwarden.core.errors import iter_causes

ACCESS_DENIED_CODES: Final = frozenset(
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

NO_REGION_ACCESS_CODES: Final = ACCESS_DENIED_CODES | {"InvalidClientTokenId", "OptInRequired"}
"""A region that is not enabled rejects the credentials (aws-cloudformation/rain#47)."""

THROTTLING_CODES: Final = frozenset(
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

UNKNOWN_OPERATION_CODES: Final = (
    # Lambda's response in a region that lacks a feature. botocore leaves the XML form unparsed.
    "403: <AccessDeniedException>\n  <Message>Unable to determine service/operation name",
    "AccessDeniedException: Unable to determine service/operation name",
    "InvalidAction",
    "InvalidInput: Unknown Route53 endpoint",
    "InvalidOperationException: Unknown action",
    "UnknownOperation",
    "UnknownOperationException",
)
"""The operation is not available in this region or on this endpoint."""

NO_SUCH_KEY_CODES: Final = frozenset({"NoSuchKey", "404"})
"""The S3 object does not exist. The code is "404" if the echoed key makes the error invalid XML."""

NO_SUCH_KEY_OR_DENIED_CODES: Final = NO_SUCH_KEY_CODES | {"AccessDenied", "403"}
"""Without s3:ListBucket, S3 reports a missing object as access denied."""

WRITE_CONFLICT_CODES: Final = frozenset({"PreconditionFailed", "ConditionalRequestConflict", "412", "409"})
"""An S3 conditional write failed because the object changed or is being written."""


_CREDENTIAL_ADVICE: Final = {
    **dict.fromkeys(("SSOError", "TokenRetrievalError"), "Run `aws sso login` for this profile"),
    "LoginError": "Run `aws login` for this profile",
    **dict.fromkeys(
        (
            "CredentialRetrievalError", "ExpiredToken", "ExpiredTokenException", "InvalidConfigError",
            "NoAuthTokenError", "NoCredentialsError", "PartialCredentialsError",
            "RefreshWithMFAUnsupportedError", "UnknownCredentialError",
        ),
        "Configure or renew the credentials",
    ),
}  # fmt: skip
"""By AWS error code, or by the name of botocore's exception class or one of its bases."""


def describe_credential_error(error: BaseException) -> str:
    """Return the problem and its remedy, without a final period, or "" for any other kind of error."""
    names = (get_error_code(error), *(base.__name__ for base in type(error).__mro__))
    for name in names:
        if advice := _CREDENTIAL_ADVICE.get(name):
            cause = get_error_message(error) or _format_on_one_line(error)
            return f"The AWS credentials cannot be used ({cause.rstrip('. ')}). {advice}"
    return ""


def get_error_code(error: BaseException | None) -> str:
    """Return the AWS error code, or "" if there is none."""
    return _get_error_fields(error).get("Code", "")


def get_error_message(error: BaseException) -> str:
    """Return the AWS error message, or "" if there is none."""
    return _get_error_fields(error).get("Message", "").strip()


def format_aws_error(error: BaseException) -> str:
    """Format an AWS error as `Code: message`, and any other as `ClassName: text`."""
    if not hasattr(error, "response"):
        if problem := describe_credential_error(error):
            return problem
        return f"{type(error).__name__}: {_format_on_one_line(error)}"
    return f"{get_error_code(error) or 'no code'}: {get_error_message(error) or 'no message'}"


def is_denied(error: BaseException) -> bool:
    """Return whether an error, or one that it was raised from, is AWS's denial of a request."""
    return any(get_error_code(cause) in ACCESS_DENIED_CODES for cause in iter_causes(error))


def _format_on_one_line(error: BaseException) -> str:
    """Join the lines of one of botocore's own messages, such as that of an invalid parameter."""
    return " ".join(str(error).split())


def _get_error_fields(error: BaseException | None) -> dict[str, str]:
    response = getattr(error, "response", None)
    if not isinstance(response, dict):
        return {}
    fields = response.get("Error") or {}
    return {key: str(value) for key, value in fields.items() if value is not None}
