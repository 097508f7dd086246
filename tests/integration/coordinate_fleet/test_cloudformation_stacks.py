"""Deployed scans of CloudFormation stacks: listed, in a fleet and after change events."""

import json
from typing import Any

import boto3
import pytest

import process_change_events.routing
from driftwarden.aws.clients import Clients
from driftwarden.fleet.discovery.alert_state import locate_alert_state
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import NESTED, FakeCloudFormation, FakeStack
from tests.support.handlers.change_events import ChangeEventHarness, make_write_event
from tests.support.handlers.fleet import OWN_READER_ARN, FleetHarness
from tests.support.handlers.scanner import ACCOUNT, ScannerHarness, build_state_key


class Shop:
    """A CloudFormation stack with one queue, in an account without a cdkd bucket."""

    def __init__(self, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.harness = harness
        self.cloudformation = FakeCloudFormation(monkeypatch)
        self.url = harness.sqs.create_queue(QueueName="orders", Attributes={"DelaySeconds": "1"})["QueueUrl"]
        self.stack = self.deploy()

    def deploy(self, name: str = "Shop", timeout: int = 30, **options: Any) -> FakeStack:
        self.edit(VisibilityTimeout=str(timeout))
        properties = {"DelaySeconds": 1, "VisibilityTimeout": timeout}
        return self.cloudformation.deploy(
            name, {"Queue": ("AWS::SQS::Queue", self.url, properties)}, **options
        )

    def nest(self) -> None:
        self.cloudformation.deploy("Shop", {"Data": (NESTED, self.deploy("Shop-Data-1A").arn, {})})

    def edit(self, **attributes: str) -> None:
        self.harness.sqs.set_queue_attributes(QueueUrl=self.url, Attributes=attributes)

    def scan(self, **fields: Any) -> tuple[int, list[str]]:
        """Return the exit status and the kinds of the alerts."""
        event = {"stack": "Shop", "region": "us-east-1", "source": "cloudformation", **fields}
        return self.harness.invoke(event)["exitStatus"], self.receive_kinds()

    def receive_kinds(self) -> list[str]:
        return [json.loads(alert["Message"])["kind"] for alert in self.harness.alerts()]


@pytest.fixture
def shop(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(harness, monkeypatch)


@pytest.fixture
def fleet(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> FleetHarness:
    monkeypatch.setenv("OWN_READER_ARN", OWN_READER_ARN)
    fleet = FleetHarness(shop.harness)
    fleet.table = {"name": "shops", "source": "cloudformation", "regions": ["us-east-*"]}
    return fleet


def test_update_and_rollback_are_quiet_and_keep_open_findings(shop: Shop) -> None:
    assert shop.scan() == (0, [])
    shop.edit(DelaySeconds="9")
    assert shop.scan() == (1, ["drift"])
    shop.edit(VisibilityTimeout="45")
    for status in ("UPDATE_IN_PROGRESS", "UPDATE_ROLLBACK_IN_PROGRESS"):
        shop.stack.set_status(status)
        assert shop.scan()[1] == []
    shop.deploy().set_status("UPDATE_ROLLBACK_COMPLETE")
    assert shop.scan() == (1, [])
    shop.deploy(timeout=60)
    assert shop.scan() == (1, [])
    shop.edit(DelaySeconds="1")
    assert shop.scan() == (0, ["resolved"])


def test_stacks_with_one_name_in_both_sources_stay_apart(shop: Shop) -> None:
    shop.harness.s3.create_bucket(Bucket="state")
    shop.harness.s3.put_object(
        Bucket="state", Key=build_state_key("Shop"), Body='{"version":8,"resources":{}}'
    )
    shop.edit(DelaySeconds="9")
    assert shop.scan() == (1, ["drift"])
    assert "resolved" not in shop.scan(source="cdkd", stateBucket="state")[1]
    assert shop.scan() == (1, [])
    rows = invoke_cli_without_capsys("status", "--json").reports["stacks"]
    assert {row.get("source", "cdkd"): row.get("level") for row in rows} == {
        "cloudformation": "medium",
        "cdkd": None,
    }


def test_index_omits_a_stack_deleted_since_its_scan(shop: Shop) -> None:
    shop.scan()
    shop.stack.set_status("DELETE_COMPLETE")
    assert invoke_cli_without_capsys("status", "--json").reports["stacks"] == []


def test_rules_come_from_the_control_bucket(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    shop.harness.s3.create_bucket(Bucket="control")
    rule = '[[ignore]]\nlogical_id = "Queue"\npath = "DelaySeconds"\nreason = "tuned by hand"'
    shop.harness.s3.put_object(Bucket="control", Key="ignore.toml", Body=rule)
    shop.edit(DelaySeconds="9")
    assert shop.scan()[0] == 0


def test_stack_tag_names_the_owner(shop: Shop) -> None:
    shop.deploy(tags={"team": "payments"})
    shop.scan(ownerTag="team")
    assert shop.harness.report(f"findings/{ACCOUNT}/us-east-1/cfn.Shop.json")["owner"] == "payments"


def test_removing_a_nested_stack_closes_its_findings(shop: Shop) -> None:
    shop.nest()
    shop.edit(DelaySeconds="9")
    assert shop.scan() == (1, ["drift"])
    shop.cloudformation.deploy("Shop", {"Hook": ("Custom::Hook", "hook", {})})
    assert shop.scan()[1] == ["destroyed"]
    history = shop.harness.report(f"findings/{ACCOUNT}/us-east-1/cfn.Shop~Data.json")
    assert [finding["state"] for finding in history["findings"]] == ["removed"]


def test_change_event_waits_for_the_update_and_then_alerts(
    shop: Shop, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process_change_events.routing, "_cache", {})
    monkeypatch.setenv("WATCHED_STACKS", '{"/us-east-1/cfn.Shop": "drift"}')
    monkeypatch.setenv("SOURCE", "cloudformation")
    monkeypatch.setenv("CHANGES_QUEUE", "changes")
    boto3.client("sqs").create_queue(QueueName="changes")
    shop.nest()
    shop.scan()
    shop.edit(DelaySeconds="9")
    changes = ChangeEventHarness(shop.harness, monkeypatch)
    changes.send(make_write_event())
    ((_, request),) = changes.started
    shop.stack.set_status("UPDATE_IN_PROGRESS")
    assert shop.harness.invoke(request)["postponed"] == 1
    shop.stack.set_status("UPDATE_COMPLETE")
    assert shop.harness.invoke(request)["stack"] == "Shop~Data"
    assert shop.receive_kinds() == ["drift"]


def test_fleet_alerts_once_and_closes_the_findings_of_a_deleted_stack(
    shop: Shop, fleet: FleetHarness
) -> None:
    shop.edit(DelaySeconds="9")
    assert fleet.run()["totals"]["stacks"] == 1
    fleet.run()
    assert len(shop.receive_kinds()) == 1
    shop.stack.set_status("DELETE_COMPLETE")
    assert fleet.run()["totals"]["stacks"] == 0
    assert shop.harness.report(f"latest/{ACCOUNT}/us-east-1/cfn.Shop.json")["destroyed"]


def discover_stacks(fleet: FleetHarness) -> list[str]:
    """Return the source and name of each stack in the inventory after a discovery."""
    fleet.run_step("discover")
    members = fleet.harness.report("fleets/shops/inventory.json")["members"]
    return sorted(f"{member['source']} {member['stack']}" for member in members)


def list_stored_messages(fleet: FleetHarness) -> list[str]:
    """Return the problems and notices that the discovery has left for the summary to send."""
    state = locate_alert_state(ReportBucket(Clients(), "reports"), fleet.table["name"]).load().content
    return [*(item.message for item in state.problems), *(item.message for item in state.pending_notices)]


def test_fleet_without_a_source_covers_both_and_needs_no_state_bucket(
    shop: Shop, fleet: FleetHarness
) -> None:
    del fleet.table["source"]
    assert (discover_stacks(fleet), list_stored_messages(fleet)) == (["cloudformation Shop"], [])
    state = {"Bucket": f"cdkd-state-{ACCOUNT}", "Key": build_state_key("Shop")}
    shop.harness.s3.create_bucket(Bucket=state["Bucket"])
    shop.harness.s3.put_object(**state, Body='{"version":8,"resources":{}}')
    assert discover_stacks(fleet) == ["cdkd Shop", "cloudformation Shop"]
    shop.harness.s3.delete_object(**state)
    shop.harness.s3.delete_bucket(Bucket=state["Bucket"])
    assert discover_stacks(fleet) == ["cdkd Shop", "cloudformation Shop"]
    (message,) = list_stored_messages(fleet)
    assert "There is no state bucket" in message


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ({"listedStacks": ["/us-east-1/cfn.Shop"]}, []),
        ({"listedStacks": [f"{ACCOUNT}/us-east-1/cfn.Shop~Data"]}, ["Shop"]),
        (
            {"listedStacks": ["/us-east-1/Shop", "/us-east-2/cfn.Shop", "111122223333/us-east-1/cfn.Shop"]},
            ["Shop", "Shop~Data"],
        ),
        ({"precedingFleets": [{"name": "first", "include": ["Shop"]}]}, []),
        ({"precedingFleets": [{"name": "first", "include": ["*~Data"]}]}, ["Shop"]),
    ],
)
def test_fleet_leaves_stacks_to_their_other_scanner_without_an_alert(
    shop: Shop, fleet: FleetHarness, others: dict[str, Any], expected: list[str]
) -> None:
    shop.nest()
    assert len(discover_stacks(fleet)) == 2
    fleet.event_overrides = others
    assert discover_stacks(fleet) == [f"cloudformation {name}" for name in expected]
    assert list_stored_messages(fleet) == []


@pytest.mark.parametrize(("operation", "found"), [("ListStacks", 0), ("ListStackResources", 1)])
def test_denied_listing_removes_no_stack_from_the_fleet(
    shop: Shop, fleet: FleetHarness, operation: str, found: int
) -> None:
    shop.nest()
    assert fleet.run_step("discover")["found"] == 2
    shop.cloudformation.errors[operation] = "AccessDenied"
    assert fleet.run_step("discover")["found"] == found
    assert len(shop.harness.report("fleets/shops/inventory.json")["members"]) == 2
    messages = list_stored_messages(fleet)  # One for each denied region.
    assert messages
    assert all(f"cloudformation:{operation}" in message for message in messages)
