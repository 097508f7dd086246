"""Detection, revert and accept of SQS and SNS drift."""

import json
from typing import Any

import boto3
import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.model.status import RevertStatus
from tests.support.reverts.sandbox import REGION, Sandbox

TEMPLATE = {
    "QueueName": "orders",
    "VisibilityTimeout": 60,
    "MessageRetentionPeriod": 345600,
    "Tags": [{"Key": "cost", "Value": "7"}, {"Key": "team", "Value": "shop"}],
}
POLICY = {
    "Version": "2012-10-17",
    "Statement": [
        {"Sid": "Mine", "Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}
    ],
}


def create_sqs_client() -> Any:
    return boto3.client("sqs", region_name=REGION)


def create_sns_client() -> Any:
    return boto3.client("sns", region_name=REGION)


@pytest.fixture
def queue(sandbox: Sandbox) -> str:
    url: str = create_sqs_client().create_queue(
        QueueName="orders",
        Attributes={"VisibilityTimeout": "60", "RedriveAllowPolicy": '{"redrivePermission":"denyAll"}'},
        tags={"team": "shop", "cost": "7"},
    )["QueueUrl"]
    sandbox.record("Queue", "AWS::SQS::Queue", url, TEMPLATE)
    return url


@pytest.fixture
def topic(sandbox: Sandbox) -> str:
    arn: str = create_sns_client().create_topic(
        Name="events", Attributes={"DisplayName": "Shop"}, Tags=[{"Key": "team", "Value": "shop"}]
    )["TopicArn"]
    sandbox.record("Topic", "AWS::SNS::Topic", arn, {"TopicName": "events", "DisplayName": "Shop"})
    return arn


def test_only_drifted_attribute_is_sent(sandbox: Sandbox, queue: str) -> None:
    def edit() -> None:
        create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "77"})

    sandbox.assert_round_trip("Queue", edit, expect=["VisibilityTimeout"])
    assert sandbox.calls == [
        ("SetQueueAttributes", {"QueueUrl": queue, "Attributes": {"VisibilityTimeout": "60"}})
    ]


def test_added_redrive_policy_is_removed(sandbox: Sandbox, queue: str) -> None:
    other = create_sqs_client().create_queue(QueueName="dead")["QueueUrl"]
    arn = create_sqs_client().get_queue_attributes(QueueUrl=other, AttributeNames=["QueueArn"])["Attributes"][
        "QueueArn"
    ]
    policy = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": 3})
    sandbox.settings = type(sandbox.settings)(undeclared="drift", strict=False)

    def edit() -> None:
        create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"RedrivePolicy": policy})

    sandbox.assert_round_trip("Queue", edit, expect=["RedrivePolicy"])
    assert sandbox.calls == [("SetQueueAttributes", {"QueueUrl": queue, "Attributes": {"RedrivePolicy": ""}})]


def test_two_attributes_are_reverted_in_one_request(sandbox: Sandbox, queue: str) -> None:
    def edit() -> None:
        create_sqs_client().set_queue_attributes(
            QueueUrl=queue, Attributes={"DelaySeconds": "5", "MessageRetentionPeriod": "600"}
        )

    sandbox.assert_round_trip("Queue", edit, expect=["MessageRetentionPeriod", "DelaySeconds"])
    assert sandbox.list_writes() == ["SetQueueAttributes"]


@pytest.mark.parametrize(
    ("add", "remove", "written"),
    [
        ({"extra": "1"}, [], ["UntagQueue"]),
        ({"team": "other"}, [], ["TagQueue"]),
        ({}, ["cost"], ["TagQueue"]),
        ({"extra": "1", "team": "other"}, ["cost"], ["UntagQueue", "TagQueue"]),
    ],
)
def test_only_changed_tags_are_sent(
    sandbox: Sandbox, queue: str, add: dict[str, str], remove: list[str], written: list[str]
) -> None:
    def edit() -> None:
        if add:
            create_sqs_client().tag_queue(QueueUrl=queue, Tags=add)
        if remove:
            create_sqs_client().untag_queue(QueueUrl=queue, TagKeys=remove)

    sandbox.assert_round_trip("Queue", edit, expect=["Tags"])
    assert sandbox.list_writes() == written
    assert all(params.get("Tags", {}).keys() <= {"team", "cost"} for _, params in sandbox.calls)
    assert all(params.get("TagKeys", ["extra"]) == ["extra"] for _, params in sandbox.calls)


def test_policy_document_is_reverted_whole(sandbox: Sandbox) -> None:
    url = create_sqs_client().create_queue(QueueName="orders", Attributes={"Policy": json.dumps(POLICY)})[
        "QueueUrl"
    ]
    sandbox.record("Policy", "AWS::SQS::QueuePolicy", url, {"Queues": [url], "PolicyDocument": POLICY})
    opened = {**POLICY, "Statement": [*POLICY["Statement"], {**POLICY["Statement"][0], "Sid": "Theirs"}]}  # type: ignore[dict-item]

    def edit() -> None:
        create_sqs_client().set_queue_attributes(QueueUrl=url, Attributes={"Policy": json.dumps(opened)})

    sandbox.assert_round_trip("Policy", edit, expect=["PolicyDocument.Statement"])


def test_shortening_retention_warns(sandbox: Sandbox, queue: str) -> None:
    create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"MessageRetentionPeriod": "1209600"})
    assert sandbox.list_warnings() == [
        "messages older than the retention period are deleted within 15 minutes"
    ]


