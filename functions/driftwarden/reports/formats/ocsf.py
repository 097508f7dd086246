"""Open Cybersecurity Schema Framework 1.5.0: detection findings (2004) and compliance findings (2003)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import SeverityLevel
from driftwarden.reports.formats.rows import FindingRow, ReportView
from driftwarden.version import __version__

VERSION: Final = "1.5.0"

_DETECTION: Final = 2004
_COMPLIANCE: Final = 2003
_CREATE: Final = 1
_SEVERITIES: Final[Mapping[SeverityLevel, tuple[int, str]]] = {
    SeverityLevel.LOW: (2, "Low"),
    SeverityLevel.MEDIUM: (3, "Medium"),
    SeverityLevel.HIGH: (4, "High"),
    SeverityLevel.CRITICAL: (5, "Critical"),
}


def render_detections(scans: Sequence[ReportView]) -> bytes:
    """Render a JSON array of Detection Findings, the class that most pipelines accept."""
    return dumps([_build_detection(scan, row) for scan in scans for row in scan.rows], indent=True) + b"\n"


def render_compliance(scans: Sequence[ReportView]) -> bytes:
    """Render a JSON array of Compliance Findings, with the recorded state as the default standard."""
    return dumps([_build_compliance(scan, row) for scan in scans for row in scan.rows], indent=True) + b"\n"


def _build_detection(scan: ReportView, row: FindingRow) -> dict[str, Any]:
    return {**_build_event(scan, row, _DETECTION, "Detection Finding"), "is_alert": True}


def _build_compliance(scan: ReportView, row: FindingRow) -> dict[str, Any]:
    details = {
        "control": row.rule or "drift",
        "standards": [*row.controls] or ["recorded state of the stack"],
        "status_id": 3,
        "status": "Fail",
        "desc": shorten(row.reason or row.title, 512),
    }
    return {**_build_event(scan, row, _COMPLIANCE, "Compliance Finding"), "compliance": details}


def _build_event(scan: ReportView, row: FindingRow, class_uid: int, class_name: str) -> dict[str, Any]:
    epoch_ms = int(scan.finished.timestamp() * 1000)
    severity_id, name = _SEVERITIES[row.severity]
    return {
        "metadata": {
            "version": VERSION,
            "product": {"name": "Driftwarden", "vendor_name": "Driftwarden", "version": __version__},
            "profiles": ["cloud"],
            "event_code": row.rule or "drift",
        },
        "category_uid": 2,
        "category_name": "Findings",
        "class_uid": class_uid,
        "class_name": class_name,
        "activity_id": _CREATE,
        "activity_name": "Create",
        "type_uid": class_uid * 100 + _CREATE,
        "type_name": f"{class_name}: Create",
        "time": epoch_ms,
        "severity_id": severity_id,
        "severity": name,
        "status_id": 1,
        "status": "New",
        "message": shorten(f"{row.title}. {row.difference}", 1000),
        "finding_info": {
            "uid": row.key,
            "title": shorten(row.title, 255),
            "desc": shorten(row.reason or row.title, 512),
            "types": ["Configuration drift"],
            "last_seen_time": epoch_ms,
            "data_sources": ["recorded state", "AWS APIs"],
        },
        "resources": [
            {
                "uid": f"{row.stack}/{row.logical_id}",
                "name": row.logical_id,
                "type": row.resource_type,
                "region": row.region,
                "group": {"name": row.stack, "type": "stack"},
                **({"data": {"physical_id": row.physical_id}} if row.physical_id else {}),
            }
        ],
        "cloud": {"provider": "AWS", "region": row.region, "account": {"uid": scan.account or "unknown"}},
        "unmapped": {"path": row.path, "kind": row.kind, "difference": row.difference},
    }
