"""Change events for fleets: partial scans, and when a run scans a stack fully."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

import process_change_events.routing
import scan_stack.pipeline
from driftwarden.core.errors import StateError
from driftwarden.scan.change_events.delivery import FORWARDING_RULE
from tests.handlers.test_coordinate_fleet import (
    ACCOUNTS,
    OWN_READER_ARN,
    SECRET,
    FleetHarness,
    build_role_arn,
)
from tests.handlers.test_process_change_events import ChangeEventHarness, make_write_event

MEMBER = ACCOUNTS[0]
BUS = "arn:aws:events:us-east-1:123456789012:event-bus/changes"


class EventFleet(FleetHarness):
    """A fleet of one stack whose account has a trail and a forwarding rule, on a simulated clock."""

    def __init__(self, harness: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(harness)
        self.changes = ChangeEventHarness(harness, monkeypatch)
        self.table["role_arns"] = [build_role_arn(MEMBER)]
        self.event_overrides = {
            "connections": {"changesQueue": "changes"},
            "executionInput": {"scheduledTime": "2026-03-01T00:00:00Z"},
        }
        self.started = datetime(2026, 3, 1, tzinfo=UTC)
        clock = type("Clock", (datetime,), {"now": lambda _: self.started})
        for module in ("scan_stack.run", "coordinate_fleet.schedule", "coordinate_fleet.summary"):
            monkeypatch.setattr(f"{module}.datetime", clock)
        harness.sqs.create_queue(QueueName="changes")
        harness.sqs.create_queue(QueueName="scans.fifo", Attributes={"FifoQueue": "true"})
        self.trails, self.rules = self.client(MEMBER, "cloudtrail"), self.client(MEMBER, "events")
        self.trails.create_trail(Name="all", S3BucketName=f"cdkd-state-{MEMBER}")
        self.trails.put_event_selectors(TrailName="all", EventSelectors=[{"ReadWriteType": "All"}])
        self.trails.start_logging(Name="all")
        self.rules.put_rule(Name=FORWARDING_RULE, EventPattern='{"source": ["aws.sqs"]}')
        self.rules.put_targets(Rule=FORWARDING_RULE, Targets=[{"Id": "1", "Arn": BUS}])
        self.queue = self.deploy(MEMBER, "Shop")

    def is_scanned(self, hours: float = 1) -> bool:
        """Advance the clock, run the fleet, and return whether it scanned a stack."""
        self.started += timedelta(hours=hours)
        before = self._count_reports()
        assert self.run()["totals"]["notScanned"] == 0
        return self._count_reports() > before

    def _count_reports(self) -> int:
        return sum(key.startswith("reports/") for key in self.harness.stored())

    def edit(self) -> None:
        attributes = {"VisibilityTimeout": "120"}
        self.client(MEMBER, "sqs").set_queue_attributes(QueueUrl=self.queue, Attributes=attributes)

    def send_event(self, sender: str = MEMBER) -> int:
        """Send the event of an edit to the change event function, and return the number of scans."""
        event = make_write_event(recipientAccountId=MEMBER, requestParameters={"queueUrl": self.queue})
        return int(self.changes.send(event | {"account": sender})["scans"])

    def scan_from_queue(self) -> dict[str, Any]:
        sqs = self.harness.sqs
        (message,) = sqs.receive_message(QueueUrl="scans.fifo", AttributeNames=["All"])["Messages"]
        assert message["Attributes"]["MessageGroupId"] == MEMBER
        sqs.delete_message(QueueUrl="scans.fifo", ReceiptHandle=message["ReceiptHandle"])
        return dict(self.harness.invoke({"Records": [{"body": message["Body"]}]}))

    def list_notices(self) -> list[str]:
        alerts = [json.loads(alert["Message"]) for alert in self.harness.alerts()]
        return [notice["kind"] for alert in alerts for notice in alert.get("notices", ())]


@pytest.fixture
def fleet(harness: Any, monkeypatch: pytest.MonkeyPatch) -> EventFleet:
    """The fleet after its first run. The stack's daily scan is not within the next four hours."""
    monkeypatch.setattr(process_change_events.routing, "_cache", {})
    variables = {"OWN_READER_ARN": OWN_READER_ARN, "METRICS": "none", "CHANGES_BUS_ARN": BUS}
    for name, value in (variables | {"WATCHED_FLEETS": '["shops"]', "SCAN_QUEUE": "scans.fifo"}).items():
        monkeypatch.setenv(name, value)
    fleet = EventFleet(harness, monkeypatch)
    assert fleet.is_scanned(0)
    return fleet


def test_event_alerts_the_edit_of_a_discovered_stack(fleet: EventFleet) -> None:
    assert fleet.send_event(sender=ACCOUNTS[1]) == 0, "an account cannot send events about another"
    fleet.edit()
    assert fleet.send_event() == 1
    assert fleet.scan_from_queue()["alerted"]
    assert not fleet.is_scanned()
    fleet.queue = fleet.deploy(MEMBER, "Later")
    assert fleet.is_scanned()
    assert fleet.send_event() == 1, "a cached listing does not hide a new stack"


def test_stack_is_scanned_daily_after_a_deployment_and_on_request(fleet: EventFleet) -> None:
    assert not fleet.is_scanned()
    fleet.deploy(MEMBER, "Shop", DelaySeconds=0)
    assert [fleet.is_scanned(), fleet.is_scanned(), fleet.is_scanned(24)] == [True, False, True]
    fleet.event_overrides["executionInput"] = {}
    assert fleet.is_scanned()


