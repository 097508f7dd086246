"""Tell a requester why a plan has nothing to approve."""

from __future__ import annotations

from typing import Any

from driftwarden.core.formatting.names import truncate_list
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.model import StackState
from driftwarden.gate.messages.outcome_text import render_nested_advice
from driftwarden.remediation.model.plan import PlanContent, RefusalKind

_MAX_LISTED = 20
_MAX_REASON_LENGTH = 1200
_REMOVALS_ADVICE = (
    'undeclared values stay unless the request has their ids, or "removals": true (--remove-undeclared)'
)


def explain_empty_plan(
    content: PlanContent, full_plan: PlanContent, state: StackState, nested: list[str]
) -> dict[str, Any]:
    """Distinguish a stack without drift from unrevertible drift and from empty state.

    `content` is the plan within the requested scope. `full_plan` also has the items that were left out.
    """
    blockers = [f"{item.logical_id} ({item.kind.value}): {item.reason}" for item in content.refused]
    if content.scope and content.scope.paths:
        blockers = blockers or ["the selected findings have no value that can be written"]
    elif full_plan.removals and not (content.scope and content.scope.removals):
        blockers.append(_REMOVALS_ADVICE)

    advice = ""
    if nested:
        advice = f". {render_nested_advice(nested, content.stack_id)}"

    if blockers:
        reasons = [shorten(text, _MAX_REASON_LENGTH) for text in truncate_list(blockers, _MAX_LISTED)]
        explanation = "; ".join(reasons) + advice
        if {item.kind for item in content.refused} == {RefusalKind.LEFT_ALONE}:
            verdict = "Every finding was left out, so no approval was requested"
        else:
            verdict = "None of the drift can be reverted"
        return {"outcome": "nothingRevertible", "why": f"{verdict}: {explanation}"}
    if nested:
        return {"outcome": "nothingRevertible", "why": f"Stack {content.stack} itself has no drift{advice}"}
    if not state.records:
        explanation = (
            f"Stack {content.stack_id.description} has no resource, so nothing was compared. "
            "Check the stack's name and region; deploy the stack if it is new."
        )
        return {"outcome": "nothingRecorded", "why": explanation}
    return {"outcome": "nothingToRevert"}
