"""The events that the approval gate logs, as `history` and `status` show them."""

import json
import re
from datetime import UTC, datetime
from typing import Any

import pytest

import request_approval.handler
from driftwarden.core.errors import DriftwardenError
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.actions import get_last_email
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import RUN


def list_events() -> list[dict[str, Any]]:
    return list(invoke_cli_without_capsys("history", get_id("Orders"), "--json").reports["events"])


def has_open_request() -> bool:
    return "Revert requested" in invoke_cli_without_capsys("status").out


@pytest.fixture
def plan(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Any:
    """A request for a finding that a scan has reported."""
    monkeypatch.setenv("STATE_BUCKET", "state")
    gate.drift("Orders")
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})
    planned = gate.plan(findings=[get_id("Orders")], requestedBy="ann")
    gate.request_approval(planned, requested_at=datetime.now(UTC))
    return planned


def test_revert_is_logged_once_despite_retries(gate: GateHarness, plan: Any) -> None:
    gate.request_approval(plan, token="token-2", requested_at=datetime.now(UTC))
    assert has_open_request()
    gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    gate.calls.fail("PutObject", key="events/gate/")
    with pytest.raises(DriftwardenError):
        gate.notify(plan)
    gate.calls.recover()
    gate.notify(plan)
    gate.notify(plan)
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})
    events = {item["event"]: item for item in list_events()}
    assert (len(list_events()), set(events)) == (
        5,
        {"opened", "requested", "approved", "reverted", "ended"},
    )
    assert (events["requested"]["actor"], events["approved"]["reason"]) == (
        "ann (self-reported)",
        "looked at it",
    )


def test_outcome_that_is_retried_on_the_next_day_is_logged_once(gate: GateHarness, plan: Any) -> None:
    gate.decide(plan, "reject")
    gate.notify(plan, "rejected", at=datetime(2099, 1, 1, 23, 59, 59, tzinfo=UTC))
    gate.call(request_approval.handler, {"step": "notifyOutcome", "execution": f"{RUN}:{plan['name']}"})
    assert [item["occurredAt"] for item in list_events()[2:]] == ["2099-01-01T23:59:59Z"]


def test_rejected_request_is_no_longer_open(gate: GateHarness, plan: Any) -> None:
    gate.decide(plan, "reject")
    gate.notify(plan, "rejected", at=datetime.now(UTC))
    assert [item["event"] for item in list_events()] == ["opened", "requested", "rejected"]
    assert not has_open_request()


def test_request_that_was_stopped_before_its_approval_has_not_failed(gate: GateHarness, plan: Any) -> None:
    gate.stop(plan, stopDate=datetime.now(UTC))
    email = get_last_email(gate)[1]
    assert email.startswith("The request was stopped before it was approved.")
    assert "Check the resources" not in email
    history = " ".join(invoke_cli_without_capsys("history").out.split())
    assert "the request was stopped before it was approved, so nothing was written" in history
    assert "expired" not in history
    assert "failed" not in history + invoke_cli_without_capsys("status").out
    assert not has_open_request()


def test_request_that_was_stopped_after_its_approval_may_have_written(gate: GateHarness, plan: Any) -> None:
    gate.decide(plan)
    gate.stop(plan, stopDate=datetime.now(UTC))
    assert "Check the resources" in get_last_email(gate)[1]
    history = " ".join(invoke_cli_without_capsys("history").out.split())
    assert re.search("failed .* may already have changed the resource", history)


def test_status_does_not_show_an_earlier_request_with_the_same_edit_made_again(
    gate: GateHarness, plan: Any
) -> None:
    assert has_open_request()
    history = gate.harness.report(key := "findings/123456789012/us-east-1/Shop.json")
    history["findings"] = [{**f, "firstSeen": "2999-06-01T00:00:00Z"} for f in history["findings"]]
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(history))
    assert not has_open_request()


def test_run_that_wrote_nothing_is_not_logged_as_the_revert(gate: GateHarness, plan: Any) -> None:
    gate.drift("Orders", seconds=30)
    gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan, at=datetime.now(UTC))
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1"})
    events = {item["event"]: item for item in list_events()}
    assert "reverted" not in events
    assert events["ended"]["reason"] == "the live value matches the expected value again"
    assert gate.harness.report(events["expired"]["auditKey"])["results"][0]["sent"] == []
    assert "so nothing was written" in invoke_cli_without_capsys("history").out
