"""Translation of S3 errors on the state bucket into actionable messages."""

from dataclasses import dataclass
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError, ParamValidationError

from driftwarden.aws.error_codes import (
    ACCESS_DENIED_CODES,
    THROTTLING_CODES,
    WRITE_CONFLICT_CODES,
    describe_credential_error,
    get_error_code,
    get_error_message,
)
from driftwarden.aws.errors import NETWORK_ERRORS
from driftwarden.aws.validation.session import MalformedResponseError
from driftwarden.core.errors import StateBucketError, StateConflict, StateError, StateWriteUnconfirmed
from driftwarden.core.formatting.names import format_s3_uri, format_untrusted
from driftwarden.resources.spec.iam_actions import get_iam_action

MISSING_BUCKET_CODES: Final = frozenset({"NoSuchBucket", "404"})
_CREDENTIAL_CODES = frozenset(
    {"ExpiredToken", "InvalidToken", "InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed"}
)
_REDIRECT_CODES = frozenset(
    {
        "301",
        "307",
        "PermanentRedirect",
        "TemporaryRedirect",
        "AuthorizationHeaderMalformed",
        "IllegalLocationConstraintException",
    }
)
_OVERLOAD_CODES = THROTTLING_CODES | {"503", "ServiceUnavailable"}
_WRITES = frozenset({"PutObject", "DeleteObject"})


@dataclass(frozen=True, slots=True, kw_only=True)
class StateBucketCall:
    """An S3 call on the state bucket, as context for an error message.

    `owner_confirmed` is true if S3 has already confirmed that the account `owner` owns the bucket.
    """

    operation: str
    bucket: str
    region: str
    owner: str
    key: str
    owner_confirmed: bool

    @property
    def action(self) -> str:
        """The IAM action that the call needs."""
        return get_iam_action("s3", self.operation)

    def build_error(self, problem: str) -> StateError:
        """Return an error that also says whether the failed call may have changed the bucket."""
        if self.operation in _WRITES:
            return StateWriteUnconfirmed(
                f"{problem} It is not known whether the write took effect. Check that before you retry."
            )
        # The read can follow other writes, as when a revert is retried.
        return StateError(f"{problem} Nothing was changed by this read.")

    def __str__(self) -> str:
        return f"s3:{self.operation} on {format_s3_uri(self.bucket, self.key)}"


def translate_s3_error(error: ClientError | BotoCoreError, call: StateBucketCall) -> StateError:
    """Return the StateError to raise in place of a botocore error."""
    if isinstance(error, ClientError):
        return _translate_known_code(error, call) or _translate_other_code(error, call)
    return _translate_botocore_error(error, call)


def _translate_known_code(error: ClientError, call: StateBucketCall) -> StateError | None:
    code = get_error_code(error)
    if code in ACCESS_DENIED_CODES:
        return _translate_access_denied(error, call)
    if code in WRITE_CONFLICT_CODES:
        return StateConflict(f"{call} failed because the object changed after it was read.")
    if code in MISSING_BUCKET_CODES:
        return StateBucketError(f"The bucket {format_untrusted(call.bucket)} does not exist. Check its name.")
    if code in _CREDENTIAL_CODES:
        return StateBucketError(
            f"{call} was refused, because S3 does not accept the credentials ({code}). "
            "Renew them, then run again."
        )
    if code in _REDIRECT_CODES:
        return StateBucketError(
            f"{call} was sent to {call.region}, but the bucket is in another region "
            f"({code}). {call.action} in that region is needed: check the endpoint and AWS_REGION."
        )
    return None


def _translate_other_code(error: ClientError, call: StateBucketCall) -> StateError:
    code = get_error_code(error)
    if code in _OVERLOAD_CODES:
        return StateError(
            f"{call} ({call.action}) was throttled ({code}) on every retry. "
            "Run again later, or with lower concurrency."
        )
    return call.build_error(
        f"{call} ({call.action}) failed: {format_untrusted(code)}: {_get_message(error)}."
    )


def _translate_access_denied(error: ClientError, call: StateBucketCall) -> StateBucketError:
    action = f"Allow the caller {call.action}"
    if call.key and call.action != "s3:ListBucket":
        action += " and s3:ListBucket, without which S3 hides whether an object exists"

    if call.owner_confirmed:
        advice = f"{action}. A bucket encrypted with a KMS key also needs the permission to use that key."
    else:
        advice = (
            f"Either the bucket is not owned by account {call.owner} and cannot be used, "
            f"or a permission is missing. {action}, or check the bucket's name."
        )
    message = f"{call} was denied: {_get_message(error)}. {advice}"
    return StateBucketError(message, is_stack_denied=call.key.endswith("/state.json"))


def _translate_botocore_error(error: BotoCoreError, call: StateBucketCall) -> StateError:
    if isinstance(error, MalformedResponseError):
        return call.build_error(
            f"{call} returned a malformed response ({error.defect}). Check the endpoint and the proxy."
        )
    reason = format_untrusted(error, 500)
    if problem := describe_credential_error(error):
        return StateBucketError(f"{call} was not sent. {problem}.")
    if isinstance(error, ParamValidationError):
        return StateBucketError(
            f"{call} was not sent, because the bucket or the key is not a valid name. Check the names."
        )
    if isinstance(error, NETWORK_ERRORS):
        return call.build_error(
            f"{call} ({call.action}) got no response: {reason}. Check the network and the endpoint, "
            "then run again."
        )
    return call.build_error(f"{call} ({call.action}) failed: {reason}.")


def _get_message(error: ClientError) -> str:
    return format_untrusted(get_error_message(error).rstrip("."), 500)
