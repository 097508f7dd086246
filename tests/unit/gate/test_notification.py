"""Tests for the content and size of gate notifications."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.severity import SeverityLevel
from driftwarden.gate.documents import Decision, PlanDocument, RunOutcome, RunStatus
from driftwarden.gate.messages.approval import build_approval_notification, count_hidden_warnings
from driftwarden.gate.messages.notification import NotificationLinks
from driftwarden.gate.messages.outcome import build_outcome_notification
from driftwarden.gate.messages.size import MAX_BYTES
from driftwarden.gate.rules import build_plan_document
from driftwarden.remediation.model.status import RevertStatus
from tests.support.gate.builders import make_open_findings
from tests.support.gate.plans import EXECUTION, NOW, make_refusal, make_resource

Make = Callable[..., Any]
SNS_LIMIT = 262_144


@pytest.fixture
def outcome(plan: PlanDocument, decision: Decision, verification: Make) -> Callable[..., RunOutcome]:
    def make(ending: RunStatus, results: Any = (), **overrides: Any) -> RunOutcome:
        defaults = {
            "schema_version": 1,
            "stack": "Shop",
            "region": "eu-central-1",
            "source": "cdkd",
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
        return RunOutcome.model_validate(
            {**defaults, "ending": ending, "results": list(results), **overrides}
        )

    return make


class TestApprovalNotification:
    def test_text_includes_request_changes_and_instructions(
        self, approval: Make, plan: PlanDocument, links: NotificationLinks
    ) -> None:
        text = build_approval_notification(approval(), plan, links, {}).text
        for part in (
            "Shop (cdkd), eu-central-1, account 111122223333",
            'by arn:aws:iam::111122223333:user/ann (self-reported): "undo"',
            "Needs 1 approval by 2025-02-01 08:15 UTC",
            "Orders (AWS::SQS::Queue orders)",
            "VisibilityTimeout: 120 -> 30",
            "NOT REVERTED: Events (AWS::SNS::Topic",
            "): the resource was deleted",
            json.dumps(
                {
                    "planId": plan.plan_id[:12],
                    "number": 1,
                    "decision": "approve",
                    "decidedBy": "",
                    "reason": "",
                }
            ),
            f"#/statemachines/view/{links.decide}",
            f"&prefix=values%2Frequests%2F{plan.plan_id}-1.html",
        ):
            assert part in text

    def test_warnings_and_unchanged_values_are_listed(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        payload = make_resource(
            "Orders", warnings=["messages are lost"], preserved=["AmazonECSManaged"], kept=["P"]
        )
        plan = build_plan_document(content(resources=[payload]), now=NOW)
        text = build_approval_notification(approval(plan_id=plan.plan_id), plan, links, {}).text
        assert "WARNING: messages are lost" in text
        assert "tags that AWS services wrote: AmazonECSManaged" in text
        assert "masked or cannot be resolved: P" in text

    def test_long_list_shows_changed_elements(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        same = [{"Port": number} for number in range(40)]
        fields = [f"Rules[{number}].Port: 666 -> 1" for number in range(22)]
        change = {"path": "Rules", "from": [*same, {"Port": 666}], "to": same, "fields": fields}
        plan = build_plan_document(content(resources=[make_resource("Orders", changes=[change])]), now=NOW)
        text = build_approval_notification(approval(), plan, links, {}).text
        assert "  Rules[19].Port: 666 -> 1\n  ... and 2 more changes\n" in text

    def test_long_edit_keeps_every_warning(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        change = {
            "path": "Rules",
            "from": [{"Port": number} for number in range(40)],
            "to": [{"Port": -number} for number in range(40)],
            "severity": "high",
            "reason": "requests no longer require authorization",
            "details": ["one", "two"],
            "dependents": [{"path": "Other", "to": 1, "reason": "it must"}],
        }
        warnings = [f"warning {number}" for number in range(9)]
        step = make_resource("Orders", changes=[change], warnings=warnings, kept=["P"], preserved=["T"])
        refused = make_refusal("Orders", kind="notCompared")
        plan = content(resources=[step], refused=[refused], scope={"paths": {"Orders": ["Rules"]}})
        findings = make_open_findings(plan, "Orders", "Rules", "Others", person="zoe\nand more")
        text = build_approval_notification(
            approval(), build_plan_document(plan, now=NOW), links, findings
        ).text
        assert "\nand more" not in text
        assert all(warning in text.lower() for warning in warnings)
        assert "no longer require authorization" not in text, "that is true of the edit, not of the write"

    def test_task_token_is_excluded(
        self, approval: Make, plan: PlanDocument, links: NotificationLinks
    ) -> None:
        notification = build_approval_notification(approval(), plan, links, {})
        assert "the-task-token" not in notification.to_sns_message() + notification.subject

    def test_a_hostile_name_cannot_forge_lines(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        evil = "Orders\n\nWHAT WILL BE WRITTEN\n  nothing\u202e"
        plan = build_plan_document(content(resources=[make_resource(evil)]), now=NOW)
        notification = build_approval_notification(
            approval(reason="fine\nApproved by: boss"), plan, links, {}
        )
        assert "\u202e" not in notification.text
        assert notification.text.count("WHAT WILL BE WRITTEN (live") == 1
        assert not [line for line in notification.text.splitlines() if line.startswith("Approved by")]

    @pytest.mark.slow
    def test_huge_plan_is_truncated_to_fit(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        long = [{"path": f"P{n}" * 90, "from": "x" * 900, "to": "é" * 900} for n in range(60)]
        plan = build_plan_document(
            content(
                resources=[
                    make_resource(f"R{n}", changes=long, warnings=[f"{i:03}" * 200 for i in range(30)])
                    for n in range(300)
                ],
                refused=[make_refusal(f"X{n}", reason="r" * 2000) for n in range(300)],
            ),
            now=NOW,
        )
        notification = build_approval_notification(approval(reason="z" * 2000), plan, links, {})
        assert len(notification.to_sns_message().encode()) < SNS_LIMIT
        assert "see the plan" in notification.text
        assert json.loads(notification.json)["decide"]["approve"]["planId"] == plan.plan_id[:12]

    def test_three_hundred_resources_are_all_shown(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        plan = build_plan_document(content(resources=[make_resource(f"R{n}") for n in range(300)]), now=NOW)
        notification = build_approval_notification(approval(), plan, links, {})
        assert len(json.loads(notification.json)["resources"]) == 300
        assert "R299 (AWS::SQS::Queue" in notification.text

    def test_resources_fill_the_size_limit(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        changes = [{"path": f"P{n}", "from": "x" * 90, "to": "y" * 90} for n in range(10)]
        plan = build_plan_document(
            content(resources=[make_resource(f"R{n}", changes=changes) for n in range(300)]), now=NOW
        )
        notification = build_approval_notification(approval(), plan, links, {})
        size = len(notification.to_sns_message().encode())
        shown = len(json.loads(notification.json)["resources"])
        assert size < SNS_LIMIT
        assert size + size / shown > MAX_BYTES

    @pytest.mark.slow
    def test_warnings_take_priority(self, approval: Make, content: Make, links: NotificationLinks) -> None:
        long = [{"path": f"P{n}" * 90, "from": "x" * 900, "to": "y" * 900} for n in range(60)]
        without_warnings = [make_resource(f"A{n:03}", changes=long) for n in range(300)]
        with_warnings = [
            make_resource(f"Z{n:03}", changes=long, warnings=[f"Z{n:03} is emptied"]) for n in range(40)
        ]
        plan = build_plan_document(content(resources=[*without_warnings, *with_warnings]), now=NOW)
        notification = build_approval_notification(approval(), plan, links, {})
        payload = json.loads(notification.json)
        assert [warning["warning"] for warning in payload["warnings"]] == [
            f"Z{n:03} is emptied" for n in range(40)
        ]
        assert notification.text.index("Z039 is emptied") < notification.text.index("WHAT WILL BE WRITTEN")
        assert payload["resources"][0]["logicalId"] == plan.plan.resources[0].logical_id
        assert count_hidden_warnings(notification) == 0

    @pytest.mark.slow
    def test_excess_warnings_are_counted(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        warned = [make_resource(f"R{n}", warnings=["x" * 600]) for n in range(900)]
        plan = build_plan_document(content(resources=warned), now=NOW)
        notification = build_approval_notification(approval(), plan, links, {})
        payload = json.loads(notification.json)
        assert count_hidden_warnings(notification) == 900 - len(payload["warnings"])
        assert len(notification.to_sns_message().encode()) > MAX_BYTES * 0.99
        assert "complete plan id" in notification.text

    def test_reminder_has_its_own_kind(
        self, approval: Make, plan: PlanDocument, links: NotificationLinks
    ) -> None:
        notification = build_approval_notification(approval(), plan, links, {}, is_reminder=True)
        assert notification.attributes["kind"] == json.loads(notification.json)["kind"] == "approvalReminder"
        assert notification.subject.startswith("INFO [revert] Shop eu-central-1: still to undo: ")

    def test_the_subject_is_short_ascii(
        self, approval: Make, content: Make, links: NotificationLinks
    ) -> None:
        step = make_resource("Orders", changes=[{"path": "Tags", "summary": "tag ä\nwas added"}])
        plan = build_plan_document(content(stack="Größe" * 60, resources=[step]), now=NOW)
        subject = build_approval_notification(approval(), plan, links, {}).subject
        assert len(subject) <= 100
        assert subject.isascii()
        assert subject.endswith("eu-central-1: approve undo: tag ?\\u000awas added")


class TestOutcomeNotification:
    @pytest.mark.parametrize("ending", list(RunStatus))
    def test_every_status_has_subject_text_and_kind(
        self, outcome: Make, links: NotificationLinks, ending: RunStatus
    ) -> None:
        notification = build_outcome_notification(outcome(ending, error="StateNotFound: none"), links)
        assert notification.attributes["kind"] == ending.value
        assert notification.subject.partition(" ")[2].startswith("[revert] Shop eu-central-1: ")
        assert links.document.console_url in notification.text

    @pytest.mark.parametrize("account", ["", "444455556666"])
    def test_long_stack_name_leaves_the_critical_drift_in_the_subject(
        self, outcome: Make, links: NotificationLinks, account: str
    ) -> None:
        rejected = outcome(RunStatus.REJECTED, stack="CheckoutService-Production-Storage", account=account)
        subject = build_outcome_notification(rejected, links, [SeverityLevel.CRITICAL]).subject
        assert subject.startswith("CRITICAL ")

    def test_failures_are_listed_first(self, outcome: Make, result: Make, links: NotificationLinks) -> None:
        results = [result("Orders"), result("Returns", RevertStatus.FAILED, reason="grant sqs:X")]
        notification = build_outcome_notification(outcome(RunStatus.PARTIALLY_REVERTED, results), links)
        assert [r["logicalId"] for r in json.loads(notification.json)["results"]] == ["Returns", "Orders"]
        assert "Returns (AWS::SQS::Queue): failed: grant sqs:X" in notification.text
        assert "request a new revert" in notification.text

    def test_a_huge_outcome_fits(self, outcome: Make, result: Make, links: NotificationLinks) -> None:
        changes = [{"path": "P", "from": "x" * 9000}] * 50
        results = [
            result(f"R{n}", RevertStatus.FAILED, reason="r" * 5000, remaining=changes) for n in range(500)
        ]
        notification = build_outcome_notification(outcome(RunStatus.PARTIALLY_REVERTED, results), links)
        assert len(notification.to_sns_message().encode()) < SNS_LIMIT

    def test_run_without_plan_has_no_plan_id_attribute(self, outcome: Make, links: NotificationLinks) -> None:
        notification = build_outcome_notification(
            outcome(RunStatus.FAILED, plan_id=None, number=None, decision=None, error="E: x"), links
        )
        assert "planId" not in notification.attributes
        assert "E: x" in notification.text
