"""A revert through the gate also writes what an edit hid or left behind, and warns of coupled values."""

import json
from typing import Any

import boto3
import pytest
from moto.sns.models import sns_backends

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud, cloud
from tests.support.gate.step_functions import ACCOUNT

__all__ = ["cloud"]

BUCKETS = ("--control-bucket", "control", "--reports-bucket", "reports")


def accept(finding: str) -> None:
    assert invoke_cli_without_capsys("accept", finding, "--yes", "--reason", "intended", *BUCKETS).status == 0


def set_queue(cloud: Cloud, **attributes: str) -> None:
    boto3.client("sqs").set_queue_attributes(QueueUrl=cloud.queue[1], Attributes=attributes)


def get_encryption(cloud: Cloud) -> tuple[str, str]:
    queue = boto3.client("sqs").get_queue_attributes(QueueUrl=cloud.queue[1], AttributeNames=["All"])
    return queue["Attributes"].get("KmsMasterKeyId", ""), queue["Attributes"]["SqsManagedSseEnabled"]


def add_key(cloud: Cloud) -> str:
    """Give the queue a key, which turns its managed encryption off, and return the key's finding."""
    set_queue(cloud, KmsMasterKeyId="alias/other", SqsManagedSseEnabled="false")
    return cloud.scan()["Queue:KmsMasterKeyId"]


@pytest.mark.parametrize("earlier", ["true", "false"])
def test_queue_gets_the_managed_encryption_of_its_snapshot(cloud: Cloud, earlier: str) -> None:
    set_queue(cloud, SqsManagedSseEnabled=earlier)
    cloud.cfn.deploy("Shop", {"Queue": cloud.queue})
    cloud.scan()

    assert cloud.revert(findings=[add_key(cloud)]) == ["SetQueueAttributes"]

    assert get_encryption(cloud) == ("", earlier)
    assert "AWS's default" not in cloud.text


def test_snapshot_from_after_the_edit_does_not_leave_the_queue_unencrypted(cloud: Cloud) -> None:
    cloud.cfn.deploy("Shop", {"Queue": cloud.queue})

    cloud.revert(findings=[add_key(cloud)])

    assert get_encryption(cloud) == ("", "true")
    assert "This is AWS's default" in " ".join(cloud.text.split())


def test_accepted_value_wins_over_the_snapshot(cloud: Cloud) -> None:
    set_queue(cloud, SqsManagedSseEnabled="true")
    cloud.cfn.deploy("Shop", {"Queue": cloud.queue})
    cloud.scan()
    set_queue(cloud, SqsManagedSseEnabled="false")
    accept(cloud.scan()["Queue:SqsManagedSseEnabled"])

    key = add_key(cloud)
    cloud.alerts = ""  # It offers no revert of a stricter edit.

    cloud.revert(findings=[key])

    assert get_encryption(cloud) == ("", "false")


def test_encryption_that_was_added_to_a_stream_ends_if_both_findings_are_requested(cloud: Cloud) -> None:
    kinesis = boto3.client("kinesis")
    kinesis.create_stream(StreamName="clicks", ShardCount=1)
    cloud.cfn.deploy("Shop", {"Clicks": ("AWS::Kinesis::Stream", "clicks", {"Name": "clicks"})})
    cloud.scan()
    kinesis.start_stream_encryption(StreamName="clicks", EncryptionType="KMS", KeyId="alias/aws/kinesis")
    found = cloud.scan()
    cloud.alerts = ""  # It offers no revert of a stricter edit.

    findings = [found[f"Clicks:StreamEncryption.{name}"] for name in ("EncryptionType", "KeyId")]

    assert cloud.revert(findings=findings) == ["StopStreamEncryption"]


