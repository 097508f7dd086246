"""Tests for scanning and reverting the nested stacks of a watched stack."""

import json
import re

import pytest

from driftwarden.core.errors import DriftwardenError, GateError
from driftwarden.gate.messages.outcome_text import render_outcome_text
from tests.support.gate.harness import GateHarness, get_id
from tests.support.handlers.scanner import ACCOUNT

EVENT = {"stack": "Shop", "region": "us-east-1", "stateBucket": "state"}
NESTED = "Shop~Data~Queues"


@pytest.fixture
def nested(gate: GateHarness) -> GateHarness:
    """Move the queues two levels down, and change one of them."""
    for stack, child in (("Shop", "Data"), ("Shop~Data", "Queues")):
        row = {"resourceType": "AWS::CloudFormation::Stack", "physicalId": child, "properties": {}}
        body = json.dumps({"version": 8, "resources": {child: row}})
        gate.harness.s3.put_object(Bucket="state", Key=f"cdkd/{stack}/us-east-1/state.json", Body=body)
    gate.record(NESTED)
    gate.drift("Orders")
    return gate


def list_alerted_stacks(gate: GateHarness) -> list[str]:
    return [json.loads(envelope["Message"])["stack"] for envelope in gate.harness.alerts()]


@pytest.mark.parametrize("can_list", [True, False])
def test_drift_in_a_nested_stack_is_alerted_once(nested: GateHarness, can_list: bool) -> None:
    if not can_list:
        nested.calls.fail("ListObjectsV2", "AccessDenied")
    response = nested.harness.invoke(EVENT)
    assert response["exitStatus"] == 1
    assert [entry["stack"] for entry in response["nested"]] == ["Shop~Data", NESTED]
    nested.harness.invoke(EVENT | {"stack": NESTED})
    assert list_alerted_stacks(nested) == [NESTED]


def test_unreadable_parent_does_not_stop_nested_scans(nested: GateHarness) -> None:
    nested.harness.s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=b"{")
    with pytest.raises(DriftwardenError):
        nested.harness.invoke(EVENT)
    assert list_alerted_stacks(nested) == ["Shop", NESTED]


def test_stacks_with_another_scanner_are_skipped(
    nested: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    role = f"arn:aws:iam::{ACCOUNT}:role/reader"
    member = EVENT | {"account": ACCOUNT, "roleArn": role, "statePrefix": "cdkd", "source": "cdkd"}
    inventory = json.dumps({"schemaVersion": 1, "fleet": "all", "members": [member]})
    nested.harness.s3.put_object(Bucket="reports", Key="fleets/all/inventory.json", Body=inventory)
    nested.harness.handlers.fleets["all"] = {}
    assert "nested" not in nested.harness.invoke(EVENT | {"fleet": "all"})
    monkeypatch.setenv("EXCLUDED_NESTED_STACKS", '["Shop~Data"]')
    assert "nested" not in nested.harness.invoke(EVENT)


def test_nested_stack_inherits_the_permission_to_revert(nested: GateHarness) -> None:
    assert NESTED in nested.plan()["why"]
    assert nested.plan(stack=NESTED)["resources"] == 1
    with pytest.raises(GateError):
        nested.plan(stack="Shopping")


@pytest.mark.parametrize("can_list", [True, False])
def test_request_for_a_clean_parent_gives_a_working_input(nested: GateHarness, can_list: bool) -> None:
    if not can_list:
        nested.calls.fail("ListObjectsV2", "AccessDenied")
    (request,) = re.findall(r"\{.*?\}", nested.plan()["why"])
    nested.calls.recover()
    assert nested.plan(**json.loads(request))["resources"] == 1


def test_id_alone_finds_a_nested_stack(nested: GateHarness) -> None:
    plan = nested.plan(findings=[get_id("Orders", stack=NESTED)])
    assert (plan["stack"], plan["resources"]) == (NESTED, 1)


def test_unrevertible_parent_names_its_nested_stacks(nested: GateHarness) -> None:
    nested.harness.sqs.delete_queue(QueueUrl=nested.queues["Returns"])
    del nested.queues["Orders"]
    nested.record()
    assert re.search(f"Returns: .*{NESTED}", nested.plan()["why"])


def test_outcome_of_the_parent_names_drifted_and_unreadable_nested_stacks(nested: GateHarness) -> None:
    nested.harness.s3.put_object(Bucket="state", Key="cdkd/Shop~Bad/us-east-1/state.json", Body=b"{")
    del nested.queues["Orders"]
    nested.record()
    nested.drift("Returns")
    plan = nested.approved()
    nested.execute(plan)
    nested.verify(plan)
    assert NESTED in nested.notify(plan)["cause"]
    (outcome,) = (alert for alert in nested.harness.alerts() if "nestedStacks" in alert["Message"])
    assert outcome["Subject"].endswith("reverted, 2 nested stacks not reverted")
    unreadable, drifted = json.loads(outcome["Message"])["nestedStacks"]
    assert (unreadable["stack"], nested.plan(**drifted)["resources"]) == ("Shop~Bad", 1)


def test_outcome_of_a_finding_claims_nothing_about_nested_stacks(nested: GateHarness) -> None:
    key = "cdkd/Shop/us-east-1/state.json"
    parent = json.loads(nested.harness.s3.get_object(Bucket="state", Key=key)["Body"].read())
    queue = {"physicalId": nested.queues["Returns"], "resourceType": "AWS::SQS::Queue"}
    parent["resources"]["Returns"] = queue | {"properties": {"VisibilityTimeout": 30}}
    nested.harness.s3.put_object(Bucket="state", Key=key, Body=json.dumps(parent))
    nested.drift("Returns")
    plan = nested.approved("Returns")
    nested.execute(plan)

    nested.calls.recorded.clear()
    nested.verify(plan)
    assert nested.queues["Orders"] not in {call.get("QueueUrl") for _, call in nested.calls.recorded}
    assert nested.notify(plan)["ending"] == "reverted"
    (outcome,) = nested.harness.alerts()
    text = render_outcome_text(json.loads(outcome["Message"]))
    assert "on the stack's own resources. Its nested stacks were not scanned." in text


def test_lost_state_of_a_nested_stack_makes_its_parent_incomplete(nested: GateHarness) -> None:
    nested.harness.s3.delete_object(Bucket="state", Key=f"cdkd/{NESTED}/us-east-1/state.json")
    (parent,) = nested.harness.invoke(EVENT)["nested"]
    assert (parent["stack"], parent["exitStatus"], parent["summary"]["skipped"]) == ("Shop~Data", 2, 0)
    assert list_alerted_stacks(nested) == ["Shop~Data"]
