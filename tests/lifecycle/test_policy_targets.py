"""A policy resource with several targets is read and reverted at each of them."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.lifecycle.conftest import Sandbox


def build_policy(*actions: str, **fields: Any) -> dict[str, Any]:
    statements = [{"Effect": "Allow", "Action": action, "Resource": "*", **fields} for action in actions]
    return {"Version": "2012-10-17", "Statement": statements}


@pytest.mark.parametrize("edited", [0, 2])
@pytest.mark.parametrize(
    "actions", [("sqs:SendMessage",), ("sqs:SendMessage", "sqs:GetQueueUrl", "sqs:*"), ()]
)
def test_queue_policy_is_reverted_on_any_queue(
    sandbox: Sandbox, edited: int, actions: tuple[str, ...]
) -> None:
    sqs, policy = sandbox.client("sqs"), build_policy("sqs:SendMessage", "sqs:GetQueueUrl", Principal="*")
    urls = [
        sqs.create_queue(QueueName=name, Attributes={"Policy": json.dumps(policy)})["QueueUrl"]
        for name in "abc"
    ]
    sandbox.record("Policy", "AWS::SQS::QueuePolicy", urls[0], {"Queues": urls, "PolicyDocument": policy})
    text = json.dumps(build_policy(*actions, Principal="*")) if actions else ""
    sqs.set_queue_attributes(QueueUrl=urls[edited], Attributes={"Policy": text})
    assert sandbox.find_drift().keys() == {"Policy"}
    sandbox.revert()
    restored = sqs.get_queue_attributes(QueueUrl=urls[edited], AttributeNames=["Policy"])
    assert json.loads(restored["Attributes"]["Policy"]) == policy


def test_topic_policy_is_reverted_on_the_second_topic(sandbox: Sandbox) -> None:
    sns, policy = (
        sandbox.client("sns"),
        build_policy("sns:Publish", Principal={"Service": "s3.amazonaws.com"}),
    )
    topics = [sns.create_topic(Name=name)["TopicArn"] for name in "ab"]

    def put(topic: str, document: dict[str, Any]) -> None:
        sns.set_topic_attributes(TopicArn=topic, AttributeName="Policy", AttributeValue=json.dumps(document))

    for topic in topics:
        put(topic, policy)
    sandbox.record(
        "Policy", "AWS::SNS::TopicPolicy", ",".join(topics), {"Topics": topics, "PolicyDocument": policy}
    )
    sandbox.assert_round_trip(
        "Policy",
        lambda: put(topics[1], build_policy("sns:Publish", Principal="*")),
        expect=["PolicyDocument.Statement"],
    )


def test_inline_policy_of_groups_and_users_is_reverted_on_a_user(sandbox: Sandbox) -> None:
    iam, policy = sandbox.client("iam"), build_policy("s3:GetObject")
    iam.create_group(GroupName="team")
    iam.create_user(UserName="ann")
    iam.put_group_policy(GroupName="team", PolicyName="read", PolicyDocument=json.dumps(policy))

    def put(document: dict[str, Any]) -> None:
        iam.put_user_policy(UserName="ann", PolicyName="read", PolicyDocument=json.dumps(document))

    put(policy)
    sandbox.record(
        "Policy",
        "AWS::IAM::Policy",
        "read",
        {"PolicyName": "read", "Groups": ["team"], "Users": ["ann"], "PolicyDocument": policy},
    )
    sandbox.assert_round_trip("Policy", lambda: put(build_policy("*")), expect=["PolicyDocument.Statement"])
