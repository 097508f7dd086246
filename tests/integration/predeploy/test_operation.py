"""`predeploy` warns if a deploy can reset what normal operation has changed."""

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from tests.support.cloudformation.account import Account
from tests.support.cloudformation.assembly import get_verdicts
from tests.support.cloudformation.fake import FakeStack

READS = "Orders:ProvisionedThroughput.ReadCapacityUnits"


def declare_capacity(reads: int) -> dict[str, Any]:
    return {"ProvisionedThroughput": {"ReadCapacityUnits": reads, "WriteCapacityUnits": 1}}


@pytest.fixture
def scaled(account: Account) -> FakeStack:
    """A table whose read capacity auto scaling has raised from 1 to 6."""
    table = {
        "TableName": "orders",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    }
    target = {
        "ResourceId": "table/orders",
        "ScalableDimension": "dynamodb:table:ReadCapacityUnits",
        "ServiceNamespace": "dynamodb",
    }
    limits = {"MinCapacity": 1, "MaxCapacity": 10}
    account.client("dynamodb").create_table(**table, **declare_capacity(6))
    account.client("application-autoscaling").register_scalable_target(**target, **limits)
    resources: Any = {
        "Orders": ("AWS::DynamoDB::Table", "orders", table | declare_capacity(1)),
        "Scaling": (
            "AWS::ApplicationAutoScaling::ScalableTarget",
            "|".join(target.values()),
            target | limits,
        ),
    }
    return account.cfn.deploy("Shop", resources)


@pytest.mark.parametrize(
    ("properties", "verdicts"),
    [
        ({}, {}),
        ({"DeletionProtectionEnabled": True}, {READS: "mayBeOverwritten"}),
        (declare_capacity(2), {READS: "overwritten"}),
        (declare_capacity(6), {}),
        ({"ProvisionedThroughput": {"Ref": "AWS::NoValue"}, "BillingMode": "PAY_PER_REQUEST"}, {}),
    ],
)
def test_scaled_value_is_listed_only_if_the_deploy_can_reset_it(
    account: Account, scaled: FakeStack, tmp_path: Path, properties: Any, verdicts: dict[str, str]
) -> None:
    template = deepcopy(scaled.template)
    template["Resources"]["Orders"]["Properties"] |= properties
    file = tmp_path / "new.json"
    file.write_text(json.dumps(template))

    result = account.run("predeploy", str(file), "Shop", "--json")

    assert get_verdicts(result) == verdicts
    assert (result.status == 1) is bool(verdicts)
    assert ("normal operation" in result.out) is bool(verdicts)


def test_warning_about_a_policy_masks_its_secret(account: Account, tmp_path: Path) -> None:
    secret = "plumtree7harbour"
    account.client("secretsmanager").create_secret(Name="team", SecretString=secret)

    def build_policy(team: str, *others: Any) -> dict[str, Any]:
        condition = {"StringEquals": {"aws:PrincipalTag/team": team}}
        own = {"Sid": "own", "Effect": "Deny", "Principal": "*", "Action": "ecr:*", "Condition": condition}
        return {"Version": "2012-10-17", "Statement": [own, *others]}

    added_by_lambda = {
        "Sid": "LambdaECRImageRetrievalPolicy",
        "Effect": "Allow",
        "Principal": {"Service": "lambda.amazonaws.com"},
        "Action": ["ecr:BatchGetImage"],
        "Condition": {"StringLike": {"aws:sourceArn": "arn:aws:lambda:us-east-1:123456789012:function:*"}},
    }
    ecr = account.client("ecr")
    ecr.create_repository(repositoryName="web")
    ecr.set_repository_policy(
        repositoryName="web", policyText=json.dumps(build_policy(secret, added_by_lambda))
    )
    declared = {"RepositoryPolicyText": build_policy("{{resolve:secretsmanager:team}}")}
    template = deepcopy(
        account.cfn.deploy("Shop", {"Web": ("AWS::ECR::Repository", "web", declared)}).template
    )
    template["Resources"]["Web"]["Properties"]["ImageTagMutability"] = "IMMUTABLE"
    file = tmp_path / "new.json"
    file.write_text(json.dumps(template))

    result = account.run("predeploy", str(file), "Shop")

    assert "normal operation" in result.out
    assert secret not in result.output
