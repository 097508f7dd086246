"""Readers keep every value of a list, and filters drop only the children that they recognize."""

import json
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.resources.registry import find_parent_type, get_declared_properties
from driftwarden.resources.services.cloudfront.config import convert_config
from driftwarden.resources.spec.children import ChildCollection
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.scan.resource.additions import get_definition

ACCOUNT = "111122223333"
FUNCTION = f"arn:aws:lambda:eu-west-1:{ACCOUNT}:function:app"
ZONE = {"live": {"Name": "example.org."}, "main": {"DelegationSet": {"NameServers": ["ns-1.awsdns-01.com"]}}}
ALLOW_ALL = {"RuleNumber": 100, "RuleAction": "allow", "Protocol": "-1", "CidrBlock": "0.0.0.0/0"}
DEFAULT_STATEMENT = {
    "Sid": "__default_statement_ID",
    "Effect": "Allow",
    "Principal": {"AWS": "*"},
    "Action": ["SNS:Publish", "SNS:Receive"],
    "Condition": {"StringEquals": {"AWS:SourceOwner": ACCOUNT}},
}


def get_collection(type_name: str, name: str) -> ChildCollection:
    parent = find_parent_type(f"AWS::{type_name}")
    assert parent
    return next(collection for collection in parent.children if collection.name == name)


def list_permissions(own: list[Any], of_alias: list[Any]) -> list[str]:
    def fetch(call: Call, **params: Any) -> Any:
        if call.operation == "ListAliases":
            return [{"Name": "live"}]
        if call.operation != "GetPolicy":
            return []
        return json.dumps({"Statement": of_alias if params else own})

    collection = get_collection("Lambda::Function", "Permissions")
    assert collection.list_children
    read: Any = SimpleNamespace(fetch=fetch)
    return [collection.identify(child) for child in collection.list_children(read)]


@pytest.mark.parametrize("resource", [f"{FUNCTION}:*", [FUNCTION, f"{FUNCTION}:*"], f"{FUNCTION}:live", "*"])
def test_statement_is_listed_whatever_its_resource(resource: Any) -> None:
    statement = {"Sid": "all", "Resource": resource}
    assert list_permissions([statement], []) == ["all"]
    assert list_permissions([], [statement]) == ["live:all"]


def test_statement_that_two_policies_return_is_listed_once() -> None:
    statements = [{"Sid": "a", "Resource": FUNCTION}, {"Sid": "b", "Resource": f"{FUNCTION}:live"}]
    assert list_permissions(statements, statements) == ["a", "live:b"]


@pytest.mark.parametrize(
    ("type_name", "name", "created", "edited"),
    [
        (
            "EC2::RouteTable",
            "Routes",
            {"Origin": "CreateRouteTable", "GatewayId": "local"},
            {"Origin": "CreateRouteTable", "NetworkInterfaceId": "eni-1"},
        ),
        (
            "Route53::HostedZone",
            "Records",
            {"Name": "example.org.", "Type": "NS", "ResourceRecords": [{"Value": "ns-1.awsdns-01.com."}]},
            {"Name": "example.org.", "Type": "NS", "ResourceRecords": [{"Value": "ns.example.net."}]},
        ),
        (
            "SNS::Topic",
            "TopicPolicy",
            {"Statement": [DEFAULT_STATEMENT]},
            {"Statement": [{**DEFAULT_STATEMENT, "Action": "SNS:*"}]},
        ),
    ],
)
def test_child_that_aws_created_is_reported_once_it_is_edited(
    type_name: str, name: str, created: Any, edited: Any
) -> None:
    is_implicit = get_collection(type_name, name).is_implicit
    read: Any = SimpleNamespace(account=ACCOUNT, get=lambda path, _: get_path(ZONE, path))
    assert is_implicit
    assert (is_implicit(created, read), is_implicit(edited, read)) == (True, False)


@pytest.mark.parametrize(
    ("is_default", "entry", "expected"),
    [
        (True, ALLOW_ALL, True),
        (False, ALLOW_ALL, False),
        (True, ALLOW_ALL | {"RuleNumber": 90}, False),
        (True, ALLOW_ALL | {"RuleAction": "deny"}, False),
    ],
)
def test_only_a_default_acl_starts_with_an_entry(is_default: bool, entry: Any, expected: bool) -> None:
    is_implicit = get_collection("EC2::NetworkAcl", "Entries").is_implicit
    read: Any = SimpleNamespace(get={"main.IsDefault": is_default, "main.Entries": [entry, entry]}.get)
    without_pair: Any = SimpleNamespace(get={"main.IsDefault": is_default, "main.Entries": [entry]}.get)
    assert is_implicit
    assert is_implicit(entry, read) is expected
    assert not is_implicit(entry, without_pair)


def test_added_stage_is_reported_without_its_deployment() -> None:
    stage = {"stageName": "prod", "deploymentId": "d1"}
    assert get_definition(get_collection("ApiGateway::RestApi", "Stages"), stage) == {"stageName": "prod"}


@pytest.mark.parametrize("name", ["TrustedKeyGroups", "TrustedSigners"])
def test_disabled_signers_of_a_distribution_do_not_apply(name: str) -> None:
    def read(*, enabled: bool) -> Any:
        behavior = {name: {"Enabled": enabled, "Quantity": 1, "Items": ["a"]}}
        return convert_config({"DefaultCacheBehavior": behavior})["DefaultCacheBehavior"][name]

    assert (read(enabled=True), read(enabled=False)) == (["a"], [])


def test_second_region_of_backups_is_read() -> None:
    prop = get_declared_properties("AWS::RDS::DBInstance")["AutomaticBackupReplicationRegion"]
    regions = ["eu-west-1", "us-east-1"]
    copies = [{"DBInstanceAutomatedBackupsArn": f"arn:aws:rds:{name}:1:auto-backup:a"} for name in regions]
    assert prop.convert(copies) == regions


def test_stream_of_a_table_is_read_while_it_is_updated() -> None:
    prop = get_declared_properties("AWS::DynamoDB::Table")["KinesisStreamSpecification"]
    destinations = [
        {"StreamArn": "old", "DestinationStatus": "DISABLED"},
        {"StreamArn": "new", "DestinationStatus": "UPDATING"},
    ]
    assert prop.convert(destinations) == {"StreamArn": "new"}
