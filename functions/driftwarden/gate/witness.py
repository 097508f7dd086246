"""Verification of Lambda invocations against Step Functions.

A principal with `lambda:InvokeFunction` can send any event. Each function therefore reads its input from the
execution that the event refers to, and acts only if that execution belongs to the expected state machine, is
running, and is in the state that invokes the function.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from dataclasses import field
from datetime import datetime
from typing import Any, Final, TypeVar

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.errors import ForgedCall, NotAnswered
from driftwarden.frozen import dataclass
from driftwarden.refusals import code_of, describe

OPENING: Final = "Open"
"""The state of `revert` that starts a run."""
ASKING: Final = "WaitForApproval"
EXECUTING: Final = ("Execute", "ExecuteOnceUnlocked")
IDENTIFYING: Final = "Identify"
PROVING: Final = "Verify"
RUNNING: Final = "RUNNING"
STOPPED: Final = frozenset({"ABORTED", "TIMED_OUT"})

# Seconds. Step Functions reads are eventually consistent (API reference, DescribeExecution).
_PAUSES: Final = (0.2, 0.5, 1.0, 2.0)
T = TypeVar("T")
_UNKNOWN: Final = frozenset({"ExecutionDoesNotExist", "InvalidArn"})


@dataclass(frozen=True, slots=True, kw_only=True)
class Machines:
    """ARNs of the gate's state machines: `revert` plans, `run` executes, `decide` records decisions."""

    revert: str
    run: str
    decide: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Seen:
    """The result of DescribeExecution. `cause` is set if the execution was stopped."""

    arn: str
    machine: str
    name: str
    status: str
    started: datetime
    given: dict[str, Any]
    cause: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Entered:
    """A state that an execution entered, with its input and entry time."""

    name: str
    given: dict[str, Any]
    at: datetime


@dataclass(frozen=True, slots=True, kw_only=True)
class Witness:
    """Checks executions with DescribeExecution and GetExecutionHistory.

    Methods raise UnverifiedInvocationError if a check fails, and ServiceUnavailableError if an API call
    fails.
    """

    clients: Clients
    machines: Machines
    sleep: Callable[[float], None] = field(default=time.sleep)

    def running(self, execution: str, *machines: str) -> Seen:
        """Describe an execution, which must be running and belong to one of `machines` (ARNs)."""
        seen = self.described(execution, *machines)
        if seen.status != RUNNING:
            raise ForgedCall(
                f"{execution} is not running ({seen.status}). No action was taken. The function was "
                "invoked directly, or the execution was stopped."
            )
        return seen

    def described(self, execution: str, *machines: str) -> Seen:
        """Describe an execution, which must belong to one of `machines` (ARNs) and not be redriven."""
        runs = [f"{machine.replace(':stateMachine:', ':execution:')}:" for machine in machines]
        if not any(execution.startswith(run) for run in runs):
            raise ForgedCall(f"{execution[:300]} may not invoke this step. No action was taken.")
        found = self._patiently(lambda: self._describe(execution))
        if found is None or found["stateMachineArn"] not in machines:
            raise ForgedCall(f"Execution {execution[:300]} was not found. No action was taken.")
        if found.get("redriveCount"):
            # A redrive must not revive a request or decision that has already ended.
            raise ForgedCall(
                f"{execution} was redriven. No action was taken. Submit a new request or decision instead."
            )
        return Seen(
            arn=execution,
            machine=found["stateMachineArn"],
            name=execution.rpartition(":")[2],
            status=found["status"],
            started=found["startDate"],
            given=_object(found.get("input")),
            cause=str(found.get("cause") or ""),
        )

    def state(self, execution: str, *names: str) -> Entered:
        """Return the execution's current state, which must be one of `names`."""

        def entered() -> Entered | None:
            found = self.last_state(execution)
            return found if found is not None and found.name in names else None

        found = self._patiently(entered)
        if found is None:
            raise ForgedCall(
                f"{execution} is not in state {' or '.join(sorted(names))}. No action was taken. "
                "The function was invoked directly."
            )
        return found

    def last_state(self, execution: str) -> Entered | None:
        """Return the state that the execution entered most recently, if any."""
        return next(reversed(self._entered(execution)), None)

    def check_opened(self, run: Seen) -> None:
        """Check that a `revert` execution started this run with exactly this name and input."""
        parent = self.described(str(run.given.get("request", "")), self.machines.revert)
        opened = [state.given for state in self._entered(parent.arn) if state.name == OPENING]
        plan = opened[-1].get("plan", {}) if opened else {}
        if (
            not opened
            or run.name != plan.get("name")
            or run.given != _begins_with(opened[-1], plan, parent.arn)
        ):
            raise ForgedCall(
                f"{run.arn} was not started by {parent.arn} as its input claims. No action was taken. "
                "To request a revert, start the revert state machine with stack, region and reason."
            )

    def _entered(self, execution: str) -> list[Entered]:
        return [
            Entered(name=details["name"], given=_object(details.get("input")), at=event["timestamp"])
            for event in self._events(execution)
            if (details := event.get("stateEnteredEventDetails"))
        ]

    def _events(self, execution: str) -> list[dict[str, Any]]:
        pages = self._client().get_paginator("get_execution_history")
        try:
            return [e for page in pages.paginate(executionArn=execution) for e in page["events"]]
        except (BotoCoreError, ClientError) as error:
            raise _silent(execution, error) from error

    def _describe(self, execution: str) -> dict[str, Any] | None:
        try:
            found: dict[str, Any] = self._client().describe_execution(executionArn=execution)
        except ClientError as error:
            if code_of(error) in _UNKNOWN:
                return None
            raise _silent(execution, error) from error
        except BotoCoreError as error:
            raise _silent(execution, error) from error
        return found

    def _patiently(self, look: Callable[[], T | None]) -> T | None:
        found = look()
        for pause in _PAUSES:
            if found is not None:
                break
            self.sleep(pause)
            found = look()
        return found

    def _client(self) -> Any:
        return self.clients.reader("stepfunctions")


def _begins_with(asked: dict[str, Any], plan: dict[str, Any], request: str) -> dict[str, Any]:
    """Return the exact input that `revert` gives a run. Extra keys would reach every later state."""
    return {
        **{name: plan.get(name) for name in ("planId", "number", "requestedBy")},
        **{name: asked.get(name) for name in ("stack", "region", "reason")},
        "request": request,
        "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID": request,
    }


def _object(text: Any) -> dict[str, Any]:
    try:
        found = json.loads(text)
    except (TypeError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}


def _silent(execution: str, error: Exception) -> NotAnswered:
    return NotAnswered(
        f"Failed to get the status of {execution} ({describe(error)}). No action was taken. "
        "Allow states:DescribeExecution and states:GetExecutionHistory on the gate's executions."
    )
