"""The stored page of a request for a revert. It has hidden values, so it belongs under `values/`."""

import json
from datetime import UTC, datetime

from driftwarden.aws.console import build_execution_url, build_state_machine_url
from driftwarden.core.showing import showing_values
from driftwarden.findings.log.description import quote_name
from driftwarden.gate.documents import RunOutcome
from driftwarden.gate.messages.fields import build_decision_inputs
from driftwarden.gate.messages.notification import NotificationLinks
from driftwarden.gate.messages.outcome_text import describe_ending
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.pages.plan import describe_state, lay_out_plan
from driftwarden.pages.render import render_page


def render_request_page(status: PlanStatus, links: NotificationLinks, stack_url: str) -> bytes:
    """Render a plan with its real values, and with the inputs to decide on it or else its outcome.

    Args:
        status: The plan and one of its runs.
        links: Locations of the plan and the state machines.
        stack_url: The link to the stack's page, for the drift that remains, or "".
    """
    plan_id = status.plan.plan_id
    with showing_values():
        plan = lay_out_plan(status)
    # The page has every warning, which only the complete plan id acknowledges.
    inputs = build_decision_inputs(plan_id, status.number)
    return render_page(
        "request.html.j2",
        status=status,
        plan=plan,
        inputs={action: json.dumps(fields) for action, fields in inputs.items()},
        decide_url=build_state_machine_url(links.decide),
        execution_url=build_execution_url(status.execution),
        earlier_url=links.locate_page(plan_id, status.number - 1).console_url,
        stack_url=stack_url,
        written_at=datetime.now(UTC),
        quote_name=quote_name,
    )


def render_ending_page(outcome: RunOutcome) -> bytes:
    """Render only how a request ended, for a plan that is missing or was modified."""
    return render_page(
        "request_ending.html.j2",
        outcome=outcome,
        state=describe_state(outcome.ending),
        headline=describe_ending(outcome),
        execution_url=build_execution_url(outcome.execution),
    )
