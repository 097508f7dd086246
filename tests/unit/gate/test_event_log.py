"""The events that a revert request leaves in the log."""

from datetime import timedelta
from typing import Any

import pytest

from driftwarden.findings.log.event import FindingEvent
from driftwarden.gate.event_log import list_open_requests, log_outcome, log_request
from tests.support.gate.builders import (
    make_decision,
    make_outcome,
    make_plan,
    make_request,
    make_result,
    make_step,
    make_verification,
)
from tests.support.gate.plans import NOW
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.tables import table

PLAN = make_plan(make_step(severity="high"))
ANN = "ann (self-reported)"
BOB = "bob (self-reported)"
APPROVED = ("approved", BOB, "fine")


@table(
    "fields, expected",
    {
        "reverted": ({}, [APPROVED, ("reverted", ANN, "")]),
        "verified names": (
            {"requester": "A", "approver": "B"},
            [("approved", "B", "fine"), ("reverted", "A", "")],
        ),
        "no name": ({"requested_by": None}, [APPROVED, ("reverted", "", "")]),
        "restored by someone else": (
            {"results": [make_result(sent=[])]},
            [APPROVED, ("expired", "", "alreadyRestored")],
        ),
        "no rescan": ({"verification": None}, [APPROVED, ("reverted", ANN, "appliedNotConfirmed")]),
        "another change of the resource failed": (
            {
                "results": [make_result("failed", is_partial=True, remaining=[{"path": "Other"}])],
                "verification": make_verification("drifted", restored_paths=["DelaySeconds"]),
            },
            [APPROVED, ("reverted", ANN, "")],
        ),
        "this change of the resource failed": (
            {"results": [make_result("failed", is_partial=True, remaining=PLAN.resources[0].changes)]},
            [APPROVED, ("failed", ANN, "failed")],
        ),
        "not written": (
            {"results": [make_result("unresolvable")]},
            [APPROVED, ("failed", ANN, "unresolvable")],
        ),
        "stopped after another resource": (
            {"ending": "stopped", "results": [make_result(logical_id="Other")]},
            [APPROVED, ("failed", ANN, "stopped")],
        ),
        "rejected": (
            {"ending": "rejected", "decision": make_decision(decision="reject")},
            [("rejected", BOB, "fine")],
        ),
        "expired": ({"ending": "expired", "decision": None}, [("expired", "", "")]),
    },
)
def test_outcome_events(fields: dict[str, Any], expected: list[tuple[str, str, str]]) -> None:
    bucket = MemoryBucket()
    log_outcome(bucket, PLAN, make_outcome(**fields))
    events = [FindingEvent.parse(body) for body in bucket.objects.values()]
    assert [(event.event, event.actor, event.reason) for event in events] == expected


@table(
    "ended, days_later, is_open",
    {
        "this run ended": ({}, 0, False),
        "another run ended": ({"number": 2}, 0, True),
        "another plan ended": ({"plan_id": "b" * 64}, 0, True),
        "expired": ({"number": 2}, 2, False),
    },
)
def test_open_requests_are_found_without_reading_outcomes(
    ended: dict[str, Any], days_later: int, is_open: bool
) -> None:
    bucket = MemoryBucket()
    log_outcome(bucket, PLAN, make_outcome(**ended))
    bucket.denied.update(bucket.objects)
    log_request(bucket, PLAN, make_request())
    assert any(list_open_requests(bucket, NOW + timedelta(days=days_later), pytest.fail)) is is_open
