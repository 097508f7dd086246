"""Requests and approves a revert as two roles, and checks what it wrote."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, GateError
from driftwarden.gate.client import ApprovalClient, PlanStatus
from driftwarden.remediation.model.status import RevertStatus
from scripts.polling import poll, retry
from scripts.smoke.names import RunNames
from scripts.smoke.results import Result, Verdict
from scripts.smoke.samples import assume_new_role

_RETRY_SECONDS: Final = 120
_REVERT_SECONDS: Final = 2700
"""The approval gate waits up to 30 minutes for CloudTrail."""


def revert_findings(clients: Clients, names: RunNames, findings: Sequence[str]) -> PlanStatus:
    """Request and approve a revert of the findings with these ids, and wait until its run has ended.

    Raises:
        DriftwardenError: A role could not be assumed, or the request or the approval was refused.
    """
    requester = _connect(clients, names, names.requester)
    approver = _connect(clients, names, names.approver)

    response = requester.request({"findings": list(findings)}, "smoke test")
    if response["outcome"] != "planned":
        raise DriftwardenError(f"No revert was planned: {response}")
    plan_id = response["planId"]
    # The run needs a moment until it waits for a decision.
    retry(lambda: approver.decide(plan_id, "approve", reason="smoke test"), GateError, _RETRY_SECONDS)
    poll(lambda: approver.get_plan_status(plan_id).status != "RUNNING", _REVERT_SECONDS)
    return approver.get_plan_status(plan_id)


def check_reverted(
    record: PlanStatus, logical_id: str, read: Callable[[], str], expected: str, seconds: float
) -> Result:
    """Check the result of one resource of a revert, and wait until `read` returns its deployed value."""
    if refused := [entry for entry in record.plan.plan.refused if entry.logical_id == logical_id]:
        return Result(Verdict.FAILS, f"The plan left out {logical_id}: {refused[0].reason}")

    results = []
    error = None
    if record.outcome:
        results = [entry for entry in record.outcome.results if entry.logical_id == logical_id]
        error = record.outcome.error
    if not results:
        cause = error or record.failure or f"the run is {record.status}"
        return Result(Verdict.NOT_CHECKED, f"Nothing was written to {logical_id}: {cause}")
    status = results[0].status
    # SQS can return the old value for a minute, which leaves a revert unconfirmed.
    if status not in (RevertStatus.REVERTED, RevertStatus.UNCONFIRMED):
        return Result(Verdict.FAILS, f"The revert of {logical_id} ended as {status}: {results[0].reason}")
    if poll(lambda: read() == expected, seconds):
        return Result(
            Verdict.HOLDS, f"The revert of {logical_id} ended as {status}. Its value is {expected}."
        )
    return Result(Verdict.FAILS, f"The revert of {logical_id} ended as {status}, but its value is {read()}.")


def _connect(clients: Clients, names: RunNames, role: str) -> ApprovalClient:
    session = assume_new_role(clients, role)
    return ApprovalClient.from_deployment(session, f"{names.deployment}@{clients.region}")
