"""The gate refuses what can never pass the two-person check, without waiting for CloudTrail."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import NotAllowed
from driftwarden.gate.approver_policy import ApproverPolicy
from tests.support.gate.harness import GateHarness

ANN = "arn:aws:iam::123456789012:user/ann"
BOB = "arn:aws:iam::123456789012:user/bob"
ROLE = "arn:aws:sts::123456789012:assumed-role"
SHARED = f"{ROLE}/OrganizationAccountAccessRole/bob"
SSO_USER = f"{ROLE}/AWSReservedSSO_Dev_1f/bob"
POLICY = ApproverPolicy(personal_identities=[f"{ROLE}/personal/*"])


@pytest.fixture
def plan(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Any:
    """A waiting plan that Ann requested."""
    monkeypatch.setenv("FOUR_EYES", "true")
    gate.drift()
    planned = gate.plan(requestedBy=ANN)
    gate.request_approval(planned)
    return planned


@pytest.mark.parametrize("approvals", [1, 2])
def test_self_approval_does_not_count_and_leaves_the_request_open(
    gate: GateHarness, plan: Any, monkeypatch: pytest.MonkeyPatch, approvals: int
) -> None:
    monkeypatch.setenv("APPROVALS", str(approvals))
    with pytest.raises(NotAllowed, match="cannot approve"):
        gate.decide(plan, decidedBy=ANN)
    assert gate.calls.tokens == []
    assert gate.decide(plan, by="d-2", decidedBy=BOB)["missing"] == approvals - 1


@pytest.mark.parametrize("name", [SHARED, "arn:aws:iam::123456789012:root"])
def test_request_of_a_shared_identity_is_refused_before_the_scan(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    gate.drift()
    assert gate.plan(requestedBy=name)["outcome"] == "planned"
    monkeypatch.setenv("FOUR_EYES", "true")
    gate.calls.recorded.clear()
    with pytest.raises(NotAllowed, match=r"personal_identities.*four_eyes"):
        gate.plan(requestedBy=name)
    assert "GetQueueAttributes" not in dict(gate.calls.recorded)


@pytest.mark.parametrize(
    "name",
    [None, "ann", ANN, SSO_USER, f"{ROLE}/personal/ann", "arn:aws:sts::123456789012:federated-user/ann"],
)
def test_other_requesters_are_left_to_cloudtrail(name: str | None) -> None:
    POLICY.check_reported_requester(name)


@pytest.mark.parametrize(
    ("name", "setting"),
    [
        (SHARED, "personal_identities"),
        (SSO_USER, "personal_identities"),
        ("arn:aws:iam::123456789012:user/eve", "`approvers`"),
    ],
)
def test_approval_that_cannot_pass_names_the_setting_and_leaves_the_request_open(
    gate: GateHarness, plan: Any, monkeypatch: pytest.MonkeyPatch, name: str, setting: str
) -> None:
    monkeypatch.setenv("APPROVERS", json.dumps([BOB, f"{ROLE}/*"]))
    with pytest.raises(NotAllowed, match=setting):
        gate.decide(plan, decidedBy=name)
    assert gate.calls.tokens == []
    assert gate.decide(plan, by="d-2", decidedBy=BOB)["missing"] == 0


def test_personal_role_can_approve(gate: GateHarness, plan: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PERSONAL_IDENTITIES", json.dumps([f"{ROLE}/personal/*"]))
    assert gate.decide(plan, decidedBy=f"{ROLE}/personal/bob")["missing"] == 0


def test_second_session_of_a_personal_role_leaves_the_request_waiting_for_another_approver(
    gate: GateHarness, plan: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PERSONAL_IDENTITIES", json.dumps([f"{ROLE}/personal/*"]))
    monkeypatch.setenv("APPROVALS", "2")
    for session in ("first", "second"):
        assert gate.decide(plan, by=session, decidedBy=f"{ROLE}/personal/{session}")["missing"] == 1
    assert gate.decide(plan, by="third", decidedBy=BOB)["missing"] == 0


def test_shared_role_can_reject(gate: GateHarness, plan: Any) -> None:
    assert gate.decide(plan, "reject", decidedBy=SHARED)["decision"] == "reject"


def test_requester_can_reject(gate: GateHarness, plan: Any) -> None:
    assert gate.decide(plan, "reject", decidedBy=ANN)["decision"] == "reject"


def test_requester_can_approve_without_four_eyes(
    gate: GateHarness, plan: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FOUR_EYES", "false")
    gate.decide(plan, decidedBy=ANN)
    gate.execute(plan)
    assert gate.live("Orders") == 30


def test_refusal_names_the_switch() -> None:
    with pytest.raises(NotAllowed, match="`four_eyes` to false"):
        POLICY.refuse_self_approval(ANN, ANN)


@pytest.mark.parametrize(
    ("requester", "approver"),
    [
        ("ann", "ann"),
        (f"{ROLE}/admin/session-1", f"{ROLE}/admin/session-2"),
        (f"{ROLE}/personal/ann", f"{ROLE}/personal/ann"),
        (f"{ROLE}/personal/ann", f"{ROLE}/personal/bob"),
        (f"{ROLE}/AWSReservedSSO_Dev_1f/ann", f"{ROLE}/AWSReservedSSO_Admin_2e/ann"),
    ],
)
def test_sessions_of_one_user_or_role_are_refused(requester: str, approver: str) -> None:
    with pytest.raises(NotAllowed):
        POLICY.refuse_self_approval(requester, approver)


@pytest.mark.parametrize(
    ("requester", "approver"),
    [
        (None, None),
        (ANN, None),
        (None, ANN),
        (f"{ROLE}/requester/session", f"{ROLE}/approver/session"),
        (f"{ROLE}/AWSReservedSSO_Dev_1f/ann", f"{ROLE}/AWSReservedSSO_Dev_1f/bob"),
    ],
)
def test_other_names_are_left_to_cloudtrail(requester: str | None, approver: str | None) -> None:
    POLICY.refuse_self_approval(requester, approver)
