"""Compare the code of Lambda functions with the asset or inline text in their templates.

A `CodeCheck` has the live `CodeSha256` and the expected one. For an S3 asset, the expected hash is that of
the object. Inline code has no predictable hash, so the live package is downloaded, and its hash becomes the
expected one if its files match. A stored check is reused until the template's `Code` changes.

If the code was not compared, a gap says why, and what the user can do.
"""

import time
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import cache, partial
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError
from urllib3.exceptions import HTTPError

from driftwarden.aws.denials import format_config_advice
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code
from driftwarden.aws.errors import find_fault
from driftwarden.aws.failures import log_failure
from driftwarden.compare.coverage import WRITE_ONLY_REASON
from driftwarden.core.advice import join_reasons
from driftwarden.core.code_check import CODE_HASH, CodeCheck
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.findings import ExpectedFrom, Gap
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.core.stacks import StateOrigin
from driftwarden.core.unknown_values import has_unknown
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.read.access import ReadAccess
from driftwarden.read.code import MAX_INLINE_BYTES, download_package, match_inline_code
from driftwarden.read.definitions import is_missing_object
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner, get_deploy_time
from driftwarden.secrets.output.declaration_hashes import hash_declaration

_SKIPPED_REASON: Final = (
    "CloudFormation adds a file of this name to the package, so later changes to that file are noticed "
    "only with the snapshot of a scheduled scan"
)
_RULE: Final = "The deployed package is compared with the template's code, as CodeSha256."
_MAX_SKIPPED: Final = 10
_MAX_WORKERS: Final = 4
_MAX_SECONDS: Final = 120
"""No download starts after this time. The next scan checks the remaining functions."""
_DEPLOY_MARGIN: Final = timedelta(minutes=10)
"""How long the rest of a deploy, such as a custom resource, may go on to update a function."""

_CODE_PATH: Final = ("Code",)
_LOCATION: Final = frozenset({"S3Bucket", "S3Key", "S3ObjectVersion", "ZipFile"})
_MODIFIED_REASON: Final = (
    "the function changed between its stack update and its first snapshot, so deploy its code again, or "
)


def verify_code(
    scanner: ResourceScanner,
    results: Sequence[ComparedResource],
    earlier: Mapping[str, CodeCheck | None],
    watched: Collection[str] = (),
) -> list[ComparedResource]:
    """Return the results with their functions' code checked. Only strict scans check.

    Args:
        scanner: The scanner of the stack.
        results: The check replaces what the snapshot says about the code.
        earlier: The checks of earlier scans by logical id, which make most downloads unnecessary.
        watched: The logical ids of the functions whose replaced code a snapshot would show. A denied
            download does not make their scan incomplete.
    """
    deadline = time.monotonic() + _MAX_SECONDS

    def verify(result: ComparedResource) -> ComparedResource:
        record = result.record
        check = CodeCheck(declaration=hash_declaration(record, _CODE_PATH))
        stored = earlier.get(record.logical_id)
        if stored and stored.declaration == check.declaration:
            check = stored
        try:
            return _add_difference(result, _update_check(scanner, result, check, deadline))
        except (BotoCoreError, ClientError, ValueUnavailable, HTTPError) as error:
            if isinstance(error, ClientError):
                service = "lambda" if error.operation_name == "GetFunction" else "s3"
                log_failure(f"{service}:{error.operation_name}", error)
            if check is not stored and _is_modified(result, scanner.state.origin):
                check = check.model_copy(update={"was_modified": True})
            gap = _build_gap(error, record, check, is_watched=record.logical_id in watched)
            return _replace_gaps(replace(result, code_check=check), [gap])

    pending = [result for result in results if scanner.policy.strict and _needs_check(result)]
    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        verified = {result.record.logical_id: result for result in pool.map(verify, pending)}
    return [verified.get(result.record.logical_id, result) for result in results]


def _needs_check(result: ComparedResource) -> bool:
    if result.record.resource_type != "AWS::Lambda::Function":
        return False
    if result.code_hash is None:  # The read failed.
        return False
    code = result.record.properties.get("Code")
    return isinstance(code, Mapping) and ("ZipFile" in code or code.keys() >= {"S3Bucket", "S3Key"})


def _is_modified(result: ComparedResource, origin: StateOrigin) -> bool:
    """Return whether a function's code or configuration changed after its deploy."""
    if result.read_context is None:
        return False
    modified_at = result.read_context.get("main.LastModified", "")
    deployed_at = get_deploy_time(result.record, origin)
    if not (modified_at and deployed_at):
        return False
    return datetime.fromisoformat(modified_at) > deployed_at + _DEPLOY_MARGIN


