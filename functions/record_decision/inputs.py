"""Execution inputs for decisions and cancellations."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Field

from driftwarden.gate.run_names import REFERENCE_ADVICE, PlanReference
from runtime.gate_events import Actor, GateEvent, Reason, require_format

_PlanReference = Annotated[
    str,
    Field(max_length=200),
    require_format(lambda text: PlanReference.parse(text).is_valid, f"not a plan id. {REFERENCE_ADVICE}"),
]


class DecisionInput(GateEvent):
    """Input of the `decide` state machine. It applies to the whole plan."""

    plan_id: _PlanReference
    decision: Literal["approve", "reject"]
    reason: Reason
    decided_by: Actor | None = None


class CancellationInput(GateEvent):
    """Input of the `revert` state machine that cancels a pending request."""

    plan_id: _PlanReference = Field(alias="cancel")
    reason: Reason
    decided_by: Actor | None = Field(alias="requestedBy", default=None)
