"""Fixtures for a stack with all sinks enabled."""

import json
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from tests.support.notifications.publishing import PublishResult
from tests.support.notifications.sinks import SinkHarness
from tests.support.reports.fixtures import (
    deliver,
    destinations,
    document,
    drifted,
    fail_operation,
    failure_report,
    finding,
    redactor,
    timeline,
)

__all__ = [
    "deliver",
    "destinations",
    "document",
    "drifted",
    "fail_operation",
    "failure_report",
    "finding",
    "redactor",
    "timeline",
]

REGION = "us-east-1"
ACCOUNT = "123456789012"
BUS = f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/drift"


@pytest.fixture
def scan(
    destinations: SimpleNamespace, document: Callable[..., Any], deliver: Callable[..., PublishResult]
) -> SinkHarness:
    """Enable Security Hub, an event bus routed to the queue `events`, and a topic routed to `chat`."""
    sqs, events = destinations.sqs, destinations.clients.retrying_client("events")
    sns = destinations.clients.retrying_client("sns")
    arns = {}
    for name in ("events", "chat"):
        url = sqs.create_queue(QueueName=name)["QueueUrl"]
        attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]
        arns[name] = attributes["QueueArn"]
    events.create_event_bus(Name="drift")
    pattern = json.dumps({"source": ["driftwarden"]})
    events.put_rule(Name="all", EventBusName="drift", EventPattern=pattern)
    events.put_targets(Rule="all", EventBusName="drift", Targets=[{"Id": "1", "Arn": arns["events"]}])
    chat = sns.create_topic(Name="chat")["TopicArn"]
    sns.subscribe(TopicArn=chat, Protocol="sqs", Endpoint=arns["chat"])
    publish = partial(deliver, security_hub=True, event_bus=BUS, chat_topic_arn=chat)
    return SinkHarness(destinations=destinations, document=document, publish=publish)
