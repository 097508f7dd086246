"""Reverts of EventBridge rules, targets and event buses."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.scan.settings import ScanSettings
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

PATTERN = {"source": ["shop.orders"]}
QUEUE = f"arn:aws:sqs:{REGION}:{ACCOUNT}:orders"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/events"
TAGS = [{"Key": "team", "Value": "shop"}, {"Key": "cost", "Value": "7"}]


class RuleFixture:
    """The rule under test, on a bus of its own."""

    def __init__(self, sandbox: Sandbox, *, state: str = "ENABLED") -> None:
        self.sandbox = sandbox
        self.events = sandbox.client("events")
        self.events.create_event_bus(Name="shop")
        self.fields: dict[str, Any] = {
            "Name": "orders",
            "EventBusName": "shop",
            "EventPattern": json.dumps(PATTERN),
            "State": state,
            "Description": "new orders",
        }
        self.arn = str(self.events.put_rule(**self.fields, Tags=TAGS)["RuleArn"])
        self.put_target(Id="queue", Arn=QUEUE)
        template = {"Name": "orders", "EventBusName": "shop", "EventPattern": PATTERN}
        sandbox.record("Rule", "AWS::Events::Rule", self.arn, template)

    def put(self, **fields: Any) -> None:
        params = {**self.fields, **fields}
        self.events.put_rule(**{name: value for name, value in params.items() if value})

    def put_target(self, **target: Any) -> None:
        self.events.put_targets(Rule="orders", EventBusName="shop", Targets=[target])

    def remove_target(self, name: str) -> None:
        self.events.remove_targets(Rule="orders", EventBusName="shop", Ids=[name])

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Rule", edit, expect=expect)


@pytest.fixture
def rule(sandbox: Sandbox) -> RuleFixture:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return RuleFixture(sandbox)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"Description": "x"}, "Description"),
        ({"Description": ""}, "Description"),
        ({"EventPattern": json.dumps({"source": ["x"]})}, "EventPattern.source"),
    ],
)
def test_revert_sends_whole_rule(rule: RuleFixture, edited: dict[str, Any], expect: str) -> None:
    ((operation, params),) = rule.assert_round_trip(lambda: rule.put(**edited), expect)
    assert operation == "PutRule"
    assert {**params, "EventPattern": json.loads(params["EventPattern"])} == {
        **rule.fields,
        "EventPattern": PATTERN,
    }


def test_disabled_rule_stays_disabled(rule: RuleFixture) -> None:
    rule.sandbox.settings = ScanSettings(strict=False)
    rule.events.disable_rule(Name="orders", EventBusName="shop")
    rule.sandbox.record("Rule", "AWS::Events::Rule", rule.arn, {"Name": "orders"})
    ((_, params),) = rule.assert_round_trip(
        lambda: rule.put(Description="x", State="DISABLED"), "Description"
    )
    assert params["State"] == "DISABLED"


def test_reenabling_rule_warns(rule: RuleFixture) -> None:
    ((_, params),) = rule.assert_round_trip(
        lambda: rule.events.disable_rule(Name="orders", EventBusName="shop"), "State"
    )
    assert params["State"] == "ENABLED"
    rule.events.disable_rule(Name="orders", EventBusName="shop")
    assert any("invokes its targets again" in text for text in rule.sandbox.list_warnings())


def test_only_added_target_is_removed(rule: RuleFixture) -> None:
    sent = rule.assert_round_trip(lambda: rule.put_target(Id="extra", Arn=f"{QUEUE}-x"), "Targets")
    assert sent == [("RemoveTargets", {"Rule": "orders", "EventBusName": "shop", "Ids": ["extra"]})]


def test_only_drifted_target_is_put(rule: RuleFixture) -> None:
    rule.put_target(Id="other", Arn=f"{QUEUE}-x")
    rule.sandbox.record("Rule", "AWS::Events::Rule", rule.arn, {"Name": "orders"})
    put = {"Rule": "orders", "EventBusName": "shop", "Targets": [{"Id": "other", "Arn": f"{QUEUE}-x"}]}
    drifted = rule.assert_round_trip(lambda: rule.put_target(Id="other", Arn=f"{QUEUE}-y"), "Targets")
    assert drifted == [("PutTargets", put)]
    assert rule.assert_round_trip(lambda: rule.remove_target("other"), "Targets") == [("PutTargets", put)]


def test_removing_target_warns(rule: RuleFixture) -> None:
    rule.put_target(Id="extra", Arn=f"{QUEUE}-x")
    assert any("stops receiving events" in text for text in rule.sandbox.list_warnings())


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (
            lambda r: r.events.tag_resource(ResourceARN=r.arn, Tags=[{"Key": "x", "Value": "1"}]),
            ["UntagResource"],
        ),
        (
            lambda r: r.events.tag_resource(ResourceARN=r.arn, Tags=[{"Key": "team", "Value": "x"}]),
            ["TagResource"],
        ),
        (lambda r: r.events.untag_resource(ResourceARN=r.arn, TagKeys=["cost"]), ["TagResource"]),
    ],
    ids=["added", "changed", "removed"],
)
def test_only_changed_tags_are_sent(
    rule: RuleFixture, edit: Callable[[RuleFixture], object], written: list[str]
) -> None:
    assert [name for name, _ in rule.assert_round_trip(lambda: edit(rule), "Tags")] == written


RULE = make_record("Events::Rule", physical_id=f"arn:aws:events:{REGION}:{ACCOUNT}:rule/shop/orders")


def build_responses(*targets: dict[str, Any], **fields: Any) -> dict[str, Any]:
    rule = {"Name": "orders", "Arn": RULE.physical_id, "EventBusName": "shop", "State": "ENABLED", **fields}
    return {"DescribeRule": rule, "ListTargetsByRule": {"Targets": list(targets)}}


SCHEDULED = {"ScheduleExpression": "rate(1 day)"}


def test_empty_placeholders_are_omitted() -> None:
    live_responses = build_responses(**SCHEDULED, Description="x", RoleArn=ROLE)
    ((_, params),) = capture_writes(RULE, live_responses, {"Description": "", "RoleArn": ""})
    assert params == {"Name": "orders", "EventBusName": "shop", "State": "ENABLED", **SCHEDULED}


def test_rule_is_never_left_without_trigger() -> None:
    with pytest.raises(UpdateFailed, match="pattern or a schedule"):
        capture_writes(RULE, build_responses(**SCHEDULED), {"ScheduleExpression": ""})


@pytest.mark.parametrize("desired", [{"Description": "x"}, {"Targets": []}])
def test_service_managed_rule_is_refused(desired: dict[str, Any]) -> None:
    live_responses = build_responses({"Id": "a", "Arn": QUEUE}, **SCHEDULED, ManagedBy="ssm.amazonaws.com")
    with pytest.raises(UpdateFailed, match="managed by ssm"):
        capture_writes(RULE, live_responses, desired)


def test_full_rule_loses_the_added_target_before_it_gets_the_declared_one() -> None:
    *kept, added, declared = ({"Id": name, "Arn": QUEUE} for name in "abcdef")
    full = build_client_error("LimitExceededException", "PutTargets")
    responses: dict[str, Any] = build_responses(*kept, added, **SCHEDULED) | {"PutTargets": [full, {}]}
    requests = capture_writes(RULE, responses, {"Targets": [*kept, declared]})
    assert [name for name, _ in requests] == ["PutTargets", "RemoveTargets", "PutTargets"]


def test_targets_go_in_batches_of_ten() -> None:
    targets = [{"Id": f"t{n:02}", "Arn": QUEUE} for n in range(23)]
    requests = capture_writes(RULE, build_responses(**SCHEDULED), {"Targets": targets})
    assert [len(params["Targets"]) for _, params in requests] == [10, 10, 3]


@pytest.mark.parametrize(
    ("operation", "desired"),
    [("PutTargets", [{"Id": "a", "Arn": QUEUE}, {"Id": "b", "Arn": QUEUE}]), ("RemoveTargets", [])],
)
def test_failed_target_entry_fails_revert(operation: str, desired: list[Any]) -> None:
    failed = {
        "FailedEntryCount": 1,
        "FailedEntries": [{"TargetId": "b", "ErrorCode": "ConcurrentModification"}],
    }
    live_responses = {**build_responses({"Id": "a", "Arn": QUEUE}, **SCHEDULED), operation: failed}
    with pytest.raises(UpdateFailed, match="b ConcurrentModification"):
        capture_writes(RULE, live_responses, {"Targets": desired})


def test_ecs_target_uses_eventbridge_field_names() -> None:
    ecs = {
        "TaskDefinitionArn": "arn:task",
        "TagList": [{"Key": "a", "Value": "b"}],
        "PlacementStrategies": [{"Type": "spread", "Field": "instanceId"}],
        "NetworkConfiguration": {"AwsVpcConfiguration": {"Subnets": ["subnet-1"]}},
    }
    ((_, params),) = capture_writes(
        RULE,
        build_responses(**SCHEDULED),
        {"Targets": [{"Id": "a", "Arn": "arn:cluster", "EcsParameters": ecs}]},
    )
    assert params["Targets"][0]["EcsParameters"] == {
        "TaskDefinitionArn": "arn:task",
        "Tags": [{"Key": "a", "Value": "b"}],
        "PlacementStrategy": [{"type": "spread", "field": "instanceId"}],
        "NetworkConfiguration": {"awsvpcConfiguration": {"Subnets": ["subnet-1"]}},
    }


BUS = make_record("Events::EventBus", physical_id="shop")
BUS_ARN = f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/shop"
BUS_SETTINGS = {
    "Description": "events of the shop",
    "KmsKeyIdentifier": "alias/shop",
    "DeadLetterConfig": {"Arn": QUEUE},
    "LogConfig": {"IncludeDetail": "NONE", "Level": "ERROR"},
}


LIVE_BUS = {"DescribeEventBus": {"Name": "shop", "Arn": BUS_ARN, **BUS_SETTINGS}}


@pytest.mark.parametrize(
    ("desired", "sent"),
    [
        ({"Description": "x"}, {"Description": "x"}),
        ({"Description": ""}, {"Description": ""}),
        ({"KmsKeyIdentifier": ""}, {"KmsKeyIdentifier": ""}),
        ({"LogConfig": {}}, {"LogConfig": {"IncludeDetail": "NONE", "Level": "OFF"}}),
    ],
)
def test_bus_is_updated_whole(desired: dict[str, Any], sent: dict[str, Any]) -> None:
    """EventBridge keeps what a request omits, so a removal sends a clearing value."""
    expected = {"Name": "shop", **BUS_SETTINGS, **sent}
    assert capture_writes(BUS, LIVE_BUS, desired) == [("UpdateEventBus", expected)]


def test_dead_letter_queue_of_a_bus_cannot_be_removed() -> None:
    with pytest.raises(UpdateFailed, match="Remove the queue from the bus in the console"):
        capture_writes(BUS, LIVE_BUS, {"DeadLetterConfig": {"Arn": ""}})


def test_bus_policy_and_tags_are_reverted(sandbox: Sandbox) -> None:
    events = sandbox.client("events")
    arn = events.create_event_bus(Name="shop", Tags=TAGS)["EventBusArn"]
    policy = {
        "Version": "2012-10-17",
        "Statement": [
            {
                "Sid": "partner",
                "Effect": "Allow",
                "Principal": {"AWS": "arn:aws:iam::111122223333:root"},
                "Action": "events:PutEvents",
                "Resource": arn,
            }
        ],
    }
    events.put_permission(EventBusName="shop", Policy=json.dumps(policy))
    sandbox.record("Bus", "AWS::Events::EventBus", "shop", {"Name": "shop", "Policy": policy})
    opened = {**policy, "Statement": [{**policy["Statement"][0], "Principal": "*"}]}  # type: ignore[dict-item]
    ((operation, params),) = sandbox.assert_round_trip(
        "Bus",
        lambda: events.put_permission(EventBusName="shop", Policy=json.dumps(opened)),
        expect=["Policy.Statement"],
    )
    assert (operation, json.loads(params["Policy"])) == ("PutPermission", policy)

    def retag() -> None:
        events.tag_resource(ResourceARN=arn, Tags=[{"Key": "team", "Value": "x"}, {"Key": "y", "Value": "1"}])

    requests = sandbox.assert_round_trip("Bus", retag, expect=["Tags"])
    assert [name for name, _ in requests] == ["UntagResource", "TagResource"]


def test_empty_baseline_removes_policy() -> None:
    live_responses = {
        "DescribeEventBus": {"Name": "shop", "Arn": BUS_ARN, "Policy": json.dumps({"Statement": []})}
    }
    assert capture_writes(BUS, live_responses, {"Policy": {}}) == [
        ("RemovePermission", {"EventBusName": "shop", "RemoveAllPermissions": True})
    ]
