"""AWS Security Finding Format (ASFF) output for Security Hub."""

from collections.abc import Sequence
from typing import Any, Final

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.formatting.truncate import shorten
from driftwarden.reports.document import ScanReport
from driftwarden.reports.stack_commands import StackCommands, iter_rejection_steps
from driftwarden.resources.spec.partition import get_partition
from driftwarden.version import __version__
from driftwarden.wording.description import Entry, FindingView
from driftwarden.wording.display import format_description, format_title, sort_findings

MAX_BATCH_SIZE: Final = 100
"""Maximum number of findings in a BatchImportFindings request."""

_MAX_ID_LENGTH: Final = 512
_MAX_RECOMMENDATION_LENGTH: Final = 512
_MAX_NAME_LENGTH: Final = 250
_MAX_TEXT_LENGTH: Final = 1000
_SEE_REPORT: Final = "See the stack's latest Driftwarden report."
_TYPES: Final = ["Software and Configuration Checks/AWS Security Best Practices/Configuration Drift"]


def render(scans: Sequence[ScanReport]) -> bytes:
    """Render `{"Findings": [...]}` for `aws securityhub batch-import-findings --cli-input-json`.

    The caller must split more than `MAX_BATCH_SIZE` findings into several requests.
    """
    findings = [
        build_asff_finding(scan, finding) for scan in scans for finding in sort_findings(scan.findings)
    ]
    return dumps({"Findings": findings}, indent=True) + b"\n"


def build_asff_finding(scan: ScanReport, finding: Finding, *, is_closed: bool = False) -> dict[str, Any]:
    """Build an ASFF finding with a stable `Id`.

    Args:
        scan: The stack's report. Security Hub ignores an update unless the scan time increases.
        finding: The finding, which need not be in the report.
        is_closed: Marks it `ARCHIVED`.
    """
    account = scan.account
    observed_at = format_timestamp(scan.finished_at)
    partition = get_partition(scan.region)
    product = f"arn:{partition}:securityhub:{scan.region}:{account}:product/{account}/default"
    if is_closed:
        state = "ARCHIVED"
        recommendation = _SEE_REPORT
    else:
        state = "ACTIVE"
        recommendation = _format_recommendation(scan, finding)
    first_seen = finding.status.first_seen if finding.status else observed_at
    return {
        "SchemaVersion": "2018-10-08",
        "Id": f"driftwarden/{scan.get_key(finding)}",
        "ProductArn": product,
        "GeneratorId": f"driftwarden/{finding.severity.rule}",
        "AwsAccountId": account,
        "Types": _TYPES,
        "CreatedAt": first_seen,
        "UpdatedAt": observed_at,
        "FirstObservedAt": first_seen,
        "LastObservedAt": observed_at,
        "Severity": {"Label": finding.severity.level.name},
        "FindingProviderFields": {"Severity": {"Label": finding.severity.level.name}, "Types": _TYPES},
        "Title": shorten(format_title(finding), 220),
        "Description": shorten(format_description(scan.stack_id.ref, finding), _MAX_TEXT_LENGTH - 30),
        "Remediation": {"Recommendation": {"Text": recommendation}},
        "ProductFields": _build_product_fields(scan, finding),
        "Resources": [_build_resource(scan, finding)],
        "RecordState": state,
    }


def _build_product_fields(scan: ScanReport, finding: Finding) -> dict[str, str]:
    path = format_path(finding.path)
    fields = {
        "driftwarden/version": __version__,
        "driftwarden/id": finding.masked_id or compute_finding_id(scan.stack_id, finding.logical_id, path),
        "driftwarden/stack": scan.stack[:_MAX_NAME_LENGTH],
        "driftwarden/source": scan.source.value,
        "driftwarden/path": shorten(path, _MAX_NAME_LENGTH) or "(the resource)",
        "driftwarden/rule": finding.severity.rule,
        "driftwarden/controls": " ".join(finding.severity.controls) or "none",
    }
    details = FindingView.from_finding(finding)
    if details.who or details.earlier_writers:
        fields["driftwarden/changedBy"] = shorten(Entry([details]).author, _MAX_NAME_LENGTH)
    return fields


def _build_resource(scan: ScanReport, finding: Finding) -> dict[str, Any]:
    identifiers = scan.get_identifiers(finding)
    details = {
        "Type": finding.resource_type,
        "LogicalId": shorten(finding.logical_id, _MAX_NAME_LENGTH),
        "PhysicalId": shorten(identifiers.get("physicalId", "unknown"), _MAX_NAME_LENGTH),
        "ConstructPath": shorten(identifiers.get("constructPath", "unknown"), _MAX_NAME_LENGTH),
    }
    return {
        "Type": "Other",
        "Id": f"{scan.stack}/{finding.logical_id}"[:_MAX_ID_LENGTH],
        "Partition": get_partition(scan.region),
        "Region": scan.region,
        "Details": {"Other": details},
    }


def _format_recommendation(scan: ScanReport, finding: Finding) -> str:
    """Return the steps that fit. A truncated command could act on more than the finding."""
    steps = list(map(str, StackCommands.from_scan_report(scan).iter_remediation_steps([finding])))
    rejections = list(map(str, iter_rejection_steps([finding])))
    others = [step for step in steps if step not in rejections]
    # A long rejection must not displace the revert.
    for text in ("\n".join(steps), "\n".join([*rejections, *others[:1]]), *others):
        if 0 < len(text) <= _MAX_RECOMMENDATION_LENGTH:
            return text
    return _SEE_REPORT
