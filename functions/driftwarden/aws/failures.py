"""Logs the requests whose failure leaves something unread, and collects them for the diagnostics.

An error that only means "not configured" or "deleted" is no failure, so the caller of a request logs it.
"""

import logging
import re
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Final, NamedTuple

from driftwarden.aws.error_codes import (
    ACCESS_DENIED_CODES,
    THROTTLING_CODES,
    get_error_code,
)

log = logging.getLogger(__name__)

_WORD: Final = re.compile(r"[A-Z]{2,}(?![a-z])|[A-Z][a-z]+")
"""`KMS` or `Access`. Text in lower case has no word."""
_HTTP_STATUS: Final = re.compile(r"[1-5]\d\d")
_COMMON_CODES: Final = (
    "AuthFailure DeadlineExceededError ExpiredToken IncompleteSignature InternalFailure InternalServerError "
    "InvalidAction InvalidClientTokenId InvalidParameterCombination InvalidParameterValue "
    "MalformedResponseError MissingParameter NoSuchEntity NotFound OptInRequired OutdatedBotocore "
    "PermanentRedirect RequestExpired RequestTimeTooSkewed ServiceUnavailable SignatureDoesNotMatch "
    "SubscriptionRequiredException UnexpectedAnswer UnrecognizedClientException UnsupportedOperation "
    "ValidationError KMSDisabledException"
)
"""Codes that the models of many services omit (the "Common Errors" of their references), and our own."""


class Failure(NamedTuple):
    """A failed request. `operation` has the form `sqs:GetQueueAttributes`."""

    operation: str
    code: str


def log_failure(operation: str, cause: BaseException | str) -> None:
    """Log a failed request by its error code, or else by the class of its exception."""
    if isinstance(cause, BaseException):
        cause = get_error_code(cause) or type(cause).__name__
    log.debug("%s failed with %s", operation, cause, extra={"failure": Failure(operation, cause)})


class _Collector(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self.failures: set[Failure] = set()

    def emit(self, record: logging.LogRecord) -> None:
        self.failures.add(vars(record)["failure"])


@contextmanager
def collect_failures() -> Iterator[set[Failure]]:
    """Yield a set that receives the failures of all threads until the block ends."""
    collector = _Collector()
    level = log.level
    log.setLevel(logging.DEBUG)
    log.addHandler(collector)
    try:
        yield collector.failures
    finally:
        log.removeHandler(collector)
        log.setLevel(level)


def mask_error_code(failure: Failure) -> str:
    """Return a failure's code with `*` in place of each word that is not AWS's, as in `Invalid*.NotFound`.

    A proxy or an S3 Object Lambda function can choose the code, and ECS gives free text as its reason. A
    list of whole codes would not do, because the models of EC2 and S3 have almost none.
    """
    if _HTTP_STATUS.fullmatch(failure.code):
        return failure.code
    known = _list_known_words(failure.operation.partition(":")[0])

    def mask_word(word: str) -> str:
        if word in known:
            return word
        return "*"

    parts = re.findall(rf"{_WORD.pattern}|.", failure.code, flags=re.DOTALL)
    masked = "".join(map(mask_word, parts))
    return re.sub(r"\*+", "*", masked) or "*"


@cache
def _list_known_words(service: str) -> frozenset[str]:
    """Return the words in the names of a service's shapes, of common errors and of botocore's exceptions."""
    # Imported lazily, so that offline commands do not load botocore.
    from botocore import exceptions, session

    shapes = session.get_session().get_service_model(service).shape_names
    names = (*shapes, *dir(exceptions), *ACCESS_DENIED_CODES, *THROTTLING_CODES, _COMMON_CODES)
    return frozenset((".", *_WORD.findall(" ".join(names))))
