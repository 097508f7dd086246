"""Execution inputs for decisions and cancellations."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from driftwarden.gate.documents import PLAN_PREFIX_PATTERN
from runtime.gate_events import Actor, GateEvent, Reason


class DecisionInput(GateEvent):
    """Input of the `decide` state machine. It applies to the whole plan."""

    plan_id: str = Field(pattern=PLAN_PREFIX_PATTERN)
    decision: Literal["approve", "reject"]
    reason: Reason
    decided_by: Actor | None = None


class CancellationInput(GateEvent):
    """Input of the `revert` state machine that cancels a pending request."""

    plan_id: str = Field(alias="cancel", pattern=PLAN_PREFIX_PATTERN)
    reason: Reason
    decided_by: Actor | None = Field(alias="requestedBy", default=None)
