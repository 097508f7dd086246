"""Builders for Amazon States Language fragments."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

INVOKE = "arn:{partition}:states:::lambda:invoke"
START = "arn:{partition}:states:::states:startExecution"
OF_LAMBDA = [
    "Lambda.ServiceException",
    "Lambda.AWSLambdaException",
    "Lambda.SdkClientException",
    "Lambda.TooManyRequestsException",
]
CRASHED = ["Lambda.Unknown", "Sandbox.Timedout", "Runtime.ExitError", "States.TaskFailed"]
"""`States.TaskFailed` matches any task failure, so list these after more specific errors."""
NAME_TAKEN = ["StepFunctions.ExecutionAlreadyExistsException", "ExecutionAlreadyExists"]

State = dict[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    """Partition and ARN of a Lambda function to invoke."""

    partition: str
    function: str


def invoke(target: Target, payload: State, answer: tuple[str, ...]) -> State:
    """Build a Task state that invokes a function and keeps `result_keys` of its response."""
    return {
        "Type": "Task",
        "Resource": INVOKE.format(partition=target.partition),
        "Parameters": {"FunctionName": target.function, "Payload": payload},
        "ResultSelector": {f"{name}.$": f"$.Payload.{name}" for name in answer},
    }


def choice(variable: str, condition: State, then: str, otherwise: str) -> State:
    """Build a Choice state with one condition and a default."""
    return {
        "Type": "Choice",
        "Choices": [{"Variable": variable, **condition, "Next": then}],
        "Default": otherwise,
    }


def retry(errors: list[str], seconds: int, attempts: int, *, backoff: float = 2) -> State:
    """Build a `Retry` entry. Step Functions uses the first entry that matches an error."""
    return {
        "ErrorEquals": errors,
        "IntervalSeconds": seconds,
        "MaxAttempts": attempts,
        "BackoffRate": backoff,
    }


def catch(errors: list[str], then: str, path: str = "$.error") -> State:
    """Build a `Catch` entry that stores the error at `path`."""
    return {"ErrorEquals": errors, "ResultPath": path, "Next": then}
