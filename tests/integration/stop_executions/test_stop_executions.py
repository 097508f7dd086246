"""The provider of the single template's custom resource."""

from __future__ import annotations

import io
import json
from typing import Any
from urllib.request import Request

import boto3
import pytest

import stop_executions.handler
from tests.support.handlers.scanner import ACCOUNT

pytestmark = pytest.mark.usefixtures("harness")

MACHINES = f"arn:aws:states:us-east-1:{ACCOUNT}:stateMachine"


@pytest.fixture
def send(monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return a function that sends a request and returns the response that CloudFormation receives."""
    responses: list[Any] = []

    def put(request: Request, timeout: int) -> io.BytesIO:
        assert (request.method, request.get_header("Content-type")) == ("PUT", "")
        responses.append(request.data)
        return io.BytesIO()

    def send_request(kind: str, stack: str = "Driftwarden", *machines: str) -> Any:
        event = {
            "RequestType": kind,
            "RequestId": "1",
            "ResponseURL": "https://example.com/response",
            "StackId": f"arn:aws:cloudformation:us-east-1:{ACCOUNT}:stack/{stack}/id",
            "LogicalResourceId": "Stop",
            "ResourceProperties": {"StateMachineArns": machines, "MaxStackNameLength": "23"},
        }
        stop_executions.handler.handler(event, None)
        return json.loads(responses.pop())

    monkeypatch.setattr(stop_executions.handler, "urlopen", put)
    return send_request


@pytest.mark.parametrize(("kind", "status"), [("Update", "RUNNING"), ("Delete", "ABORTED")])
def test_only_deletion_stops_executions(send: Any, kind: str, status: str) -> None:
    states = boto3.client("stepfunctions")
    states.create_state_machine(name="remind", definition="{}", roleArn=f"arn:aws:iam::{ACCOUNT}:role/run")
    execution = states.start_execution(stateMachineArn=f"{MACHINES}:remind")["executionArn"]
    response = send(kind, "Driftwarden", f"{MACHINES}:deleted", f"{MACHINES}:remind")
    assert (response["Status"], response["PhysicalResourceId"]) == ("SUCCESS", "Stop")
    assert states.describe_execution(executionArn=execution)["status"] == status


def test_long_stack_name_fails_the_creation_but_not_its_rollback(send: Any) -> None:
    assert send("Create", "x" * 23)["Status"] == "SUCCESS"
    assert "at most 23 characters" in send("Create", "x" * 24)["Reason"]
    assert send("Delete", "x" * 24)["Status"] == "SUCCESS"


def test_aws_error_is_reported_to_cloudformation(send: Any) -> None:
    response = send("Delete", "Driftwarden", "not-an-arn")
    assert (response["Status"], "InvalidArn" in response["Reason"]) == ("FAILED", True)
