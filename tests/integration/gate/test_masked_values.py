"""The gate overwrites only the masked values of the approved plan, and shows only its summary."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import (
    ServiceUnavailableError,
    UnknownPlan,
    UnverifiedInvocationError,
    UsageError,
)
from driftwarden.gate.messages.review import build_review
from tests.support.gate.actions import get_tags, open_request
from tests.support.gate.harness import GateHarness, get_id

FIRST, SECOND = "Blue7-Harbor-Quartz-91", "Green4-Meadow-Slate-27"
FINDING = get_id("Orders", "Tags.API_KEY")


def set_secret(gate: GateHarness, value: str) -> None:
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={"API_KEY": value})


def approve(gate: GateHarness, plan: dict[str, Any], **decision: Any) -> dict[str, int]:
    gate.decide(plan, **decision)
    return dict(gate.execute(plan)["results"])


@pytest.fixture
def edited(gate: GateHarness) -> GateHarness:
    gate.record(Tags=[{"Key": "API_KEY", "Value": "declared"}])
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Returns"], Tags={"API_KEY": "declared"})
    set_secret(gate, FIRST)
    return gate


def test_unchanged_masked_value_is_reverted(edited: GateHarness) -> None:
    assert approve(edited, open_request(edited, findings=[FINDING])) == {"reverted": 1}
    assert get_tags(edited, "Orders") == {"API_KEY": "declared"}


def test_changed_masked_value_needs_a_new_request(edited: GateHarness) -> None:
    plan = open_request(edited, findings=[FINDING])
    set_secret(edited, SECOND)
    # The plan id is the same, so a second request must not replace the hashes of the open one.
    assert edited.plan(findings=[FINDING])["outcome"] == "alreadyOpen"
    assert approve(edited, plan) == {"changedSincePlanned": 1}
    assert get_tags(edited, "Orders") == {"API_KEY": SECOND}

    edited.stop(plan)
    again = edited.plan(findings=[FINDING])
    edited.request_approval(again, token="token-2")
    assert approve(edited, again, by="d-2") == {"reverted": 1}


def test_changed_masked_value_is_not_removed(gate: GateHarness) -> None:
    set_secret(gate, FIRST)
    plan = open_request(gate, findings=[FINDING])
    set_secret(gate, SECOND)
    assert approve(gate, plan) == {"changedSincePlanned": 1}
    assert get_tags(gate, "Orders") == {"API_KEY": SECOND}


def test_masked_value_is_kept_if_the_request_has_no_hash(
    edited: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SNAPSHOT_KEY_ARN")
    assert approve(edited, open_request(edited, findings=[FINDING])) == {"changedSincePlanned": 1}


def test_nothing_is_written_without_the_key(edited: GateHarness) -> None:
    plan = open_request(edited, findings=[FINDING])
    edited.decide(plan)
    edited.calls.recorded.clear()
    edited.calls.fail("Decrypt", "AccessDeniedException")
    with pytest.raises(ServiceUnavailableError, match="KMS did not return"):
        edited.execute(plan)
    assert edited.calls.writes == []


def test_stored_data_does_not_depend_on_the_secret_alone(edited: GateHarness) -> None:
    first, second = edited.plan(findings=[FINDING]), edited.plan(findings=[FINDING])
    set_secret(edited, SECOND)
    assert edited.plan(findings=[FINDING])["planId"] == first["planId"]
    assert first["review"]["maskedValues"]["hashes"] != second["review"]["maskedValues"]["hashes"]
    assert FIRST not in json.dumps([first, edited.list_documents("plans")])


@pytest.mark.parametrize(
    "forged",
    [
        {"resources": []},
        {"note": "only a tag changes"},
        {"caution": "only a tag changes"},
        {"decisions": {"reject": {"decision": "approve"}}},
        {"maskedValues": {"key": "only a tag changes"}},
    ],
)
def test_review_that_differs_from_the_plan_cannot_be_approved(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, forged: dict[str, Any]
) -> None:
    monkeypatch.setattr(
        "plan_revert.handler.build_review", lambda *arguments: build_review(*arguments) | forged
    )
    gate.drift("Orders")
    plan = gate.plan()
    with pytest.raises((UnverifiedInvocationError, UsageError)):
        gate.request_approval(plan)
    with pytest.raises(UnknownPlan):
        gate.decide(plan)
