"""AWS Security Finding Format (ASFF) output for Security Hub."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from driftwarden.model import Level
from driftwarden.report.formats.rows import Row, Scan
from driftwarden.resources.partition import partition_of
from driftwarden.version import __version__
from driftwarden.wording.excerpt import shorten
from driftwarden.wording.moments import timestamp
from driftwarden.wording.plain_json import dumps

BATCH: Final = 100
"""Maximum number of findings in a BatchImportFindings request."""

_NORMALISED: Final[Mapping[Level, int]] = {
    Level.CRITICAL: 90,
    Level.HIGH: 70,
    Level.MEDIUM: 40,
    Level.LOW: 1,
}
_LONGEST_ID: Final = 512
_LONGEST_NAME: Final = 250
_LONGEST_TEXT: Final = 1000
_TYPES: Final = ["Software and Configuration Checks/AWS Security Best Practices/Configuration Drift"]


def written(scans: Sequence[Scan]) -> bytes:
    """Render `{"Findings": [...]}` for `aws securityhub batch-import-findings --cli-input-json`.

    The caller must split more than `MAX_BATCH_SIZE` findings into several requests.
    """
    found = [finding(row, scan.account, timestamp(scan.finished)) for scan in scans for row in scan.rows]
    return dumps({"Findings": found}, indent=True) + b"\n"


def finding(row: Row, account: str, moment: str) -> dict[str, Any]:
    """Build an ASFF finding with a stable `Id`. Closed findings are marked `ARCHIVED`.

    Args:
        row: The finding.
        account: Id of the stack's AWS account.
        observed_at: Scan time (ISO 8601). Security Hub ignores an update unless this increases.
    """
    partition = partition_of(row.region)
    product = f"arn:{partition}:securityhub:{row.region}:{account}:product/{account}/default"
    first_seen = row.life.first_seen if row.life else moment
    return {
        "SchemaVersion": "2018-10-08",
        "Id": f"driftwarden/{row.key}",
        "ProductArn": product,
        "GeneratorId": f"driftwarden/{row.rule or 'drift'}",
        "AwsAccountId": account,
        "Types": _TYPES,
        "CreatedAt": first_seen,
        "UpdatedAt": moment,
        "FirstObservedAt": first_seen,
        "LastObservedAt": moment,
        "Severity": {"Label": row.severity.name, "Normalized": _NORMALISED[row.severity]},
        "FindingProviderFields": {"Severity": {"Label": row.severity.name}, "Types": _TYPES},
        "Title": shorten(row.title, 220),
        "Description": shorten(_description(row), _LONGEST_TEXT - 30),
        "Remediation": {
            "Recommendation": {
                "Text": "To keep the change, add it to the template and deploy. Otherwise request a revert."
            }
        },
        "ProductFields": {
            "driftwarden/version": __version__,
            "driftwarden/stack": row.stack[:_LONGEST_NAME],
            "driftwarden/path": shorten(row.path, _LONGEST_NAME) or "(the resource)",
            "driftwarden/rule": row.rule or "drift",
            "driftwarden/controls": " ".join(row.controls) or "none",
            **({"driftwarden/changedBy": shorten(row.by, _LONGEST_NAME)} if row.by else {}),
        },
        "Resources": [
            {
                "Type": "Other",
                "Id": f"{row.stack}/{row.logical_id}"[:_LONGEST_ID],
                "Partition": partition,
                "Region": row.region,
                "Details": {
                    "Other": {"Type": row.resource_type, "LogicalId": shorten(row.logical_id, _LONGEST_NAME)}
                },
            }
        ],
        "RecordState": "ARCHIVED" if row.kind == "over" else "ACTIVE",
    }


def _description(row: Row) -> str:
    difference = f" {row.difference}." if row.difference else ""
    reason = f" {row.reason[:1].upper()}{row.reason[1:]}." if row.reason else ""
    return f"{row.title} in stack {row.stack} ({row.region}).{difference}{reason}"
