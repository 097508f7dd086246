"""The gate, with objects that earlier and later releases wrote."""

from __future__ import annotations

import json

import pytest

from driftwarden.core.errors import GateError
from tests.support.gate.actions import approve_and_execute, open_request
from tests.support.gate.harness import GateHarness
from tests.support.stored_objects import UNKNOWN_FIELD

NEWER = json.dumps({"schemaVersion": 99})
SNAPSHOT = ("reports", "snapshots/123456789012/us-east-1/Shop.json")
ACCEPTANCES = ("state", "cdkd/_driftwarden/acceptances/Shop/us-east-1.json")
POLICY = json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage"}]})


def test_unknown_fields_do_not_stop_a_run(gate: GateHarness) -> None:
    gate.drift("Orders")
    plan = gate.approved()
    for key in gate.harness.stored():
        if key.startswith(("plans/", "approvals/")):
            body = json.dumps(gate.harness.report(key) | {UNKNOWN_FIELD: 1})
            gate.harness.s3.put_object(Bucket="reports", Key=key, Body=body)
    gate.execute(plan)
    assert gate.live("Orders") == 30


def test_newer_plan_cannot_be_approved(gate: GateHarness) -> None:
    gate.drift("Orders")
    plan = open_request(gate)
    (key,) = (key for key in gate.harness.stored() if key.startswith("plans/"))
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=NEWER)
    with pytest.raises(GateError, match="newer version"):
        gate.decide(plan)


@pytest.mark.parametrize("location", [SNAPSHOT, ACCEPTANCES])
def test_newer_object_blocks_an_approved_removal(gate: GateHarness, location: tuple[str, str]) -> None:
    gate.harness.sqs.set_queue_attributes(QueueUrl=gate.queues["Orders"], Attributes={"Policy": POLICY})
    plan = open_request(gate, removals=True)
    gate.decide(plan)
    gate.harness.s3.put_object(Bucket=location[0], Key=location[1], Body=NEWER)
    gate.calls.recorded.clear()
    gate.execute(plan)
    (result,) = gate.list_documents("results")
    assert (result["status"], gate.calls.writes) == ("changedSincePlanned", [])


def test_removal_is_applied_if_no_object_is_newer(gate: GateHarness) -> None:
    gate.drift("Returns")
    gate.harness.sqs.set_queue_attributes(QueueUrl=gate.queues["Orders"], Attributes={"Policy": POLICY})
    assert approve_and_execute(gate, removals=True)["ending"] == "reverted"


def test_outdated_plan_cannot_be_approved_but_can_be_cancelled(gate: GateHarness) -> None:
    gate.drift("Orders")
    plan = open_request(gate)
    (key,) = (key for key in gate.harness.stored() if key.startswith("plans/"))
    body = json.dumps(gate.harness.report(key) | {"schemaVersion": 1})
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=body)
    with pytest.raises(GateError, match=r"is outdated .* Request the revert again"):
        gate.decide(plan)
    assert gate.cancel({"planId": plan["planId"]})["decision"] == "cancel"
