"""Build the reports that the output formats render."""

from datetime import UTC, datetime
from typing import Any

from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.reports.builder import build_scan_report
from driftwarden.reports.document import ScanMetadata, ScanReport
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.reports.builders import ScannedResource, make_report, make_resource

ACCOUNT = "111122223333"
FINISHED = datetime(2026, 3, 1, 8, 15, tzinfo=UTC)
HOSTILE_TEXT = "=cmd|'/c calc'!A1</script><img src=x onerror=alert(1)>\u202e\x1b[31m\n\x00{{7*7}}]]>"


def make_view(*findings: ScannedResource, stack: str = "Shop", warnings: tuple[str, ...] = ()) -> ScanReport:
    report = make_report(
        *findings,
        ref=StackRef(stack, "eu-west-1", SourceKind.CDKD),
        origin=StateOrigin(bucket="state", key=f"cdkd/{stack}/eu-west-1/state.json", etag="e"),
        warnings=warnings,
    )
    scan = ScanMetadata(scan_id="scan", account=ACCOUNT, started=FINISHED)
    return build_scan_report(report, scan=scan, finished=FINISHED, redactor=Redactor())


def make_finding(outcome: Outcome, logical_id: str, kind: str, **more: Any) -> ScannedResource:
    return make_resource(logical_id=logical_id, resource_type=kind, outcome=outcome, **more)
