"""A stack with one resource for each kind of refusal, and one that can be reverted."""

import json
from collections.abc import Mapping
from typing import Any, Final

from scripts.emulator.sample_stacks import Stack, build_worker_code
from scripts.emulator.server import Emulator

REFUSALS: Final[Mapping[str, tuple[str, str]]] = {
    "Receipts": ("deleted", "the resource was deleted"),
    "Reader": ("updateNotSupported", "Path can only be set when the resource is created"),
    "Notices": ("refused", "Subscription"),
    "Exporter": ("unresolvable", "would be written with a mask in it"),
    "Token": ("notCompared", "refers to a secret or version that does not exist"),
}
"""The refusal kind and part of its reason, by logical id."""

_TRUST: Final = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ],
}


def build_archive(emulator: Emulator) -> Stack:
    """Make the resources as a deploy does."""
    stack, client = Stack("Archive"), emulator.client
    url = client("sqs").create_queue(QueueName="receipts")["QueueUrl"]
    stack.add("Receipts", "AWS::SQS::Queue", url, {"QueueName": "receipts"})
    _make_reader(emulator, path="/archive/")
    properties: dict[str, Any]
    properties = {"RoleName": "archive-reader", "Path": "/archive/", "AssumeRolePolicyDocument": _TRUST}
    stack.add("Reader", "AWS::IAM::Role", "archive-reader", properties)
    topic = client("sns").create_topic(Name="archive-notices")["TopicArn"]
    missing = {"Subscription": [{"Protocol": "sqs", "Endpoint": "arn:aws:sqs:::notices"}]}
    stack.add("Notices", "AWS::SNS::Topic", topic, {"TopicName": "archive-notices", **missing})
    settings = {
        **{"FunctionName": "archive-exporter", "Runtime": "python3.13", "Handler": "index.handler"},
        "Role": client("iam").get_role(RoleName="archive-reader")["Role"]["Arn"],
    }
    variables = {"MODE": "full", "API_KEY": "****"}
    client("lambda").create_function(
        **settings,
        Code={"ZipFile": build_worker_code()},
        Environment={"Variables": {**variables, "API_KEY": "k"}},
    )
    properties = {**settings, "Environment": {"Variables": variables}}
    stack.add("Exporter", "AWS::Lambda::Function", "archive-exporter", properties)
    stack.captured["Exporter"] = {"Environment": {"Variables": variables}}
    client("ssm").put_parameter(Name="/archive/token", Value="t", Type="String")
    properties = {
        **{"Name": "/archive/token", "Type": "String"},
        "Value": "{{resolve:secretsmanager:archive/gone:SecretString}}",
    }
    stack.add("Token", "AWS::SSM::Parameter", "/archive/token", properties)
    stack.captured["Token"] = None
    url = client("sqs").create_queue(QueueName="journal", tags={"team": "archive"})["QueueUrl"]
    properties = {"QueueName": "journal", "Tags": [{"Key": "team", "Value": "archive"}]}
    stack.add("Journal", "AWS::SQS::Queue", url, properties)
    stack.captured["Journal"] = None
    client("logs").create_log_group(logGroupName="/archive/retention")
    client("logs").put_retention_policy(logGroupName="/archive/retention", retentionInDays=3653)
    properties = {"LogGroupName": "/archive/retention", "RetentionInDays": 3653}
    stack.add("Retention", "AWS::Logs::LogGroup", "/archive/retention", properties)
    stack.captured["Notices"] = missing
    return stack


def edit_archive(emulator: Emulator) -> None:
    """Apply the out-of-band edits."""
    client = emulator.client
    client("sqs").delete_queue(QueueUrl=client("sqs").get_queue_url(QueueName="receipts")["QueueUrl"])
    client("iam").delete_role(RoleName="archive-reader")
    _make_reader(emulator, path="/")
    client("lambda").update_function_configuration(
        FunctionName="archive-exporter", Environment={"Variables": {"MODE": "full"}}
    )
    journal = client("sqs").get_queue_url(QueueName="journal")["QueueUrl"]
    client("sqs").tag_queue(QueueUrl=journal, Tags={"made": "by hand"})
    client("logs").put_retention_policy(logGroupName="/archive/retention", retentionInDays=1)


def _make_reader(emulator: Emulator, *, path: str) -> None:
    trust: Any = json.dumps(_TRUST)
    emulator.client("iam").create_role(RoleName="archive-reader", Path=path, AssumeRolePolicyDocument=trust)
