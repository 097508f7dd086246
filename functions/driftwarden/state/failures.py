"""Translation of S3 errors on the state bucket into actionable messages."""

from __future__ import annotations

from typing import Final

from botocore.exceptions import (
    BotoCoreError,
    ClientError,
    CredentialRetrievalError,
    HTTPClientError,
    IncompleteReadError,
    NoCredentialsError,
    ParamValidationError,
    PartialCredentialsError,
    TokenRetrievalError,
)
from botocore.exceptions import ConnectionError as NoConnectionError

from driftwarden.errors import StateBucketError, StateConflict, StateError
from driftwarden.frozen import dataclass
from driftwarden.refusals import DENIED, NOT_THE_SAME, THROTTLED, code_of
from driftwarden.trust import DamagedAnswer
from driftwarden.wording.names import s3_uri, shown

HOW_TO_NAME_A_BUCKET: Final = "Name the state bucket with --state-bucket or CDKD_STATE_BUCKET."

MISSING_BUCKET: Final = frozenset({"NoSuchBucket", "404"})
_CREDENTIALS = frozenset(
    {"ExpiredToken", "InvalidToken", "InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed"}
)
_REDIRECTED = frozenset(
    {
        "301",
        "307",
        "PermanentRedirect",
        "TemporaryRedirect",
        "AuthorizationHeaderMalformed",
        "IllegalLocationConstraintException",
    }
)
_BUSY = THROTTLED | {"503", "ServiceUnavailable"}
_NO_CREDENTIALS = (
    NoCredentialsError,
    PartialCredentialsError,
    CredentialRetrievalError,
    TokenRetrievalError,
)
_NO_ANSWER = (HTTPClientError, NoConnectionError, IncompleteReadError)
_ACTIONS = {
    "HeadBucket": "s3:ListBucket",
    "ListObjectsV2": "s3:ListBucket",
    "GetObject": "s3:GetObject",
    "PutObject": "s3:PutObject",
    "DeleteObject": "s3:DeleteObject",
}
_WRITES = frozenset({"PutObject", "DeleteObject"})


@dataclass(frozen=True, slots=True, kw_only=True)
class Attempt:
    """An S3 call on the state bucket, as context for an error message.

    `owner_confirmed` is true if S3 has already confirmed that the account `owner` owns the bucket.
    """

    operation: str
    bucket: str
    region: str
    owner: str
    key: str = ""
    owner_confirmed: bool = False

    @property
    def action(self) -> str:
        """The IAM action that the call needs."""
        return _ACTIONS[self.operation]

    @property
    def aftermath(self) -> str:
        """A sentence that says whether the failed call may have changed the bucket."""
        if self.operation in _WRITES:
            return "It is not known whether the write took effect; check before retrying."
        return "Nothing was changed."

    def __str__(self) -> str:
        return f"s3:{self.operation} on {s3_uri(self.bucket, self.key)}"


def explain(error: ClientError | BotoCoreError, attempt: Attempt) -> StateError:
    """Return the StateError to raise in place of a botocore error."""
    if isinstance(error, ClientError):
        return _refused(error, attempt) or _unexpected(error, attempt)
    return _unanswered(error, attempt)


def _refused(error: ClientError, attempt: Attempt) -> StateError | None:
    code = code_of(error)
    if code in DENIED:
        return _denied(error, attempt)
    if code in NOT_THE_SAME:
        return StateConflict(f"{attempt} failed because the object changed after it was read.")
    if code in MISSING_BUCKET:
        return StateBucketError(
            f"The state bucket {shown(attempt.bucket)} does not exist. {HOW_TO_NAME_A_BUCKET}"
        )
    if code in _CREDENTIALS:
        return StateBucketError(
            f"{attempt} was refused, because S3 does not accept the credentials ({code}). "
            "Renew them, then run again."
        )
    if code in _REDIRECTED:
        return StateBucketError(
            f"{attempt} was sent to {attempt.region}, but the bucket is in another region "
            f"({code}). {attempt.action} in that region is needed: check the endpoint and AWS_REGION."
        )
    return None


def _unexpected(error: ClientError, attempt: Attempt) -> StateError:
    code = code_of(error)
    if code in _BUSY:
        return StateError(
            f"{attempt} ({attempt.action}) was throttled ({code}) on every retry. "
            "Run again later, or with lower concurrency."
        )
    return StateError(
        f"{attempt} ({attempt.action}) failed: {shown(code)}: {_message(error)}. {attempt.aftermath}"
    )


def _denied(error: ClientError, attempt: Attempt) -> StateBucketError:
    also = " and s3:ListBucket, without which S3 hides whether an object exists" if attempt.key else ""
    action = f"Allow the caller {attempt.action}{also}"
    if attempt.owner_confirmed:
        remedy = f"{action}. A bucket encrypted with a KMS key also needs the permission to use that key."
    else:
        remedy = (
            f"Either the bucket is not owned by account {attempt.owner} and cannot be used, "
            f"or a permission is missing. {action}, or specify another bucket (--state-bucket, "
            "CDKD_STATE_BUCKET)."
        )
    return StateBucketError(f"{attempt} was denied: {_message(error)}. {remedy}")


def _unanswered(error: BotoCoreError, attempt: Attempt) -> StateError:
    if isinstance(error, DamagedAnswer):
        return StateError(
            f"{attempt} returned a malformed response ({error.what}). Check the endpoint and the proxy. "
            f"{attempt.aftermath}"
        )
    reason = shown(error, 500)
    if isinstance(error, _NO_CREDENTIALS):
        return StateBucketError(f"{attempt} was not sent: {reason}. Configure credentials, then run again.")
    if isinstance(error, ParamValidationError):
        return StateBucketError(
            f"{attempt} was not sent, because the bucket or the key is not a valid name. "
            f"{HOW_TO_NAME_A_BUCKET}"
        )
    if isinstance(error, _NO_ANSWER):
        return StateError(
            f"{attempt} ({attempt.action}) got no response: {reason}. Check the network and the endpoint, "
            f"then run again. {attempt.aftermath}"
        )
    return StateError(f"{attempt} ({attempt.action}) failed: {reason}. {attempt.aftermath}")


def _message(error: ClientError) -> str:
    return shown(str(error.response.get("Error", {}).get("Message", "")).rstrip("."), 500)
