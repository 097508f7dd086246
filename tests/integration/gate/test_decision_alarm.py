"""Only a caller's mistake is subtracted from the failed decisions that set off the alarm."""

import pytest

from driftwarden.core.errors import (
    AlreadyDecided,
    ApprovalExpired,
    PlanMismatch,
    PublishError,
    UnknownPlan,
    UsageError,
)
from tests.support.gate.actions import open_request
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import RUN

METRIC = "InvalidDecisions"


def test_typo_unknown_plan_and_late_decision_fail_as_mistakes(gate: GateHarness) -> None:
    gate.drift()
    plan = open_request(gate)
    with pytest.raises(UsageError):
        gate.decide(plan, "approved", by="typo")
    with pytest.raises(UnknownPlan):
        gate.decide({"planId": "0" * 64}, by="unknown")
    gate.decide(plan)
    with pytest.raises(AlreadyDecided):
        gate.decide(plan, by="late")
    assert gate.harness.count_metric(METRIC) == 3


def test_decision_on_an_ended_run_is_a_mistake(gate: GateHarness) -> None:
    gate.drift()
    plan = open_request(gate)
    gate.stop(plan)
    with pytest.raises(ApprovalExpired):
        gate.decide(plan)
    assert gate.harness.count_metric(METRIC) == 1


@pytest.mark.parametrize(
    ("operation", "prefix"),
    [
        ("GetObject", "plans/"),
        ("GetObject", "approvals/"),
        ("ListObjectsV2", ""),
        ("PutObject", "decisions/"),
        ("SendTaskSuccess", ""),
    ],
)
def test_denial_is_no_mistake(gate: GateHarness, operation: str, prefix: str) -> None:
    gate.drift()
    plan = open_request(gate)
    gate.calls.fail(operation, "AccessDenied", key=prefix)
    with pytest.raises((PlanMismatch, PublishError)):
        gate.decide(plan)
    assert gate.harness.count_metric(METRIC) == 0


def test_request_without_a_valid_run_is_no_mistake(gate: GateHarness) -> None:
    gate.drift()
    plan = open_request(gate)
    del gate.states.executions[f"{RUN}:{plan['name']}"]
    with pytest.raises(PlanMismatch):
        gate.decide(plan)
    assert gate.harness.count_metric(METRIC) == 0
