"""The gate reverts edits that a deploy has captured."""

from tests.support.gate.actions import approve_and_execute, capture, get_tags
from tests.support.gate.harness import GateHarness


def test_gate_reverts_a_mismatch_and_removes_an_absorbed_value(gate: GateHarness) -> None:
    capture(gate, VisibilityTimeout=30, Tags=[])
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})
    gate.drift("Orders")
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={"by": "hand"})
    capture(gate, VisibilityTimeout=120, Tags=[{"Key": "by", "Value": "hand"}])
    assert approve_and_execute(gate, removals=True)["ending"] == "reverted"
    assert (gate.live("Orders"), get_tags(gate, "Orders")) == (30, {})
