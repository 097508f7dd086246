"""A request that an earlier release opened."""

from __future__ import annotations

import json

from tests.support import clock
from tests.support.gate.actions import get_last_email, get_tags
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import LATER, RUN
from tests.support.stored_objects import load_objects


def test_request_of_0_11_is_approved_and_executed(gate: GateHarness) -> None:
    clock.start()
    gate.record(MessageRetentionPeriod=3600, Tags=[{"Key": "state", "Value": "normal"}])
    sqs = gate.harness.sqs
    for name, seconds, state in (("Orders", "86400", "quarantined"), ("Returns", "3600", "normal")):
        sqs.set_queue_attributes(QueueUrl=gate.queues[name], Attributes={"MessageRetentionPeriod": seconds})
        sqs.tag_queue(QueueUrl=gate.queues[name], Tags={"state": state})
    for key, body in load_objects("0.11.0", "request").items():
        gate.harness.s3.put_object(Bucket="reports", Key=key, Body=body)
    plan = gate.open_next_run(json.loads(load_objects("0.11.0", "executions")["plan.json"]), 1)
    execution = f"{RUN}:{plan['name']}"
    gate.states.enter(execution, "WaitForApproval", LATER)
    gate.states.waiting["token-1"] = execution

    gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == "reverted"
    assert get_tags(gate, "Orders") == {"state": "normal"}
    assert "MessageRetentionPeriod changed from 3600 to 86400" in get_last_email(gate)[1]
