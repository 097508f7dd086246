"""What happens on a resource between the approval of a plan and its execution."""

import json

import boto3
import pytest

from tests.support.gate.actions import open_request
from tests.support.gate.edited_stack import Stack, stack

__all__ = ["stack"]

BLOCKS = ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets")


@pytest.mark.parametrize("stack", ["gate cloudformation", "gate cdkd"], indirect=True)
def test_second_plan_keeps_the_revert_of_the_first(stack: Stack) -> None:
    gate, s3 = stack.gate, boto3.client("s3")
    declared = dict.fromkeys(BLOCKS, True)
    s3.create_bucket(Bucket="files")
    edited = declared | dict.fromkeys(BLOCKS[:2], False)
    s3.put_public_access_block(Bucket="files", PublicAccessBlockConfiguration=edited)
    stack.declare("Files", "S3::Bucket", "files", PublicAccessBlockConfiguration=declared)
    stack.deploy()
    plans = [gate.plan(findings=[row["id"]]) for row in stack.findings if "BlockPublic" in row["path"]]
    assert len(plans) == 2
    for number, plan in enumerate(plans):
        gate.request_approval(plan, token=f"token-{number}")
        gate.decide(plan, by=f"d-{number}")
    assert [gate.execute(plan) for plan in plans] == [{"results": {"reverted": 1}}] * 2
    assert s3.get_public_access_block(Bucket="files")["PublicAccessBlockConfiguration"] == declared


@pytest.mark.parametrize(("seconds", "status"), [("30", "reverted"), ("77", "changedSincePlanned")])
def test_only_a_new_edit_of_a_declared_value_voids_a_removal(stack: Stack, seconds: str, status: str) -> None:
    gate, url = stack.gate, stack.gate.queues["Orders"]
    stack.declare("Orders", "SQS::Queue", url, VisibilityTimeout=30)
    gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"made": "by hand"})
    gate.drift("Orders")
    stack.deploy()
    plan = open_request(gate, findings=[row["id"] for row in stack.findings if row["path"] == "Tags.made"])
    gate.decide(plan)
    gate.harness.sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": seconds})
    assert gate.execute(plan) == {"results": {status: 1}}
    assert "undeclared values changed" not in json.dumps(gate.list_documents("results"))


def test_secret_that_is_replaced_after_the_approval_voids_it(stack: Stack) -> None:
    gate, url = stack.gate, stack.gate.queues["Orders"]
    old, new = "planted-Zq81vTk4-password", "planted-Hm27wRp9-password"
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=old)
    tags = [{"Key": "db", "Value": "{{resolve:secretsmanager:db}}"}]
    stack.declare("Orders", "SQS::Queue", url, VisibilityTimeout=30, Tags=tags)
    gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"db": old})
    gate.drift("Orders")
    stack.deploy()
    plan = open_request(
        gate, findings=[row["id"] for row in stack.findings if row["path"] == "VisibilityTimeout"]
    )
    gate.decide(plan)
    gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"db": new})
    assert gate.execute(plan) == {"results": {"changedSincePlanned": 1}}
    documents = json.dumps([gate.list_documents("plans"), gate.list_documents("results")])
    assert "the resource has a new finding" in documents
    assert "planted" not in documents
