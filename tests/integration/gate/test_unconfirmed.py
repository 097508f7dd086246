"""A revert that AWS accepts but does not show yet, and the scans that settle it."""

import json
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.remediation.apply import revert, writer
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.follow_ups import FollowUp
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness
from tests.support.reverts.delays import skip_revert_delays

UNCONFIRMED = {"ending": "appliedNotConfirmed", "Orders": "appliedNotConfirmed"}


@pytest.fixture(params=["cdkd", "cloudformation"])
def scan(request: pytest.FixtureRequest, gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Alert on drift that no write changes. Return a function that scans and returns the new alerts."""
    if request.param == "cloudformation":
        monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        gate.harness.s3.create_bucket(Bucket="control")
        queue = ("AWS::SQS::Queue", gate.queues["Orders"], {"VisibilityTimeout": 30})
        FakeCloudFormation(monkeypatch).deploy("Shop", {"Orders": queue})
    monkeypatch.setattr(writer, "apply_update", lambda update: update.requests.append(None))
    skip_revert_delays(monkeypatch)

    def run() -> list[dict[str, Any]]:
        gate.harness.alerts()
        gate.harness.invoke({"stack": "Shop", "region": "us-east-1", "source": request.param})
        return [json.loads(alert["Message"]) for alert in gate.harness.alerts()]

    gate.drift("Orders")
    assert len(run()) == 1
    return run


def test_later_scan_confirms_the_revert(gate: GateHarness, scan: Any) -> None:
    assert approve_and_execute(gate) == UNCONFIRMED
    assert "INFO [revert] Shop us-east-1: applied, not yet confirmed" in {
        alert["Subject"] for alert in gate.harness.alerts()
    }
    assert scan() == []
    gate.drift("Orders", seconds=30)
    (alert,) = scan()
    assert [entry["state"] for entry in alert["closed"]] == ["reverted"]


def test_overdue_revert_is_alerted_once(
    gate: GateHarness, scan: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(revert, "_PROPAGATION_TIME", timedelta())
    assert approve_and_execute(gate) == UNCONFIRMED
    (alert,) = scan()
    (notice,) = alert["notices"]
    assert (alert["kind"], notice["kind"], notice["severity"]) == ("notice", "revertIneffective", "medium")
    assert "Orders:VisibilityTimeout did not take effect" in notice["message"]
    assert scan() == []


def test_new_edit_is_not_blamed_on_a_confirmed_revert(
    gate: GateHarness, scan: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(revert, "_PROPAGATION_TIME", timedelta())
    approve_and_execute(gate)
    gate.drift("Orders", seconds=30)
    scan()
    gate.drift("Orders")
    (alert,) = scan()
    assert (alert["change"], alert["notices"]) == ("new", [])


@pytest.mark.parametrize("scan", ["cdkd"], indirect=True)
@pytest.mark.parametrize(("is_deleted", "ending"), [(False, "reverted"), (True, "failed")])
def test_rescan_of_the_run_settles_the_revert(
    gate: GateHarness, scan: Any, is_deleted: bool, ending: str
) -> None:
    plan = gate.approved()
    assert gate.execute(plan) == {"results": {"appliedNotConfirmed": 1}}
    gate.drift("Orders", seconds=30)
    if is_deleted:
        gate.harness.sqs.delete_queue(QueueUrl=gate.queues["Orders"])
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == ending


@pytest.mark.parametrize("scan", ["cdkd"], indirect=True)
def test_outcome_says_when_no_scan_will_check_the_revert(gate: GateHarness, scan: Any) -> None:
    gate.calls.fail("PutObject", "AccessDenied", key="cdkd/_driftwarden/")
    assert approve_and_execute(gate) == UNCONFIRMED
    assert "could not be recorded" in gate.list_documents("results")[0]["reason"]


@pytest.mark.parametrize(
    ("edit", "ending"), [({}, "appliedNotConfirmed"), ({"seconds": 77}, "partiallyReverted")]
)
def test_stale_read_after_a_good_one_is_not_a_failure(
    gate: GateHarness, edit: dict[str, int], ending: str
) -> None:
    gate.drift("Orders")
    plan = gate.approved()
    assert gate.execute(plan) == {"results": {"reverted": 1}}
    gate.drift("Orders", **edit)
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == ending


def test_request_and_outcome_give_the_follow_up_once(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    follow_up = FollowUp("restart the consumers", lambda *_: [("restart",)])
    queue: Any = get_declaration("AWS::SQS::Queue")
    monkeypatch.setattr(
        "driftwarden.remediation.plan.items.get_declaration",
        lambda _: replace(queue, follow_up=follow_up),
    )
    gate.drift()
    assert approve_and_execute(gate)["ending"] == "reverted"
    request, outcome = gate.harness.alerts()
    assert outcome["Subject"] == "MEDIUM [revert] Shop us-east-1: 2 edits reverted, 1 step to take"
    assert request["Message"].count("Restart the consumers: `aws restart --region us-east-1`") == 1
    assert outcome["Message"].count("restart the consumers: aws restart --region us-east-1") == 1
