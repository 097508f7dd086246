"""Fakes of the Step Functions and CloudTrail APIs that the approval gate calls."""

import json
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

from tests.support.scan.cloudtrail_records import build_lookup_response

ACCOUNT: Final = "123456789012"
EXECUTIONS: Final = f"arn:aws:states:us-east-1:{ACCOUNT}:execution:Driftwarden"
REVERT, RUN, DECIDE = (f"{EXECUTIONS}-{name}" for name in ("revert", "run", "decide"))
MACHINES: Final = {
    f"{name}_ARN": executions.replace(":execution:", ":stateMachine:")
    for name, executions in {"REVERT": REVERT, "RUN": RUN, "DECIDE": DECIDE}.items()
}
"""Environment variables with the state machine ARNs."""
NOW: Final = datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
LATER: Final = datetime(2999, 1, 1, tzinfo=UTC)


class FakeServiceError(Exception):
    """A Step Functions error. The message is the error code."""

    def to_client_error(self, client: Any, operation: str) -> Exception:
        """Convert to the exception that the client would raise."""
        code = str(self)
        response = {"Error": {"Code": code, "Message": "gone"}}
        error: Exception = client.exceptions.from_code(code)(response, operation)
        return error


class FakeStepFunctions:
    """In-memory executions that tests advance manually."""

    def __init__(self) -> None:
        self.executions: dict[str, dict[str, Any]] = {}
        self.waiting: dict[str, str] = {}
        self.used: list[str] = []

    def start(self, execution: str, execution_input: dict[str, Any]) -> str:
        """Start an execution unless it already exists."""
        machine, _, name = execution.replace(":execution:", ":stateMachine:").rpartition(":")
        fields = {"executionArn": execution, "stateMachineArn": machine, "name": name, "status": "RUNNING"}
        description = {**fields, "startDate": NOW, "input": json.dumps(execution_input), "events": []}
        self.executions.setdefault(execution, description)
        return execution

    def enter(self, execution: str, name: str, at: datetime = NOW, **extra: Any) -> dict[str, Any]:
        """Enter a state, adding `extra` to the execution's data."""
        description = self.executions[execution]
        execution_input = {**self.get_state_input(execution), **extra}
        details = {"name": name, "input": json.dumps(execution_input)}
        event = {"timestamp": at, "type": "TaskStateEntered", "id": len(description["events"]) + 1}
        description["events"].append({**event, "stateEnteredEventDetails": details})
        return execution_input

    def get_state_input(self, execution: str) -> dict[str, Any]:
        """Return the input of the execution's current state."""
        description = self.executions[execution]
        last = description["events"][-1]["stateEnteredEventDetails"] if description["events"] else description
        state_input: dict[str, Any] = json.loads(last["input"])
        return state_input

    def end(self, execution: str, status: str, **extra: Any) -> None:
        """End an execution with the given status."""
        self.executions[execution].update(status=status, **extra)

    def handle_request(self, operation: str, arguments: dict[str, Any]) -> Any:
        """Return the response to an API call, or None if the operation is not faked."""
        if operation == "SendTaskSuccess":
            return self._send_task_success(arguments["taskToken"], json.loads(arguments["output"]))
        if operation == "ListExecutions":
            wanted = {"stateMachineArn": arguments["stateMachineArn"]}
            wanted |= {"status": arguments["statusFilter"]} if "statusFilter" in arguments else {}
            return {"executions": [e for e in self.executions.values() if wanted.items() <= e.items()]}
        if operation not in ("DescribeExecution", "GetExecutionHistory"):
            return None
        description = self.executions.get(arguments["executionArn"])
        if description is None:
            raise FakeServiceError("ExecutionDoesNotExist")
        if operation == "GetExecutionHistory":
            return {"events": description["events"]}
        return {key: value for key, value in description.items() if key != "events"}

    def _send_task_success(self, token: str, output: dict[str, Any]) -> dict[str, Any]:
        execution = self.waiting.pop(token, "")
        if not execution or self.executions[execution]["status"] != "RUNNING":
            raise FakeServiceError("TaskTimedOut")
        self.used.append(token)
        next_state = {"approve": "Execute", "cancel": "NotifyCancelled"}.get(
            output["decision"], "NotifyRejected"
        )
        self.enter(execution, next_state, decision=output)
        return {"ResponseMetadata": {"HTTPStatusCode": 200}}


def look_up_starts(users: Mapping[str, str]) -> dict[str, Any]:
    """Return the response of LookupEvents for StartExecution. `users` has a user's name by execution ARN."""
    return build_lookup_response(
        {
            "responseElements": {"executionArn": execution},
            "userIdentity": {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/{user}"},
        }
        for execution, user in users.items()
    )
