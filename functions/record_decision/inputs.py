"""Execution inputs for decisions and cancellations."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from driftwarden.remediation.approval.documents import PLAN_ID_PATTERN, SelectionEntry
from driftwarden.remediation.approval.rules import DecisionRequest
from driftwarden.remediation.approval.selection import ApprovedSelection
from runtime.function import redactor
from runtime.gate import GateEvent, Reason


class DecisionInput(GateEvent):
    """Input of the `decide` state machine. `digest` repeats the plan id to acknowledge omitted warnings."""

    plan_id: str = Field(pattern=PLAN_ID_PATTERN)
    decision: Literal["approve", "reject"]
    resources: list[SelectionEntry] | None = None
    removals: list[SelectionEntry] | Literal["all"] = Field(default=[])
    reason: Reason
    decided_by: str | None = Field(default=None, max_length=512)
    digest: str | None = None

    def to_request(self, execution: str) -> DecisionRequest:
        """Convert to a DecisionRequest attributed to the given `decide` execution ARN."""
        return DecisionRequest(
            decision=self.decision,
            selection=ApprovedSelection(resources=self.resources, removals=self.removals),
            reason=redactor.redact_text(self.reason),
            decided_by=self.decided_by,
            execution=execution,
            digest=self.digest,
        )


class CancellationInput(GateEvent):
    """Input of the `revert` state machine that cancels a pending request."""

    plan_id: str = Field(alias="cancel", pattern=PLAN_ID_PATTERN)
    reason: Reason
    requested_by: str | None = Field(default=None, max_length=512)

    def to_request(self, execution: str) -> DecisionRequest:
        """Convert to a DecisionRequest attributed to the given `revert` execution ARN."""
        return DecisionRequest(
            decision="cancel",
            selection=ApprovedSelection(),
            reason=redactor.redact_text(self.reason),
            decided_by=self.requested_by,
            execution=execution,
        )
