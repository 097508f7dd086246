"""Amazon States Language definitions of the approval gate's four state machines.

A requester starts `revert`, which creates a plan and starts `run` under a name derived from the plan. `run`
requests approval, waits, executes, verifies and notifies. Because of this split a plan cannot be open twice,
requests return within seconds, executions can be found by plan id, and user input is never mistaken for
workflow state. `decide` records decisions and `remind` sends a reminder.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from infra.states import (
    CRASHED,
    INVOKE,
    NAME_TAKEN,
    OF_LAMBDA,
    START,
    State,
    Target,
    catch,
    choice,
    invoke,
    retry,
)

SILENT = "NotAnswered"
"""Raised by a function when its own call to Step Functions fails."""
NO_REQUEST = ["UsageError", "GateError"]
"""The request is malformed or the stack allows no reverts. Lambda reports errors by class name."""
REFUSALS = [
    "ForgedCall",
    "GateError",
    "NotAllowed",
    "PlanMismatch",
    "UnknownPlan",
    "UsageError",
    "ConfigurationError",
    "RoleNotAssumed",
]
SELF = {"execution.$": "$$.Execution.Id"}
"""Functions receive only the execution ARN and fetch everything else from Step Functions."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Functions:
    """ARNs of the Lambda functions and nested state machines that the definitions invoke."""

    partition: str
    plan: str
    ask: str
    decide: str
    execute: str
    run: str
    remind: str

    def call(self, function: str) -> Target:
        """Return the invocation target for a function ARN."""
        return Target(partition=self.partition, function=function)


def revert_definition(functions: Functions) -> dict[str, Any]:
    """Build the state machine that plans a revert and starts its run, or cancels a request."""
    return {
        "Comment": "Start with {stack, region, reason}, or with {cancel: planId, reason} to cancel. "
        "Nothing changes until the plan is approved.",
        "StartAt": "Taken back?",
        "States": {
            "Taken back?": choice("$.cancel", {"IsPresent": True}, "Cancel", "Plan"),
            **_opening(functions),
            "Cancel": {
                **_deciding(functions, "cancel"),
                "Catch": [catch(["States.ALL"], "Refused")],
                "Next": "Cancelled",
            },
            **_telling(functions, {"NotifyFailed": "Failed"}),
            **{
                name: {"Type": "Succeed"}
                for name in ("NothingToRevert", "AlreadyOpen", "Opened", "Cancelled")
            },
            "NothingRevertible": {"Type": "Fail", "Error": "NothingRevertible", "CausePath": "$.plan.why"},
            "NothingRecorded": {"Type": "Fail", "Error": "NothingRecorded", "CausePath": "$.plan.why"},
            **_ends(),
        },
    }


def run_definition(functions: Functions, *, approval_seconds: int, four_eyes: bool = False) -> dict[str, Any]:
    """Build the state machine that takes a plan from approval request to outcome.

    With `four_eyes`, execution waits until CloudTrail shows that requester and approver differ.
    """
    return {
        "Comment": "Started by the state machine revert, once for each plan; others are refused.",
        "StartAt": "RemindLater",
        "States": {
            "RemindLater": _reminding(functions),
            **_approval(functions, approval_seconds, "Identify" if four_eyes else "Execute"),
            **(_identifying(functions) if four_eyes else {}),
            **_doing(functions),
            **_telling(
                functions,
                {
                    "NotifyOutcome": "All reverted?",
                    "NotifyRejected": "Rejected",
                    "NotifyCancelled": "Cancelled",
                    "NotifyExpired": "Expired",
                    "NotifyFailed": "Failed",
                },
            ),
            "All reverted?": choice(
                "$.told.ending", {"StringEquals": "reverted"}, "Reverted", "PartiallyReverted"
            ),
            **{name: {"Type": "Succeed"} for name in ("Reverted", "Rejected", "Cancelled", "Expired")},
            "PartiallyReverted": {"Type": "Fail", "Error": "PartiallyReverted", "CausePath": "$.told.cause"},
            **_ends(),
        },
    }


def decide_definition(functions: Functions) -> dict[str, Any]:
    """Build the state machine that records the decision given as its execution input."""
    return {
        "Comment": "Start with {planId, decision, resources?, removals?, reason}, as in the notification.",
        "StartAt": "RecordDecision",
        "States": {"RecordDecision": {**_deciding(functions, "decide"), "End": True}},
    }


