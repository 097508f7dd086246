"""Reverts of a path that an ignore rule leaves to a tool's role."""

from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.formatting.timestamps import format_timestamp
from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import ACCOUNT
from tests.support.scan.cloudtrail_records import build_lookup_response, build_record, build_role_session

RULE = '[[ignore]]\nlogical_id = "Orders"\npath = "VisibilityTimeout"\nby = "Tuner"\nreason = "tuning"\n'


@pytest.fixture(autouse=True, params=["Tuner", "Intruder"])
def _edit_and_scan(
    gate: GateHarness, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Let a role change the timeout of `Orders`. The scanner hides only the tool's value."""
    gate.harness.s3.put_object(Bucket="state", Key="cdkd/_driftwarden/ignore.toml", Body=RULE)
    gate.drift("Orders")
    parameters = {"queueUrl": gate.queues["Orders"], "attributes": {"VisibilityTimeout": "120"}}
    record = build_record("sqs", "SetQueueAttributes", parameters)
    record["userIdentity"] = build_role_session(request.param, ACCOUNT)
    record["eventTime"] = format_timestamp(datetime.now(UTC))
    respond = gate.calls.before

    def intercept(operation: str, arguments: dict[str, Any]) -> Any:
        if operation == "LookupEvents":
            return build_lookup_response([record])
        return respond(operation, arguments)

    monkeypatch.setattr(gate.calls, "before", intercept)
    response = gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})
    assert response["exitStatus"] == {"Tuner": 0, "Intruder": 1}[request.param]
    gate.harness.alerts()


def test_revert_of_the_stack_leaves_the_path_alone_and_says_so(gate: GateHarness) -> None:
    gate.drift("Returns")
    assert approve_and_execute(gate)["ending"] == "reverted"
    assert gate.calls.writes == ["SetQueueAttributes returns"]
    message = gate.harness.alerts()[0]["Message"]
    assert "an ignore rule allows an automated role to change this property" in message
    assert f"request the finding {get_id('Orders')}" in message


def test_revert_by_id_restores_the_deployed_value(gate: GateHarness) -> None:
    assert approve_and_execute(gate, findings=[get_id("Orders")])["ending"] == "reverted"
    assert gate.live("Orders") == 30
