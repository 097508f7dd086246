"""What `revert show` and `revert list` print."""

from dataclasses import replace
from typing import Any

from driftwarden.gate.plan_status import PlanStatus, RequestSummary
from driftwarden.gate.status_text import (
    render_plan_status,
    render_requests,
    serialize_plan_status,
)
from tests.support.gate.builders import (
    RUN_FIELDS,
    STATE,
    make_decision,
    make_document,
    make_drift,
    make_outcome,
    make_result,
    make_step,
    make_verification,
)
from tests.support.tables import table

RECORD = PlanStatus(
    plan=make_document(make_step()), number=1, execution="run", status="RUNNING", decision=None, outcome=None
)


def make_summary(**fields: Any) -> RequestSummary:
    defaults = {
        "scope": None,
        "requested_by": "ann",
        "reason": "undo",
        "requested_at": "noon",
        "expires_at": "midnight",
        "status": "open",
    }
    return RequestSummary.model_validate(RUN_FIELDS | defaults | fields)


def render(**fields: Any) -> str:
    return "\n".join(render_plan_status(replace(RECORD, **fields)))


@table(
    "fields, text",
    {
        "CloudFormation": ({"plan": make_document(state=STATE | {"key": ""})}, "from the deployed template"),
        "requester": ({"request": make_summary()}, "Requested noon by ann"),
        "no requester": ({"request": make_summary(requested_by="")}, "Requested noon (no name was given)"),
        "deadline": ({"request": make_summary()}, "Deadline: midnight"),
        "expired": ({"request": make_summary(status="expired")}, "no longer be approved"),
        "no run": ({"number": 0}, "Approval was not requested"),
        "failed execution": ({"failure": "timeout"}, "Cause: timeout"),
        "failure after the outcome": ({"failure": "timeout", "outcome": make_outcome()}, "Cause: timeout"),
        "decision": ({"decision": make_decision()}, "by bob"),
        "outcome": ({"outcome": make_outcome()}, "UTC. All approved changes were reverted"),
    },
)
def test_line_appears_only_with_its_fact(fields: dict[str, Any], text: str) -> None:
    assert text in render(**fields)
    assert text not in render()


@table(
    "fields, status",
    {
        "no decision": ({}, "waiting for approval"),
        "approved": ({"decision": make_decision()}, "approved, and in progress"),
        "rejected": ({"decision": make_decision(decision="reject")}, "ending"),
        "outcome": ({"outcome": make_outcome()}, "ending"),
        "stopped": ({"status": "ABORTED"}, "aborted"),
        "ended": ({"status": "SUCCEEDED"}, "ended"),
    },
)
def test_status_says_what_the_run_is_doing(fields: dict[str, Any], status: str) -> None:
    assert f"Run 1: {status}" in render(**fields).splitlines()


@table(
    "fields, text",
    {
        "error": ({"error": "denied"}, "Cause: denied"),
        "reason": (
            {"results": [make_result("failed", reason="denied")]},
            "Orders (AWS::SQS::Queue): failed: denied",
        ),
        "remaining": ({"results": [make_result(remaining=[{"path": "A", "to": 1}])]}, "A: (not set) -> 1"),
        "no rescan": ({"verification": None}, "not verified"),
        "follow-up": ({"results": [make_result(follow_ups=["reboot"])]}, "Not in effect until"),
        "other drift": ({"verification": make_verification(still_drifted=[make_drift()])}, "Still drifted:"),
        "nested stack": ({"verification": make_verification(nested_stacks=["Child"])}, "These nested stacks"),
    },
)
def test_outcome_line_appears_only_with_its_fact(fields: dict[str, Any], text: str) -> None:
    assert text in render(outcome=make_outcome(**fields))
    assert text not in render(outcome=make_outcome())


@table(
    "fields, text",
    {
        "open request": ({"request": make_summary()}, "Expired:"),
        "ended run": ({"request": make_summary(status="expired"), "outcome": make_outcome()}, "Expired:"),
        "failed write": (
            {"outcome": make_outcome(results=[make_result("failed")], verification=None)},
            "not verified",
        ),
    },
)
def test_line_that_does_not_apply_is_left_out(fields: dict[str, Any], text: str) -> None:
    assert text not in render(**fields)


@table(
    "requests, text",
    {
        "open": ([make_summary()], "open until midnight  Shop"),
        "no deadline": ([make_summary(expires_at="")], "open  Shop"),
        "ended": ([make_summary(status="rejected")], "rejected  Shop"),
        "not confirmed": ([make_summary(status="appliedNotConfirmed")], "  notConfirmed  Shop"),
        "scope": ([make_summary(scope={"findings": ["f1"]})], ": 1 finding"),
        "requester": ([make_summary()], 'by ann (self-reported): "undo"'),
        "none": ([], "No revert was requested"),
    },
)
def test_list_of_requests(requests: list[RequestSummary], text: str) -> None:
    assert text in "\n".join(render_requests(requests))


def test_json_has_the_known_parts() -> None:
    parts: dict[str, Any] = {
        "request": make_summary(),
        "decision": make_decision(),
        "outcome": make_outcome(),
    }
    assert serialize_plan_status(replace(RECORD, failure="timeout", **parts)) == {
        "plan": RECORD.plan.to_dict(),
        "run": {"number": 1, "execution": "run", "status": "RUNNING", "failure": "timeout"},
        **{name: part.to_dict() for name, part in parts.items()},
    }
    assert [name for name, part in serialize_plan_status(replace(RECORD, number=0)).items() if part] == [
        "plan"
    ]
