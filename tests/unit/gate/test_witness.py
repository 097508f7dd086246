"""Tests for ExecutionVerifier when Step Functions lags or fails."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import pytest
from botocore.exceptions import ClientError, ReadTimeoutError

from driftwarden.errors import ForgedCall, NotAnswered
from driftwarden.gate.witness import Machines, Witness

MACHINE = "arn:aws:states:eu-central-1:1:stateMachine:Driftwarden"
RUN = "arn:aws:states:eu-central-1:1:execution:Driftwarden-run:p-1"
NOW = datetime(2025, 1, 31, tzinfo=UTC)


class States:
    """Fake Step Functions whose first reads return stale data."""

    def __init__(self, *states: str, late: int = 0, error: Exception | None = None) -> None:
        self.states = states
        self.late = late
        self.error = error
        self.slept: list[float] = []

    def reader(self, service: str) -> States:
        assert service == "stepfunctions"
        return self

    def describe_execution(self, *, executionArn: str) -> dict[str, Any]:
        self._answer()
        if self._early():
            raise ClientError(
                {"Error": {"Code": "ExecutionDoesNotExist", "Message": "?"}}, "DescribeExecution"
            )
        known = {"stateMachineArn": f"{MACHINE}-run", "status": "RUNNING", "startDate": NOW}
        return {**known, "executionArn": executionArn, "input": "{}"}

    def get_paginator(self, name: str) -> States:
        assert name == "get_execution_history"
        return self

    def paginate(self, *, executionArn: str) -> list[dict[str, Any]]:
        self._answer()
        seen = self.states[:1] if self._early() else self.states
        details = [{"name": name, "input": "not JSON"} for name in seen]
        return [{"events": [{"timestamp": NOW, "stateEnteredEventDetails": each}]} for each in details]

    def _early(self) -> bool:
        self.late -= 1
        return self.late >= 0

    def _answer(self) -> None:
        if self.error:
            raise self.error


def witness(states: States) -> Witness:
    clients: Any = states
    machines = Machines(**{name: f"{MACHINE}-{name}" for name in ("revert", "run", "decide")})
    return Witness(clients=clients, machines=machines, sleep=states.slept.append)


@pytest.mark.parametrize("late", [0, 1, 4])
def test_new_execution_is_polled_until_visible(late: int) -> None:
    states = States(late=late)
    assert witness(states).running(RUN, f"{MACHINE}-run").name == "p-1"
    assert len(states.slept) == late


def test_unknown_execution_is_rejected() -> None:
    with pytest.raises(ForgedCall, match="was not found"):
        witness(States(late=99)).running(RUN, f"{MACHINE}-run")


@pytest.mark.parametrize("late", [0, 2])
def test_new_state_is_polled_until_visible(late: int) -> None:
    states = States("WaitForApproval", "Execute", late=late)
    assert witness(states).state(RUN, "Execute").given == {}
    assert len(states.slept) == late


def test_previous_state_is_rejected() -> None:
    with pytest.raises(ForgedCall, match="is not in state Execute"):
        witness(States("Execute", "Verify")).state(RUN, "Execute")


@pytest.mark.parametrize(
    "error",
    [
        ClientError({"Error": {"Code": "AccessDeniedException", "Message": "no"}}, "DescribeExecution"),
        ClientError({"Error": {"Code": "ThrottlingException", "Message": "no"}}, "DescribeExecution"),
        ReadTimeoutError(endpoint_url="https://states"),
    ],
)
def test_api_failure_raises_service_unavailable(error: Exception) -> None:
    silent = witness(States(error=error))
    for ask in (lambda: silent.running(RUN, f"{MACHINE}-run"), lambda: silent.state(RUN, "Execute")):
        with pytest.raises(NotAnswered, match="Failed to get the status"):
            ask()
