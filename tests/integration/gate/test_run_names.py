"""What an operator who has only the Step Functions console sees and types."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import UnknownPlan, UnverifiedInvocationError, UsageError
from tests.support.gate.actions import open_request
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import DECIDE, RUN


@pytest.fixture
def plan(gate: GateHarness) -> dict[str, Any]:
    gate.drift("Orders")
    return open_request(gate)


def finish(gate: GateHarness, plan: dict[str, Any]) -> None:
    gate.execute(plan)
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == "reverted"
    assert gate.live("Orders") == 30
    assert f"outcomes/Shop/us-east-1/{plan['planId']}-1.json" in gate.harness.stored()


def test_name_starts_with_the_stack_and_approves_its_plan(gate: GateHarness, plan: dict[str, Any]) -> None:
    assert plan["name"] == f"Shop-{plan['planId'][:32]}-1"
    gate.decide(plan, planId=plan["name"])
    finish(gate, plan)


def test_name_cancels_its_request(gate: GateHarness, plan: dict[str, Any]) -> None:
    response = gate.cancel({"planId": plan["name"]})
    assert (response["decision"], response["planId"]) == ("cancel", plan["planId"])


def test_name_with_another_stack_decides_nothing(gate: GateHarness, plan: dict[str, Any]) -> None:
    with pytest.raises(UnknownPlan, match="That request is for stack Shop"):
        gate.decide(plan, planId=plan["name"].replace("Shop", "Staging"))
    assert gate.list_documents("decisions") == []


def test_name_of_an_ended_run_does_not_approve_the_next(gate: GateHarness, plan: dict[str, Any]) -> None:
    gate.states.end(f"{RUN}:{plan['name']}", "ABORTED")
    gate.request_approval(gate.plan(), token="token-2")
    with pytest.raises(UnknownPlan, match="not the name of the latest request"):
        gate.decide(plan, planId=plan["name"])
    assert gate.list_documents("decisions") == []


def test_executor_checks_the_name_that_the_approver_gave(gate: GateHarness, plan: dict[str, Any]) -> None:
    gate.decide(plan, planId=plan["name"])
    decision = gate.states.executions[f"{DECIDE}:d-1"]
    decision["input"] = decision["input"].replace("Shop-", "Staging-")
    with pytest.raises(UnverifiedInvocationError, match="does not match the input"):
        gate.execute(plan)
    assert gate.calls.writes == []


def test_run_that_is_named_after_another_stack_is_refused(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate.drift("Orders")
    monkeypatch.setattr("plan_revert.handler.build_run_name", lambda _, plan_id, __: f"Dev-{plan_id[:32]}-1")
    with pytest.raises(UnverifiedInvocationError, match="its plan requires Shop-"):
        open_request(gate)


@pytest.mark.parametrize("wrong", ["Shop", "", "9d2e41", get_id("Orders"), f"{'a' * 12}\nb"])
def test_wrong_plan_id_is_answered_in_words(gate: GateHarness, wrong: str) -> None:
    advice = "not a plan id. Give the name of the waiting execution"
    with pytest.raises(UsageError, match=f"planId: {advice}"):
        gate.decide({"planId": wrong}, planId=wrong)
    with pytest.raises(UsageError, match=f"cancel: {advice}"):
        gate.cancel({"planId": wrong})


@pytest.mark.parametrize(
    ("fields", "answer"),
    [
        ({"findings": ["Orders"]}, "not a finding id"),
        ({"region": "Ireland"}, "not the code of a region"),
        ({"account": "prod"}, "not an account id"),
    ],
)
def test_wrong_id_in_a_request_is_answered_in_words(
    gate: GateHarness, fields: dict[str, Any], answer: str
) -> None:
    with pytest.raises(UsageError, match=answer):
        gate.plan(**fields)


def test_review_shows_a_removal_as_one(gate: GateHarness) -> None:
    gate.drift("Returns")
    policy = json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage"}]})
    gate.harness.sqs.set_queue_attributes(QueueUrl=gate.queues["Orders"], Attributes={"Policy": policy})
    review = open_request(gate, removals=True)["review"]
    assert [item["to"] for entry in review["removals"] for item in entry["items"]] == ["(not set)"]
    assert [item["to"] for entry in review["resources"] for item in entry["changes"]] == [30]
