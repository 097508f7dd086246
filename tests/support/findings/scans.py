"""Small reports of stack A, for table tests of the finding history."""

from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, Suppression
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.findings.tracking.indexed_scan import IndexedScan, ScanInputs
from driftwarden.reports.builder import build_scan_report
from driftwarden.reports.document import ScanFailure, ScanMetadata, ScanReport
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.notifications.builders import HIGH, NOW, A
from tests.support.reports.builders import ScannedResource, make_report, make_resource

FAILED = {"error": ScanFailure.model_validate({"class": "StateError", "message": "Denied."})}
DEPLOYING = {"during_deploy": "A is UPDATE_IN_PROGRESS"}
ONLY_QUEUE = {"scanned_resources": ["Queue"]}
ONLY_OTHER = {"scanned_resources": ["Other"]}


def make_queue(*gaps: Gap, name: str = "Queue", **fields: Any) -> ScannedResource:
    fields = {"outcome": Outcome.CLEAN, "gaps": gaps, **fields}
    return make_resource(logical_id=name, resource_type="AWS::SQS::Queue", **fields)


def make_unread_queue(*gaps: Gap, **fields: Any) -> ScannedResource:
    fields = {"cause": NotComparedCause.READ_FAILED, "reason": "Denied.", **fields}
    return make_queue(*gaps, outcome=Outcome.NOT_COMPARED, **fields)


def make_edited_queue(
    suppression: Suppression | None = None,
    level: SeverityLevel = HIGH,
    path: str = "Policy",
    live: Any = "edited",
) -> ScannedResource:
    severity = Severity(level=level, reason="it matters", rule="R")
    change = Difference(
        path=parse_path(path), expected="declared", live=live, severity=severity, suppression=suppression
    )
    return make_queue(outcome=Outcome.DRIFTED, changes=(change,))


def make_scan(*resources: ScannedResource, **fields: Any) -> ScanReport:
    """Return a report that starts and ends at `NOW`. `fields` replace those of the report."""
    metadata = ScanMetadata(scan_id="scan", account=A.account, started=NOW)
    report = build_scan_report(
        make_report(*resources, ref=A.ref), scan=metadata, finished=NOW, redactor=Redactor()
    )
    return report.model_copy(update=fields)


def make_evidence(scan: ScanReport, **inputs: Any) -> IndexedScan:
    return IndexedScan(scan, ScanInputs(**inputs))
