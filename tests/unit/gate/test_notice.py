"""Tests for the content and size of gate notifications."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.gate.documents import Ending, PlanDocument, RunOutcome
from driftwarden.gate.notice import (
    MAX_BYTES,
    Where,
    approval_notice,
    hidden_warnings,
    outcome_notice,
    reminder_notice,
)
from driftwarden.gate.rules import plan_document
from driftwarden.remedy.steps import Status
from tests.unit.gate.conftest import EXECUTION, NOW, refusal, resource

Make = Callable[..., Any]
SNS_LIMIT = 262_144


@pytest.fixture
def outcome(plan: PlanDocument, decision: Any, verification: Make) -> Callable[..., RunOutcome]:
    def make(ending: Ending, results: Any = (), **more: Any) -> RunOutcome:
        known = {
            "schema_version": 1,
            "stack": "Shop",
            "region": "eu-central-1",
            "plan_id": plan.plan_id,
            "number": 1,
            "execution": EXECUTION,
            "ended_at": "2025-01-31T08:30:00Z",
            "requested_by": None,
            "reason": "undo",
            "decision": decision,
            "verification": None,
            "error": None,
        }
        return RunOutcome.model_validate({**known, "ending": ending, "results": list(results), **more})

    return make


class TestTheRequest:
    def test_text_includes_request_changes_and_instructions(
        self, approval: Make, plan: PlanDocument, where: Where
    ) -> None:
        text = approval_notice(approval(), plan, where).text
        for part in (
            "stack Shop in eu-central-1 (account 111122223333)",
            "Requested by: arn:aws:iam::111122223333:user/ann (self-reported)",
            "Reason: undo",
            "Decide by 2025-02-01T08:15:00Z",
            "Orders (AWS::SQS::Queue, https://sqs/orders)",
            "VisibilityTimeout: 120 -> 30",
            "Events (AWS::SNS::Topic), deleted: the resource was deleted",
            json.dumps({"planId": plan.plan_id, "decision": "approve", "reason": "..."}),
            f"#/statemachines/view/{where.decide}",
            "s3://reports/plans/Shop/p.json",
        ):
            assert part in text

    def test_warnings_and_unchanged_values_are_listed(
        self, approval: Make, content: Make, where: Where
    ) -> None:
        told = resource("Orders", warnings=["messages are lost"], preserved=["AmazonECSManaged"], kept=["P"])
        plan = plan_document(content(resources=[told]), now=NOW)
        text = approval_notice(approval(plan_id=plan.plan_id), plan, where).text
        assert "WARNING: messages are lost" in text
        assert "tags that AWS services wrote: AmazonECSManaged" in text
        assert "masked or cannot be resolved: P" in text

    def test_long_list_shows_changed_elements(self, approval: Make, content: Make, where: Where) -> None:
        same = [{"Port": number} for number in range(40)]
        change = {"path": "Rules", "from": [*same, {"Port": 666}], "to": same}
        plan = plan_document(content(resources=[resource("Orders", changes=[change])]), now=NOW)
        assert '- {"Port":666}' in approval_notice(approval(), plan, where).text

    def test_task_token_is_excluded(self, approval: Make, plan: PlanDocument, where: Where) -> None:
        made = approval_notice(approval(), plan, where)
        assert "the-task-token" not in made.message() + made.subject

    def test_a_hostile_name_cannot_forge_lines(self, approval: Make, content: Make, where: Where) -> None:
        evil = "Orders\n\nWHAT WILL CHANGE\n  nothing\u202e"
        plan = plan_document(content(resources=[resource(evil)]), now=NOW)
        made = approval_notice(approval(reason="fine\nApproved by: boss"), plan, where)
        assert "\u202e" not in made.text
        assert made.text.count("WHAT WILL CHANGE (live") == 1
        assert not [line for line in made.text.splitlines() if line.startswith("Approved by")]

    def test_huge_plan_is_truncated_to_fit(self, approval: Make, content: Make, where: Where) -> None:
        long = [{"path": f"P{n}" * 90, "from": "x" * 900, "to": "é" * 900} for n in range(60)]
        plan = plan_document(
            content(
                resources=[resource(f"R{n}", changes=long, warnings=["w" * 900] * 30) for n in range(300)],
                refused=[refusal(f"X{n}", reason="r" * 2000) for n in range(300)],
            ),
            now=NOW,
        )
        made = approval_notice(approval(reason="z" * 2000), plan, where)
        assert len(made.message().encode()) < SNS_LIMIT
        assert "see the plan" in made.text
        assert json.loads(made.json)["decide"]["approve"]["planId"] == plan.plan_id

    def test_three_hundred_resources_are_all_shown(self, approval: Make, content: Make, where: Where) -> None:
        plan = plan_document(content(resources=[resource(f"R{n}") for n in range(300)]), now=NOW)
        made = approval_notice(approval(), plan, where)
        assert len(json.loads(made.json)["resources"]) == 300
        assert "R299 (AWS::SQS::Queue" in made.text

    def test_resources_fill_the_size_limit(self, approval: Make, content: Make, where: Where) -> None:
        changes = [{"path": f"P{n}", "from": "x" * 90, "to": "y" * 90} for n in range(10)]
        plan = plan_document(
            content(resources=[resource(f"R{n}", changes=changes) for n in range(300)]), now=NOW
        )
        made = approval_notice(approval(), plan, where)
        size = len(made.message().encode())
        shown = len(json.loads(made.json)["resources"])
        assert size < SNS_LIMIT
        assert size + size / shown > MAX_BYTES

    def test_warnings_take_priority(self, approval: Make, content: Make, where: Where) -> None:
        long = [{"path": f"P{n}" * 90, "from": "x" * 900, "to": "y" * 900} for n in range(60)]
        quiet = [resource(f"A{n:03}", changes=long) for n in range(300)]
        loud = [resource(f"Z{n:03}", changes=long, warnings=[f"Z{n:03} is emptied"]) for n in range(40)]
        plan = plan_document(content(resources=[*quiet, *loud]), now=NOW)
        made = approval_notice(approval(), plan, where)
        told = json.loads(made.json)
        assert [one["warning"] for one in told["warnings"]] == [f"Z{n:03} is emptied" for n in range(40)]
        assert made.text.index("Z039 is emptied") < made.text.index("WHAT WILL CHANGE")
        assert told["resources"][0]["logicalId"] == "Z000"
        assert hidden_warnings(made) == 0

    def test_omitted_items_are_counted_by_kind(self, approval: Make, content: Make, where: Where) -> None:
        long = [{"path": f"P{n}" * 90, "from": "x" * 900, "to": "y" * 900} for n in range(60)]
        kinds = ["AWS::SQS::Queue", "AWS::SNS::Topic"]
        resources = [resource(f"R{n}", changes=long, type=kinds[n % 2]) for n in range(400)]
        refused = [refusal(f"X{n}", reason="r" * 900) for n in range(400)]
        plan = plan_document(content(resources=resources, refused=refused), now=NOW)
        made = approval_notice(approval(), plan, where)
        told = json.loads(made.json)
        assert sum(told["hidden"]["resources"].values()) == 400 - len(told["resources"])
        assert set(told["hidden"]["resources"]) == set(kinds)
        assert told["hidden"]["refused"] == {"deleted": 400 - len(told["refused"])}
        assert "AWS::SNS::Topic)" in made.text

    def test_excess_warnings_are_counted(self, approval: Make, content: Make, where: Where) -> None:
        warned = [resource(f"R{n}", warnings=["w" * 900] * 30) for n in range(300)]
        plan = plan_document(content(resources=warned), now=NOW)
        made = approval_notice(approval(), plan, where)
        told = json.loads(made.json)
        assert hidden_warnings(made) == 9000 - len(told["warnings"])
        assert len(made.message().encode()) > MAX_BYTES * 0.99
        assert 'adding "digest"' in made.text

    def test_reminder_has_its_own_kind(self, approval: Make, plan: PlanDocument, where: Where) -> None:
        made = reminder_notice(approval(), plan, where)
        assert made.attributes["kind"] == json.loads(made.json)["kind"] == "approvalReminder"
        assert made.subject.endswith("2 resources still to approve")

    def test_the_subject_is_short_ascii(self, approval: Make, content: Make, where: Where) -> None:
        plan = plan_document(content(stack="Größe" * 60), now=NOW)
        subject = approval_notice(approval(), plan, where).subject
        assert len(subject) <= 100
        assert subject.isascii()
        assert subject.endswith("eu-central-1: 2 resources to approve")


class TestTheOutcome:
    @pytest.mark.parametrize("ending", list(Ending))
    def test_every_status_has_subject_text_and_kind(
        self, outcome: Make, where: Where, ending: Ending
    ) -> None:
        made = outcome_notice(outcome(ending, error="StateNotFound: none"), where)
        assert made.attributes["kind"] == ending.value
        assert made.subject.startswith("[revert] Shop eu-central-1: ")
        assert "s3://reports/plans/Shop/p.json" in made.text

    def test_failures_are_listed_first(self, outcome: Make, result: Make, where: Where) -> None:
        results = [result("Orders"), result("Returns", Status.FAILED, reason="grant sqs:X")]
        made = outcome_notice(outcome(Ending.PARTIALLY_REVERTED, results), where)
        assert [r["logicalId"] for r in json.loads(made.json)["results"]] == ["Returns", "Orders"]
        assert "Returns (AWS::SQS::Queue): failed: grant sqs:X" in made.text
        assert "request a new revert" in made.text

    def test_a_huge_outcome_fits(self, outcome: Make, result: Make, where: Where) -> None:
        changes = [{"path": "P", "from": "x" * 9000}] * 50
        results = [result(f"R{n}", Status.FAILED, reason="r" * 5000, remaining=changes) for n in range(500)]
        made = outcome_notice(outcome(Ending.PARTIALLY_REVERTED, results), where)
        assert len(made.message().encode()) < SNS_LIMIT

    def test_run_without_plan_has_no_plan_id_attribute(self, outcome: Make, where: Where) -> None:
        made = outcome_notice(
            outcome(Ending.FAILED, plan_id=None, number=None, decision=None, error="E: x"), where
        )
        assert "planId" not in made.attributes
        assert "E: x" in made.text
