"""Amazon States Language definitions of the approval gate's four state machines.

A requester starts `revert`, which creates a plan and starts `run` under a name derived from the plan. `run`
requests approval, waits, executes, verifies and notifies. Because of this split a plan cannot be open twice,
requests return within seconds, executions can be found by plan id, and user input is never mistaken for
workflow state. `decide` records decisions and `remind` sends a reminder.
"""

from dataclasses import dataclass
from typing import Any

from driftwarden.core import errors
from driftwarden.gate.run_names import WAITING_ADVICE

from ..shared.asl import (
    CRASH_ERRORS,
    EXECUTION_EXISTS_ERRORS,
    LAMBDA_INVOKE,
    LAMBDA_SERVICE_ERRORS,
    RUNTIME_ERRORS,
    START_EXECUTION,
    LambdaTarget,
    State,
    build_catcher,
    build_choice,
    build_invoke_task,
    build_retrier,
    build_switch,
)
from .error_names import (
    NON_RETRYABLE_ERRORS,
    SERVICE_UNAVAILABLE,
    TRANSIENT_ERRORS,
    list_error_names,
)

EXECUTION_PAYLOAD = {"execution.$": "$$.Execution.Id"}
"""Functions receive only the execution ARN and fetch everything else from Step Functions."""
_WRONG_MACHINE: State = {
    "Type": "Fail",
    "Error": errors.UsageError.__name__,
    "Cause": "Do not start this state machine yourself. No action was taken. Start the state machine whose "
    f"name ends in -revert to request a revert, or in -decide to approve or reject a plan. {WAITING_ADVICE}",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkflowTargets:
    """ARNs of the Lambda functions and nested state machines that the definitions invoke."""

    partition: str
    plan: str
    notify: str
    decide: str
    execute: str
    run: str
    remind: str

    def get_target(self, function: str) -> LambdaTarget:
        """Return the invocation target for a function ARN."""
        return LambdaTarget(partition=self.partition, function=function)

    def build_step(self, function: str, step: str, result_keys: tuple[str, ...]) -> State:
        """Build the task that runs a function's step for this execution, and keeps these result keys."""
        return build_invoke_task(self.get_target(function), {"step": step, **EXECUTION_PAYLOAD}, result_keys)


def build_revert_definition(functions: WorkflowTargets) -> dict[str, Any]:
    """Build the state machine that plans a revert and starts its run, or cancels a request."""
    return {
        "Comment": "Start with {findings: [id], reason}, {account, stack, region, removals, reason} or "
        "{cancel: planId, reason}. Nothing changes until the plan is approved.",
        "StartAt": "IsCancellation",
        "States": {
            "IsCancellation": build_choice("$.cancel", {"IsPresent": True}, "Cancel", "Plan"),
            **_build_planning_states(functions),
            "Cancel": {
                **_build_decision_task(functions, "cancel"),
                "Catch": [build_catcher(["States.ALL"], "Refused")],
                "Next": "Cancelled",
            },
            **_build_notification_states(functions, {"NotifyFailed": "Failed"}),
            "Cancelled": {"Type": "Succeed"},
            **_build_request_endings(),
            "NothingRevertible": {"Type": "Fail", "Error": "NothingRevertible", "CausePath": "$.plan.why"},
            "NothingRecorded": {"Type": "Fail", "Error": "NothingRecorded", "CausePath": "$.plan.why"},
            **_build_failure_states("$.error.Cause"),
        },
    }


def build_run_definition(
    functions: WorkflowTargets, *, approval_seconds: int, four_eyes: bool = False
) -> dict[str, Any]:
    """Build the state machine that takes a plan from approval request to outcome.

    With `four_eyes`, execution waits until CloudTrail shows that requester and approver differ.
    """
    if four_eyes:
        approval_states = _build_approval_states(functions, approval_seconds, approved="Identify")
        approval_states |= _build_identity_states(functions)
    else:
        approval_states = _build_approval_states(functions, approval_seconds, approved="Execute")

    return {
        "Comment": "Started by the revert state machine, once per plan. Direct starts are rejected.",
        "StartAt": "HasRequest",
        "States": {
            # This only explains a mistake. Each function verifies that `revert` really started the run.
            "HasRequest": build_choice("$.request", {"IsPresent": True}, "ScheduleReminder", "WrongMachine"),
            "WrongMachine": _WRONG_MACHINE,
            "ScheduleReminder": _build_reminder_task(functions),
            **approval_states,
            **_build_execution_states(functions),
            **_build_notification_states(
                functions,
                {
                    "NotifyOutcome": "CheckOutcome",
                    "NotifyRejected": "Rejected",
                    "NotifyCancelled": "Cancelled",
                    "NotifyExpired": "Expired",
                    "NotifyFailed": "Failed",
                },
            ),
            "CheckOutcome": build_switch(
                "$.notification.ending",
                {
                    "reverted": "Reverted",
                    "appliedNotConfirmed": "NotConfirmed",
                    "expired": "Expired",
                    "failed": "NotReverted",
                },
                "PartiallyReverted",
            ),
            **_build_outcome_states("Reverted", "NotConfirmed", "Rejected", "Cancelled", "Expired"),
            **{
                name: {"Type": "Fail", "Error": name, "CausePath": "$.notification.cause"}
                for name in ("PartiallyReverted", "NotReverted")
            },
            **_build_failure_states("$.notification.cause"),
        },
    }


def build_decide_definition(functions: WorkflowTargets) -> dict[str, Any]:
    """Build the state machine that records the decision given as its execution input."""
    return {
        "Comment": "Start with {planId, number, decision} from the email or the plan's page. You can add "
        "decidedBy and reason.",
        "StartAt": "RecordDecision",
        "States": {"RecordDecision": {**_build_decision_task(functions, "decide"), "End": True}},
    }


def build_remind_definition(functions: WorkflowTargets, *, approval_seconds: int) -> dict[str, Any]:
    """Build the state machine that sends a reminder after three quarters of the approval timeout."""
    follow = "Follow it in the execution with the same name, in the state machine whose name ends in -run."
    reminded = f"The approvers were reminded, because the request still needed approval. {follow}"
    not_needed = f"No reminder was sent, because the request no longer waited for approval. {follow}"
    return {
        "Comment": "Started by each run of a plan.",
        "StartAt": "HasRun",
        "States": {
            "HasRun": build_choice("$.execution", {"IsPresent": True}, "Wait", "WrongMachine"),
            "WrongMachine": _WRONG_MACHINE,
            "Wait": {"Type": "Wait", "Seconds": approval_seconds * 3 // 4, "Next": "Remind"},
            "Remind": {
                **build_invoke_task(
                    functions.get_target(functions.notify),
                    {"step": "remind", "execution.$": "$.execution"},
                    ("reminded",),
                ),
                "ResultPath": "$.reminder",
                "Retry": [build_retrier([*TRANSIENT_ERRORS, *RUNTIME_ERRORS], seconds=5, attempts=5)],
                "Next": "CheckReminder",
            },
            "CheckReminder": build_choice(
                "$.reminder.reminded", {"BooleanEquals": True}, "Reminded", "NotNeeded"
            ),
            "Reminded": _build_end_state({"summary": reminded}),
            "NotNeeded": _build_end_state({"summary": not_needed}),
        },
    }


def _build_planning_states(functions: WorkflowTargets) -> dict[str, State]:
    stack = ("account", "stack", "region", "source")
    counts = ("resources", "removals", "refused")
    result_keys = (
        "outcome",
        *stack,
        "planId",
        "number",
        "name",
        "plan",
        *counts,
        "requestedBy",
        "why",
        "skipped",
        "notCompared",
        "review",
    )
    outcomes = {
        "planned": "Open",
        "alreadyOpen": "AlreadyOpen",
        "nothingToRevert": "NothingToRevert",
        "nothingRecorded": "NothingRecorded",
    }
    return {
        "Plan": {
            **functions.build_step(functions.plan, "plan", result_keys),
            "ResultPath": "$.plan",
            "Retry": [build_retrier(TRANSIENT_ERRORS, seconds=2, attempts=5)],
            # Approvers do not know of the request yet, so only the requester gets the error.
            "Catch": [build_catcher(["States.ALL"], "Refused")],
            "Next": "CheckPlan",
        },
        "CheckPlan": build_switch("$.plan.outcome", outcomes, "NothingRevertible"),
        "Open": {
            "Type": "Task",
            "Resource": START_EXECUTION.format(partition=functions.partition),
            "Parameters": {
                "StateMachineArn": functions.run,
                "Name.$": "$.plan.name",
                "Input": {
                    "planId.$": "$.plan.planId",
                    "number.$": "$.plan.number",
                    "account.$": "$.plan.account",
                    "stack.$": "$.plan.stack",
                    "region.$": "$.plan.region",
                    "source.$": "$.plan.source",
                    "reason.$": "$.plan.review.reason",
                    "requestedBy.$": "$.plan.requestedBy",
                    # Approvers may read a run's input, but not its history, which contains the task token.
                    "review.$": "$.plan.review",
                    "request.$": "$$.Execution.Id",
                    "AWS_STEP_FUNCTIONS_STARTED_BY_EXECUTION_ID.$": "$$.Execution.Id",
                },
            },
            "ResultSelector": {"ExecutionArn.$": "$.ExecutionArn"},
            "ResultPath": "$.run",
            "Catch": [
                build_catcher(EXECUTION_EXISTS_ERRORS, "AlreadyOpen", "$.startError"),
                build_catcher(["States.ALL"], "NotifyFailed"),
            ],
            "Next": "SentForApproval",
        },
    }


def _build_request_endings() -> dict[str, State]:
    """Build the states in which a request succeeds. None has reverted anything, so each output says that.

    The CLI reads `plan` from the output.
    """
    run = "the execution {} of the state machine whose name ends in -run"
    sent = (
        f"Nothing has been reverted yet. The plan needs approval, and waits as {run}. The input of that "
        "execution has the plan and says how to decide, and its output will have the result."
    )
    already_open = (
        "No new request was opened, because an earlier request for the same plan has not ended. It may still "
        f"need approval. Follow it in {run}."
    )
    nothing = (
        "Nothing was changed, and no approval is needed. A new scan found nothing to revert in what you "
        "requested. It leaves out drift that is accepted or ignored."
    )
    # Every version of the planner returns `why`, so this path also works during a deploy or its rollback.
    waiting = {"deliveryWarning.$": "$.plan.why", "plan.$": "$.plan"}
    return {
        "SentForApproval": _build_end_state(
            {"summary.$": f"States.Format('{sent}', $.plan.name)", "run.$": "$.run", **waiting}
        ),
        "AlreadyOpen": _build_end_state(
            {"summary.$": f"States.Format('{already_open}', $.plan.name)", **waiting}
        ),
        "NothingToRevert": _build_end_state({"summary": nothing, "plan.$": "$.plan"}),
    }


def _build_decision_task(functions: WorkflowTargets, step: str) -> State:
    result_keys = ("summary", "planId", "decision", "resources", "removals", "missing", "revert")
    return {
        **functions.build_step(functions.decide, step, result_keys),
        "Retry": [build_retrier([*TRANSIENT_ERRORS, *RUNTIME_ERRORS], seconds=2, attempts=5)],
    }


def _build_reminder_task(functions: WorkflowTargets) -> State:
    """Start the reminder asynchronously. A failure does not affect the run."""
    return {
        "Type": "Task",
        "Resource": START_EXECUTION.format(partition=functions.partition),
        "Parameters": {
            "StateMachineArn": functions.remind,
            "Name.$": "$$.Execution.Name",
            "Input": EXECUTION_PAYLOAD,
        },
        "ResultSelector": {"execution.$": "$.ExecutionArn"},
        "ResultPath": "$.reminder",
        "Catch": [build_catcher(["States.ALL"], "WaitForApproval", "$.reminderError")],
        "Next": "WaitForApproval",
    }


def _build_identity_states(functions: WorkflowTargets) -> dict[str, State]:
    """Wait up to 30 minutes for CloudTrail, which normally delivers events within minutes."""
    return {
        "Identify": {
            **functions.build_step(functions.decide, "identify", ("requester", "approver")),
            "ResultPath": "$.identity",
            "Retry": [
                build_retrier(list_error_names(errors.IdentityUnknown), seconds=15, attempts=120, backoff=1),
                build_retrier(
                    [SERVICE_UNAVAILABLE, *LAMBDA_SERVICE_ERRORS, *RUNTIME_ERRORS], seconds=5, attempts=5
                ),
            ],
            "Catch": [build_catcher(["States.ALL"], "NotifyFailed")],
            "Next": "Execute",
        }
    }


def _build_approval_states(functions: WorkflowTargets, seconds: int, approved: str) -> dict[str, State]:
    return {
        "WaitForApproval": {
            "Comment": "See review in the execution input for the changes, warnings and decisions.",
            "Type": "Task",
            "Resource": f"{LAMBDA_INVOKE.format(partition=functions.partition)}.waitForTaskToken",
            "TimeoutSeconds": seconds,
            "Parameters": {
                "FunctionName": functions.notify,
                "Payload": {"step": "requestApproval", "taskToken.$": "$$.Task.Token", **EXECUTION_PAYLOAD},
            },
            "ResultPath": "$.decision",
            "Retry": [build_retrier(TRANSIENT_ERRORS, seconds=5, attempts=4)],
            "Catch": [
                build_catcher(["States.Timeout"], "NotifyExpired"),
                build_catcher(["States.ALL"], "NotifyFailed"),
            ],
            "Next": "CheckDecision",
        },
        "CheckDecision": build_switch(
            "$.decision.decision", {"approve": approved, "cancel": "NotifyCancelled"}, "NotifyRejected"
        ),
    }


def _build_execution_states(functions: WorkflowTargets) -> dict[str, State]:
    failed = build_catcher(["States.ALL"], "NotifyFailed")
    retriers = [
        # Listed first because the last retrier matches any error.
        build_retrier(NON_RETRYABLE_ERRORS, seconds=1, attempts=0),
        # Each attempt completes some resources.
        build_retrier(list_error_names(errors.DeadlineExceededError), seconds=1, attempts=100, backoff=1),
        build_retrier(TRANSIENT_ERRORS, seconds=2, attempts=5),
        build_retrier(CRASH_ERRORS, seconds=10, attempts=3),
    ]
    execute = {
        **functions.build_step(functions.execute, "execute", ("results",)),
        "ResultPath": "$.executed",
        "Next": "Verify",
    }
    return {
        "Execute": {
            **execute,
            "Retry": [build_retrier(list_error_names(errors.LockHeld), seconds=1, attempts=0), *retriers],
            "Catch": [build_catcher(list_error_names(errors.LockHeld), "NotifyWaiting", "$.locked"), failed],
        },
        "NotifyWaiting": {
            **functions.build_step(functions.notify, "notifyWaiting", ("notified",)),
            "ResultPath": "$.waiting",
            "Retry": [build_retrier([*TRANSIENT_ERRORS, *RUNTIME_ERRORS], seconds=5, attempts=3)],
            "Catch": [build_catcher(["States.ALL"], "ExecuteAfterUnlock", "$.notificationError")],
            "Next": "ExecuteAfterUnlock",
        },
        "ExecuteAfterUnlock": {
            **execute,
            # The lock of a crashed attempt expires after 30 minutes.
            "Retry": [build_retrier(list_error_names(errors.LockHeld), seconds=60, attempts=6), *retriers],
            "Catch": [failed],
        },
        "Verify": {
            **functions.build_step(functions.plan, "verify", ("inSync",)),
            "ResultPath": "$.verified",
            "Retry": [
                build_retrier(NON_RETRYABLE_ERRORS, seconds=1, attempts=0),
                build_retrier(
                    [SERVICE_UNAVAILABLE, *LAMBDA_SERVICE_ERRORS, *CRASH_ERRORS], seconds=5, attempts=3
                ),
            ],
            # If verification fails, the outcome is reported as unverified.
            "Catch": [build_catcher(["States.ALL"], "NotifyOutcome")],
            "Next": "NotifyOutcome",
        },
    }


def _build_notification_states(functions: WorkflowTargets, transitions: dict[str, str]) -> dict[str, State]:
    """Build the outcome states. The function derives the message from the state's name."""
    task = {
        **functions.build_step(functions.notify, "notifyOutcome", ("ending", "outcome", "cause")),
        "ResultPath": "$.notification",
        "Retry": [build_retrier([*TRANSIENT_ERRORS, *RUNTIME_ERRORS], seconds=5, attempts=5)],
        # For an unverified execution, only the rejected attempt is reported.
        "Catch": [
            build_catcher(list_error_names(errors.UnverifiedInvocationError), "Refused"),
            build_catcher(["States.ALL"], "NotificationFailed", "$.notificationError"),
        ],
    }
    return {name: {**task, "Next": next_state} for name, next_state in transitions.items()}


def _build_end_state(output: State) -> State:
    return {"Type": "Pass", "Parameters": output, "End": True}


def _build_outcome_states(*names: str) -> dict[str, State]:
    """End a run with only its outcome. Approvers may read the output, but cannot see the last state."""
    output = {"ending.$": "$.notification.ending", "summary.$": "$.notification.cause"}
    return {name: _build_end_state(output) for name in names}


def _build_failure_states(cause_path: str) -> dict[str, State]:
    """Build the states that fail an execution. `cause_path` explains a failure that was notified."""
    return {
        "Failed": _build_fail_state(cause_path),
        # An invalid request fails without notifying subscribers.
        "Refused": _build_fail_state("$.error.Cause"),
        "NotificationFailed": {
            "Type": "Fail",
            "Error": "NotificationFailed",
            "Cause": "The execution finished, but the outcome notification could not be sent. To see what "
            "happened, run `driftwarden revert show` with the plan id.",
        },
    }


def _build_fail_state(cause_path: str) -> State:
    return {"Type": "Fail", "ErrorPath": "$.error.Error", "CausePath": cause_path}