def remind_definition(functions: Functions, *, approval_seconds: int) -> dict[str, Any]:
    """Build the state machine that sends a reminder after three quarters of the approval timeout."""
    return {
        "Comment": "Started by each run of a plan.",
        "StartAt": "Wait",
        "States": {
            "Wait": {"Type": "Wait", "Seconds": approval_seconds * 3 // 4, "Next": "Remind"},
            "Remind": {
                **invoke(
                    functions.call(functions.ask),
                    {"step": "remind", "execution.$": "$.execution"},
                    ("reminded",),
                ),
                "Retry": [retry(["PublishError", SILENT, *OF_LAMBDA, *CRASHED[:3]], 5, 5)],
                "End": True,
            },
        },
    }


def _opening(functions: Functions) -> dict[str, State]:
    counts = ("resources", "removals", "refused")
    answer = ("outcome", "planId", "number", "name", "plan", *counts, "requestedBy", "why")
    outcomes = {
        "planned": "Open",
        "alreadyOpen": "AlreadyOpen",
        "nothingToRevert": "NothingToRevert",
        "nothingRecorded": "NothingRecorded",
    }
    return {
        "Plan": {
            **invoke(functions.call(functions.plan), {"step": "plan", **SELF}, answer),
            "ResultPath": "$.plan",
            "Retry": [retry(["PublishError", SILENT, *OF_LAMBDA], 2, 5)],
            "Catch": [catch(NO_REQUEST, "Refused"), catch(["States.ALL"], "NotifyFailed")],
            "Next": "Drifted?",
        },
        "Drifted?": {
            "Type": "Choice",
            "Choices": [
                {"Variable": "$.plan.outcome", "StringEquals": outcome, "Next": then}
                for outcome, then in outcomes.items()
            ],
            "Default": "NothingRevertible",
        },
        "Open": {
            "Type": "Task",
            "Resource": START.format(partition=functions.partition),
            "Parameters": {
                "StateMachineArn": functions.run,
                "Name.$": "$.plan.name",
                "Input": {
                    "planId.$": "$.plan.planId",
                    "number.$": "$.plan.number",
                    "stack.$": "$.stack",
                    "region.$": "$.region",
                    "reason.$": "$.reason",
                    "requestedBy.$": "$.plan.requestedBy",
                    "request.$": "$$.Execution.Id",
                    "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID.$": "$$.Execution.Id",
                },
            },
            "ResultSelector": {"ExecutionArn.$": "$.ExecutionArn"},
            "ResultPath": "$.run",
            "Catch": [catch(NAME_TAKEN, "AlreadyOpen", "$.taken"), catch(["States.ALL"], "NotifyFailed")],
            "Next": "Opened",
        },
    }


def _deciding(functions: Functions, step: str) -> State:
    return {
        **invoke(
            functions.call(functions.decide),
            {"step": step, **SELF},
            ("planId", "decision", "resources", "removals", "missing", "revert"),
        ),
        "Retry": [retry(["PublishError", SILENT, *OF_LAMBDA, *CRASHED[:3]], 2, 5)],
    }


def _reminding(functions: Functions) -> State:
    """Start the reminder asynchronously. A failure does not affect the run."""
    return {
        "Type": "Task",
        "Resource": START.format(partition=functions.partition),
        "Parameters": {
            "StateMachineArn": functions.remind,
            "Name.$": "$$.Execution.Name",
            "Input": SELF,
        },
        "ResultSelector": {"execution.$": "$.ExecutionArn"},
        "ResultPath": "$.reminder",
        "Catch": [catch(["States.ALL"], "WaitForApproval", "$.noReminder")],
        "Next": "WaitForApproval",
    }


def _identifying(functions: Functions) -> dict[str, State]:
    """Wait up to 30 minutes for CloudTrail, which normally delivers events within minutes."""
    return {
        "Identify": {
            **invoke(
                functions.call(functions.decide), {"step": "identify", **SELF}, ("requester", "approver")
            ),
            "ResultPath": "$.identity",
            "Retry": [
                retry(["IdentityUnknown"], 60, 30, backoff=1),
                retry([SILENT, *OF_LAMBDA, *CRASHED[:3]], 5, 5),
            ],
            "Catch": [catch(["States.ALL"], "NotifyFailed")],
            "Next": "Execute",
        }
    }


def _approval(functions: Functions, seconds: int, approved: str) -> dict[str, State]:
    return {
        "WaitForApproval": {
            "Type": "Task",
            "Resource": f"{INVOKE.format(partition=functions.partition)}.waitForTaskToken",
            "TimeoutSeconds": seconds,
            "Parameters": {
                "FunctionName": functions.ask,
                "Payload": {"step": "ask", "taskToken.$": "$$.Task.Token", **SELF},
            },
            "ResultPath": "$.decision",
            "Retry": [retry(["PublishError", SILENT, *OF_LAMBDA], 5, 4)],
            "Catch": [catch(["States.Timeout"], "NotifyExpired"), catch(["States.ALL"], "NotifyFailed")],
            "Next": "Approved?",
        },
        "Approved?": {
            "Type": "Choice",
            "Choices": [
                {"Variable": "$.decision.decision", "StringEquals": answer, "Next": then}
                for answer, then in (("approve", approved), ("cancel", "NotifyCancelled"))
            ],
            "Default": "NotifyRejected",
        },
    }


def _doing(functions: Functions) -> dict[str, State]:
    failed = catch(["States.ALL"], "NotifyFailed")
    lasting = [
        # Listed first because the last retrier matches any error.
        retry(REFUSALS, 1, 0),
        # Each attempt completes some resources.
        retry(["OutOfTime"], 1, 100, backoff=1),
        retry(["PublishError", SILENT, *OF_LAMBDA], 2, 5),
        retry(CRASHED, 10, 3),
    ]
    execute = {
        **invoke(functions.call(functions.execute), {"step": "execute", **SELF}, ("results",)),
        "ResultPath": "$.executed",
        "Next": "Verify",
    }
    return {
        "Execute": {
            **execute,
            "Retry": [retry(["LockHeld"], 1, 0), *lasting],
            "Catch": [catch(["LockHeld"], "NotifyWaiting", "$.locked"), failed],
        },
        "NotifyWaiting": {
            **invoke(functions.call(functions.ask), {"step": "wait", **SELF}, ("told",)),
            "ResultPath": "$.waiting",
            "Retry": [retry(["PublishError", SILENT, *OF_LAMBDA, *CRASHED[:3]], 5, 3)],
            "Catch": [catch(["States.ALL"], "ExecuteOnceUnlocked", "$.notTold")],
            "Next": "ExecuteOnceUnlocked",
        },
        "ExecuteOnceUnlocked": {
            **execute,
            # The lock of a crashed attempt expires after 30 minutes.
            "Retry": [retry(["LockHeld"], 60, 6), *lasting],
            "Catch": [failed],
        },
        "Verify": {
            **invoke(functions.call(functions.plan), {"step": "verify", **SELF}, ("inSync",)),
            "ResultPath": "$.verified",
            "Retry": [retry(REFUSALS, 1, 0), retry([SILENT, *OF_LAMBDA, *CRASHED], 5, 3)],
            # If verification fails, the outcome is reported as unverified.
            "Catch": [catch(["States.ALL"], "NotifyOutcome")],
            "Next": "NotifyOutcome",
        },
    }


def _telling(functions: Functions, endings: dict[str, str]) -> dict[str, State]:
    """Build the outcome states. The function derives the message from the state's name."""
    told = {
        **invoke(functions.call(functions.ask), {"step": "tell", **SELF}, ("ending", "outcome", "cause")),
        "ResultPath": "$.told",
        "Retry": [retry(["PublishError", SILENT, *OF_LAMBDA, *CRASHED[:3]], 5, 5)],
        # For an unverified execution, only the rejected attempt is reported.
        "Catch": [catch(["ForgedCall"], "Refused"), catch(["States.ALL"], "NobodyTold", "$.notTold")],
    }
    return {name: {**told, "Next": then} for name, then in endings.items()}


def _ends() -> dict[str, State]:
    return {
        "Failed": _failed("$.error"),
        # An invalid request fails without notifying subscribers.
        "Refused": _failed("$.error"),
        "NobodyTold": {
            "Type": "Fail",
            "Error": "NobodyTold",
            "Cause": "The run finished, but the outcome notification could not be sent. Read the outcome "
            "document or the steps of this execution.",
        },
    }


def _failed(path: str) -> State:
    return {"Type": "Fail", "ErrorPath": f"{path}.Error", "CausePath": f"{path}.Cause"}
