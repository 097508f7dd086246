"""Each request of the `drift` command is allowed or named by `permissions`, also outside the resource reads.

The fixture `isolate_test` checks only those reads, but in every test.
"""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.resources.spec.iam_actions import get_iam_action
from tests.support.cli.stacks import BUCKET, put_state
from tests.support.cloudformation.account import TRUST, Account
from tests.support.scan.permissions import list_named_actions

DOCUMENT = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sqs:*", "Resource": "*"}]}


def create_resources(account: Account) -> dict[str, Any]:
    """Create an edited queue with references to secrets, and a role with another stack's policy."""
    account.client("secretsmanager").create_secret(Name="db", SecretString="planted-Blue7-Harbor")
    account.client("ssm").put_parameter(Name="/shop/team", Value="checkout-team", Type="String")
    account.set_timeout(120)
    tags = [
        {"Key": "db", "Value": "{{resolve:secretsmanager:db}}"},
        {"Key": "team", "Value": "{{resolve:ssm:/shop/team}}"},
    ]
    account.sqs.tag_queue(QueueUrl=account.url, Tags={"db": "edited", "team": "edited"})

    account.create_role()
    iam = account.client("iam")
    arn = iam.create_policy(PolicyName="grant", PolicyDocument=json.dumps(DOCUMENT))["Policy"]["Arn"]
    iam.attach_role_policy(RoleName="worker", PolicyArn=arn)
    grant = ("AWS::IAM::ManagedPolicy", arn, {"PolicyDocument": DOCUMENT, "Roles": ["worker"]})
    account.cfn.deploy("Access", {"Grant": grant})
    return {
        "Jobs": ("AWS::SQS::Queue", account.url, {"VisibilityTimeout": 30, "Tags": tags}),
        "Role": ("AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST}),
    }


def break_rule_file(account: Account, bucket: str, key: str) -> None:
    """A scan then reads the file's earlier versions."""
    s3 = account.client("s3")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for body in (b"", b"[[ignore"):
        s3.put_object(Bucket=bucket, Key=key, Body=body)


def list_unnamed_actions(account: Account, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    printed = account.run("permissions", "Shop")
    sent = set()
    send = BaseClient._make_api_call

    def record(client: Any, operation: str, params: Any) -> Any:
        name = operation
        if operation == "GetObject" and "VersionId" in params:
            name = "GetObjectVersion"
        sent.add(get_iam_action(client.meta.service_model.service_name, name))
        return send(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", record)
    assert "VisibilityTimeout" in account.run("drift", "Shop", "--strict").output
    assert {"iam:GetPolicyVersion", "s3:GetObjectVersion", "secretsmanager:ListSecretVersionIds"} <= sent
    return sorted(sent - list_named_actions(json.loads(printed.out), [printed.err]))


def test_scan_of_a_cloudformation_stack(
    account: Account, run_scanner: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    account.cfn.deploy("Shop", create_resources(account))
    run_scanner()
    break_rule_file(account, "control", "ignore.toml")
    assert list_unnamed_actions(account, monkeypatch) == []


def test_scan_of_a_cdkd_stack(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    account.client("s3").create_bucket(Bucket=BUCKET)
    rows = {
        name: {"resourceType": kind, "physicalId": physical_id, "properties": properties}
        for name, (kind, physical_id, properties) in create_resources(account).items()
    }
    put_state("Shop", rows)
    break_rule_file(account, BUCKET, "cdkd/_driftwarden/ignore.toml")
    assert list_unnamed_actions(account, monkeypatch) == []
