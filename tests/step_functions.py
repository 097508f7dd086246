"""Fakes of the Step Functions and CloudTrail APIs that the approval gate calls."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import Any, Final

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


class Missing(Exception):
    """A Step Functions error. The message is the error code."""

    def told_by(self, client: Any, operation: str) -> Exception:
        """Convert to the exception that the client would raise."""
        code = str(self)
        told = {"Error": {"Code": code, "Message": "gone"}}
        error: Exception = client.exceptions.from_code(code)(told, operation)
        return error


class StepFunctions:
    """In-memory executions that tests advance manually."""

    def __init__(self) -> None:
        self.executions: dict[str, dict[str, Any]] = {}
        self.waiting: dict[str, str] = {}
        self.used: list[str] = []

    def start(self, execution: str, given: dict[str, Any]) -> str:
        """Start an execution unless it already exists."""
        machine, _, name = execution.replace(":execution:", ":stateMachine:").rpartition(":")
        made = {"executionArn": execution, "stateMachineArn": machine, "name": name, "status": "RUNNING"}
        known = {**made, "startDate": NOW, "input": json.dumps(given), "events": []}
        self.executions.setdefault(execution, known)
        return execution

    def enter(self, execution: str, name: str, at: datetime = NOW, **more: Any) -> dict[str, Any]:
        """Enter a state, adding `extra` to the execution's data."""
        found = self.executions[execution]
        given = {**self.carried(execution), **more}
        details = {"name": name, "input": json.dumps(given)}
        event = {"timestamp": at, "type": "TaskStateEntered", "id": len(found["events"]) + 1}
        found["events"].append({**event, "stateEnteredEventDetails": details})
        return given

    def carried(self, execution: str) -> dict[str, Any]:
        """Return the input of the execution's current state."""
        found = self.executions[execution]
        last = found["events"][-1]["stateEnteredEventDetails"] if found["events"] else found
        carried: dict[str, Any] = json.loads(last["input"])
        return carried

    def end(self, execution: str, status: str, **more: Any) -> None:
        """End an execution with the given status."""
        self.executions[execution].update(status=status, **more)

    def answer(self, operation: str, arguments: dict[str, Any]) -> Any:
        """Return the response to an API call, or None if the operation is not faked."""
        if operation == "SendTaskSuccess":
            return self._woken(arguments["taskToken"], json.loads(arguments["output"]))
        if operation not in ("DescribeExecution", "GetExecutionHistory"):
            return None
        found = self.executions.get(arguments["executionArn"])
        if found is None:
            raise Missing("ExecutionDoesNotExist")
        if operation == "GetExecutionHistory":
            return {"events": found["events"]}
        return {key: value for key, value in found.items() if key != "events"}

    def _woken(self, token: str, output: dict[str, Any]) -> dict[str, Any]:
        execution = self.waiting.pop(token, "")
        if not execution or self.executions[execution]["status"] != "RUNNING":
            raise Missing("TaskTimedOut")
        self.used.append(token)
        then = {"approve": "Execute", "cancel": "NotifyCancelled"}.get(output["decision"], "NotifyRejected")
        self.enter(execution, then, decision=output)
        return {"ResponseMetadata": {"HTTPStatusCode": 200}}


def recorded(execution: str, user: str) -> str:
    """Return a CloudTrail StartExecution event by `user`, as JSON."""
    who = {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/{user}"}
    return json.dumps({"responseElements": {"executionArn": execution}, "userIdentity": who})
