"""JSON Lines output with stable field names for Athena and jq."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from driftwarden.report.formats.rows import Scan
from driftwarden.wording.moments import timestamp
from driftwarden.wording.plain_json import dumps


def written(scans: Sequence[Scan]) -> bytes:
    """Render one UTF-8 line per finding or uncompared resource."""
    return b"".join(dumps(entry) + b"\n" for scan in scans for entry in entries(scan))


def entries(scan: Scan) -> Iterator[dict[str, Any]]:
    """Yield a stack's findings, most severe first, then its uncompared resources."""
    head = {"stack": scan.name, "region": scan.region, "account": scan.account}
    moment = timestamp(scan.finished)
    for row in scan.rows:
        yield {
            "key": row.key,
            "kind": row.kind,
            **head,
            "scannedAt": moment,
            "logicalId": row.logical_id,
            "type": row.resource_type,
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
            **head,
            "scannedAt": moment,
            "logicalId": entry["logicalId"],
            "type": entry["type"],
            "cause": entry["cause"],
        }
