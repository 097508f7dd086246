"""Builds the stored report of a completed or failed scan."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

from driftwarden.aws.error_codes import is_denied
from driftwarden.core.errors import StateNotFound, summarize_error
from driftwarden.core.exit_codes import FAILED, compute_exit_code, get_not_compared_cause, is_checked
from driftwarden.core.faults import Fault
from driftwarden.core.findings import Finding, GapCause, ResourceResult, StackReport
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import Outcome
from driftwarden.core.stacks import StackRef
from driftwarden.reports.document import Notice, ScanMetadata, ScanReport, ScanSummary
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.version import __version__
from driftwarden.wording.display import count_levels


def build_scan_report(
    report: StackReport, *, scan: ScanMetadata, finished: datetime, redactor: Redactor
) -> ScanReport:
    """Build the stored report for a completed scan.

    Args:
        report: The results. Warnings added after the scan may still contain secrets.
        scan: Metadata of the scan.
        finished: End time in UTC.
        redactor: Removes the secrets that were resolved during the scan.
    """
    report = redactor.redact_report(report)
    optional = {
        "state": report.origin,
        "warnings": to_json_value(report.warnings),
        "duringDeployment": to_json_value(report.during_deploy),
        "snapshotReset": report.snapshot_reset,
        "snapshotId": report.snapshot_id,
    }
    content = {
        **_build_header(scan, report.ref, finished),
        "exitStatus": compute_exit_code([report]),
        "summary": summarize(report.resources, report.findings),
        "policy": report.policy,
        "findings": report.findings,
        "resources": [replace(item, cause=get_not_compared_cause(item)) for item in report.resources],
    }
    content |= {name: value for name, value in optional.items() if value}

    messages = [to_json_value(redactor.sanitize_text(text)) for text in report.corrupt_objects]
    notices = [Notice(kind="corruptObject", message=message) for message in messages]
    return ScanReport.model_validate(content).add_notices(notices)


def build_failure_report(
    ref: StackRef,
    error: BaseException,
    *,
    scan: ScanMetadata,
    finished: datetime,
    redactor: Redactor,
    fault: Fault | None = None,
) -> ScanReport:
    """Build the stored report for a failed scan: the redacted error, exit status 1 and no results.

    Args:
        ref: The stack whose scan failed.
        error: The exception. Its class name and summary are stored.
        scan: The scan's id, account and start time.
        finished: When the scan ended.
        redactor: Removes known secrets from the error message.
        fault: The cause, if other stacks can share it.
    """
    failure: dict[str, object] = {
        "class": type(error).__name__,
        "message": to_json_value(redactor.redact_text(summarize_error(error))),
    }
    if fault:
        failure["fault"] = fault.name
    if is_denied(error):
        failure["isDenied"] = True
    if isinstance(error, StateNotFound) and error.uri:
        failure["stateUri"] = error.uri
    return ScanReport.model_validate(
        {
            **_build_header(scan, ref, finished),
            "exitStatus": FAILED,
            "summary": summarize(()),
            "findings": [],
            "resources": [],
            "error": failure,
        }
    )


def summarize(resources: Sequence[ResourceResult], findings: Sequence[Finding] = ()) -> ScanSummary:
    """Count the resources by outcome, and the findings by severity."""
    counts = Counter(resource.outcome for resource in resources)
    return ScanSummary(
        resources=len(resources),
        checked=sum(map(is_checked, resources)),
        drifted=counts[Outcome.DRIFTED],
        deleted=counts[Outcome.DELETED],
        not_compared=sum(get_not_compared_cause(r) is not None for r in resources),
        not_supported=counts[Outcome.NOT_SUPPORTED],
        skipped=counts[Outcome.SKIPPED],
        masked=sum(bool(r.list_gaps(GapCause.MASKED)) for r in resources),
        findings_by_severity={level.value: count for level, count in count_levels(findings).items()},
    )


def _build_header(scan: ScanMetadata, ref: StackRef, finished: datetime) -> dict[str, Any]:
    header = {
        "scanId": scan.scan_id,
        "tool": {"name": "driftwarden", "version": __version__},
        "account": scan.account,
        "stack": to_json_value(ref.name),
        "region": to_json_value(ref.region),
        "source": ref.source,
        "startedAt": format_timestamp(scan.started),
        "finishedAt": format_timestamp(finished),
    }
    if scan.scanner:
        header["scanner"] = scan.scanner
    if scan.scanned_resources:
        header["scannedResources"] = to_json_value(scan.scanned_resources)
    return header
