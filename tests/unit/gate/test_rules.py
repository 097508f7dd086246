"""Tests for plan and decision validation."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.errors import ApprovalExpired, NotInPlan, PlanMismatch, UsageError
from driftwarden.gate.documents import (
    Approval,
    Decision,
    Ending,
    PlanDocument,
    Proof,
    ResourceResult,
    Verification,
)
from driftwarden.gate.rules import (
    Answered,
    checked,
    decide,
    ending,
    is_claimed,
    plan_document,
    unchanged,
    verified,
    what_changed,
)
from driftwarden.model import StackRef
from driftwarden.remedy.steps import PlanContent, PlannedResource, Status
from tests.unit.gate.conftest import NOW, refusal, resource

Make = Callable[..., Any]
REF = StackRef("Shop", "eu-central-1")


class TestThePlanId:
    def test_id_is_independent_of_time(self, plan: PlanDocument) -> None:
        later = plan_document(plan.plan, now=NOW + timedelta(days=1))
        assert later.plan_id == plan.plan_id

    @pytest.mark.parametrize(
        "change",
        [
            {"account": "999999999999"},
            {"stack": "Shop2"},
            {"region": "eu-west-1"},
            {"state": {"bucket": "state", "key": "k", "etag": '"f"', "versionId": None}},
            {"state": {"bucket": "state", "key": "k", "etag": '"e"', "versionId": "v2"}},
            {"resources": [resource("Orders")]},
            {"resources": [resource("Orders"), resource("Returns", liveDigest="e" * 64)]},
            {"resources": [resource("Orders"), resource("Returns", preserved=["aws:x"])]},
            {"refused": []},
            {"refused": [refusal("Events", reason="another")]},
        ],
    )
    def test_id_depends_on_all_content(
        self, plan: PlanDocument, content: Make, change: dict[str, Any]
    ) -> None:
        assert plan_document(content(**change), now=NOW).plan_id != plan.plan_id

    def test_id_survives_round_trip(self, plan: PlanDocument) -> None:
        stored = PlanDocument.model_validate_json(plan.json_bytes())
        assert checked(stored, plan.plan_id, REF) == plan

    @given(st.recursive(st.none() | st.integers(-(2**53), 2**53) | st.text(), st.lists))
    def test_id_survives_round_trip_with_any_value(self, value: Any) -> None:
        changes = [{"path": "P", "from": value}]
        content = PlanContent.model_validate(
            {
                "account": "1",
                "stack": "Shop",
                "region": "eu-central-1",
                "state": {"bucket": "b", "key": "k", "etag": "e", "versionId": None},
                "resources": [resource("Orders", changes=changes)],
                "refused": [],
            }
        )
        plan = plan_document(content, now=NOW)
        stored = PlanDocument.model_validate_json(plan.json_bytes())
        assert checked(stored, plan.plan_id, REF)

    def test_modified_content_is_rejected(self, plan: PlanDocument, content: Make) -> None:
        forged = plan.model_copy(update={"plan": content(resources=[resource("Secrets")])})
        with pytest.raises(PlanMismatch, match="content"):
            checked(forged, plan.plan_id, REF)

    def test_a_plan_of_another_stack_is_refused(self, plan: PlanDocument) -> None:
        with pytest.raises(PlanMismatch, match="is for stack Shop"):
            checked(plan, plan.plan_id, replace(REF, name="Other"))

    def test_id_ignores_per_run_mask_suffix(self, content: Make) -> None:
        def planned(mark: str) -> PlanDocument:
            changes = [{"path": "Password", "from": f"*** (#{mark})", "to": "{{resolve:x}}"}]
            return plan_document(content(resources=[resource("Db", changes=changes)]), now=NOW)

        first, second = planned("1f3a"), planned("77aa")
        assert first.plan_id == second.plan_id
        assert b"1f3a" not in first.json_bytes()
        stored = PlanDocument.model_validate_json(first.json_bytes())
        assert stored.plan.resources[0].changes[0].from_ == "***"
        assert unchanged(stored.plan.resources[0], second.plan.resources[0])


class TestADecision:
    def test_default_approval_lists_all_resources(
        self, approval: Make, plan: PlanDocument, answered: Make
    ) -> None:
        assert decide(approval(), plan, answered(), now=NOW).resources == ["Orders", "Returns"]

    def test_selection_is_deduplicated(self, approval: Make, plan: PlanDocument, answered: Make) -> None:
        named = answered(resources=["Returns", "Returns"])
        assert decide(approval(), plan, named, now=NOW).resources == ["Returns"]

    def test_refused_resource_cannot_be_approved(
        self, approval: Make, plan: PlanDocument, answered: Make
    ) -> None:
        with pytest.raises(NotInPlan, match="cannot revert: Events"):
            decide(approval(), plan, answered(resources=["Events"]), now=NOW)

    def test_unknown_resource_is_rejected(self, approval: Make, plan: PlanDocument, answered: Make) -> None:
        with pytest.raises(NotInPlan, match="Invoices"):
            decide(approval(), plan, answered(resources=["Orders", "Invoices"]), now=NOW)

    def test_hidden_warnings_require_digest_to_approve_all(
        self, approval: Make, plan: PlanDocument, answered: Make
    ) -> None:
        blind = approval(hidden_warnings=3)
        with pytest.raises(UsageError, match=f'3 warnings .* "digest": "{plan.plan_id}"'):
            decide(blind, plan, answered(), now=NOW)
        read = replace(answered(), digest=plan.plan_id)
        assert decide(blind, plan, read, now=NOW).resources == ["Orders", "Returns"]
        assert decide(blind, plan, answered(resources=["Orders"]), now=NOW).resources == ["Orders"]
        assert decide(blind, None, answered("reject"), now=NOW).resources == []

    @pytest.mark.parametrize(
        ("said", "by_approver", "claimed"),
        [
            ({"decision": "approve"}, True, True),
            ({"decision": "approve", "resources": None}, True, True),
            ({"decision": "approve", "resources": ["Returns", "Orders"]}, True, True),
            ({"decision": "approve", "resources": ["Orders"]}, True, False),
            ({"decision": "reject"}, True, False),
            ({"decision": "approve", "planId": "0" * 64}, True, False),
            ({}, True, False),
            ({"decision": "approve"}, False, False),
            ({"cancel": "this"}, False, False),
        ],
    )
    def test_decision_must_match_execution_input(
        self, decision: Decision, said: dict[str, Any], by_approver: bool, claimed: bool
    ) -> None:
        assert is_claimed(decision, {"planId": decision.plan_id, **said}, by_approver=by_approver) is claimed

    def test_rejection_has_no_resources(self, approval: Make, plan: PlanDocument, answered: Make) -> None:
        assert decide(approval(), plan, answered("reject"), now=NOW).resources == []
        with pytest.raises(UsageError):
            decide(approval(), plan, answered("reject", resources=["Orders"]), now=NOW)

    def test_request_expires_exactly_at_deadline(
        self, approval: Make, plan: PlanDocument, answered: Callable[..., Answered]
    ) -> None:
        end = datetime(2025, 2, 1, 8, 15, tzinfo=UTC)
        question: Approval = approval()
        assert decide(question, plan, answered(), now=end - timedelta(seconds=1))
        with pytest.raises(ApprovalExpired):
            decide(question, plan, answered(), now=end)


class TestAnApprovedResource:
    @staticmethod
    def planned(**more: Any) -> PlannedResource:
        return PlannedResource.model_validate(resource("Orders", **more))

    def test_identical_entry_is_unchanged(self) -> None:
        assert unchanged(self.planned(), self.planned())

    @pytest.mark.parametrize(
        ("change", "says"),
        [
            ({"liveDigest": "e" * 64}, "its live values changed"),
            ({"physicalId": "other"}, "its record changed"),
            ({"changes": [{"path": "VisibilityTimeout", "from": 120, "to": 60}]}, "its record changed"),
            ({"warnings": ["messages are lost"]}, "its planned update changed"),
            ({"leftAlone": ["X"]}, "its planned update changed"),
        ],
    )
    def test_difference_is_described(self, change: dict[str, Any], says: str) -> None:
        assert not unchanged(self.planned(), self.planned(**change))
        assert what_changed(self.planned(), self.planned(**change)) == says


class TestTheEnding:
    PROVED = Proof.IN_SYNC

    def test_reverted_if_all_are_reverted_and_verified(
        self, decision: Decision, result: Callable[..., ResourceResult], verification: Make
    ) -> None:
        results = [result("Orders"), result("Returns")]
        proof = verification(Orders=self.PROVED, Returns=self.PROVED)
        assert ending(decision, results, proof) is Ending.REVERTED

    @pytest.mark.parametrize("status", [s for s in Status if s is not Status.REVERTED])
    def test_partial_if_one_is_not_reverted(
        self, decision: Decision, result: Make, verification: Make, status: Status
    ) -> None:
        results = [result("Orders"), result("Returns", status)]
        proof = verification(Orders=self.PROVED, Returns=self.PROVED)
        assert ending(decision, results, proof) is Ending.PARTIALLY_REVERTED

    @pytest.mark.parametrize("proof", [Proof.DRIFTED, Proof.UNKNOWN])
    def test_partial_if_one_is_not_verified(
        self, decision: Decision, result: Make, verification: Make, proof: Proof
    ) -> None:
        results = [result("Orders"), result("Returns")]
        looked: Verification = verification(Orders=self.PROVED, Returns=proof)
        assert ending(decision, results, looked) is Ending.PARTIALLY_REVERTED

    def test_partial_without_result_and_verification(self, decision: Decision, result: Make) -> None:
        assert ending(decision, [result("Orders")], None) is Ending.PARTIALLY_REVERTED

    def test_verification_uses_a_new_plan(self, decision: Decision, content: Make) -> None:
        now = content(
            resources=[resource("Orders")], refused=[refusal("Returns", kind="notCompared", reason="denied")]
        )
        approved = decision.model_copy(update={"resources": ["Orders", "Returns", "Quiet"]})
        proofs = {one.logical_id: one.proof for one in verified(approved, now)}
        assert proofs == {"Orders": Proof.DRIFTED, "Returns": Proof.UNKNOWN, "Quiet": Proof.IN_SYNC}
