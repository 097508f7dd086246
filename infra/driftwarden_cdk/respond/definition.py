"""The Amazon States Language definition of `respond`.

The function gets only the execution's ARN, and reads the input from Step Functions. The task has no retry,
because a repeat would refuse an acceptance that the first attempt has stored.
"""

from typing import Any, Final

from driftwarden.core.deployment_outputs import RESPONSE_REFUSED

from ..shared.asl import LambdaTarget, State, build_catcher, build_invoke_task, build_switch

_NOT_STARTED_ERRORS: Final = ["Lambda.TooManyRequestsException", "Lambda.CodeArtifactUserPendingException"]
"""Lambda throttled the function, or is reactivating it after weeks without a response."""
_NOT_STARTED: Final = (
    "Nothing was changed, because Lambda could not start the function yet. Start a new execution with the "
    "same input in a minute."
)
_UNKNOWN_OUTCOME: Final = (
    "The function failed or ran out of time, so it is unknown whether your response was stored. Open the "
    "stack's page after its next scan, and respond again if the edit is unchanged there. The failed step of "
    "this execution has the error."
)


def build_respond_definition(function: LambdaTarget) -> dict[str, Any]:
    """Build the state machine that applies the response given as its execution input."""
    task = build_invoke_task(function, {"executionArn.$": "$$.Execution.Id"}, ("outcome", "message", "page"))
    return {
        "Comment": "Accepts, ignores, withdraws or scans. Start with an input from the stack's page, which "
        "each alert links.",
        "StartAt": "Respond",
        "States": {
            "Respond": {
                **task,
                "Catch": [
                    build_catcher(_NOT_STARTED_ERRORS, "NotStarted", "$"),
                    build_catcher(["States.ALL"], "Failed", "$"),
                ],
                "Next": "CheckOutcome",
            },
            "CheckOutcome": build_switch("$.outcome", {"refused": "Refused"}, "Done"),
            "Done": {"Type": "Succeed"},
            "Refused": {"Type": "Fail", "Error": RESPONSE_REFUSED, "CausePath": "$.message"},
            "NotStarted": _build_failure(_NOT_STARTED),
            "Failed": _build_failure(_UNKNOWN_OUTCOME),
        },
    }


def _build_failure(cause: str) -> State:
    return {"Type": "Fail", "Error": "ResponseFailed", "Cause": cause}
