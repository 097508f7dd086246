"""Builds fleet reports and their rows."""

from datetime import timedelta
from typing import Any

import pytest

from driftwarden.core.errors import StateUnreadable
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.finding import FindingState
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.reports.document import ScanReport
from driftwarden.status.document import (
    FindingRow,
    FleetReport,
    StackRow,
    UnreadableLocation,
    UnwatchedItem,
    build_fleet_report,
)
from driftwarden.status.rows import build_row, build_unscanned_row
from tests.support.findings.timelines import HOUR, START, Factory, make_clean, make_critical, make_drifted

NOW = START + timedelta(days=1)
HOSTILE_TEXT = "x\x1b[31m</script><img src=x onerror=alert(1)>"


def make_row(stack: str, level: SeverityLevel | None = None, **more: object) -> StackRow:
    levels = {level: 1} if level else {}
    return StackRow.model_validate(
        {
            "account": "1",
            "region": "r",
            "stack": stack,
            "source": "cdkd",
            "level": level,
            "levels": levels,
            **more,
        }
    )


def build_row_of_scan(scan: ScanReport, owner: str = "") -> StackRow:
    empty = FindingHistory(stack=scan.stack, region=scan.region, source=SourceKind.CDKD, owner=owner)
    return build_row(apply_scan(empty, IndexedScan(scan)))


@pytest.fixture
def report(document: Factory, failure_report: Factory) -> FleetReport:
    """Build a report with drifted, clean, failed and unscanned stacks, plus discovery gaps."""
    last = document(make_drifted(), make_critical(), make_clean(), finished=START + HOUR)
    failed = failure_report(
        StateUnreadable(f"{HOSTILE_TEXT} is no state"), ref=StackRef("Broken", "us-east-1", SourceKind.CDKD)
    )
    return build_fleet_report(
        [
            build_row_of_scan(failed, HOSTILE_TEXT),
            make_row("Fine", resources=3, checked=3, scannedAt="2026-03-01T00:00:00Z"),
            build_row_of_scan(last, "team-shop"),
            build_unscanned_row(
                StackId("2", "eu-west-1", "Lost", SourceKind.CDKD), "the role cannot be assumed"
            ),
        ],
        now=NOW,
        unreadable=[UnreadableLocation(location="fleet shops", reason=HOSTILE_TEXT)],
        unwatched=[UnwatchedItem(kind="account", account="444455556666", name="sandbox")],
    )


def make_finding_row(name: str, level: str = "medium", day: int = 1, **more: Any) -> FindingRow:
    """Return an edit of the queue `name`, found on a day of February. No other queue has the same one."""
    fields: dict[str, Any] = {
        "id": name,
        "severity": SeverityLevel(level),
        "state": FindingState.NEW,
        "logical_id": name,
        "type": "AWS::SQS::Queue",
        "path": "DelaySeconds",
        "summary": "DelaySeconds changed from 0 to 5",
        "variant": name,
        "first_seen": f"2026-02-{day:02}T08:15:00Z",
    }
    return FindingRow(**fields | more)
