"""Entry point of the function that notifies approvers. It can store task tokens but not read them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from driftwarden.delivery.topic import publish_alert
from driftwarden.errors import ForgedCall, IdentityUnknown, NotAnswered
from driftwarden.gate.documents import Ending, PlanDocument
from driftwarden.gate.identity import caller, identity_of
from driftwarden.gate.keys import plan_key, request_name, run_name
from driftwarden.gate.notice import (
    Where,
    approval_notice,
    hidden_warnings,
    outcome_notice,
    reminder_notice,
    waiting_notice,
)
from driftwarden.gate.notice_text import cause_text
from driftwarden.gate.witness import ASKING, RUNNING, STOPPED, Seen
from request_approval.events import Known, Question, Telling, approval_of, message_of
from request_approval.lives import note_reverted
from runtime.function import emit_approval_metric, logger
from runtime.gate import GateEnvironment, Run, gated, parse

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext

    from driftwarden.alert.message import Alert

_TELLING: Final = {
    "NotifyOutcome": "executed",
    "NotifyRejected": Ending.REJECTED.value,
    "NotifyCancelled": Ending.CANCELLED.value,
    "NotifyExpired": Ending.EXPIRED.value,
    "NotifyFailed": Ending.FAILED.value,
}
_LOCKED: Final = "NotifyWaiting"


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Publish an approval request, reminder, lock-wait or outcome notification, depending on `step`."""
    steps = {"ask": _ask, "remind": _remind, "wait": _wait, "tell": _tell, "stopped": _stopped}
    return gated(event, steps)


def _ask(event: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    run, state = environment.run_at(execution, ASKING)
    question = parse(Question, event, "an approval request")
    plan = environment.archive.plan(run.ref, run.plan_id)
    approval = approval_of(
        run, execution, token=question.task_token, asked_at=state.at, seconds=environment.approval_seconds
    )
    where = _where_to_decide(environment, plan)
    notice = approval_notice(approval, plan, where)
    approval = approval.model_copy(update={"hidden_warnings": hidden_warnings(notice)})
    # Store the token first, so that approvers can decide as soon as they are notified.
    environment.archive.ask(approval)
    emit_approval_metric()
    _publish(environment, notice)
    return {"askedUntil": approval.expires_at}


def _remind(_: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    seen = environment.witness.described(execution, environment.run_arn)
    last = environment.witness.last_state(execution) if seen.status == RUNNING else None
    if last is None or last.name != ASKING:
        return {"reminded": False}
    environment.witness.check_opened(seen)
    run = parse(Run, last.given, "a run of a plan")
    # Used only to build the notification. The original request stored the token.
    asked = approval_of(run, execution, asked_at=last.at, seconds=environment.approval_seconds)
    plan = environment.archive.plan(run.ref, run.plan_id)
    _publish(environment, reminder_notice(asked, plan, _where_to_decide(environment, plan)))
    return {"reminded": True}


def _wait(_: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    run, state = environment.run_at(execution, _LOCKED)
    locked = state.given.get("locked")
    why = message_of(locked if isinstance(locked, dict) else None) or ""
    _publish(environment, waiting_notice(run.ref, run.plan_id, run.number, execution, why))
    return {"told": True}


def _tell(_: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    seen = environment.witness.running(execution, environment.revert_arn, environment.run_arn)
    state = environment.witness.state(execution, *_TELLING)
    if seen.machine == environment.run_arn:
        environment.witness.check_opened(seen)
    return _ended(environment, seen, _TELLING[state.name], state.given)


def _stopped(_: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
    seen = environment.witness.described(execution, environment.run_arn)
    if seen.status not in STOPPED:
        raise ForgedCall(f"{execution} was not stopped ({seen.status}). No outcome was published.")
    environment.witness.check_opened(seen)
    last = environment.witness.last_state(execution)
    at = last.name if last else "its start"
    why = {"Error": seen.status, "Cause": f"at {at}; {seen.cause or 'no cause given'}"}
    return _ended(environment, seen, Ending.STOPPED.value, {**(last.given if last else {}), "error": why})


def _ended(environment: GateEnvironment, seen: Seen, ending: str, carried: dict[str, Any]) -> dict[str, Any]:
    """Store and publish an execution's outcome."""
    handed = carried.get("decision")
    telling = Telling(
        ending=ending,
        run=Known.model_validate({**seen.given, **carried, **_own(seen), **_who(environment, seen, carried)}),
        execution=seen.arn,
        name=seen.name,
        digest=handed.get("digest") if isinstance(handed, dict) else None,
    )
    outcome = telling.outcome(environment.archive)
    # Callers choose the names of `revert` executions, so a prefix keeps them apart from run names.
    name = seen.name if seen.machine == environment.run_arn else request_name(seen.name)
    key = environment.archive.keep_outcome(outcome, name)
    where = Where(
        document=environment.archive.location(key),
        decide=environment.decide_arn,
        revert=environment.revert_arn,
    )
    note_reverted(outcome, environment)
    _publish(environment, outcome_notice(outcome, where))
    uri = where.document.uri
    return {"ending": outcome.ending.value, "outcome": uri, "cause": cause_text(outcome.plain(), uri)}


def _who(environment: GateEnvironment, seen: Seen, carried: dict[str, Any]) -> dict[str, str | None]:
    """Return the requester and approver ARNs from the Identify state or, if available, from CloudTrail."""
    known = carried.get("identity")
    if isinstance(known, dict):
        return {"requester": known.get("requester"), "approver": known.get("approver")}
    decision = carried.get("decision")
    executions = {
        "requester": seen.given.get("request", seen.arn),
        "approver": decision.get("execution") if isinstance(decision, dict) else None,
    }
    found: dict[str, str | None] = {}
    for name, execution in executions.items():
        try:
            one = environment.witness.described(
                str(execution or ""), environment.revert_arn, environment.decide_arn
            )
            found[name] = identity_of(caller(environment.clients, one.arn, one.started)).arn
        except (ForgedCall, IdentityUnknown, NotAnswered):
            found[name] = None
    return found


def _own(seen: Seen) -> dict[str, Any]:
    """Return the input's plan id and run number only if they match the execution name."""
    plan_id, number = seen.given.get("planId"), seen.given.get("number")
    if isinstance(plan_id, str) and isinstance(number, int) and run_name(plan_id, number) == seen.name:
        return {"planId": plan_id, "number": number}
    return {"planId": None, "number": None}


def _where_to_decide(environment: GateEnvironment, plan: PlanDocument) -> Where:
    location = environment.archive.location(plan_key(plan.plan.ref, plan.plan_id))
    return Where(
        document=location,
        decide=environment.decide_arn,
        revert=environment.revert_arn,
        approvals=environment.approvals,
    )


def _publish(environment: GateEnvironment, notice: Alert) -> None:
    publish_alert(environment.clients, environment.approvals_topic_arn, notice)
