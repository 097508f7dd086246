"""One row for each condition that decides the heading under which an alert shows a finding."""

from dataclasses import replace
from typing import Final

import pytest

from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.scan_problems import FAILED_SCAN
from driftwarden.notifications.model.cause import get_cause
from tests.support.notifications.builders import (
    CRITICAL,
    HIGH,
    LOW,
    change_finding,
    make_finding,
    make_update,
)

OPEN: Final = make_finding(HIGH)
RESOLVED: Final = make_finding(CRITICAL, state=FindingState.RESOLVED)
FAILED: Final = make_finding(HIGH, logical_id=FAILED_SCAN.logical_id, type="")
TAG: Final = make_finding(LOW, rule="C-TEXT", path="Tags.Team")

FIELDS: Final[dict[str, tuple[TrackedFinding, str, object]]] = {
    "critical": (make_finding(CRITICAL), "is_critical", True),
    "high": (OPEN, "is_critical", False),
    "end of a critical finding": (RESOLVED, "is_critical", False),
    "kind of a failed scan": (FAILED, "kind", "failed"),
    "category of a failed scan": (FAILED, "category", FAILED_SCAN.logical_id),
    "category of a tag": (TAG, "category", "Tags.Team"),
    "category of a nested property": (
        replace(OPEN, path="Policy.Version"),
        "category",
        "AWS::SQS::Queue Policy",
    ),
    "category of a deleted resource": (replace(OPEN, path=""), "category", "AWS::SQS::Queue deleted"),
}


@pytest.mark.parametrize(("finding", "name", "expected"), FIELDS.values(), ids=FIELDS)
def test_field(finding: TrackedFinding, name: str, expected: object) -> None:
    assert getattr(get_cause(finding), name) == expected


def test_value_that_ended_before_its_alert_stays_critical() -> None:
    assert get_cause(RESOLVED, is_transient=True).is_critical


def test_ends_with_different_reasons_have_different_headings() -> None:
    assert get_cause(RESOLVED) != get_cause(change_finding(RESOLVED, end_note="another stack declares it"))


def test_notice_of_a_fleet_is_not_in_the_alert_of_a_stack() -> None:
    assert not make_update("notice", stack=None).is_about_stack
