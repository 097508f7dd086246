"""The approval gate with states that a newer cdkd wrote."""

import json

from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness

STATE = {"Bucket": "state", "Key": "cdkd/Shop/us-east-1/state.json"}


def test_gate_keeps_unsettled_values_and_never_writes_the_state(gate: GateHarness) -> None:
    s3 = gate.harness.s3
    state = json.load(s3.get_object(**STATE)["Body"]) | {"version": 20, "minReaderVersion": 18}
    other = next(name for name in gate.queues if name != "Orders")
    state["resources"][other]["unsettledProperties"] = ["VisibilityTimeout"]
    etag = s3.put_object(**STATE, Body=json.dumps(state))["ETag"]
    gate.drift("Orders", other)

    assert approve_and_execute(gate)["Orders"] == "reverted"
    assert (gate.live("Orders"), gate.live(other)) == (30, 120)
    assert s3.head_object(**STATE)["ETag"] == etag
