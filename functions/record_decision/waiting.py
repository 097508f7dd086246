"""Delivery of a decision to the waiting execution."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.errors import PublishError
from driftwarden.gate.archive import digest
from driftwarden.gate.documents import Approval, Decision
from driftwarden.refusals import code_of, describe

_NOT_WAITING: Final = frozenset({"TaskDoesNotExist", "TaskTimedOut", "InvalidToken"})


def hand_over(clients: Clients, asked: Iterable[Approval], decision: Decision) -> bool:
    """Send the decision with SendTaskSuccess, and return whether an execution was waiting.

    Every token is tried, because each retry of the approval step creates one and only the latest is valid.

    Raises:
        PublishError: SendTaskSuccess failed for a reason other than a stale token.
    """
    return any(_send(clients, approval, decision) for approval in asked)


def _send(clients: Clients, approval: Approval, decision: Decision) -> bool:
    output = {"decision": decision.decision, "execution": decision.execution, "digest": digest(decision)}
    try:
        clients.writer("stepfunctions").send_task_success(
            taskToken=approval.task_token, output=json.dumps(output)
        )
    except (BotoCoreError, ClientError) as error:
        if code_of(error) in _NOT_WAITING:
            return False
        raise PublishError(
            f"Failed to deliver the decision on plan {approval.plan_id} to the waiting execution "
            f"({describe(error)}). The decision is stored; start decide again to deliver it."
        ) from error
    return True
