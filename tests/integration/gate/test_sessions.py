"""Tests that the executor writes each resource in its own scoped role session."""

import json
from typing import Any

import boto3
import pytest

from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import ACCOUNT

WRITER = f"arn:aws:iam::{ACCOUNT}:role/writer"
CROSS_ACCOUNT_ROLE = f"arn:aws:iam::{ACCOUNT}:role/reverter"


@pytest.fixture
def writer(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> GateHarness:
    monkeypatch.setenv("WRITER_ROLE_ARN", WRITER)
    return gate


def list_assume_role_calls(gate: GateHarness) -> list[dict[str, Any]]:
    return [arguments for name, arguments in gate.calls.recorded if name == "AssumeRole"]


def get_statement(arguments: dict[str, Any]) -> dict[str, Any]:
    """Return the statement of the writes. The other one has the reads with which SQS validates them."""
    reads, writes = json.loads(arguments["Policy"])["Statement"]
    assert all(action.startswith(("sqs:Get", "sqs:List")) for action in reads["Action"])
    return dict(writes)


def test_each_resource_gets_a_scoped_session(writer: GateHarness) -> None:
    writer.drift()
    writer.execute(writer.approved())
    sessions = list_assume_role_calls(writer)
    assert {session["RoleArn"] for session in sessions} == {WRITER}
    assert sorted(get_statement(session)["Resource"] for session in sessions) == [
        f"arn:aws:sqs:us-east-1:{ACCOUNT}:orders",
        f"arn:aws:sqs:us-east-1:{ACCOUNT}:returns",
    ]
    for session in sessions:
        assert get_statement(session)["Action"] == [
            "sqs:SetQueueAttributes",
            "sqs:TagQueue",
            "sqs:UntagQueue",
        ]
    assert (writer.live("Orders"), writer.live("Returns")) == (30, 30)


def test_unapproved_resource_gets_no_session(writer: GateHarness) -> None:
    writer.drift()
    writer.execute(writer.approved("Orders"))
    assert [get_statement(session)["Resource"] for session in list_assume_role_calls(writer)] == [
        f"arn:aws:sqs:us-east-1:{ACCOUNT}:orders"
    ]


def test_session_name_identifies_stack_and_resource(writer: GateHarness) -> None:
    writer.drift()
    writer.execute(writer.approved("Orders"))
    assert [session["RoleSessionName"] for session in list_assume_role_calls(writer)] == [
        "driftwarden-revert-Shop-Orders"
    ]


def test_plan_and_verify_do_not_assume_writer_role(writer: GateHarness) -> None:
    writer.drift()
    plan = writer.approved()
    assert list_assume_role_calls(writer) == []
    writer.execute(plan)
    writer.calls.recorded.clear()
    writer.verify(plan)
    assert list_assume_role_calls(writer) == []


def test_cross_account_session_is_scoped(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    reader = CROSS_ACCOUNT_ROLE.replace("reverter", "reader")
    table = {"roleArn": reader, "revertRoleArn": CROSS_ACCOUNT_ROLE, "stateBucket": "state"}
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({f"{ACCOUNT}/us-east-1/Shop": table}))
    boto3.client("iam").create_role(RoleName="reverter", AssumeRolePolicyDocument="{}")
    gate.drift()
    plan = gate.approved("Orders")
    gate.calls.recorded.clear()
    gate.execute(plan)
    scoped = [session for session in list_assume_role_calls(gate) if "Policy" in session]
    assert [(session["RoleArn"], get_statement(session)["Resource"]) for session in scoped] == [
        (CROSS_ACCOUNT_ROLE, f"arn:aws:sqs:us-east-1:{ACCOUNT}:orders")
    ]


def test_a_role_that_cannot_be_assumed_fails_the_resource_and_writes_nothing(writer: GateHarness) -> None:
    writer.drift()
    plan = writer.approved("Orders")
    writer.calls.fail("AssumeRole", "AccessDenied")
    assert writer.execute(plan)["results"] == {"failed": 1}
    (result,) = writer.list_documents("results")
    assert f"The role {WRITER} could not be assumed" in result["reason"]
    assert writer.live("Orders") == 120
