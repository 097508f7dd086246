"""Read resources with the Cloud Control API."""

from __future__ import annotations

from typing import Final

from driftwarden.model import Gone, ReadResult, Unreadable, Unsupported
from driftwarden.read.engine import read_with
from driftwarden.read.reading import Reading
from driftwarden.resources.skipped import RUN_TIME_STATE

_NO_HANDLER: Final = frozenset(
    {"TypeNotFoundException", "UnsupportedActionException", "UnsupportedOperation"}
)

_NOT_AN_IDENTIFIER: Final = "ValidationException"


def through_cloud_control(reading: Reading) -> ReadResult:
    """Read a resource with Cloud Control GetResource.

    "Not found" means deleted only if Cloud Control also provisioned the resource. Otherwise the physical id
    may not be a Cloud Control identifier.
    """
    kind, native = reading.record.resource_type, reading.record.provisioned_by == "cc-api"
    if kind in RUN_TIME_STATE:
        return Unsupported(f"Cloud Control returns {kind} in a different shape than the template")
    result = read_with(reading)
    if not native and (result == Gone() or _is(result, _NOT_AN_IDENTIFIER)):
        return Unsupported(
            f"Cloud Control found no {kind}; the recorded id may not be a Cloud Control identifier"
        )
    if _is(result, *_NO_HANDLER):
        return Unsupported(f"Cloud Control has no read handler for {kind}")
    return result


def _is(result: ReadResult, *codes: str) -> bool:
    return isinstance(result, Unreadable) and result.code in codes
