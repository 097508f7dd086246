"""Describes why a function's code was not compared with its template, and what the user can do."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from botocore.exceptions import ClientError

from driftwarden.aws.denials import format_config_advice
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code
from driftwarden.compare.coverage import WRITE_ONLY_REASON
from driftwarden.core.code_check import CodeCheck
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.findings import Gap
from driftwarden.core.model import ResourceState
from driftwarden.scan.read.definitions import is_missing_object
from driftwarden.scan.resource.result import ResourceScanResult

CODE_PATH: Final = ("Code",)
_LOCATION: Final = frozenset({"S3Bucket", "S3Key", "S3ObjectVersion", "ZipFile"})
_MODIFIED_REASON: Final = (
    "the function changed between its deploy and its first snapshot, so deploy its code again, or "
)


def replace_gaps(result: ResourceScanResult, gaps: Sequence[Gap]) -> ResourceScanResult:
    """Lambda does not return the location of the code, so it is a gap until the code was checked."""
    others = [gap for gap in result.resource.gaps if gap.fixable or gap.path[:1] != CODE_PATH]
    unchecked = sorted(result.record.properties["Code"].keys() - _LOCATION)
    others += (Gap(path=(*CODE_PATH, name), reason=WRITE_ONLY_REASON) for name in unchecked)
    return replace(result, resource=replace(result.resource, gaps=(*others, *gaps)))


def build_gap(error: Exception, record: ResourceState, check: CodeCheck, *, is_watched: bool) -> Gap:
    """No setting can open a vendor's bucket, so a denial is accepted if a snapshot watches the code."""
    reason = f"compared only with the snapshot of an earlier scan, if any, because {_describe(error)}"
    if not _is_denied_asset(error):
        return Gap(path=CODE_PATH, reason=reason, fixable=_can_retry(error))
    bucket = record.properties["Code"]["S3Bucket"]
    advice = f"allow s3:GetObject on {bucket}; {format_config_advice('asset_buckets', [bucket])}"
    if is_watched and check.was_modified:
        advice = _MODIFIED_REASON + advice
    return Gap(path=CODE_PATH, reason=f"{reason}; {advice}", fixable=check.was_modified or not is_watched)


def _is_denied_asset(error: Exception) -> bool:
    is_download = isinstance(error, ClientError) and error.operation_name == "GetObject"
    return is_download and get_error_code(error) in ACCESS_DENIED_CODES and not is_missing_object(error)


def _can_retry(error: Exception) -> bool:
    """Return whether a request failed, rather than showing that the code cannot be compared."""
    if isinstance(error, ValueUnavailable):
        return error.fixable
    return not (is_missing_object(error) or get_error_code(error) == "InvalidObjectState")


def _describe(error: Exception) -> str:
    if isinstance(error, ValueUnavailable):
        return str(error)
    if not isinstance(error, ClientError):
        return f"a download failed ({type(error).__name__})"
    if is_missing_object(error):
        return f"the asset no longer exists ({get_error_code(error)})"
    return f"{error.operation_name} failed with {get_error_code(error)}"
