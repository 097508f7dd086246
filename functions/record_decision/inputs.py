"""Execution inputs for decisions and cancellations."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from driftwarden.gate.chosen import Wanted
from driftwarden.gate.documents import PLAN_ID, Chosen
from driftwarden.gate.rules import Answered
from runtime.function import redactor
from runtime.gate import Event, Reason


class DecisionInput(Event):
    """Input of the `decide` state machine. `digest` repeats the plan id to acknowledge omitted warnings."""

    plan_id: str = Field(pattern=PLAN_ID)
    decision: Literal["approve", "reject"]
    resources: list[Chosen] | None = None
    removals: list[Chosen] | Literal["all"] = Field(default=[])
    reason: Reason
    decided_by: str | None = Field(default=None, max_length=512)
    digest: str | None = None

    def answer(self, execution: str) -> Answered:
        """Convert to a DecisionRequest attributed to the given `decide` execution ARN."""
        return Answered(
            decision=self.decision,
            wanted=Wanted(resources=self.resources, removals=self.removals),
            reason=redactor.redact_text(self.reason),
            decided_by=self.decided_by,
            execution=execution,
            digest=self.digest,
        )


class Cancellation(Event):
    """Input of the `revert` state machine that cancels a pending request."""

    plan_id: str = Field(alias="cancel", pattern=PLAN_ID)
    reason: Reason
    requested_by: str | None = Field(default=None, max_length=512)

    def answer(self, execution: str) -> Answered:
        """Convert to a DecisionRequest attributed to the given `revert` execution ARN."""
        return Answered(
            decision="cancel",
            wanted=Wanted(),
            reason=redactor.redact_text(self.reason),
            decided_by=self.requested_by,
            execution=execution,
        )
