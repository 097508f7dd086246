"""JSON Lines output with stable field names for Athena and jq."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.reports.formats.rows import ReportView


def render(scans: Sequence[ReportView]) -> bytes:
    """Render one UTF-8 line per finding or uncompared resource."""
    return b"".join(dumps(entry) + b"\n" for scan in scans for entry in build_entries(scan))


def build_entries(scan: ReportView) -> Iterator[dict[str, Any]]:
    """Yield a stack's findings, most severe first, then its uncompared resources."""
    stack_fields = {"stack": scan.name, "region": scan.region, "account": scan.account}
    scanned_at = format_timestamp(scan.finished)
    for row in scan.rows:
        yield {
            "key": row.key,
            "kind": row.kind,
            **stack_fields,
            "scannedAt": scanned_at,
            "logicalId": row.logical_id,
            "type": row.resource_type,
            "physicalId": row.physical_id,
            "consoleUrl": row.console_url,
            "path": row.path,
            **row.sides,
            "severity": row.severity.value,
            "reason": row.reason,
            "rule": row.rule,
            "controls": [*row.controls],
        }
    for entry in scan.stack["notCompared"]:
        yield {
            "kind": "notCompared",
            **stack_fields,
            "scannedAt": scanned_at,
            "logicalId": entry["logicalId"],
            "type": entry["type"],
            "cause": entry["cause"],
        }
