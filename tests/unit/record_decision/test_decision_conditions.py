"""One row for each condition under which the recorder stores, delivers or refuses a decision."""

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import AlreadyDecided, ApprovalExpired
from driftwarden.gate.execution_verifier import RUNNING
from driftwarden.gate.expiry import EndedFindings
from record_decision import handler
from tests.support.tables import table


def make_decision(verb: str, *executions: str) -> Any:
    return Mock(decision=verb, executions=executions, plan_id="plan", resources=[], removals=[])


OWN, OTHER = make_decision("approve", "caller"), make_decision("approve", "other")
REJECTION = make_decision("reject", "other")
DEFAULTS: dict[str, Any] = {
    "verb": "approve",
    "stored": None,
    "forgery": "",
    "status": RUNNING,
    "started_at": 2,
    "approvals": 1,
    "votes": ("caller",),
    "four_eyes": False,
    "is_delivered": True,
    "is_expired": False,
}


class Recorder:
    """Submits one decision, with the storage and Step Functions replaced."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, changes: Any) -> None:
        case = DEFAULTS | changes
        run = Mock(status=case["status"], started_at=1)
        self.store = Mock(side_effect=lambda proposed, *_: proposed)
        self.resume = Mock(return_value=case["is_delivered"])
        self.environment = Mock(approvals=case["approvals"], four_eyes=case["four_eyes"])
        self.environment.audit_store.expand_plan_id.return_value = "plan"
        self.environment.audit_store.get_ended_findings.return_value = EndedFindings({}, case["is_expired"])
        self._request = Mock(decision=case["verb"], execution="caller", number=1)
        self._caller = Mock(started_at=case["started_at"])
        replacements = {
            "PlanReference": Mock(),
            "_find_latest_run": lambda *_: ([Mock(plan_id="plan", number=1)], run),
            "load_decision": lambda *_: Mock(decision=case["stored"], forgery_error=case["forgery"]),
            "build_decision": lambda *_, **__: make_decision(case["verb"], "caller"),
            "add_vote": lambda *_: make_decision("approve", *case["votes"]),
            "store_decision": self.store,
            "resume_execution": self.resume,
            "build_already_decided_error": lambda *_, **__: AlreadyDecided("Decided."),
            "build_execution_url": str,
            "logger": Mock(),
        }
        for name, value in replacements.items():
            monkeypatch.setattr(handler, name, value)

    def submit(self) -> dict[str, Any]:
        return handler._process_decision(self._request, self._caller, self.environment)


@table(
    "case, stored, delivered, missing",
    {
        "first decision": ({}, 1, 1, 0),
        "first of two approvals": ({"approvals": 2}, 0, 0, 1),
        "second of two approvals": ({"approvals": 2, "votes": ("other", "caller")}, 1, 1, 0),
        "rejection needs no second": ({"approvals": 2, "verb": "reject"}, 1, 1, 0),
        "retry after delivery": ({"stored": OWN, "is_delivered": False}, 0, 1, 0),
        "undelivered decision that agrees": ({"stored": OTHER}, 0, 1, 0),
        "forged decision": ({"stored": REJECTION, "forgery": "No execution."}, 1, 1, 0),
    },
)
def test_recorded(
    monkeypatch: pytest.MonkeyPatch, case: Any, stored: int, delivered: int, missing: int
) -> None:
    recorder = Recorder(monkeypatch, case)
    assert recorder.submit()["missing"] == missing
    assert (recorder.store.call_count, recorder.resume.call_count) == (stored, delivered)


@table(
    "case, error, message",
    {
        "started before the run": ({"started_at": 0}, ApprovalExpired, "earlier request"),
        "findings have ended": ({"is_expired": True}, ApprovalExpired, "had closed by"),
        "run has ended": ({"status": "FAILED"}, ApprovalExpired, "has ended"),
        "run ended after the decision": (
            {"status": "FAILED", "stored": OWN},
            ApprovalExpired,
            "just expired",
        ),
        "token has expired": ({"is_delivered": False}, ApprovalExpired, "just expired"),
        "other decision": ({"stored": REJECTION}, AlreadyDecided, "Decided"),
        "delivered by another caller": ({"stored": OTHER, "is_delivered": False}, AlreadyDecided, "Decided"),
    },
)
def test_refused(monkeypatch: pytest.MonkeyPatch, case: Any, error: type[Exception], message: str) -> None:
    with pytest.raises(error, match=message):
        Recorder(monkeypatch, case).submit()


@table(
    "case, plans, checks",
    {
        "approval": ({}, 1, 0),
        "approval with four eyes": ({"four_eyes": True}, 1, 1),
        "rejection": ({"four_eyes": True, "verb": "reject"}, 0, 0),
    },
)
def test_only_an_approval_is_checked(
    monkeypatch: pytest.MonkeyPatch, case: Any, plans: int, checks: int
) -> None:
    recorder = Recorder(monkeypatch, case)
    recorder.submit()
    assert recorder.environment.audit_store.get_plan.call_count == plans
    assert recorder.environment.approver_policy.check_reported_approver.call_count == checks
