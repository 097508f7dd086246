"""Tests for ExecutionVerifier when Step Functions lags or fails."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import Mock

import pytest
from botocore.exceptions import ReadTimeoutError

from driftwarden.core.errors import ServiceUnavailableError, UnverifiedInvocationError
from driftwarden.gate.execution_verifier import ExecutionInfo, ExecutionVerifier
from tests.support.gate.builders import make_decision
from tests.support.memory.memory_aws import build_client_error
from tests.support.tables import table

MACHINE = "arn:aws:states:eu-central-1:1:stateMachine:Driftwarden"
RUN = "arn:aws:states:eu-central-1:1:execution:Driftwarden-run:p-1"
NOW = datetime(2025, 1, 31, tzinfo=UTC)


class LaggingStepFunctions:
    """Fake Step Functions whose first reads return stale data."""

    def __init__(self, *states: str, stale_reads: int = 0, error: Exception | None = None) -> None:
        self.states = states
        self.stale_reads = stale_reads
        self.error = error
        self.slept: list[float] = []

    def retrying_client(self, service: str) -> LaggingStepFunctions:
        assert service == "stepfunctions"
        return self

    def describe_execution(self, *, executionArn: str) -> dict[str, Any]:
        self._raise_if_failing()
        if self._is_stale():
            raise build_client_error("ExecutionDoesNotExist", "DescribeExecution", message="?")
        fields = {"stateMachineArn": f"{MACHINE}-run", "status": "RUNNING", "startDate": NOW}
        return {**fields, "executionArn": executionArn, "input": "{}"}

    def get_paginator(self, name: str) -> LaggingStepFunctions:
        assert name == "get_execution_history"
        return self

    def paginate(self, *, executionArn: str) -> list[dict[str, Any]]:
        self._raise_if_failing()
        seen = self.states[:1] if self._is_stale() else self.states
        details = [{"name": name, "input": "not JSON"} for name in seen]
        return [{"events": [{"timestamp": NOW, "stateEnteredEventDetails": detail}]} for detail in details]

    def _is_stale(self) -> bool:
        self.stale_reads -= 1
        return self.stale_reads >= 0

    def _raise_if_failing(self) -> None:
        if self.error:
            raise self.error


def make_verifier(states: LaggingStepFunctions) -> ExecutionVerifier:
    clients: Any = states
    machines = {f"{name}_arn": f"{MACHINE}-{name}" for name in ("revert", "decide")}
    return ExecutionVerifier(clients=clients, sleep=states.slept.append, **machines)


@pytest.mark.parametrize("stale_reads", [0, 1, 4])
def test_new_execution_is_polled_until_visible(stale_reads: int) -> None:
    states = LaggingStepFunctions(stale_reads=stale_reads)
    assert make_verifier(states).require_running(RUN, f"{MACHINE}-run").name == "p-1"
    assert len(states.slept) == stale_reads


def test_unknown_execution_is_rejected() -> None:
    with pytest.raises(UnverifiedInvocationError, match="was not found"):
        make_verifier(LaggingStepFunctions(stale_reads=99)).require_running(RUN, f"{MACHINE}-run")


@pytest.mark.parametrize("stale_reads", [0, 2])
def test_new_state_is_polled_until_visible(stale_reads: int) -> None:
    states = LaggingStepFunctions("WaitForApproval", "Execute", stale_reads=stale_reads)
    assert make_verifier(states).require_state(RUN, "Execute").input == {}
    assert len(states.slept) == stale_reads


def test_previous_state_is_rejected() -> None:
    with pytest.raises(UnverifiedInvocationError, match="is not in state Execute"):
        make_verifier(LaggingStepFunctions("Execute", "Verify")).require_state(RUN, "Execute")


@pytest.mark.parametrize(
    "error",
    [
        build_client_error("AccessDeniedException", "DescribeExecution", message="no"),
        build_client_error("ThrottlingException", "DescribeExecution", message="no"),
        ReadTimeoutError(endpoint_url="https://states"),
    ],
)
def test_api_failure_raises_service_unavailable(error: Exception) -> None:
    verifier = make_verifier(LaggingStepFunctions(error=error))
    for check in (
        lambda: verifier.require_running(RUN, f"{MACHINE}-run"),
        lambda: verifier.require_state(RUN, "Execute"),
    ):
        with pytest.raises(ServiceUnavailableError, match="Failed to get the status"):
            check()


REQUEST = "arn:aws:states:eu-central-1:1:execution:Driftwarden-revert:request"
PLANNED = {"planId": "p", "number": 1, "source": "cdkd", "requestedBy": "ann", "review": {"reason": "undo"}}
STACK = {"stack": "Shop", "region": "eu-central-1"}
OPEN_INPUT = {**STACK, "plan": {**PLANNED, "name": "p-1"}}
RUN_INPUT = {
    **PLANNED,
    **STACK,
    "reason": "undo",
    "request": REQUEST,
    "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID": REQUEST,
}
RUN_INFO = ExecutionInfo(
    arn=RUN, machine=f"{MACHINE}-run", name="p-1", status="RUNNING", started_at=NOW, input=RUN_INPUT
)


def stub_verifier(states: dict[str, Any], **description: Any) -> ExecutionVerifier:
    """Return a verifier that sees a `revert` execution. `states` has the input of each entered state."""
    events: list[dict[str, Any]] = [{"type": "ExecutionStarted", "timestamp": NOW}]
    for name, state_input in states.items():
        details = {"name": name, "input": json.dumps(state_input)}
        events.append({"timestamp": NOW, "stateEnteredEventDetails": details})
    clients = Mock()
    client = clients.retrying_client.return_value
    client.describe_execution.return_value = {
        "stateMachineArn": f"{MACHINE}-revert",
        "status": "RUNNING",
        "startDate": NOW,
        **description,
    }
    client.get_paginator.return_value.paginate.return_value = [{"events": events}]
    return make_verifier(clients)


@table(
    "execution, description, message",
    {
        "ended": (REQUEST, {"status": "ABORTED"}, "is not running"),
        "ARN of another machine": (RUN, {}, "may not invoke this step"),
        "described as another machine's": (REQUEST, {"stateMachineArn": "other"}, "was not found"),
        "redriven": (REQUEST, {"redriveCount": 1}, "was redriven"),
    },
)
def test_execution_is_rejected(execution: str, description: dict[str, Any], message: str) -> None:
    with pytest.raises(UnverifiedInvocationError, match=message):
        stub_verifier({}, **description).require_running(execution, f"{MACHINE}-revert")


@pytest.mark.parametrize(("text", "parsed"), [('{"a": 1}', {"a": 1}), ("[1]", {}), (None, {})])
def test_description_has_the_cause_and_an_input_object(text: str | None, parsed: dict[str, Any]) -> None:
    info = stub_verifier({}, input=text, cause="stopped").require_execution(REQUEST, f"{MACHINE}-revert")
    assert (info.input, info.cause) == (parsed, "stopped")


def test_execution_without_states_is_rejected() -> None:
    with pytest.raises(UnverifiedInvocationError, match="is not in state"):
        stub_verifier({}).require_state(RUN, "Execute")


@table(
    "status, states, is_waiting",
    {
        "waiting": ("RUNNING", ["WaitForApproval"], True),
        "stopped while it waited": ("ABORTED", ["WaitForApproval"], False),
        "already approved": ("RUNNING", ["WaitForApproval", "Execute"], False),
        "just started": ("RUNNING", [], False),
    },
)
def test_run_waits_only_in_the_approval_state(status: str, states: list[str], is_waiting: bool) -> None:
    state = stub_verifier(dict.fromkeys(states)).find_waiting_state(replace(RUN_INFO, status=status))
    assert (state is not None) is is_waiting


@table(
    "changes, is_submitted",
    {
        "genuine": ({}, True),
        "for an earlier run": ({"started_at": NOW - timedelta(seconds=1)}, False),
        "a rejection": ({"input": {"planId": "a" * 64, "decision": "reject"}}, False),
        "by a requester": ({"machine": f"{MACHINE}-revert"}, False),
    },
)
def test_stored_approval_needs_its_execution(changes: dict[str, Any], is_submitted: bool) -> None:
    genuine = replace(
        RUN_INFO, machine=f"{MACHINE}-decide", input={"planId": "a" * 64, "decision": "approve"}
    )
    assert (
        stub_verifier({}).is_submitted_by(make_decision(), replace(genuine, **changes), RUN_INFO)
        is is_submitted
    )


def test_run_that_its_parent_opened_is_accepted() -> None:
    stub_verifier({"Open": OPEN_INPUT, "SentForApproval": {}}).verify_parent(RUN_INFO)


@table(
    "state, run",
    {
        "parent opened nothing": ("Plan", RUN_INFO),
        "another name": ("Open", replace(RUN_INFO, name="p-2")),
        "another plan": ("Open", replace(RUN_INFO, input={**RUN_INPUT, "planId": "q"})),
        "extra field": ("Open", replace(RUN_INFO, input={**RUN_INPUT, "decision": "approve"})),
    },
)
def test_forged_run_is_rejected(state: str, run: ExecutionInfo) -> None:
    with pytest.raises(UnverifiedInvocationError, match="was not started by"):
        stub_verifier({state: OPEN_INPUT}).verify_parent(run)
