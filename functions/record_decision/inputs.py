"""Execution inputs for decisions and cancellations."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from driftwarden.remediation.approval.documents import PLAN_PREFIX_PATTERN
from driftwarden.remediation.approval.rules import DecisionRequest
from runtime.gate import Actor, GateEvent, Reason


class DecisionInput(GateEvent):
    """Input of the `decide` state machine. It applies to the whole plan."""

    plan_id: str = Field(pattern=PLAN_PREFIX_PATTERN)
    decision: Literal["approve", "reject"]
    reason: Reason
    decided_by: Actor | None = None

    def to_request(self, execution: str) -> DecisionRequest:
        """Convert to a DecisionRequest attributed to the given `decide` execution ARN."""
        return DecisionRequest(
            plan_id=self.plan_id,
            decision=self.decision,
            reason=self.reason,
            decided_by=self.decided_by,
            execution=execution,
        )


class CancellationInput(GateEvent):
    """Input of the `revert` state machine that cancels a pending request."""

    plan_id: str = Field(alias="cancel", pattern=PLAN_PREFIX_PATTERN)
    reason: Reason
    requested_by: Actor | None = None

    def to_request(self, execution: str) -> DecisionRequest:
        """Convert to a DecisionRequest attributed to the given `revert` execution ARN."""
        return DecisionRequest(
            plan_id=self.plan_id,
            decision="cancel",
            reason=self.reason,
            decided_by=self.requested_by,
            execution=execution,
        )
