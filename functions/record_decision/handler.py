"""Entry point of the recorder, the only function that can read and use task tokens."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from driftwarden.errors import ApprovalExpired, ForgedCall, UnknownPlan
from driftwarden.gate.archive import Archive
from driftwarden.gate.documents import Approval, Decision
from driftwarden.gate.keys import run_name
from driftwarden.gate.rules import Answered, already_decided, decide, is_claimed, same_answer
from driftwarden.gate.witness import ASKING, IDENTIFYING, RUNNING, Seen
from record_decision.inputs import Cancellation, DecisionInput
from record_decision.votes import Ballot
from record_decision.waiting import hand_over
from runtime.function import logger
from runtime.gate import GateEnvironment, gated, now, parse, tell_refused

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Record a decision and resume the waiting run, or check its approvers (step `identify`)."""
    return gated(event, {"decide": _decide, "cancel": _cancel, "identify": _identify})


def _decide(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    claimed = environment.witness.running(execution, environment.decide_arn)
    given = parse(DecisionInput, claimed.given, "a decision")
    return _taken(given.plan_id, given.answer(execution), claimed, environment)


def _cancel(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    claimed = environment.witness.running(execution, environment.revert_arn)
    given = parse(Cancellation, claimed.given, "a cancellation")
    return _taken(given.plan_id, given.answer(execution), claimed, environment)


def _identify(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    """Enforce the approver policy before an approved plan is executed."""
    run, _ = environment.run_at(execution, IDENTIFYING)
    seen = environment.witness.described(execution, environment.run_arn)
    requester, approvers = environment.people.behind(seen, environment.decision_of(run), environment.witness)
    return {"requester": requester.arn, "approver": ", ".join(one.arn for one in approvers)}


def _taken(plan_id: str, answered: Answered, claimed: Seen, environment: GateEnvironment) -> dict[str, Any]:
    archive = environment.archive
    asked, run = _waiting(archive.approvals(plan_id), environment)
    if claimed.started < run.started:
        raise ApprovalExpired(
            f"{claimed.name} decided on an earlier request for plan {plan_id}, which has ended; nothing was "
            "changed. Submit a new decision for the pending request."
        )
    standing, etag = archive.standing(plan_id, asked[0].number)
    forged = _forgery(standing, asked[0], run, environment) if etag else None
    if forged and not _still_asks(run, environment):
        raise forged
    proposed = None
    if standing is None or forged:
        proposed = _new(asked[0], run, answered, environment)
        if proposed.decision == "approve" and environment.approvals > 1:
            ballot = Ballot(environment, run)
            proposed = ballot.cast(proposed)
            if missing := ballot.missing(proposed):
                return _counted(proposed, missing, run)
        standing = _put_on_record(proposed, environment, forged, etag)
    delivered = run.status == RUNNING and hand_over(environment.clients, asked, standing)
    own = answered.execution in standing.executions
    if not own and not (delivered and same_answer(standing, answered)):
        raise already_decided(standing, delivered_now=delivered)
    # Tokens are single-use, so an earlier attempt may have delivered an already stored decision.
    if not delivered and (standing is proposed or run.status != RUNNING):
        raise ApprovalExpired(
            f"The request for plan {plan_id} expired or was stopped a moment ago; nothing was changed. "
            "Request the revert again."
        )
    return _counted(standing, 0, run)


def _counted(decision: Decision, missing: int, run: Seen) -> dict[str, Any]:
    """Log and return the response. `missing` is the number of approvals still required."""
    counts = {"resources": len(decision.resources), "removals": len(decision.removals), "missing": missing}
    answer = {"planId": decision.plan_id, "decision": decision.decision, **counts}
    logger.info("Decision recorded", extra={"result": answer})
    return {**answer, "revert": run.arn}


def _waiting(found: list[Approval], environment: GateEnvironment) -> tuple[list[Approval], Seen]:
    """Return the approval requests and the execution of the newest run that `revert` started."""
    runs = environment.run_arn.replace(":stateMachine:", ":execution:")
    for newest in found:
        if newest.execution != f"{runs}:{run_name(newest.plan_id, newest.number)}":
            continue
        try:
            run = environment.witness.described(newest.execution, environment.run_arn)
            environment.witness.check_opened(run)
        except ForgedCall as error:
            # A forged run must not block decisions on the legitimate one.
            logger.warning("Skipped an unverified run", extra={"why": str(error)})
            continue
        return [one for one in found if one.execution == newest.execution], run
    raise UnknownPlan(
        f"No approval is pending for plan {found[0].plan_id}: its stored requests refer to no valid run. "
        "Check the objects' version history to find who wrote them."
    )


def _new(approval: Approval, run: Seen, answered: Answered, environment: GateEnvironment) -> Decision:
    archive: Archive = environment.archive
    # Rejecting and cancelling must work even if the plan is missing.
    plan = archive.plan(approval.ref, approval.plan_id) if answered.decision == "approve" else None
    decision = decide(approval, plan, answered, now=now())
    if run.status != RUNNING:
        raise ApprovalExpired(
            f"The run of plan {approval.plan_id} has ended ({run.status}); nothing was changed, and nothing "
            "can be decided any more. Request the revert again."
        )
    return decision


def _put_on_record(
    decision: Decision, environment: GateEnvironment, forged: ForgedCall | None, etag: str
) -> Decision:
    """Store the decision before it takes effect, so that only one concurrent decision wins.

    Concurrent approvals that count each other as votes are one decision.
    """
    if forged is None:
        return environment.archive.decide(decision)
    # Write access to the bucket must not be enough to block decisions.
    environment.archive.set_right(decision, etag)
    tell_refused(environment, f"{forged} It was replaced by the decision from {decision.execution}.")
    return decision


def _forgery(
    standing: Decision | None, approval: Approval, run: Seen, environment: GateEnvironment
) -> ForgedCall | None:
    """Return an error unless a real execution submitted the stored decision for this run."""
    who = "it was not delivered. Check the object's version history to find who wrote it."
    on = f"The stored decision on plan {approval.plan_id} does not match"
    if standing is None:
        return ForgedCall(f"{on} the decision schema; {who}")
    witness = environment.witness
    try:
        said = witness.described(standing.execution, environment.decide_arn, environment.revert_arn)
    except ForgedCall as error:
        return ForgedCall(f"{on} any execution ({error}); {who}")
    of_the_run = (standing.plan_id, standing.number, standing.ref)
    claimed = is_claimed(standing, said.given, by_approver=said.machine == environment.decide_arn)
    if (
        claimed
        and said.started >= run.started
        and of_the_run == (approval.plan_id, approval.number, approval.ref)
    ):
        return None
    return ForgedCall(f"{on} the input of {standing.execution}; {who}")


def _still_asks(run: Seen, environment: GateEnvironment) -> bool:
    """Return whether the run still waits. After that, a forged decision is preserved as evidence."""
    last = environment.witness.last_state(run.arn) if run.status == RUNNING else None
    return last is not None and last.name == ASKING
