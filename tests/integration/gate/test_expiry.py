"""A request expires when its findings end."""

from typing import Any

import pytest

from driftwarden.core.errors import ApprovalExpired, PublishError
from tests.support.gate.actions import edit_and_scan, get_last_email, get_tags, open_request
from tests.support.gate.harness import GateHarness, get_id


def finish(gate: GateHarness, plan: dict[str, Any]) -> tuple[str, str]:
    """Run an approved plan, and return its ending and notification."""
    gate.harness.alerts()
    gate.execute(plan)
    gate.verify(plan)
    return gate.notify(plan)["ending"], gate.harness.alerts()[-1]["Message"]


@pytest.mark.parametrize("later", ["nothing", "edit", "edit and scan"])
def test_late_approval_changes_nothing(gate: GateHarness, later: str) -> None:
    edit_and_scan(gate, 120, "Orders")
    plan = open_request(gate, findings=[get_id("Orders")])
    edit_and_scan(gate, 30, "Orders")
    if later == "edit":
        gate.drift("Orders")
    elif later == "edit and scan":
        edit_and_scan(gate, 120, "Orders")
        edit_and_scan(gate, 120, "Orders")
    assert gate.remind(plan) == {"reminded": False}
    with pytest.raises(ApprovalExpired, match=r"can no longer be approved\. All findings"):
        gate.decide(plan)
    assert gate.decide(plan, "reject", by="d-2")["decision"] == "reject"


@pytest.mark.parametrize("is_edited_again", [False, True])
def test_findings_that_end_after_the_approval_are_left_alone(
    gate: GateHarness, is_edited_again: bool
) -> None:
    edit_and_scan(gate, 120, "Orders")
    plan = open_request(gate, findings=[get_id("Orders")])
    gate.decide(plan)
    edit_and_scan(gate, 30, "Orders")
    if is_edited_again:
        edit_and_scan(gate, 120, "Orders")
    ending, message = finish(gate, plan)
    assert (ending, gate.calls.writes) == ("expired", [])
    assert "the finding on VisibilityTimeout closed at" in message


@pytest.mark.parametrize("is_scanned_first", [True, False])
def test_same_edit_made_again_can_be_requested_at_once(gate: GateHarness, is_scanned_first: bool) -> None:
    edit_and_scan(gate, 120)
    first = open_request(gate)
    edit_and_scan(gate, 30)
    gate.drift()
    if is_scanned_first:
        edit_and_scan(gate, 120)
    second = gate.plan()
    assert (second["outcome"], second["planId"] == first["planId"]) == ("planned", False)
    gate.request_approval(second, token="token-2")
    edit_and_scan(gate, 120)
    assert gate.plan()["outcome"] == "alreadyOpen"
    gate.decide(second)
    assert finish(gate, second)[0] == "reverted"


def test_request_made_before_the_first_scan_stays_valid(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved()
    edit_and_scan(gate, 120)
    assert finish(gate, plan)[0] == "reverted"


@pytest.mark.parametrize(("seconds", "ending"), [(30, "reverted"), (120, "partiallyReverted")])
def test_findings_that_stay_are_still_reverted(gate: GateHarness, seconds: int, ending: str) -> None:
    edit_and_scan(gate, 120)
    plan = open_request(gate)
    edit_and_scan(gate, 30, "Orders")
    edit_and_scan(gate, seconds, "Orders")
    assert gate.remind(plan) == {"reminded": True}
    gate.decide(plan)
    assert (finish(gate, plan)[0], gate.live("Orders"), gate.live("Returns")) == (ending, seconds, 30)


def test_deadline_notification_says_that_the_findings_ended(gate: GateHarness) -> None:
    edit_and_scan(gate, 120)
    plan = open_request(gate)
    edit_and_scan(gate, 30)
    gate.notify(plan, "expired")
    message = gate.harness.alerts()[-1]["Message"]
    assert "All findings of this request had closed by" in message
    assert "The live value matches the expected value again." in message


@pytest.mark.parametrize(("seconds", "is_offered"), [(30, False), (120, True)])
def test_expired_request_is_offered_again_only_if_its_edit_is_live(
    gate: GateHarness, seconds: int, is_offered: bool
) -> None:
    edit_and_scan(gate, 120)
    plan = open_request(gate, findings=[get_id("Orders")])
    edit_and_scan(gate, 30)
    edit_and_scan(gate, seconds)
    gate.notify(plan, "expired")
    assert ("Request it again:" in get_last_email(gate)[1]) is is_offered


def test_expired_request_is_offered_again_if_no_scan_has_seen_its_edit(gate: GateHarness) -> None:
    gate.drift("Orders")
    gate.notify(open_request(gate, findings=[get_id("Orders")]), "expired")
    assert "Request it again:" in get_last_email(gate)[1]


def test_expired_request_for_a_whole_stack_is_offered_again_after_its_findings_closed(
    gate: GateHarness,
) -> None:
    edit_and_scan(gate, 120)
    plan = open_request(gate)
    edit_and_scan(gate, 30)
    gate.notify(plan, "expired")
    assert "To request it again in the console" in get_last_email(gate)[1]


def test_nothing_is_written_while_the_history_cannot_be_read(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved()
    gate.calls.fail("GetObject", key="findings/")
    with pytest.raises(PublishError):
        gate.execute(plan)
    assert gate.calls.writes == []


def test_gate_reverts_a_masked_key_by_the_id_that_it_shows(gate: GateHarness) -> None:
    first, second = (f"ghp_{letter}7Qx2LmZ9vT4kR8sW1nY5cH3jF6dP0uGe2Ba" for letter in "AB")
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={second: "old"})
    edit_and_scan(gate, 30)
    (finding,) = gate.harness.report("latest/123456789012/us-east-1/Shop.json")["findings"]
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={first: "new"})
    plan = open_request(gate, findings=[finding["id"]])
    message = gate.harness.alerts()[-1]["Message"]
    assert (finding["id"] in message, "ghp_" in message) == (True, False)
    gate.decide(plan)
    assert (finish(gate, plan)[0], get_tags(gate, "Orders")) == ("reverted", {first: "new"})