def _update_check(
    scanner: ResourceScanner, result: ComparedResource, check: CodeCheck, deadline: float
) -> CodeCheck:
    """Return the check with the live and the expected hash. Download the code only if `check` cannot tell."""
    access = scanner.access
    record = result.record
    code = result.record.properties["Code"]
    get_function = cache(
        partial(access.request, "lambda", "GetFunction", {"FunctionName": record.physical_id}, access.region)
    )
    live = result.code_hash or get_function()["Configuration"][CODE_HASH]

    is_known = live in (check.live_hash, check.expected_hash)
    # An asset has one correct hash, but inline code can match again in a package with another hash.
    if is_known or (check.expected_hash and "ZipFile" not in code):
        return check.model_copy(update={"live_hash": live})

    if has_unknown(code) or "{{resolve:" in str(code) or overlaps(_CODE_PATH, record.no_echo_leaves):
        raise ValueUnavailable(
            "the template's Code property contains a dynamic reference or an unknown value"
        )
    if time.monotonic() > deadline:
        raise ValueUnavailable("the scan ran out of time for downloading code", fixable=True)
    if "ZipFile" in code:
        return _check_inline(access, check, str(code["ZipFile"]), get_function())

    started_at = datetime.now(UTC)
    asset = scanner.asset_hashes.load(access, code)
    if asset.sha256 != live:
        updated_at = datetime.fromisoformat(get_function()["Configuration"]["LastModified"])
        # A deploy during the scan may have replaced the asset after it was hashed for another function.
        asset = scanner.asset_hashes.load(access, code, since=min(updated_at, started_at))
        if asset.sha256 != live and asset.written_at > updated_at:
            raise ValueUnavailable("the code asset in S3 was overwritten after the function was last updated")
    return check.model_copy(update={"live_hash": live, "expected_hash": asset.sha256})


def _check_inline(access: ReadAccess, check: CodeCheck, text: str, function: Mapping[str, Any]) -> CodeCheck:
    """Compare files, because an archive contains timestamps and so has no predictable hash."""
    live = function["Configuration"][CODE_HASH]
    match = None
    if function["Configuration"]["CodeSize"] <= MAX_INLINE_BYTES:
        url = function.get("Code", {}).get("Location", "")
        if not url.startswith("http"):
            raise ValueUnavailable("Lambda returned no download link for the function's package")
        match = match_inline_code(download_package(access, url, live), text)

    if match and check.files_hash in ("", match.files_hash):
        update = {
            "expected_hash": live,
            "files_hash": match.files_hash,
            "skipped_files": match.skipped_files[:_MAX_SKIPPED],
        }
        check = check.model_copy(update=update)
    return check.model_copy(update={"live_hash": live})


def _add_difference(result: ComparedResource, check: CodeCheck) -> ComparedResource:
    path = (CODE_HASH,)
    differences = [item for item in result.differences if item.path != path]
    if check.live_hash != check.expected_hash:
        expected = check.expected_hash or "the template's inline code"
        differences.append(
            Difference(
                path=path,
                expected=expected,
                live=check.live_hash,
                expected_from=ExpectedFrom.TEMPLATE,
                revertible=False,
            )
        )

    skipped = [Gap(path=(*_CODE_PATH, name), reason=_SKIPPED_REASON) for name in check.skipped_files or ()]
    result = replace(_replace_gaps(result, skipped), differences=tuple(differences), code_check=check)

    others = (item for item in result.decisions if not overlaps(item.path, (_CODE_PATH, path)))
    checked = (PathDecision(item, Verdict.EXPLAINED, _RULE) for item in (_CODE_PATH, path))
    return replace(result, decisions=(*others, *checked))


def _replace_gaps(result: ComparedResource, gaps: Sequence[Gap]) -> ComparedResource:
    """Lambda does not return the location of the code, so it is a gap until the code was checked."""
    others = [gap for gap in result.resource.gaps if gap.fixable or gap.path[:1] != _CODE_PATH]
    unchecked = sorted(result.record.properties["Code"].keys() - _LOCATION)
    others += (Gap(path=(*_CODE_PATH, name), reason=WRITE_ONLY_REASON) for name in unchecked)
    return replace(result, resource=replace(result.resource, gaps=(*others, *gaps)))


def _build_gap(error: Exception, record: ResourceState, check: CodeCheck, *, is_watched: bool) -> Gap:
    """No setting can open a vendor's bucket, so a denial is accepted if a snapshot watches the code."""
    reason = (
        "the code was compared only with the snapshot of an earlier scan, if any, because "
        f"{_describe_gap(error)}"
    )
    fault = find_fault(error, "the download of code")
    if not _is_denied_asset(error):
        return Gap(path=_CODE_PATH, reason=reason, fixable=_can_retry(error), fault=fault)
    bucket = record.properties["Code"]["S3Bucket"]
    advice = f"allow s3:GetObject on {bucket}; {format_config_advice('asset_buckets', [bucket])}"
    if is_watched and check.was_modified:
        advice = _MODIFIED_REASON + advice
    return Gap(
        path=_CODE_PATH,
        reason=join_reasons([reason, advice]),
        fixable=check.was_modified or not is_watched,
        fault=fault,
    )


def _is_denied_asset(error: Exception) -> bool:
    is_download = isinstance(error, ClientError) and error.operation_name == "GetObject"
    return is_download and get_error_code(error) in ACCESS_DENIED_CODES and not is_missing_object(error)


def _can_retry(error: Exception) -> bool:
    """Return whether a request failed, rather than showing that the code cannot be compared."""
    if isinstance(error, ValueUnavailable):
        return error.fixable
    return not (is_missing_object(error) or get_error_code(error) == "InvalidObjectState")


def _describe_gap(error: Exception) -> str:
    if isinstance(error, ValueUnavailable):
        return str(error)
    if not isinstance(error, ClientError):
        return f"a download failed ({type(error).__name__})"
    if is_missing_object(error):
        return f"the asset no longer exists ({get_error_code(error)})"
    return f"{error.operation_name} failed with {get_error_code(error)}"