def test_stack_is_scanned_in_every_run_until_its_events_arrive_again(fleet: EventFleet) -> None:
    def get_problem() -> str:
        return str(fleet.harness.report("fleets/shops/inventory.json")["members"][0]["eventProblem"])

    fleet.trails.stop_logging(Name="all")
    assert fleet.is_scanned()
    assert "No trail" in get_problem()
    fleet.trails.start_logging(Name="all")
    fleet.rules.disable_rule(Name=FORWARDING_RULE)
    assert fleet.is_scanned()
    assert FORWARDING_RULE in get_problem()
    fleet.rules.enable_rule(Name=FORWARDING_RULE)
    fleet.edit()
    assert [fleet.is_scanned(), fleet.is_scanned()] == [True, False]
    assert fleet.list_notices() == []


@pytest.mark.parametrize("is_in_flight", [False, True])
def test_edit_without_an_event_is_reported(fleet: EventFleet, is_in_flight: bool) -> None:
    fleet.edit()
    assert fleet.is_scanned(24)
    if is_in_flight:
        fleet.send_event()
        fleet.scan_from_queue()
    assert fleet.is_scanned() is not is_in_flight
    assert fleet.list_notices() == ([] if is_in_flight else ["eventMissed"])


def test_edit_that_takes_effect_long_after_its_event_is_not_reported_as_missed(fleet: EventFleet) -> None:
    fleet.send_event()
    fleet.scan_from_queue()
    fleet.edit()
    assert [fleet.is_scanned(24), fleet.is_scanned()] == [True, False]
    assert fleet.list_notices() == []


def test_unread_edit_is_scanned_by_the_next_run_although_a_gap_is_open(
    fleet: EventFleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    send = BaseClient._make_api_call

    def call(client: Any, operation: str, request: Any) -> Any:
        if operation == "GetQueueAttributes":
            raise ClientError({"Error": {"Code": "AccessDenied"}}, operation)
        return send(client, operation, request)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    assert [fleet.is_scanned(24), fleet.is_scanned(), fleet.is_scanned()] == [True, True, False]
    fleet.send_event()
    fleet.scan_from_queue()
    assert fleet.is_scanned()


def test_stack_is_scanned_when_it_returns_to_the_fleet(fleet: EventFleet) -> None:
    fleet.table["exclude"] = ["Shop"]
    assert not fleet.is_scanned()
    del fleet.table["exclude"]
    assert [fleet.is_scanned(), fleet.is_scanned()] == [True, False]


def test_region_that_a_member_invents_is_not_contacted(fleet: EventFleet) -> None:
    key = "cdkd/Shop/xx-nowhere-1/state.json"
    fleet.client(MEMBER, "s3").put_object(Bucket=f"cdkd-state-{MEMBER}", Key=key, Body="{}")
    fleet.run_step("discover")
    members = fleet.harness.report("fleets/shops/inventory.json")["members"]
    assert ["does not know the region" in member["eventProblem"] for member in members] == [False, True]


def test_edit_during_the_first_scan_is_matched(fleet: EventFleet, monkeypatch: pytest.MonkeyPatch) -> None:
    fleet.queue = fleet.deploy(MEMBER, "Later")
    scan_stacks, started = vars(scan_stack.pipeline)["scan_stacks"], []

    def scan_then_edit(*arguments: Any, **options: Any) -> Any:
        reports = scan_stacks(*arguments, **options)
        started.append(fleet.send_event())
        return reports

    monkeypatch.setattr(scan_stack.pipeline, "scan_stacks", scan_then_edit)
    assert fleet.is_scanned()
    assert started == [1]


def test_failed_partial_scan_is_postponed_and_repeated_by_the_next_run(
    fleet: EventFleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(_event: Any, redactor: Any, *_: Any) -> None:
        redactor.add(SECRET)
        raise StateError(SECRET)

    fleet.send_event()
    with monkeypatch.context() as patch:
        patch.setattr(scan_stack.pipeline, "run_scan", fail)
        assert SECRET not in json.dumps(fleet.scan_from_queue()) + fleet.harness.log()
    attributes = fleet.harness.sqs.get_queue_attributes(QueueUrl="changes", AttributeNames=["All"])
    assert attributes["Attributes"]["ApproximateNumberOfMessagesDelayed"] == "1"
    assert fleet.is_scanned()


def test_postponed_scan_cannot_choose_its_role(fleet: EventFleet) -> None:
    touched = [{"logicalId": "Queue", "at": "2026-03-01T10:00:00Z"}]
    role = f"arn:aws:iam::{MEMBER}:role/admin"
    fleet.changes.send(
        {"postponed": {"stack": "Shop", "region": "us-east-1", "roleArn": role, "touched": touched}}
    )
    assert json.loads(fleet.receive_message("scans.fifo"))["roleArn"] == build_role_arn(MEMBER)


def test_event_of_a_destroyed_stack_sends_no_failure_alert(fleet: EventFleet) -> None:
    s3 = fleet.client(MEMBER, "s3")
    s3.delete_object(Bucket=f"cdkd-state-{MEMBER}", Key="cdkd/Shop/us-east-1/state.json")
    fleet.send_event()
    assert "no longer exists" in fleet.scan_from_queue()["skipped"]
    assert fleet.harness.alerts() == []
