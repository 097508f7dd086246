"""Additions that a property of their parent also contains."""

import json
from typing import Any

import boto3
import pytest

from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import ShopStack, deploy, drift, get_changes, shop

__all__ = ["shop"]

DECLARED: Any = {"Protocol": "sqs", "Endpoint": "arn:aws:sqs:us-east-1:123456789012:orders"}


def deploy_parent(stack: ShopStack, kind: str, physical_id: str, properties: dict[str, Any]) -> None:
    stack.rows = {"Parent": {"resourceType": kind, "physicalId": physical_id, "properties": properties}}
    stack.write_state()
    deploy(stack, "Parent")
    assert get_changes(stack.scan()) == {}


@pytest.fixture
def topic(shop: ShopStack) -> str:
    """A topic with one inline subscription and one added by hand."""
    sns = boto3.client("sns")
    arn: str = sns.create_topic(Name="news")["TopicArn"]
    sns.subscribe(TopicArn=arn, **DECLARED)
    deploy_parent(shop, "AWS::SNS::Topic", arn, {"Subscription": [DECLARED], "DisplayName": ""})
    sns.subscribe(TopicArn=arn, Protocol="sqs", Endpoint=DECLARED["Endpoint"] + "-copy")
    return arn


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "options",
    [
        "--revert --only Parent:Subscriptions.* --only Parent:DisplayName",
        "--strict --revert --only Parent:Subscriptions.* --only Parent:DisplayName",
        "--strict --accept",
    ],
)
@pytest.mark.parametrize("is_captured", [False, True])
def test_added_subscription_is_one_finding_that_can_be_ended(
    shop: ShopStack, topic: str, options: str, *, is_captured: bool
) -> None:
    assert drift().status == 1
    if is_captured:
        deploy(shop, "Parent")
    assert [path.split(".")[1] for path in get_changes(shop.scan())] == ["Subscriptions"]
    boto3.client("sns").set_topic_attributes(TopicArn=topic, AttributeName="DisplayName", AttributeValue="x")
    assert drift(*options.split(), "-y").status == 0
    assert (get_changes(shop.scan()), drift().status) == ({}, 0)


def test_added_subscription_does_not_hide_a_deleted_one(shop: ShopStack, topic: str) -> None:
    sns = boto3.client("sns")
    sns.unsubscribe(SubscriptionArn=sns.subscribe(TopicArn=topic, **DECLARED)["SubscriptionArn"])
    assert "Parent.Subscription" in get_changes(shop.scan())


@pytest.fixture
def bus(shop: ShopStack) -> ShopStack:
    """A stack whose event bus has the public statement `open`, which no scan has seen."""
    events = boto3.client("events")
    events.create_event_bus(Name="bus")
    deploy_parent(shop, "AWS::Events::EventBus", "bus", {"Name": "bus"})
    events.put_permission(EventBusName="bus", Action="events:PutEvents", Principal="*", StatementId="open")
    return shop


def declare_statements(harness: ScannerHarness, *names: str) -> None:
    rows = {
        name: {
            "resourceType": "AWS::Events::EventBusPolicy",
            "physicalId": name,
            "properties": {"EventBusName": "bus", "StatementId": name},
        }
        for name in names
    }
    state = {"version": 8, "stackName": "Other", "region": "us-east-1", "resources": rows}
    harness.s3.put_object(Bucket="state", Key="cdkd/Other/us-east-1/state.json", Body=json.dumps(state))


def scan_states(harness: ScannerHarness, stack: ShopStack) -> dict[str, str]:
    stack.scan()
    history = harness.report("findings/123456789012/us-east-1/Shop.json")
    return {finding["path"]: finding["state"] for finding in history["findings"]}


def test_policy_that_another_stack_left_behind_survives_a_deploy(
    harness: ScannerHarness, bus: ShopStack
) -> None:
    declare_statements(harness, "open")
    assert scan_states(harness, bus) == {}
    declare_statements(harness)
    assert scan_states(harness, bus) == {"Policy": "new"}
    deploy(bus, "Parent")
    assert scan_states(harness, bus) == {"Policy": "persisting"}


def test_statement_that_moves_to_another_path_is_not_closed(harness: ScannerHarness, bus: ShopStack) -> None:
    bus.scan()
    declare_statements(harness, "unrelated")
    assert scan_states(harness, bus) == {"Policy": "unknown", "PolicyStatements.open": "new"}
    declare_statements(harness)
    assert scan_states(harness, bus) == {"Policy": "persisting", "PolicyStatements.open": "unknown"}
    assert drift("--strict", "--accept", "-y").status == 0
    assert set(scan_states(harness, bus).values()) == {"accepted"}


@pytest.mark.parametrize("inline", [[], [DECLARED]], ids=["no-inline-list", "inline-list"])
def test_webhook_of_another_stack_is_recognized_by_the_hash_of_its_url(
    shop: ShopStack, harness: ScannerHarness, inline: list[Any]
) -> None:
    sns = boto3.client("sns")
    arn = sns.create_topic(Name="news")["TopicArn"]
    for subscription in inline:
        sns.subscribe(TopicArn=arn, **subscription)
    deploy_parent(shop, "AWS::SNS::Topic", arn, {"Subscription": inline} if inline else {})
    webhook: Any = {"TopicArn": arn, "Protocol": "https", "Endpoint": "https://maple-orbit.example.com/in"}
    row = {
        "resourceType": "AWS::SNS::Subscription",
        "physicalId": "pending confirmation",
        "properties": webhook,
    }
    state = {"version": 8, "stackName": "Other", "region": "us-east-1", "resources": {"Hook": row}}
    harness.s3.put_object(Bucket="state", Key="cdkd/Other/us-east-1/state.json", Body=json.dumps(state))
    own = sns.subscribe(**webhook)["SubscriptionArn"]
    result = drift("--strict", "--verbose")
    assert (result.status, "maple-orbit" in result.output) == (0, False), result.output

    sns.unsubscribe(SubscriptionArn=own)
    sns.subscribe(**webhook | {"Endpoint": "https://intruder.example.com/in"})
    assert drift("--strict").status == 1
