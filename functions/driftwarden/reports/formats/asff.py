"""AWS Security Finding Format (ASFF) output for Security Hub."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.formats.rows import FindingRow, ReportView
from driftwarden.resources.spec.partition import get_partition
from driftwarden.version import __version__

MAX_BATCH_SIZE: Final = 100
"""Maximum number of findings in a BatchImportFindings request."""

_NORMALIZED_SEVERITY: Final[Mapping[SeverityLevel, int]] = {
    SeverityLevel.CRITICAL: 90,
    SeverityLevel.HIGH: 70,
    SeverityLevel.MEDIUM: 40,
    SeverityLevel.LOW: 1,
}
_MAX_ID_LENGTH: Final = 512
_MAX_RECOMMENDATION_LENGTH: Final = 512
_MAX_NAME_LENGTH: Final = 250
_MAX_TEXT_LENGTH: Final = 1000
_TYPES: Final = ["Software and Configuration Checks/AWS Security Best Practices/Configuration Drift"]


def render(scans: Sequence[ReportView]) -> bytes:
    """Render `{"Findings": [...]}` for `aws securityhub batch-import-findings --cli-input-json`.

    The caller must split more than `MAX_BATCH_SIZE` findings into several requests.
    """
    findings = [
        build_asff_finding(row, scan.account, format_timestamp(scan.finished))
        for scan in scans
        for row in scan.rows
    ]
    return dumps({"Findings": findings}, indent=True) + b"\n"


def build_asff_finding(row: FindingRow, account: str, observed_at: str) -> dict[str, Any]:
    """Build an ASFF finding with a stable `Id`. Closed findings are marked `ARCHIVED`.

    Args:
        row: The finding.
        account: Id of the stack's AWS account.
        observed_at: Scan time (ISO 8601). Security Hub ignores an update unless this increases.
    """
    partition = get_partition(row.region)
    product = f"arn:{partition}:securityhub:{row.region}:{account}:product/{account}/default"
    first_seen = row.history_entry.first_seen if row.history_entry else observed_at
    return {
        "SchemaVersion": "2018-10-08",
        "Id": f"driftwarden/{row.key}",
        "ProductArn": product,
        "GeneratorId": f"driftwarden/{row.rule or 'drift'}",
        "AwsAccountId": account,
        "Types": _TYPES,
        "CreatedAt": first_seen,
        "UpdatedAt": observed_at,
        "FirstObservedAt": first_seen,
        "LastObservedAt": observed_at,
        "Severity": {"Label": row.severity.name, "Normalized": _NORMALIZED_SEVERITY[row.severity]},
        "FindingProviderFields": {"Severity": {"Label": row.severity.name}, "Types": _TYPES},
        "Title": shorten(row.title, 220),
        "Description": shorten(_format_description(row), _MAX_TEXT_LENGTH - 30),
        "Remediation": {"Recommendation": {"Text": _format_recommendation(row)}},
        "ProductFields": {
            "driftwarden/version": __version__,
            "driftwarden/stack": row.stack[:_MAX_NAME_LENGTH],
            "driftwarden/path": shorten(row.path, _MAX_NAME_LENGTH) or "(the resource)",
            "driftwarden/rule": row.rule or "drift",
            "driftwarden/controls": " ".join(row.controls) or "none",
            **(
                {"driftwarden/changedBy": shorten(row.changed_by, _MAX_NAME_LENGTH)} if row.changed_by else {}
            ),
        },
        "Resources": [
            {
                "Type": "Other",
                "Id": f"{row.stack}/{row.logical_id}"[:_MAX_ID_LENGTH],
                "Partition": partition,
                "Region": row.region,
                "Details": {
                    "Other": {
                        "Type": row.resource_type,
                        "LogicalId": shorten(row.logical_id, _MAX_NAME_LENGTH),
                        "PhysicalId": shorten(row.physical_id, _MAX_NAME_LENGTH) or "unknown",
                    }
                },
            }
        ],
        "RecordState": "ARCHIVED" if row.kind == "closed" else "ACTIVE",
    }


def _format_description(row: FindingRow) -> str:
    difference = f" {row.difference}." if row.difference else ""
    reason = f" {row.reason[:1].upper()}{row.reason[1:]}." if row.reason else ""
    return f"{row.title} in stack {row.stack} ({row.region}).{difference}{reason}"


def _format_recommendation(row: FindingRow) -> str:
    """Return the steps that fit. A truncated command could act on more than the finding."""
    for text in (row.next_step, *map(str, row.next_steps)):
        if 0 < len(text) <= _MAX_RECOMMENDATION_LENGTH:
            return text
    return "See the stack's latest Driftwarden report."
