"""Builders for Amazon States Language fragments."""

from dataclasses import dataclass
from typing import Any

LAMBDA_INVOKE = "arn:{partition}:states:::lambda:invoke"
START_EXECUTION = "arn:{partition}:states:::states:startExecution"
LAMBDA_SERVICE_ERRORS = [
    "Lambda.ClientExecutionTimeoutException",
    "Lambda.ServiceException",
    "Lambda.AWSLambdaException",
    "Lambda.SdkClientException",
    "Lambda.TooManyRequestsException",
    # Lambda is reactivating a function that was idle for weeks (aws/aws-cdk issue 20123).
    "Lambda.CodeArtifactUserPendingException",
]
RUNTIME_ERRORS = ["Lambda.Unknown", "Sandbox.Timedout", "Runtime.ExitError"]
"""The function timed out, or its process ended."""
CRASH_ERRORS = [*RUNTIME_ERRORS, "States.TaskFailed"]
"""`States.TaskFailed` matches any task failure, so list these after more specific errors."""
EXECUTION_EXISTS_ERRORS = ["StepFunctions.ExecutionAlreadyExistsException", "ExecutionAlreadyExists"]

State = dict[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class LambdaTarget:
    """Partition and ARN of a Lambda function to invoke."""

    partition: str
    function: str


def build_invoke_task(target: LambdaTarget, payload: State, result_keys: tuple[str, ...]) -> State:
    """Build a Task state that calls lambda:Invoke. The caller adds `Next` or `End`.

    Args:
        target: The function to invoke.
        payload: The event. Keys that end in `.$` take a JSONPath.
        result_keys: Top-level keys of the function's response to keep. The state fails if one is missing.
    """
    return {
        "Type": "Task",
        "Resource": LAMBDA_INVOKE.format(partition=target.partition),
        "Parameters": {"FunctionName": target.function, "Payload": payload},
        "ResultSelector": {f"{name}.$": f"$.Payload.{name}" for name in result_keys},
    }


def build_switch(variable: str, next_states: dict[str, str], default_state: str) -> State:
    """Build a Choice state that selects the next state by the string at the JSONPath `variable`."""
    choices = [
        {"Variable": variable, "StringEquals": value, "Next": name} for value, name in next_states.items()
    ]
    return {"Type": "Choice", "Choices": choices, "Default": default_state}


def build_choice(variable: str, condition: State, next_state: str, default_state: str) -> State:
    """Build a Choice state with one condition and a default.

    Args:
        variable: JSONPath of the value to test.
        condition: A comparison, such as `{"NumericGreaterThan": 0}`.
        next_state: Name of the next state if the condition holds.
        default_state: Name of the next state otherwise.
    """
    return {
        "Type": "Choice",
        "Choices": [{"Variable": variable, **condition, "Next": next_state}],
        "Default": default_state,
    }


def build_retrier(errors: list[str], *, seconds: int, attempts: int, backoff: float = 2) -> State:
    """Build a `Retry` entry. Step Functions uses the first entry that matches an error.

    Args:
        errors: Error names to match.
        seconds: Delay before the first retry.
        attempts: Maximum number of retries, excluding the first attempt.
        backoff: Factor by which the delay grows with each retry.
    """
    return {
        "ErrorEquals": errors,
        "IntervalSeconds": seconds,
        "MaxAttempts": attempts,
        "BackoffRate": backoff,
    }


def build_catcher(errors: list[str], next_state: str, path: str = "$.error") -> State:
    """Build a `Catch` entry.

    Args:
        errors: Error names to match, such as `States.ALL`.
        next_state: Name of the state that handles the error.
        path: JSONPath at which `{Error, Cause}` is added to the state's input.
    """
    return {"ErrorEquals": errors, "ResultPath": path, "Next": next_state}
