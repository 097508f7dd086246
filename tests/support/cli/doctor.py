"""A deployment on moto for `driftwarden doctor` to check."""

import json
from collections.abc import Sequence
from typing import Any

import boto3

from tests.support.cli.stacks import ACCOUNT, REGION

TOPICS = f"arn:aws:sns:{REGION}:{ACCOUNT}:"
INBOX = f"arn:aws:sqs:{REGION}:{ACCOUNT}:inbox"
ALLOW_SNS = {
    "Effect": "Allow",
    "Principal": {"Service": "sns.amazonaws.com"},
    "Action": "sqs:SendMessage",
    "Resource": INBOX,
}


def create_inbox() -> None:
    policy = json.dumps({"Statement": [ALLOW_SNS]})
    boto3.client("sqs").create_queue(QueueName="inbox", Attributes={"Policy": policy})


def create_stack(
    name: str, description: str = "Driftwarden: test", topics: Sequence[str] = (), **outputs: Any
) -> None:
    template = {
        "Description": description,
        "Resources": {
            topic: {"Type": "AWS::SNS::Topic", "Properties": {"TopicName": topic}} for topic in topics
        },
        "Outputs": {key: {"Value": value} for key, value in outputs.items()},
    }
    boto3.client("cloudformation").create_stack(StackName=name, TemplateBody=json.dumps(template))


def get_subscription(topic: str) -> str:
    (entry,) = boto3.client("sns").list_subscriptions_by_topic(TopicArn=TOPICS + topic)["Subscriptions"]
    return str(entry["SubscriptionArn"])
