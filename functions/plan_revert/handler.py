"""Entry point of the planner function. Its role cannot modify watched resources."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from driftwarden.gate.chosen import removable
from driftwarden.gate.documents import SCHEMA_VERSION, Proof, Verification
from driftwarden.gate.rules import plan_document, verified
from driftwarden.gate.watched import Watched
from driftwarden.gate.witness import PROVING
from driftwarden.remedy.steps import PlanContent
from driftwarden.wording.moments import timestamp
from plan_revert.runs import next_run
from runtime.function import logger
from runtime.gate import GateEnvironment, RevertRequest, gated, now, parse

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext

_NAMED = 20


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Create a revert plan (step `plan`) or rescan after a revert (step `verify`)."""
    return gated(event, {"plan": _plan, "verify": _verify})


def _plan(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    given = environment.witness.running(execution, environment.revert_arn).given
    request = parse(RevertRequest, given, "a request for a revert")
    watched = environment.watched_stack(request.ref)
    content = watched.plan()
    plan = plan_document(content, now=now())
    key = environment.archive.keep_plan(plan)
    answer = {
        "planId": plan.plan_id,
        "plan": environment.archive.location(key).uri,
        "resources": len(content.resources),
        "removals": len(removable(content)),
        "refused": len(content.refused),
        "requestedBy": request.requested_by,
        "why": "",
    }
    logger.info("Plan created", extra={"result": answer})
    if not content.resources and not removable(content):
        return {**answer, **_nothing(content, watched), "number": 0, "name": ""}
    return {**answer, **next_run(environment.clients, plan.plan_id, environment.run_arn, environment.archive)}


def _nothing(content: PlanContent, watched: Watched) -> dict[str, Any]:
    """Distinguish a stack without drift from unrevertible drift and from empty state."""
    if content.refused:
        named = [f"{one.logical_id} ({one.kind.value}): {one.reason}" for one in content.refused[:_NAMED]]
        more = len(content.refused) - len(named)
        why = "; ".join([*named, f"and {more} more"] if more else named)
        return {"outcome": "nothingRevertible", "why": f"None of the drift can be reverted: {why}"}
    if watched.records_nothing():
        why = (
            f"The state of stack {content.stack} in {content.region} records no resource, so nothing was "
            "compared. Check the name, the region and the state bucket; deploy the stack if it is new."
        )
        return {"outcome": "nothingRecorded", "why": why}
    return {"outcome": "nothingToRevert"}


def _verify(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    run, _at = environment.run_at(execution, PROVING)
    decision = environment.decision_of(run)
    content = environment.watched_stack(run.ref).plan()
    verification = Verification(
        schema_version=SCHEMA_VERSION,
        plan_id=run.plan_id,
        number=run.number,
        stack=run.stack,
        region=run.region,
        verified_at=timestamp(now()),
        resources=verified(decision, content),
    )
    environment.archive.keep_verification(verification)
    return {"inSync": sum(each.proof is Proof.IN_SYNC for each in verification.resources)}
