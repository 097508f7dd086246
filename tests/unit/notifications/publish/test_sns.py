"""Publishing an alert to SNS, and its error messages."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from driftwarden.core.errors import ConfigurationError, PublishError
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.publish.sns import publish_alert

ALERT = Alert(
    subject="[drift] Shop us-east-1: 1 drifted",
    text="readable",
    json='{"kind":"drift"}',
    attributes={"stack": "Shop", "exitStatus": "1", "repeat": "false"},
)


def test_an_alert_arrives_with_its_attributes(destinations: SimpleNamespace) -> None:
    publish_alert(destinations.clients, destinations.topic, ALERT)
    (message,) = destinations.sqs.receive_message(QueueUrl=destinations.queue)["Messages"]
    envelope = json.loads(message["Body"])
    assert envelope["Subject"] == ALERT.subject
    assert envelope["Message"] == ALERT.json
    assert {name: item["Value"] for name, item in envelope["MessageAttributes"].items()} == ALERT.attributes
    assert envelope["MessageAttributes"]["exitStatus"]["Type"] == "Number"


def test_alert_goes_to_owner_topic_or_default(
    destinations: SimpleNamespace,
) -> None:
    topics = {owner: f"alerts-of-{name}" for owner, name in (("shop", "shop"), ("Größe", "Gr--e-aedc3f80"))}
    sns = destinations.clients.single_attempt_client("sns")
    for name in topics.values():
        arn = sns.create_topic(Name=name)["TopicArn"]
        destinations.sqs.create_queue(QueueName=name)
        sns.subscribe(TopicArn=arn, Protocol="sqs", Endpoint=arn.replace(":sns:", ":sqs:"))
    for owner in (*topics, "nobody", ""):
        owner_alert = replace(ALERT, subject=owner or "unowned")
        publish_alert(
            destinations.clients, destinations.topic, owner_alert, owner, owner_topic_prefix="alerts-of-"
        )

    def subjects(queue: str) -> list[str]:
        messages = destinations.sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10)["Messages"]
        return [json.loads(message["Body"])["Subject"] for message in messages]

    assert subjects(destinations.queue) == ["nobody", "unowned"]
    assert {owner: subjects(name) for owner, name in topics.items()} == {topic: [topic] for topic in topics}


def test_the_topic_is_called_in_its_own_region(destinations: SimpleNamespace) -> None:
    with pytest.raises(PublishError, match="eu-west-1"):
        publish_alert(destinations.clients, "arn:aws:sns:eu-west-1:123456789012:gone", ALERT)


@pytest.mark.parametrize("arn", ["alerts", "arn:aws:sqs:us-east-1:123456789012:alerts", ""])
def test_invalid_topic_arn_is_rejected(destinations: SimpleNamespace, arn: str) -> None:
    with pytest.raises(ConfigurationError, match="is not the ARN of an SNS topic"):
        publish_alert(destinations.clients, arn, ALERT)
