"""Builds the stored report of a completed or failed scan."""

from collections import Counter
from datetime import datetime
from typing import Any

from driftwarden.core.errors import summarize_error
from driftwarden.core.exit_codes import DRIFTED, compute_exit_code, get_not_compared_cause
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import (
    Outcome,
    StackRef,
    StackReport,
    StateOrigin,
)
from driftwarden.reports.document import SCHEMA_VERSION, ScanMetadata, ScanReport, ScanSummary, StateObject
from driftwarden.reports.stack import build_stack_object
from driftwarden.secrets.redact import Redactor
from driftwarden.version import __version__


def build_scan_report(
    report: StackReport, *, scan: ScanMetadata, finished: datetime, redactor: Redactor
) -> ScanReport:
    """Build the stored report for a completed scan.

    Args:
        report: The comparison results, which may still contain secrets.
        scan: Metadata of the scan.
        finished: End time in UTC.
        redactor: Removes the secrets that were resolved during the scan.
    """
    report = redactor.redact_report(report)
    return ScanReport.model_validate(
        {
            **_build_header(scan, report.ref, finished),
            "exitStatus": compute_exit_code([report]),
            "summary": summarize(report),
            "report": build_stack_object(report),
            **({"state": _build_state_object(report.origin)} if report.origin else {}),
            **({"reasons": reasons} if (reasons := _list_reasons(report)) else {}),
            **(
                {"duringDeployment": to_json_value(report.during_deployment)}
                if report.during_deployment
                else {}
            ),
            **({"snapshotReset": True} if report.snapshot_reset else {}),
        }
    )


def build_failure_report(
    ref: StackRef, error: BaseException, *, scan: ScanMetadata, finished: datetime, redactor: Redactor
) -> ScanReport:
    """Build the stored report for a failed scan: the redacted error, exit status 1 and no results."""
    return ScanReport.model_validate(
        {
            **_build_header(scan, ref, finished),
            "exitStatus": DRIFTED,
            "summary": summarize(None),
            "error": {
                "class": type(error).__name__,
                "message": to_json_value(redactor.redact_text(summarize_error(error))),
            },
        }
    )


def summarize(report: StackReport | None) -> ScanSummary:
    """Count the resources by outcome. All counts are zero if `report` is None."""
    findings = report.findings if report else ()
    counts = Counter(finding.outcome for finding in findings)
    compared = (Outcome.DRIFTED, Outcome.DELETED, Outcome.CLEAN)
    return ScanSummary(
        resources=len(findings),
        checked=sum(
            f.outcome in compared and get_not_compared_cause(f) is None and not f.unreturned for f in findings
        ),
        drifted=counts[Outcome.DRIFTED],
        deleted=counts[Outcome.DELETED],
        not_compared=sum(get_not_compared_cause(f) is not None for f in findings),
        not_supported=counts[Outcome.NOT_SUPPORTED],
        skipped=counts[Outcome.SKIPPED],
        masked=sum(bool(f.masked) for f in findings),
    )


def _build_header(scan: ScanMetadata, ref: StackRef, finished: datetime) -> dict[str, Any]:
    return {
        "schemaVersion": SCHEMA_VERSION,
        "scanId": scan.scan_id,
        "tool": {"name": "driftwarden", "version": __version__},
        "account": scan.account,
        "stack": to_json_value(ref.name),
        "region": to_json_value(ref.region),
        "startedAt": format_timestamp(scan.started),
        "finishedAt": format_timestamp(finished),
        **(
            {"scannedResources": [to_json_value(name) for name in scan.scanned_resources]}
            if scan.scanned_resources
            else {}
        ),
    }


def _build_state_object(origin: StateOrigin) -> StateObject:
    return StateObject(
        bucket=origin.bucket,
        key=to_json_value(origin.key),
        etag=origin.etag,
        version_id=origin.version_id,
        last_modified=origin.last_modified,
    )


def _list_reasons(report: StackReport) -> list[dict[str, str]]:
    return [
        {"logicalId": to_json_value(finding.logical_id), "reason": to_json_value(finding.reason)}
        for finding in report.findings
        if finding.reason and get_not_compared_cause(finding) is not None
    ]
