"""Removals through the gate when another stack may declare the addition."""

import json
from typing import Any

import pytest

from tests.support.gate.actions import get_tags
from tests.support.gate.harness import GateHarness, get_id

POLICY = {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:*", "Resource": "*"}]}
EXPLICIT = {"findings": [get_id("Returns", "QueuePolicy")]}
ALL = {"removals": True}


@pytest.mark.parametrize(
    ("at_plan", "at_execution", "selection", "is_kept"),
    [
        ("empty", "owner", EXPLICIT, True),
        ("empty", "unreadable", ALL, True),
        ("unreadable", "unreadable", ALL, True),
        ("unreadable", "owner", EXPLICIT, True),
        ("unreadable", "unreadable", EXPLICIT, False),
        ("unreadable", "empty", EXPLICIT, False),
        ("empty", "unreadable", EXPLICIT, True),
    ],
)
def test_executor_checks_ownership_again(
    gate: GateHarness, at_plan: str, at_execution: str, selection: Any, *, is_kept: bool
) -> None:
    url = gate.queues["Returns"]
    row = {"resourceType": "AWS::SQS::QueuePolicy", "physicalId": url, "properties": {"Queues": [url]}}
    bodies = {
        "empty": '{"resources": {}}',
        "owner": json.dumps({"resources": {"Policy": row}}),
        "unreadable": "{",
    }
    location = {"Bucket": "state", "Key": "cdkd/Billing/us-east-1/state.json"}
    gate.harness.sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": json.dumps(POLICY)})
    gate.harness.s3.put_object(**location, Body=bodies[at_plan])
    gate.drift("Orders")
    plan = gate.plan(**selection)
    assert ("ownership could not be checked" in str(plan["review"])) == (at_plan == "unreadable")
    gate.request_approval(plan)
    gate.decide(plan)
    gate.harness.s3.put_object(**location, Body=bodies[at_execution])
    gate.execute(plan)
    attributes = gate.harness.sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    assert bool(attributes.get("Policy")) is is_kept
    if (at_plan, at_execution) == ("empty", "unreadable") and selection is EXPLICIT:
        assert "ownership could not be checked again" in str(gate.list_documents("results"))


def test_finished_search_does_not_add_what_a_plan_for_a_stack_left_out(gate: GateHarness) -> None:
    url, sqs = gate.queues["Returns"], gate.harness.sqs
    location = {"Bucket": "state", "Key": "cdkd/Billing/us-east-1/state.json"}
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": json.dumps(POLICY)})
    sqs.tag_queue(QueueUrl=url, Tags={"made": "by hand"})
    gate.harness.s3.put_object(**location, Body="{")
    plan = gate.plan(**ALL)
    gate.request_approval(plan)
    gate.decide(plan)
    gate.harness.s3.delete_object(**location)
    assert gate.execute(plan) == {"results": {"reverted": 1}}
    assert gate.verify(plan) == {"inSync": 1}
    attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    assert (get_tags(gate, "Returns"), bool(attributes["Policy"])) == ({}, True)


@pytest.mark.parametrize("is_late", [False, True], ids=["before the executor", "before the rescan"])
def test_value_that_another_stack_took_over_is_not_called_reverted(
    gate: GateHarness, *, is_late: bool
) -> None:
    url = gate.queues["Returns"]

    def attach(*, is_declared: bool) -> None:
        gate.harness.sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": json.dumps(POLICY)})
        row = {"resourceType": "AWS::SQS::QueuePolicy", "physicalId": url, "properties": {"Queues": [url]}}
        body = json.dumps({"resources": {"Policy": row} if is_declared else {}})
        gate.harness.s3.put_object(Bucket="state", Key="cdkd/Billing/us-east-1/state.json", Body=body)

    attach(is_declared=False)
    plan = gate.plan(**EXPLICIT)
    gate.request_approval(plan)
    gate.decide(plan)
    attach(is_declared=not is_late)
    assert gate.execute(plan) == {"results": {"reverted" if is_late else "changedSincePlanned": 1}}
    attach(is_declared=True)
    assert gate.verify(plan) == {"inSync": 0}
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    assert outcome["ending"] == ("partiallyReverted" if is_late else "failed")
    assert "its live value is now declared by Policy of stack Billing" in str(outcome["verification"])
    assert is_late or "now declared by" in outcome["results"][0]["reason"]
