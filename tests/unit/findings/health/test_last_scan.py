"""The summary of a scan that `status` and `explain STACK` show."""

from datetime import UTC, datetime

from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.findings.health.scan_times import summarize_scan
from driftwarden.reports.builder import build_scan_report
from driftwarden.reports.document import ScanMetadata
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.reports.builders import make_report, make_resource


def test_long_gap_keeps_the_fix_at_its_end() -> None:
    resource = make_resource(
        logical_id="Queue",
        resource_type="AWS::SQS::Queue",
        physical_id="orders",
        outcome=Outcome.NOT_COMPARED,
        cause=NotComparedCause.READ_FAILED,
        reason=f"{'denied ' * 50}add it to the parameter Secrets",
    )
    now = datetime.now(UTC)
    scan = ScanMetadata(scan_id="1", account="123456789012", started=now)
    report = build_scan_report(make_report(resource), scan=scan, finished=now, redactor=Redactor())
    (gap,) = summarize_scan(report).gaps
    assert (gap.startswith("Queue"), gap.endswith("to the parameter Secrets"), len(gap)) == (True, True, 300)
