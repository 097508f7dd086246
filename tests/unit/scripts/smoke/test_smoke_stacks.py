"""The explanation of a failed stack."""

from typing import Any

import pytest
from botocore.stub import Stubber

from driftwarden.aws.clients import Clients
from scripts.smoke.stacks import Stack, StackFailed
from tests.support.cli.runner import use_fake_credentials


def build_event(logical_id: str, status: str, reason: str) -> dict[str, Any]:
    names = {"StackId": "id", "StackName": "Stack", "EventId": logical_id + status, "Timestamp": "2026-01-01"}
    resource = {"LogicalResourceId": logical_id, "PhysicalResourceId": "id" if logical_id == "Stack" else "x"}
    return names | resource | {"ResourceStatus": status, "ResourceStatusReason": reason}


@pytest.mark.parametrize(
    "failures",
    [
        [
            build_event("Other", "CREATE_FAILED", "Resource creation cancelled"),
            build_event("Function", "CREATE_FAILED", "the cause"),
            build_event("Later", "DELETE_FAILED", "a consequence"),
        ],
        [],
    ],
    ids=["cancelled resources", "validation"],
)
def test_failure_shows_its_cause(monkeypatch: pytest.MonkeyPatch, failures: list[dict[str, Any]]) -> None:
    """The emulator neither cancels resources nor validates a stack before it creates them."""
    use_fake_credentials(monkeypatch)
    clients = Clients()
    events = [build_event("Stack", "ROLLBACK_COMPLETE", "Validation failed."), *failures[::-1]]
    stack = {"StackName": "Stack", "CreationTime": "2026-01-01", "StackStatus": "ROLLBACK_COMPLETE"}
    finding = {
        "LogicalResourceId": "Function",
        "ValidationStatusReason": "the cause",
        "Timestamp": "2026-01-02",
    }
    with Stubber(clients.retrying_client("cloudformation")) as stubber:
        stubber.add_response("create_stack", {"StackId": "id"})
        for _ in range(2):
            stubber.add_response("describe_stacks", {"Stacks": [stack]})
            stubber.add_response("describe_stack_events", {"StackEvents": events})
        stubber.add_response("describe_events", {"OperationEvents": [finding]})
        with pytest.raises(StackFailed, match=r"Function \(.*\): the cause$"):
            Stack(clients, "Stack", print).create({}, TemplateBody="{}")
