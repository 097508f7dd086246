"""The executor Lambda's entry point: the only function whose role can write to watched resources."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from driftwarden.errors import ForgedCall
from driftwarden.gate.documents import Decision, PlanDocument
from driftwarden.gate.execution import Executor
from driftwarden.gate.rules import is_claimed, is_pinned
from driftwarden.gate.witness import EXECUTING
from execute_revert.watch import Watch
from runtime.function import logger
from runtime.gate import GateEnvironment, Run, gated, now

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Revert the approved changes and return `{"results": {status: resource count}}`."""

    def execute(_: dict[str, Any], execution: str, environment: GateEnvironment) -> dict[str, Any]:
        watch = Watch(
            witness=environment.witness,
            execution=execution,
            run_arn=environment.run_arn,
            milliseconds_left=context.get_remaining_time_in_millis,
        )
        return _execute(execution, environment, watch)

    return gated(event, {"execute": execute})


def _execute(execution: str, environment: GateEnvironment, watch: Watch) -> dict[str, Any]:
    run, _ = environment.run_at(execution, *EXECUTING)
    plan = environment.archive.plan(run.ref, run.plan_id)
    decision = _approval(run, plan, execution, environment)
    execute = Executor(
        archive=environment.archive,
        watched=environment.watched_stack(run.ref),
        execution=execution,
        clock=now,
        go_on=watch,
    )
    results = execute(plan, decision)
    answer = {"results": dict(Counter(result.status.value for result in results))}
    logger.info("Plan executed", extra={"result": answer})
    return answer


def _approval(run: Run, plan: PlanDocument, execution: str, environment: GateEnvironment) -> Decision:
    """Return the run's decision after checking that enough approvers submitted exactly this selection.

    Approvals of an earlier run of the same plan do not count.
    """
    decision = environment.decision_of(run)
    asked = environment.witness.described(execution, environment.run_arn)
    for one in decision.executions:
        said = environment.witness.described(one, environment.decide_arn)
        claimed = said.started >= asked.started and is_claimed(decision, said.given, by_approver=True)
        if not claimed or not is_pinned(decision, plan, said.given):
            raise ForgedCall(
                f"The stored decision on plan {run.plan_id} does not match the input of {said.arn}. "
                "No action was taken. Check the object's version history to find who wrote it."
            )
    if len(decision.executions) < environment.approvals:
        raise ForgedCall(
            f"The stored decision on plan {run.plan_id} has {len(decision.executions)} of "
            f"{environment.approvals} approvals. No action was taken. "
            "Check the object's version history to find who wrote it."
        )
    if environment.four_eyes:
        # Defense in depth: the Identify state has already made this check.
        environment.people.behind(asked, decision, environment.witness)
    return decision
