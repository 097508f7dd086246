"""Topics, topic policies and subscriptions."""

import json

import pytest

from driftwarden.core.model import UnsupportedResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable

TOPIC = "arn:aws:sns:eu-central-1:111122223333:orders"
SUBSCRIPTION = f"{TOPIC}:0f1e2d3c-4b5a-6978-8796-a5b4c3d2e1f0"
POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sns:Publish"}]}


def stub_topic(responses: StubResponses, **attributes: str) -> None:
    responses["sns:GetTopicAttributes"] = {"Attributes": {"TopicArn": TOPIC, **attributes}}
    responses["sns:ListTagsForResource"] = {"Tags": []}


def test_plain_topic_has_every_placeholder(responses: StubResponses, read: ResourceReader) -> None:
    stub_topic(responses)
    assert assert_live(read("AWS::SNS::Topic", TOPIC)) == {
        "TopicName": "orders",
        "DisplayName": "",
        "KmsMasterKeyId": "",
        "TracingConfig": "",
        "SignatureVersion": "",
        "DeliveryStatusLogging": [],
        "Tags": [],
    }


def test_fifo_topic_reads_back_in_cloudformation_shape(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_topic(
        responses,
        FifoTopic="true",
        ContentBasedDeduplication="false",
        DisplayName="Orders",
        ArchivePolicy='{"MessageRetentionPeriod":"30"}',
        DataProtectionPolicy="no json",
    )
    responses["sns:ListTagsForResource"] = {
        "Tags": [{"Key": "team", "Value": "red"}, {"Key": "Env", "Value": "p"}]
    }
    properties = assert_live(read("AWS::SNS::Topic", TOPIC))
    assert properties["FifoTopic"] is True
    assert properties["ContentBasedDeduplication"] is False
    assert properties["FifoThroughputScope"] == ""
    assert properties["ArchivePolicy"] == {"MessageRetentionPeriod": "30"}
    assert properties["DataProtectionPolicy"] == "no json"
    assert [tag["Key"] for tag in properties["Tags"]] == ["Env", "team"]


def test_only_fifo_topics_have_throughput_scope(responses: StubResponses, read: ResourceReader) -> None:
    stub_topic(responses, FifoTopic="false", FifoThroughputScope="Topic")
    assert "FifoThroughputScope" not in assert_live(read("AWS::SNS::Topic", TOPIC))


def test_delivery_logging_uses_template_protocol_names(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_topic(
        responses,
        SQSSuccessFeedbackRoleArn="arn:role",
        SQSSuccessFeedbackSampleRate="50",
        HTTPFailureFeedbackRoleArn="arn:role",
        FirehoseSuccessFeedbackRoleArn="arn:role",
    )
    template = {"DeliveryStatusLogging": [{"Protocol": "https"}, {"Protocol": "http/s"}, {"Protocol": "sqs"}]}
    assert assert_live(read("AWS::SNS::Topic", TOPIC, template))["DeliveryStatusLogging"] == [
        {"Protocol": "Firehose", "SuccessFeedbackRoleArn": "arn:role"},
        {"Protocol": "https", "FailureFeedbackRoleArn": "arn:role"},
        {"Protocol": "sqs", "SuccessFeedbackRoleArn": "arn:role", "SuccessFeedbackSampleRate": "50"},
    ]


def test_declared_subscriptions_are_paginated(responses: StubResponses, read: ResourceReader) -> None:
    stub_topic(responses)
    responses["sns:ListSubscriptionsByTopic"] = [
        {"Subscriptions": [{"Protocol": "sqs", "Endpoint": "b", "Owner": "1"}], "NextToken": "2"},
        {"Subscriptions": [{"Protocol": "sqs", "Endpoint": "A"}, {"Protocol": "email", "Endpoint": "z"}, {}]},
    ]
    template = {"Subscription": [{"Protocol": "sqs", "Endpoint": "b"}]}
    assert assert_live(read("AWS::SNS::Topic", TOPIC, template))["Subscription"] == [
        {"Protocol": "email", "Endpoint": "z"},
        {"Protocol": "sqs", "Endpoint": "A"},
        {"Protocol": "sqs", "Endpoint": "b"},
    ]


def test_not_found_in_sub_call_is_not_topic_deletion(responses: StubResponses, read: ResourceReader) -> None:
    stub_topic(responses)
    responses.add_error("sns:ListTagsForResource", "NotFound", status=404)
    assert assert_unreadable(read("AWS::SNS::Topic", TOPIC)).operation == "sns:ListTagsForResource"


@pytest.mark.parametrize(
    "operation", ["GetTopicAttributes", "ListTagsForResource", "ListSubscriptionsByTopic"]
)
def test_any_denied_call_is_unreadable_and_names_its_action(
    responses: StubResponses, read: ResourceReader, operation: str
) -> None:
    stub_topic(responses)
    responses["sns:ListSubscriptionsByTopic"] = {"Subscriptions": []}
    responses.add_error(f"sns:{operation}", "AuthorizationError", status=403)
    assert (
        assert_unreadable(read("AWS::SNS::Topic", TOPIC, {"Subscription": []})).action == f"sns:{operation}"
    )


def test_persistent_throttling_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    stub_topic(responses)
    responses.add_error("sns:ListTagsForResource", "Throttled", status=429)
    assert assert_unreadable(read("AWS::SNS::Topic", TOPIC)).code == "Throttled"


def test_response_without_attributes_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses["sns:GetTopicAttributes"] = {}
    assert assert_unreadable(read("AWS::SNS::Topic", TOPIC)).empty_response


def test_topic_policy_reads_all_of_its_topics(responses: StubResponses, read: ResourceReader) -> None:
    stub_topic(responses, Policy=json.dumps(POLICY))
    assert assert_live(read("AWS::SNS::TopicPolicy", f"{TOPIC},{TOPIC}-2")) == {
        "Topics": [TOPIC, f"{TOPIC}-2"],
        "PolicyDocument": POLICY,
    }
    assert responses.get_requests("sns:GetTopicAttributes") == [
        {"TopicArn": TOPIC},
        {"TopicArn": f"{TOPIC}-2"},
    ]


def test_subscription_parses_its_documents(responses: StubResponses, read: ResourceReader) -> None:
    responses["sns:GetSubscriptionAttributes"] = {
        "Attributes": {
            "TopicArn": TOPIC,
            "Protocol": "sqs",
            "Endpoint": "arn:aws:sqs:q",
            "RawMessageDelivery": "true",
            "FilterPolicy": '{"kind":["order"]}',
            "RedrivePolicy": "",
            "DeliveryPolicy": "no json",
            "PendingConfirmation": "false",
        }
    }
    assert assert_live(read("AWS::SNS::Subscription", SUBSCRIPTION)) == {
        "TopicArn": TOPIC,
        "Protocol": "sqs",
        "Endpoint": "arn:aws:sqs:q",
        "RawMessageDelivery": True,
        "FilterPolicy": {"kind": ["order"]},
        "DeliveryPolicy": "no json",
    }


@pytest.mark.parametrize("physical_id", ["PendingConfirmation", "pending confirmation"])
def test_pending_subscription_is_unsupported(
    responses: StubResponses, read: ResourceReader, physical_id: str
) -> None:
    assert isinstance(read("AWS::SNS::Subscription", physical_id), UnsupportedResource)
    assert responses.calls == []
