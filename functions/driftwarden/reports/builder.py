"""Builds the stored report of a completed or failed scan."""

from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from typing import Any

from driftwarden.core.errors import summarize_error
from driftwarden.core.exit_codes import DRIFTED, compute_exit_code, get_not_compared_cause
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import (
    Finding,
    Outcome,
    Path,
    SeverityLevel,
    StackRef,
    StackReport,
    StateOrigin,
)
from driftwarden.reports.document import (
    SCHEMA_VERSION,
    Notice,
    ScanMetadata,
    ScanReport,
    ScanSummary,
    StateObject,
)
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
            **({"snapshotId": report.snapshot_id} if report.snapshot_id else {}),
            **({"uncomparedPaths": paths} if (paths := _list_uncompared_paths(report)) else {}),
        }
    ).add_notices(_iter_notices(report, redactor))


def build_failure_report(
    ref: StackRef, error: BaseException, *, scan: ScanMetadata, finished: datetime, redactor: Redactor
) -> ScanReport:
    """Build the stored report for a failed scan: the redacted error, exit status 1 and no results.

    Args:
        ref: The stack whose scan failed.
        error: The exception. Its class name and summary are stored.
        scan: The scan's id, account and start time.
        finished: When the scan ended.
        redactor: Removes known secrets from the error message.
    """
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
        **({"scanner": scan.scanner} if scan.scanner else {}),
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


def _list_uncompared_paths(report: StackReport) -> dict[str, list[str]]:
    return {
        to_json_value(finding.logical_id): [format_path(path) for path in finding.uncompared_paths]
        for finding in report.findings
        if finding.uncompared_paths
    }


def _iter_notices(report: StackReport, redactor: Redactor) -> Iterator[Notice]:
    for message in report.corrupt_objects:
        yield Notice(kind="corruptObject", message=to_json_value(redactor.sanitize_text(message)))
    for finding in report.findings:
        for path, level, effect in _iter_hidden(finding):
            if level.is_at_least(SeverityLevel.HIGH):
                location = f"{finding.logical_id} {format_path(path)}".rstrip()
                message = redactor.sanitize_text(f"A {level.value} finding on {location} is {effect}.")
                yield Notice(
                    kind="findingHidden",
                    message=to_json_value(message),
                    severity=level,
                    logical_id=to_json_value(finding.logical_id),
                )


def _iter_hidden(finding: Finding) -> Iterator[tuple[Path, SeverityLevel, str]]:
    """Yield the path, built-in level and rule effect of each difference that a rule ignores or lowers."""
    for item in finding.ignored:
        if item.change.severity:
            yield item.change.path, item.change.severity.level, f"hidden by an ignore rule ({item.reason})"
    for path, severity in (((), finding.deletion), *((c.path, c.severity) for c in finding.changes)):
        if severity and severity.built_in_level and not severity.level.is_at_least(severity.built_in_level):
            yield path, severity.built_in_level, f"lowered to {severity.level.value} by a severity rule"
