"""One row for each condition that decides how a run's end is recorded."""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.gate.documents import RunStatus
from driftwarden.remediation.model.status import RevertStatus
from request_approval import events, outcomes
from request_approval.events import EXECUTED, PartialRunInput, build_outcome, format_execution_error
from tests.support.tables import table

SKIPPED = Mock(status=RevertStatus.CHANGED, is_partial=False, logical_id="Queue")
PARTLY_WRITTEN = Mock(status=RevertStatus.CHANGED, is_partial=True, logical_id="Queue")
REVERTED = Mock(status=RevertStatus.REVERTED, is_partial=False, logical_id="Queue")
OPEN = Mock(logical_id="Queue", path="Policy")
RUN = {
    "stack": "Shop",
    "region": "us-east-1",
    "source": "cdkd",
    "reason": "undo",
    "planId": "plan",
    "number": 1,
}


@table(
    "fields, have_ended, is_expired",
    {
        "skipped": ({"results": [SKIPPED]}, True, True),
        "timed out": ({"ending": RunStatus.EXPIRED}, True, True),
        "findings are open": ({"results": [SKIPPED]}, False, False),
        "no result": ({}, True, False),
        "one was reverted": ({"results": [SKIPPED, REVERTED]}, True, False),
        "partly written": ({"results": [PARTLY_WRITTEN]}, True, False),
        "error": ({"results": [SKIPPED], "error": "Denied."}, True, False),
    },
)
def test_run_expires_with_its_findings(fields: Any, have_ended: bool, is_expired: bool) -> None:
    outcome = Mock(**{"results": [], "error": None, "ending": RunStatus.FAILED, **fields})
    environment = Mock()
    environment.audit_store.get_ended_findings.return_value = Mock(is_expired=have_ended, latest="noon")
    assert (outcomes.apply_expiry(outcome, environment) is not outcome) is is_expired


@table(
    "fields, in_sync, open_findings, is_marked",
    {
        "verified": ({}, {"Queue"}, [OPEN], True),
        "not verified": ({}, set(), [OPEN], False),
        "not reverted": ({"results": [SKIPPED]}, {"Queue"}, [OPEN], False),
        "no plan": ({"plan_id": None}, {"Queue"}, [OPEN], False),
        "nothing is open": ({}, {"Queue"}, [], False),
    },
)
def test_only_verified_reverts_close_findings(
    monkeypatch: pytest.MonkeyPatch, fields: Any, in_sync: set[str], open_findings: Any, is_marked: bool
) -> None:
    marked: list[Any] = []
    stored = Mock(content=Mock(open_findings=open_findings, scanner=""), update=lambda change: change(None))
    monkeypatch.setattr(outcomes, "list_in_sync", lambda _: in_sync)
    monkeypatch.setattr(outcomes, "load_history", lambda *_: stored)
    monkeypatch.setattr(outcomes, "mark_reverted", lambda _, paths, __: marked.append(paths))
    environment = Mock()
    items = [(name, Mock(path="Policy", dependents=())) for name in ("Queue", "Other")]
    environment.audit_store.get_plan.return_value.plan.list_items.return_value = items

    outcomes.record_reverted_findings(
        Mock(ended_at="2026-01-01T00:00:00Z", still_drifted=[], **{"results": [REVERTED], **fields}),
        environment,
    )

    assert marked == [{("Queue", "Policy")}] * is_marked


@table(
    "logical_id, path, is_still_drifted, is_marked",
    {
        "restored": ("Queue", "Mode", False, True),
        "a field is restored": ("Queue", "Mode.Size", False, True),
        "overwritten with another value": ("Queue", "Mode", True, False),
        "another property": ("Queue", "Model", False, False),
        "another resource": ("Other", "Mode", False, False),
    },
)
def test_dependent_change_closes_the_finding_that_it_restored(
    monkeypatch: pytest.MonkeyPatch, logical_id: str, path: str, is_still_drifted: bool, is_marked: bool
) -> None:
    marked: set[Any] = set()
    finding = Mock(logical_id=logical_id, path=path)
    stored = Mock(content=Mock(open_findings=[finding], scanner=""), update=lambda change: change(None))
    monkeypatch.setattr(outcomes, "list_in_sync", lambda _: {"Queue"})
    monkeypatch.setattr(outcomes, "load_history", lambda *_: stored)
    monkeypatch.setattr(outcomes, "mark_reverted", lambda _, paths, __: marked.update(paths))
    environment = Mock()
    item = Mock(path="Policy", dependents=[Mock(path="Mode")])
    environment.audit_store.get_plan.return_value.plan.list_items.return_value = [("Queue", item)]
    remaining = [finding] * is_still_drifted

    outcomes.record_reverted_findings(
        Mock(ended_at="2026-01-01T00:00:00Z", results=[REVERTED], still_drifted=remaining), environment
    )

    assert ((logical_id, path) in marked) is is_marked


@table(
    "run, status, digest, has_decision, expected",
    {
        "executed": (RUN, EXECUTED, "digest", True, ("by results", "")),
        "forged decision": (
            RUN,
            EXECUTED,
            "other",
            True,
            (RunStatus.FAILED, "not received by the execution"),
        ),
        "no decision": (RUN, EXECUTED, None, False, (RunStatus.FAILED, "Failure: why")),
        "no plan": (RUN | {"planId": None}, EXECUTED, "digest", True, (RunStatus.FAILED, "Failure: why")),
        "no run": (RUN | {"number": None}, EXECUTED, "digest", True, (RunStatus.FAILED, "Failure: why")),
        "expired": (RUN, RunStatus.EXPIRED.value, None, False, (RunStatus.EXPIRED, "")),
    },
)
def test_ending(
    monkeypatch: pytest.MonkeyPatch,
    *,
    run: Any,
    status: str,
    digest: str | None,
    has_decision: bool,
    expected: Any,
) -> None:
    monkeypatch.setattr(events, "RunOutcome", Mock)
    monkeypatch.setattr(events, "compute_decision_hash", lambda _: "digest")
    monkeypatch.setattr(events, "determine_run_status", lambda *_: "by results")
    decision = Mock() if has_decision else None
    store = Mock(get_decision=lambda *_: decision, get_verification=lambda *_: None, get_results=lambda _: {})
    failed = PartialRunInput.model_validate({**run, "error": {"Error": "Failure", "Cause": "why"}})

    outcome = build_outcome(failed, status, digest, store)

    ending, error = expected
    assert (outcome.ending, bool(outcome.error)) == (ending, bool(error))
    assert error in str(outcome.error)


@table(
    "review, reason",
    {"masked": ({"reason": "***"}, "***"), "without a reason": ({}, "undo"), "malformed": ("reason", "undo")},
)
def test_planner_masks_the_reason(review: Any, reason: str) -> None:
    assert PartialRunInput.model_validate({**RUN, "review": review}).reason == reason


def test_error_of_a_function_shows_its_message() -> None:
    assert format_execution_error({"Error": "Failure", "Cause": '{"errorMessage": "why"}'}) == "Failure: why"
    assert format_execution_error(None) is None


def test_throttled_function_is_explained() -> None:
    cause = "Rate Exceeded. (Service: Lambda, Status Code: 429, Request ID: 1)"
    text = format_execution_error({"Error": "Lambda.TooManyRequestsException", "Cause": cause}) or ""
    assert "may have stopped all reverts" in text
    assert "driftwarden doctor" in text
