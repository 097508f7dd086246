"""An edit that can stop a workload is not rated like a cosmetic edit, or like an attack."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.severity import Severity
from driftwarden.severity.classify import StackClassifier
from driftwarden.severity.deletions import classify_deletion

OWN = "111122223333"
PARTNER = "444455556666"
READ_ONLY = "arn:aws:iam::aws:policy/ReadOnlyAccess"


def build_policy(effect: str = "Allow", **fields: Any) -> dict[str, Any]:
    return {"Statement": [{"Effect": effect, "Action": "sqs:SendMessage", "Resource": "*"} | fields]}


def rate(type_name: str, path: PropertyPath, expected: Any, live: Any) -> Severity:
    edit = Difference(path=path, expected=expected, live=live)
    return StackClassifier({}, {OWN}).classify(edit, f"AWS::{type_name}", {})


def test_deleted_route_is_high_but_exposes_nothing() -> None:
    severity = classify_deletion("AWS::EC2::Route")
    assert (severity.level, severity.is_exposure) == ("high", False)


@pytest.mark.parametrize(
    ("type_name", "name", "expected", "live", "level"),
    [
        ("IAM::Policy", "PolicyDocument", build_policy(Action="sqs:*"), build_policy(), "medium"),
        ("IAM::Role", "ManagedPolicyArns", [READ_ONLY], [], "medium"),
        ("IAM::Role", "Policies", [{"PolicyName": "a", "PolicyDocument": build_policy()}], [], "medium"),
        (
            "IAM::Role",
            "Policies",
            ABSENT,
            [{"PolicyName": "a", "PolicyDocument": build_policy("Deny")}],
            "low",
        ),
        (
            "SQS::QueuePolicy",
            "PolicyDocument",
            build_policy(Action="sqs:*", Principal={"AWS": OWN}),
            build_policy(Principal={"AWS": OWN}),
            "low",
        ),
    ],
)
def test_declared_permissions_that_an_iam_resource_lost_are_medium(
    type_name: str, name: str, expected: Any, live: Any, level: str
) -> None:
    severity = rate(type_name, (name,), expected, live)
    assert (severity.rule, severity.level) == ("A-NARROW", level)


def test_grant_that_is_narrowed_to_one_account_adds_no_account() -> None:
    narrowed = build_policy(Resource=f"arn:aws:sqs:us-east-1:{PARTNER}:orders")
    assert rate("IAM::Policy", ("PolicyDocument",), build_policy(), narrowed).level == "medium"


@pytest.mark.parametrize(
    ("type_name", "declared", "level"),
    [
        ("AWS::DynamoDB::Table", {}, "critical"),
        ("AWS::DynamoDB::GlobalTable", {}, "critical"),
        ("Custom::AmplifyDynamoDBTable", {}, "critical"),
        ("AWS::S3::Bucket", {}, "critical"),
        ("AWS::EFS::FileSystem", {}, "critical"),
        ("AWS::RDS::DBCluster", {}, "critical"),
        ("AWS::RDS::DBInstance", {"Engine": "postgres"}, "critical"),
        ("AWS::RDS::DBInstance", {"DBClusterIdentifier": "orders"}, "high"),
        ("AWS::RDS::DBInstance", {"SourceDBInstanceIdentifier": "orders"}, "high"),
        ("AWS::Glue::Table", {}, "high"),
        ("AWS::EC2::RouteTable", {}, "high"),
    ],
)
def test_deletion_is_critical_if_the_data_goes_with_it(type_name: str, declared: Any, level: str) -> None:
    severity = classify_deletion(type_name, declared)
    assert (severity.level, severity.is_exposure) == (level, False)
