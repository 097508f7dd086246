"""Open Cybersecurity Schema Framework 1.5.0: detection findings (2004)."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from pydantic.alias_generators import to_snake

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.severity import SeverityLevel
from driftwarden.reports.document import ScanReport
from driftwarden.version import __version__
from driftwarden.wording.display import format_difference, format_title, sort_findings

VERSION: Final = "1.5.0"

_DETECTION: Final = 2004
_CREATE: Final = 1
_SEVERITIES: Final[Mapping[SeverityLevel, tuple[int, str]]] = {
    SeverityLevel.LOW: (2, "Low"),
    SeverityLevel.MEDIUM: (3, "Medium"),
    SeverityLevel.HIGH: (4, "High"),
    SeverityLevel.CRITICAL: (5, "Critical"),
}


def render(scans: Sequence[ScanReport]) -> bytes:
    """Render a JSON array of Detection Findings, the class that most pipelines accept."""
    events = [_build_event(scan, finding) for scan in scans for finding in sort_findings(scan.findings)]
    return dumps(events, indent=True) + b"\n"


def _build_event(scan: ScanReport, finding: Finding) -> dict[str, Any]:
    epoch_ms = int(scan.finished_at.timestamp() * 1000)
    severity_id, name = _SEVERITIES[finding.severity.level]
    return {
        "metadata": {
            "version": VERSION,
            "product": {"name": "Driftwarden", "vendor_name": "Driftwarden", "version": __version__},
            "profiles": ["cloud"],
            "event_code": finding.severity.rule,
        },
        "category_uid": 2,
        "category_name": "Findings",
        "class_uid": _DETECTION,
        "class_name": "Detection Finding",
        "activity_id": _CREATE,
        "activity_name": "Create",
        "type_uid": _DETECTION * 100 + _CREATE,
        "type_name": "Detection Finding: Create",
        "time": epoch_ms,
        "severity_id": severity_id,
        "severity": name,
        "status_id": 1,
        "status": "New",
        "message": shorten(f"{format_title(finding)}. {format_difference(finding)}", 1000),
        "finding_info": {
            "uid": scan.get_key(finding),
            "title": shorten(format_title(finding), 255),
            "desc": shorten(finding.severity.reason, 512),
            "types": ["Configuration drift"],
            "last_seen_time": epoch_ms,
            "data_sources": ["recorded state", "AWS APIs"],
        },
        "resources": [
            {
                "uid": f"{scan.stack}/{finding.logical_id}",
                "name": finding.logical_id,
                "type": finding.resource_type,
                "region": scan.region,
                "group": {"name": scan.stack, "type": f"{scan.source} stack"},
                "data": {to_snake(name): value for name, value in scan.get_identifiers(finding).items()},
            }
        ],
        "cloud": {"provider": "AWS", "region": scan.region, "account": {"uid": scan.account or "unknown"}},
        "unmapped": {
            "path": format_path(finding.path),
            "kind": finding.kind,
            "finding_id": finding.id,
            "difference": format_difference(finding),
        },
        "is_alert": True,
    }
