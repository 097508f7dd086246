"""The gate reverts edits that a deploy has captured."""

from __future__ import annotations

import json
from typing import Any

from tests.support.gate.harness import approve_and_execute, get_tags


def capture(gate: Any, **observed: Any) -> None:
    location = {"Bucket": "state", "Key": "cdkd/Shop/us-east-1/state.json"}
    state = json.load(gate.harness.s3.get_object(**location)["Body"])
    state["resources"]["Orders"]["observedProperties"] = observed
    gate.harness.s3.put_object(**location, Body=json.dumps(state))


def test_gate_reverts_a_mismatch_and_removes_an_absorbed_value(gate: Any) -> None:
    capture(gate, VisibilityTimeout=30, Tags=[])
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})
    gate.drift("Orders")
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={"by": "hand"})
    capture(gate, VisibilityTimeout=120, Tags=[{"Key": "by", "Value": "hand"}])
    assert approve_and_execute(gate, removals=True)["ending"] == "reverted"
    assert (gate.live("Orders"), get_tags(gate, "Orders")) == (30, {})