def test_filter_gets_its_accepted_scope(cloud: Cloud) -> None:
    sns = boto3.client("sns")
    topic = sns.create_topic(Name="orders")["TopicArn"]
    declared = {"TopicArn": topic, "Protocol": "sqs", "Endpoint": "arn:aws:sqs:us-east-1:123456789012:orders"}
    policy = {"kind": ["new"]}
    attributes = {"FilterPolicyScope": "MessageBody", "FilterPolicy": json.dumps(policy)}
    arn = sns.subscribe(**declared, Attributes=attributes)["SubscriptionArn"]
    cloud.cfn.deploy("Shop", {"Orders": ("AWS::SNS::Subscription", arn, declared | {"FilterPolicy": policy})})
    accept(cloud.scan()["Orders:FilterPolicyScope"])
    cloud.scan()
    stored = sns_backends[ACCOUNT]["us-east-1"].subscriptions[arn].attributes
    del stored["FilterPolicy"], stored["FilterPolicyScope"]  # Unlike SNS, moto would still show the scope.

    cloud.revert(findings=[cloud.scan()["Orders:FilterPolicy"]])

    sent = [params for name, params in cloud.gate.calls.recorded if name == "SetSubscriptionAttributes"]
    assert (sent[0]["AttributeName"], sent[0]["AttributeValue"]) == ("FilterPolicyScope", "MessageBody")
    assert "comes from an acceptance" in " ".join(cloud.text.split())


def make_bucket_public(cloud: Cloud) -> dict[str, str]:
    """Enable ACLs and grant everyone access. Return the findings."""
    cloud.s3.create_bucket(Bucket="assets")
    enforced = {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}
    cloud.s3.put_bucket_ownership_controls(Bucket="assets", OwnershipControls=enforced)
    cloud.cfn.deploy("Shop", {"Assets": ("AWS::S3::Bucket", "assets", {"OwnershipControls": enforced})})
    cloud.scan()
    enabled = {"Rules": [{"ObjectOwnership": "ObjectWriter"}]}
    cloud.s3.put_bucket_ownership_controls(Bucket="assets", OwnershipControls=enabled)
    cloud.s3.put_bucket_acl(Bucket="assets", ACL="public-read")
    return cloud.scan()


def test_grant_is_removed_before_acls_are_disabled(cloud: Cloud) -> None:
    findings = make_bucket_public(cloud)

    assert cloud.revert(findings=[*findings.values()]) == ["PutBucketAcl", "PutBucketOwnershipControls"]


def test_acls_are_not_disabled_by_a_request_without_removals(cloud: Cloud) -> None:
    make_bucket_public(cloud)

    plan = cloud.gate.plan()

    assert plan["outcome"] != "planned"
    assert "S3 does not disable ACLs" in str(plan)


def test_request_for_a_stack_warns_of_an_accepted_coupled_value(cloud: Cloud) -> None:
    alarms = boto3.client("cloudwatch")
    declared: dict[str, Any] = {
        "AlarmName": "errors",
        "Namespace": "Shop",
        "MetricName": "Errors",
        "Statistic": "Sum",
        "Period": 60,
        "EvaluationPeriods": 1,
        "ComparisonOperator": "GreaterThanThreshold",
        "Threshold": 5,
    }
    alarms.put_metric_alarm(**declared)
    cloud.cfn.deploy("Shop", {"Errors": ("AWS::CloudWatch::Alarm", "errors", declared)})
    cloud.scan()
    alarms.put_metric_alarm(**declared | {"ComparisonOperator": "LessThanThreshold", "Threshold": 9})
    accept(cloud.scan()["Errors:Threshold"])

    open_request(cloud.gate)

    text = " ".join(get_last_email(cloud.gate)[1].split())
    assert "ComparisonOperator may not work with the live value of Threshold" in text
    assert "because that drift was accepted" in text


def test_stream_gets_no_default_key_in_place_of_an_unread_secret(cloud: Cloud) -> None:
    boto3.client("secretsmanager").create_secret(Name="key", SecretString="alias/planted-hunter2")
    streams = boto3.client("kinesis")
    streams.create_stream(StreamName="clicks", ShardCount=1)
    encryption = {"EncryptionType": "KMS", "KeyId": "{{resolve:secretsmanager:key}}"}
    cloud.cfn.deploy("Shop", {"Clicks": ("AWS::Kinesis::Stream", "clicks", {"StreamEncryption": encryption})})

    plan = cloud.gate.plan(findings=[cloud.scan()["Clicks:StreamEncryption.EncryptionType"]])

    assert plan["outcome"] == "nothingRevertible"
    assert "must also set StreamEncryption.KeyId" in plan["why"]
    assert "hunter2" not in str(plan)
