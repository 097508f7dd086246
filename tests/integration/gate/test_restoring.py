"""The gate puts back deleted attachments and earlier values."""

import json
from typing import Any

import pytest

from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness, get_id


def deploy_without_policy(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, source: str, effect: str
) -> Any:
    """Declare a queue policy that the queue does not have, and return its document."""
    url = gate.queues["Orders"]
    statement = {"Effect": effect, "Principal": "*", "Action": "sqs:PurgeQueue", "Resource": "*"}
    document = {"Version": "2012-10-17", "Statement": [statement]}
    kind, declared = "AWS::SQS::QueuePolicy", {"Queues": [url], "PolicyDocument": document}
    if source == "cdkd":
        gate.record()
        key = "cdkd/Shop/us-east-1/state.json"
        state = json.loads(gate.harness.s3.get_object(Bucket="state", Key=key)["Body"].read())
        state["resources"]["Policy"] = {"physicalId": url, "resourceType": kind, "properties": declared}
        gate.harness.s3.put_object(Bucket="state", Key=key, Body=json.dumps(state))
    else:
        monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        gate.harness.s3.create_bucket(Bucket="control")
        FakeCloudFormation(monkeypatch).deploy(
            "Shop", {"Policy": (kind, "Shop-Policy-1A2B3C4D5E6F", declared)}
        )
    return document


def get_policy(gate: GateHarness) -> Any:
    response = gate.harness.sqs.get_queue_attributes(QueueUrl=gate.queues["Orders"], AttributeNames=["All"])
    return json.loads(response["Attributes"].get("Policy", "null"))


@pytest.mark.parametrize("source", ["cdkd", "cloudformation"])
def test_deleted_denial_is_put_back(gate: GateHarness, monkeypatch: pytest.MonkeyPatch, source: str) -> None:
    document = deploy_without_policy(gate, monkeypatch, source, "Deny")
    assert approve_and_execute(gate)["Policy"] == "reverted"
    assert get_policy(gate) == document


def test_deleted_grant_is_put_back_only_if_requested_by_id(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    document = deploy_without_policy(gate, monkeypatch, "cdkd", "Allow")
    assert "incident response" in gate.plan(removals=True)["why"]
    assert approve_and_execute(gate, findings=[get_id("Policy", "")])["Policy"] == "reverted"
    assert get_policy(gate) == document


def test_initial_value_is_written_only_if_requested_by_id(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The gate's stack has only queues, so pretend that their default encryption never changed.
    monkeypatch.setattr("driftwarden.resources.spec.prop.Prop.may_start_as", lambda *_: False)
    gate.record()
    url, name = gate.queues["Orders"], "SqsManagedSseEnabled"
    gate.harness.sqs.set_queue_attributes(QueueUrl=url, Attributes={name: "false"})
    assert "no snapshot has the earlier value" in gate.plan(removals=True)["why"]
    approve_and_execute(gate, findings=[get_id("Orders", name)])
    assert "AWS's initial value is written" in gate.harness.alerts()[0]["Message"]
    (write,) = [params for operation, params in gate.calls.recorded if operation == "SetQueueAttributes"][1:]
    assert write["Attributes"] == {name: "true"}
