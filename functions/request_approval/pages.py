"""Stores each request's page, on which an approver reads the real values and later the outcome.

A request or an outcome must go out even without its page, so every failure here is only logged.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from driftwarden.aws.errors import wrap_aws_errors
from driftwarden.core.errors import GateError
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import PlanDocument, RunOutcome
from driftwarden.gate.execution_verifier import RUNNING, ExecutionInfo
from driftwarden.gate.keys import build_page_key, build_run_id
from driftwarden.gate.messages.review import get_required_approvals
from driftwarden.gate.plan_status import (
    PlanStatus,
    RequestSummary,
    add_early_end,
    add_later_events,
    load_running_status,
)
from driftwarden.gate.run_names import get_stack_part
from driftwarden.pages.request import render_ending_page, render_request_page
from driftwarden.storage.keys import build_stack_page_key
from driftwarden.storage.s3 import HTML
from driftwarden.wording.description import FindingView
from runtime.function import logger
from runtime.gate import GateEnvironment
from runtime.gate_events import parse_run_input
from runtime.requests import add_default_source


def store_running_page(
    environment: GateEnvironment, run: ExecutionInfo, plan: PlanDocument, display: AuditStore
) -> bool:
    """Store the page of a verified run that has not ended, and return whether that worked.

    `display` is from `AuditStore.open_for_display`, so that the page and its email share their reads.
    """
    store = environment.audit_store
    try:
        status = _build_running_status(display, run, plan)
        _put_page(environment, status)
        # If the run has ended meanwhile, this may have replaced the page with its outcome.
        if outcome := store.get_outcome(plan.plan.ref, build_run_id(plan.plan_id, status.number)):
            store_outcome_page(environment, run, plan, outcome, status.open_findings)
    except Exception:
        logger.exception("Failed to store the request's page")
        return False
    return True


def store_outcome_page(
    environment: GateEnvironment,
    run: ExecutionInfo,
    plan: PlanDocument | None,
    outcome: RunOutcome,
    open_findings: Mapping[str, FindingView],
) -> None:
    """Replace the inputs on a verified run's page with its outcome, even if its plan cannot be read."""
    try:
        if plan:
            request = _summarize(run).model_copy(update={"status": outcome.ending.value})
            status = _build_status(run, add_early_end(request, environment.audit_store), plan, open_findings)
            _put_page(
                environment, replace(status, status="ENDED", decision=outcome.decision, outcome=outcome)
            )
        elif outcome.plan_id and outcome.number:
            key = build_page_key(outcome.plan_id, outcome.number)
            environment.bucket.put(key, render_ending_page(outcome), HTML)
    except Exception:
        logger.exception("Failed to add the outcome to the request's page")


def renew_other_pages(environment: GateEnvironment, ended: ExecutionInfo) -> None:
    """Store the pages of the stack's other requests again, because a revert can have undone their edits."""
    try:
        executions = _list_running(environment)
    except GateError:
        logger.exception("Failed to list the other requests")
        return
    for execution in executions:
        if execution["name"] == ended.name or get_stack_part(execution["name"]) != get_stack_part(ended.name):
            continue
        try:
            run = environment.verifier.require_execution(execution["executionArn"], environment.run_arn)
            environment.verifier.verify_parent(run)
            plan = environment.load_plan(parse_run_input(run.input))
            store_running_page(environment, run, plan, environment.audit_store.open_for_display(plan))
        except Exception:
            logger.exception("Failed to renew the page of another request")


def _list_running(environment: GateEnvironment) -> list[Mapping[str, Any]]:
    paginator = environment.clients.retrying_client("stepfunctions").get_paginator("list_executions")
    with wrap_aws_errors(GateError, f"The executions of {environment.run_arn} could not be listed"):
        pages = paginator.paginate(stateMachineArn=environment.run_arn, statusFilter="RUNNING")
        return [execution for page in pages for execution in page["executions"]]


def _summarize(run: ExecutionInfo) -> RequestSummary:
    return RequestSummary.from_run_input(add_default_source(run.input), run.started_at, run.status.lower())


def _build_status(
    run: ExecutionInfo, request: RequestSummary, plan: PlanDocument, open_findings: Mapping[str, FindingView]
) -> PlanStatus:
    return PlanStatus(
        plan=plan,
        number=request.number,
        execution=run.arn,
        status=RUNNING,
        decision=None,
        outcome=None,
        request=request,
        open_findings=open_findings,
        required_approvals=get_required_approvals(run.input),
        missing_approvals=0,
    )


def _build_running_status(store: AuditStore, run: ExecutionInfo, plan: PlanDocument) -> PlanStatus:
    request = _summarize(run)
    state = load_running_status(store, request)
    request = add_early_end(request.model_copy(update={"status": state}), store)
    status = _build_status(run, request, plan, store.get_open_findings(plan.plan))
    if state == "decided":
        return replace(status, decision=store.get_decision(plan.plan_id, status.number))
    if state == "open":
        # A vote does not rewrite the page, so it says how many approvals are needed in all.
        status = replace(status, missing_approvals=status.required_approvals)
    return add_later_events(status, store)


def _put_page(environment: GateEnvironment, status: PlanStatus) -> None:
    bucket = environment.bucket
    content = status.plan.plan
    stack_url = ""
    if (
        status.outcome
        and status.outcome.still_drifted
        and environment.audit_store.get_history(content).has_page
    ):
        stack_url = bucket.get_url(build_stack_page_key(content.stack_id))
    page = render_request_page(status, environment.build_approval_links(status.plan), stack_url)
    bucket.put(build_page_key(status.plan.plan_id, status.number), page, HTML)
