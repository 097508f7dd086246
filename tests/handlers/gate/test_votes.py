"""Tests for deployments that require several approvals."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.errors import AlreadyDecided, ForgedCall, NotAllowed, UsageError
from driftwarden.gate.archive import Archive
from driftwarden.gate.documents import Decision
from tests.step_functions import ACCOUNT, DECIDE, RUN


@pytest.fixture
def two(gate: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    """A gate that takes two approvals, and a plan that waits for them."""
    monkeypatch.setenv("APPROVALS", "2")
    gate.drift()
    gate.open = gate.plan()
    gate.request_approval(gate.open)
    return gate


def test_first_approval_does_not_resume_run(two: Any) -> None:
    answer = two.decide(two.open)
    assert (answer["missing"], two.calls.tokens) == (1, [])


def test_second_approval_resumes_run(two: Any) -> None:
    two.decide(two.open)
    answer = two.decide(two.open, by="d-2")
    assert (answer["missing"], two.calls.tokens) == (0, ["token-1"])
    two.execute(two.open)
    assert (two.live("Orders"), two.live("Returns")) == (30, 30)


def test_repeated_approval_counts_once(two: Any) -> None:
    answers = [two.decide(two.open, by="d-1") for _ in range(2)]
    assert ([answer["missing"] for answer in answers], two.calls.tokens) == ([1, 1], [])


def test_concurrent_approvals_form_one_decision(two: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each sees both votes. The one that loses the write must still succeed."""
    real = Archive.decide

    def decide(self: Archive, decision: Decision) -> Decision:
        monkeypatch.setattr(Archive, "decide", real)
        assert two.decide(two.open, by="d-1")["missing"] == 0
        return real(self, decision)

    two.decide(two.open, by="d-1")
    monkeypatch.setattr(Archive, "decide", decide)
    assert two.decide(two.open, by="d-2")["missing"] == 0
    assert two.calls.tokens == ["token-1"]
    assert two.execute(two.open) == {"results": {"reverted": 2}}


def test_approval_loses_race_with_rejection(gate: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan)
    real = Archive.decide

    def decide(self: Archive, decision: Decision) -> Decision:
        monkeypatch.setattr(Archive, "decide", real)
        gate.decide(plan, "reject", by="d-1")
        return real(self, decision)

    monkeypatch.setattr(Archive, "decide", decide)
    with pytest.raises(AlreadyDecided, match="reject at"):
        gate.decide(plan, by="d-2")
    with pytest.raises(ForgedCall):
        gate.execute(plan)
    assert gate.calls.writes == []


def test_approvals_of_different_changes_do_not_add_up(two: Any) -> None:
    two.decide(two.open, resources=["Orders"])
    with pytest.raises(UsageError, match="chose other changes"):
        two.decide(two.open, by="d-2", resources=["Returns"])
    with pytest.raises(UsageError, match="chose other changes"):
        two.decide(two.open, by="d-3")
    assert two.decide(two.open, by="d-4", resources=["Orders"])["missing"] == 0


def test_single_rejection_ends_run(two: Any) -> None:
    two.decide(two.open)
    assert two.decide(two.open, "reject", by="d-2")["decision"] == "reject"
    assert two.calls.tokens == ["token-1"]


def test_an_approval_of_an_earlier_run_of_the_plan_does_not_count(two: Any) -> None:
    two.decide(two.open)
    two.states.end(f"{RUN}:{two.open['name']}", "ABORTED")
    again = two.open_next_run(two.open, 2)
    two.request_approval(again, token="token-2")
    assert two.decide(again, by="d-2")["missing"] == 1


class TestForgedVotes:
    def forge(self, gate: Any, execution: str, **fields: Any) -> None:
        (key,) = [key for key in gate.world.stored() if key.startswith("decisions/")]
        vote = {**gate.world.report(key), "execution": execution, **fields}
        gate.world.s3.put_object(
            Bucket="reports", Key=f"{key.rpartition('/')[0]}/forged.json", Body=json.dumps(vote)
        )

    def test_vote_without_execution_is_ignored(self, two: Any) -> None:
        two.decide(two.open)
        self.forge(two, f"{DECIDE}:nobody")
        assert two.decide(two.open, by="d-1")["missing"] == 1
        assert two.calls.tokens == []

    def test_vote_with_mismatched_input_is_ignored(self, two: Any) -> None:
        two.decide(two.open)
        other = two.states.start(f"{DECIDE}:other", {"planId": "0" * 64, "decision": "approve"})
        self.forge(two, other)
        assert two.decide(two.open, by="d-1")["missing"] == 1

    @pytest.mark.parametrize("body", [b"", b"{}", b"[]", b"\xff"])
    def test_malformed_vote_is_ignored(self, two: Any, body: bytes) -> None:
        two.decide(two.open)
        (key,) = [key for key in two.world.stored() if key.startswith("decisions/")]
        two.world.s3.put_object(Bucket="reports", Key=f"{key.rpartition('/')[0]}/x.json", Body=body)
        assert two.decide(two.open, by="d-1")["missing"] == 1

    def test_executor_checks_approval_count(self, two: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("APPROVALS", "1")
        two.decide(two.open)
        monkeypatch.setenv("APPROVALS", "2")
        with pytest.raises(ForgedCall, match="1 of 2 approvals"):
            two.execute(two.open)
        assert two.calls.writes == []


class TestPeople:
    def approved(self, two: Any) -> None:
        two.decide(two.open)
        two.decide(two.open, by="d-2")

    def test_all_approvers_are_identified(self, two: Any) -> None:
        self.approved(two)
        found = two.identify(two.open, "ann", "bob", "eve")
        named = {f"arn:aws:iam::{ACCOUNT}:user/{name}" for name in ("bob", "eve")}
        assert set(found["approver"].split(", ")) == named

    @pytest.mark.parametrize("who", [("ann", "bob", "bob"), ("ann", "ann", "bob"), ("ann", "bob", "ann")])
    def test_same_person_counts_once(self, two: Any, who: tuple[str, str, str]) -> None:
        self.approved(two)
        with pytest.raises(NotAllowed, match="may be the same person"):
            two.identify(two.open, *who)

    @pytest.mark.parametrize(("groups", "may"), [(["bob"], True), (["bob", "eve"], True), (["zoe"], False)])
    def test_each_group_must_approve(
        self, two: Any, monkeypatch: pytest.MonkeyPatch, groups: list[str], may: bool
    ) -> None:
        patterns = {name: [f"arn:aws:iam::{ACCOUNT}:user/{name}"] for name in groups}
        monkeypatch.setenv("APPROVER_GROUPS", json.dumps(patterns))
        self.approved(two)
        if may:
            two.identify(two.open, "ann", "bob", "eve")
            return
        with pytest.raises(NotAllowed, match="approval is missing from: zoe"):
            two.identify(two.open, "ann", "bob", "eve")


def test_notification_includes_required_approvals(two: Any) -> None:
    (alert,) = two.world.alerts()
    assert json.loads(alert["Message"])["decide"]["approvals"] == 2
