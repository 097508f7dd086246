"""A revert of a queue's timeout and tag, in which AWS denies the write of the tag."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.stacks import SourceKind
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import approve_and_execute, open_request
from tests.support.gate.harness import GateHarness
from tests.support.handlers.fleet import ACCOUNTS, OWN_READER_ARN, FleetHarness
from tests.support.reverts.delays import skip_revert_delays

TAGS = [{"Key": "team", "Value": "shop"}]


@pytest.fixture(params=list(SourceKind))
def plan(gate: GateHarness, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> Any:
    """A plan that the executor has carried out."""
    skip_revert_delays(monkeypatch)
    for url in gate.queues.values():
        gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"team": "shop"})
    gate.record(Tags=TAGS)
    if request.param is SourceKind.CLOUDFORMATION:
        monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        gate.harness.s3.create_bucket(Bucket="control")
        queue = ("AWS::SQS::Queue", gate.queues["Orders"], {"VisibilityTimeout": 30, "Tags": TAGS})
        FakeCloudFormation(monkeypatch).deploy("Shop", {"Orders": queue})
    gate.drift("Orders")
    gate.harness.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={"team": "other"})
    gate.harness.invoke({"stack": "Shop", "region": "us-east-1", "source": request.param})
    planned = open_request(gate)
    gate.decide(planned)
    gate.calls.fail("TagQueue", "AccessDenied")
    gate.execute(planned)
    assert gate.live("Orders") == 30
    return planned


def get_states(gate: GateHarness) -> dict[str, str]:
    (history,) = (document for document in gate.list_documents("findings") if "findings" in document)
    return {finding["path"]: finding["state"] for finding in history["findings"]}


def list_scans(gate: GateHarness) -> list[Any]:
    return [json.loads(request["Payload"]) for name, request in gate.calls.recorded if name == "Invoke"]


def test_restored_finding_is_closed_as_reverted_and_a_scan_starts(gate: GateHarness, plan: Any) -> None:
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == "partiallyReverted"
    states = get_states(gate)
    assert states == {"VisibilityTimeout": "reverted", "Tags.team": "new"}

    (event,) = list_scans(gate)
    gate.harness.invoke(event, request_id="after", qualifier=":driftwarden-manual")
    assert get_states(gate)["VisibilityTimeout"] == "reverted"
    assert get_states(gate)["Tags.team"] not in ("reverted", "resolved")


@pytest.mark.parametrize(
    "disturb",
    [
        lambda gate: gate.drift("Orders", seconds=7),
        lambda gate: gate.calls.fail("GetQueueAttributes", "AccessDenied"),
    ],
    ids=["edited again", "unreadable"],
)
def test_write_that_the_rescan_cannot_confirm_stays_open(
    gate: GateHarness, plan: Any, disturb: Callable[[GateHarness], None]
) -> None:
    before = get_states(gate)
    disturb(gate)
    gate.verify(plan)
    gate.notify(plan)
    assert (get_states(gate), list_scans(gate)) == (before, [])
    (verification,) = gate.list_documents("verifications")
    assert verification["resources"][0].get("restoredPaths", []) == []


def test_stack_of_a_fleet_keeps_only_the_failed_finding(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    skip_revert_delays(monkeypatch)
    monkeypatch.setenv("OWN_READER_ARN", OWN_READER_ARN)
    fleet = FleetHarness(gate.harness)
    account = ACCOUNTS[0]
    settings = {"role_arns": fleet.table["role_arns"], "revert_sources": ["cdkd"]}
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"shops": {"fleet": settings, "revert": True}}))
    fleet.client(account, "iam").create_role(RoleName="driftwarden-reverter", AssumeRolePolicyDocument="{}")
    url = fleet.deploy(account, "Shop", Tags=TAGS)
    fleet.client(account, "sqs").set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "5"})
    fleet.client(account, "sqs").tag_queue(QueueUrl=url, Tags={"team": "other"})
    fleet.run()
    gate.calls.fail("TagQueue", "AccessDenied")

    assert approve_and_execute(gate, account=account)["ending"] == "partiallyReverted"

    assert get_states(gate) == {"VisibilityTimeout": "reverted", "Tags.team": "new"}
    assert [(event["account"], event["stack"]) for event in list_scans(gate)] == [(account, "Shop")]
    fleet.run()
    assert get_states(gate)["VisibilityTimeout"] == "reverted"
