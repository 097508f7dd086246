"""Delivery of a decision to the waiting execution."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.gate.audit_store import compute_decision_hash
from driftwarden.gate.documents import ApprovalRequest, Decision

_STALE_TOKEN_CODES: Final = frozenset({"TaskDoesNotExist", "TaskTimedOut", "InvalidToken"})


def resume_execution(clients: Clients, approvals: Iterable[ApprovalRequest], decision: Decision) -> bool:
    """Send the decision with SendTaskSuccess, and return whether an execution was waiting.

    Every token is tried, because each retry of the approval step creates one and only the latest is valid.

    Raises:
        PublishError: SendTaskSuccess failed for a reason other than a stale token.
    """
    return any(_send(clients, approval, decision) for approval in approvals)


def _send(clients: Clients, approval: ApprovalRequest, decision: Decision) -> bool:
    decision_hash = compute_decision_hash(decision)
    output = {"decision": decision.decision, "execution": decision.execution, "digest": decision_hash}
    try:
        clients.single_attempt_client("stepfunctions").send_task_success(
            taskToken=approval.task_token, output=json.dumps(output)
        )
    except (BotoCoreError, ClientError) as error:
        if get_error_code(error) in _STALE_TOKEN_CODES:
            return False
        raise PublishError(
            f"Failed to deliver the decision on plan {approval.plan_id} to the waiting execution "
            f"({format_aws_error(error)}). The decision is stored; start decide again to deliver it."
        ) from error
    return True