def test_longer_retention_does_not_warn(sandbox: Sandbox, queue: str) -> None:
    create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"MessageRetentionPeriod": "600"})
    assert sandbox.list_warnings() == []


@pytest.mark.parametrize(
    ("attribute", "value", "path"),
    [
        ("DisplayName", "Other", "DisplayName"),
        ("DisplayName", "", "DisplayName"),
        ("KmsMasterKeyId", "alias/aws/sns", "KmsMasterKeyId"),
    ],
)
def test_topic_attribute_is_reverted(
    sandbox: Sandbox, topic: str, attribute: str, value: str, path: str
) -> None:
    sandbox.settings = type(sandbox.settings)(undeclared="drift", strict=False)

    def edit() -> None:
        create_sns_client().set_topic_attributes(
            TopicArn=topic, AttributeName=attribute, AttributeValue=value
        )

    sandbox.assert_round_trip("Topic", edit, expect=[path])
    assert sandbox.list_writes() == ["SetTopicAttributes"]


def test_topic_tags_are_reverted(sandbox: Sandbox, topic: str) -> None:
    def edit() -> None:
        create_sns_client().tag_resource(
            ResourceArn=topic, Tags=[{"Key": "team", "Value": "x"}, {"Key": "n", "Value": "1"}]
        )

    sandbox.assert_round_trip("Topic", edit, expect=["Tags"])
    assert sandbox.calls == [
        ("UntagResource", {"ResourceArn": topic, "TagKeys": ["n"]}),
        ("TagResource", {"ResourceArn": topic, "Tags": [{"Key": "team", "Value": "shop"}]}),
    ]


def test_topic_policy_is_reverted(sandbox: Sandbox, topic: str) -> None:
    policy = create_sns_client().get_topic_attributes(TopicArn=topic)["Attributes"]["Policy"]
    sandbox.record("Policy", "AWS::SNS::TopicPolicy", topic, {"Topics": [topic], "PolicyDocument": policy})

    def edit() -> None:
        document = json.loads(policy)
        document["Statement"][0]["Action"] = "sns:Publish"
        create_sns_client().set_topic_attributes(
            TopicArn=topic, AttributeName="Policy", AttributeValue=json.dumps(document)
        )

    sandbox.assert_round_trip("Policy", edit, expect=["PolicyDocument.Statement"])


def test_subscription_is_updated_in_place(sandbox: Sandbox, topic: str) -> None:
    arn = create_sns_client().subscribe(
        TopicArn=topic,
        Protocol="sqs",
        Endpoint=f"arn:aws:sqs:{REGION}:123456789012:q",
        ReturnSubscriptionArn=True,
    )["SubscriptionArn"]
    create_sns_client().set_subscription_attributes(
        SubscriptionArn=arn, AttributeName="FilterPolicy", AttributeValue='{"kind":["order"]}'
    )
    sandbox.record(
        "Sub", "AWS::SNS::Subscription", arn, {"TopicArn": topic, "FilterPolicy": {"kind": ["order"]}}
    )

    def edit() -> None:
        create_sns_client().set_subscription_attributes(
            SubscriptionArn=arn, AttributeName="FilterPolicy", AttributeValue='{"kind":["other"]}'
        )

    sandbox.assert_round_trip("Sub", edit, expect=["FilterPolicy.kind"])
    assert sandbox.list_writes() == ["SetSubscriptionAttributes"]


def test_create_only_property_is_refused_and_rest_reverted(sandbox: Sandbox, queue: str) -> None:
    expected = {"QueueName": "another", "VisibilityTimeout": 5}
    observed = {**sandbox.read("Queue"), **expected}
    sandbox.record("Queue", "AWS::SQS::Queue", queue, {**TEMPLATE, **expected}, observedProperties=observed)
    plan = sandbox.plan()
    (refusal,) = plan.refused
    assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED
    assert "QueueName can only be set when the resource is created" in refusal.reason
    sandbox.clear_calls()
    assert [result.status for result in sandbox.revert(plan)] == [RevertStatus.REVERTED]
    assert sandbox.calls == [
        ("SetQueueAttributes", {"QueueUrl": queue, "Attributes": {"VisibilityTimeout": "5"}})
    ]
    assert sandbox.find_drift() == {"Queue": ["QueueName"]}


def test_resource_changed_after_plan_is_skipped(sandbox: Sandbox, queue: str) -> None:
    create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "77"})
    plan = sandbox.plan()
    create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "78"})
    sandbox.clear_calls()
    (result,) = sandbox.revert(plan)
    assert result.status is RevertStatus.CHANGED
    assert sandbox.calls == []


def test_accept_stores_live_values(sandbox: Sandbox, queue: str) -> None:
    before = sandbox.document
    create_sqs_client().set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "77"})
    create_sqs_client().tag_queue(QueueUrl=queue, Tags={"extra": "1"})
    sandbox.clear_calls()
    sandbox.accept()
    assert sandbox.find_drift() == {}
    assert sandbox.calls == []
    after = sandbox.document
    row, old = after["resources"]["Queue"], before["resources"]["Queue"]
    assert row["observedProperties"].pop("VisibilityTimeout") == 77
    assert {"Key": "extra", "Value": "1"} in row["observedProperties"].pop("Tags")
    for name in ("VisibilityTimeout", "Tags"):
        del old["observedProperties"][name]
    assert after["lastModified"] > 0
    assert {**after, "lastModified": 0} == {**before, "lastModified": 0}
