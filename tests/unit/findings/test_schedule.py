"""When a stack of a fleet is due for a full scan."""

from collections import Counter
from dataclasses import replace
from datetime import datetime
from typing import Any

import pytest

from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.facts import build_delivery_problem
from driftwarden.findings.model.finding import ConfirmedValue, FindingState, Revisions, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Timeline
from driftwarden.findings.model.scan_problems import FAILED_SCAN, INCOMPLETE_SCAN
from driftwarden.findings.model.sent import SentAlert, SentLog
from driftwarden.findings.schedule import is_scan_due
from tests.support.findings.severities import make_severity
from tests.support.notifications.builders import change_finding

EARLIER, SCANNED, NOW = (
    parse_timestamp("2026-03-01T20:00:00Z"),
    parse_timestamp("2026-03-01T23:59:00Z"),
    parse_timestamp("2026-03-02T00:01:00Z"),
)
ALERTED = TrackedFinding(
    key="k",
    logical_id="Queue",
    type="AWS::SQS::Queue",
    severity=make_severity(SeverityLevel.HIGH),
    live_hash="a",
    state=FindingState.PERSISTING,
    revisions=Revisions(
        id="k",
        number=1,
        values=(
            ConfirmedValue(
                revision=1, severity=make_severity(SeverityLevel.HIGH), live_hash="a", seen_at=EARLIER
            ),
        ),
    ),
    timeline=Timeline(first_seen=EARLIER, last_seen=SCANNED, since=EARLIER),
)
GAP = replace(ALERTED, logical_id=INCOMPLETE_SCAN.logical_id, type="")
HELD = change_finding(
    ALERTED, awaits_deployment=True, first_seen=SCANNED, revisions=Revisions(pending_since=SCANNED)
)


def build_alerted(at: datetime) -> dict[str, Any]:
    alert = SentAlert(revision=1, at=at, level=SeverityLevel.HIGH, live_hash="a")
    return {"findings": [ALERTED], "sent": SentLog(alerts={"k": alert})}


CASES: dict[str, tuple[dict[str, Any], bool]] = {
    "alerted finding": (build_alerted(EARLIER), False),
    "old alert": (build_alerted(parse_timestamp("2026-03-01T00:00:00Z")), False),
    "held alert": ({"findings": [HELD]}, True),
    "failed scan": ({"findings": [replace(GAP, logical_id=FAILED_SCAN.logical_id)]}, True),
    "new gap": ({"findings": [change_finding(GAP, since=SCANNED)]}, True),
    "lasting gap": ({"findings": [GAP]}, False),
    "expired acceptance": ({"expires_on": "2026-03-01"}, True),
    "last day of an acceptance": ({"expires_on": "2026-03-02"}, False),
    "failing sink": ({"problems": [build_delivery_problem("eventBus", "Denied.", SCANNED)]}, True),
    "history without services": ({"services": None}, True),
    "deployment": ({"revision": "old"}, True),
}


def build_history(stack: str = "Shop", **fields: Any) -> FindingHistory:
    defaults = {"stack": stack, "region": "us-east-1", "revision": "r", "scanned_at": SCANNED, "services": {}}
    values: dict[str, Any] = {"source": SourceKind.CDKD, **defaults, **fields}
    return FindingHistory.model_construct(**values)


@pytest.mark.parametrize("case", CASES)
def test_scan_is_due_only_for_a_reason(case: str) -> None:
    fields, is_due = CASES[case]
    assert is_scan_due(build_history(**fields), "r", NOW) is is_due


def test_unknown_revision_is_always_due() -> None:
    assert is_scan_due(build_history(revision=""), "", NOW)


def test_daily_scans_are_spread_over_the_day() -> None:
    hours = [parse_timestamp(f"2026-03-02T{hour:02}:59:00Z") for hour in range(24)]
    histories = [build_history(f"Stack{number}", account=f"{number // 4:012}") for number in range(480)]
    first = Counter(next(now for now in hours if is_scan_due(history, "r", now)) for history in histories)
    assert len(first) == 24
    assert max(first.values()) < 40
