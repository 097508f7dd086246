"""Children whose declaration is partly unknown, or has another value."""

import json
from typing import Any

import pytest

from driftwarden.compare.owners.children import ChildMatcher
from driftwarden.compare.owners.foreign_values import check_child
from driftwarden.compare.owners.uncertain_children import find_uncertain_children
from driftwarden.core.credential_ids import hash_url
from driftwarden.core.model import ResourceState
from driftwarden.core.unknown_values import format_unknown
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.registry import find_parent_type
from driftwarden.resources.spec.children import ChildCollection
from tests.support.scanners import make_record

UNKNOWN = format_unknown("Lookup.Id")


def build_context(record: ResourceState) -> ComparisonContext:
    return ComparisonContext(region="us-east-1", account_id="1" * 12, siblings={"It": record})


def get_collection(parent: str, record: ResourceState) -> ChildCollection:
    spec = find_parent_type(f"AWS::{parent}")
    assert spec
    return next(
        c for c in spec.children if any(d.resource_type == record.resource_type for d in c.declared_by)
    )


@pytest.mark.parametrize(
    ("api", "resource", "expected"),
    [("id", UNKNOWN, [True, True]), (UNKNOWN, "a", [True, False]), ("other", UNKNOWN, [False, False])],
)
def test_method_with_an_unknown_part_may_declare_a_child(
    api: str, resource: str, expected: list[bool]
) -> None:
    method = make_record(
        "ApiGateway::Method",
        {"RestApiId": api, "ResourceId": resource, "HttpMethod": "GET"},
        physical_id="id",
    )
    children = [{"resourceId": name, "httpMethod": "GET"} for name in "ab"]
    collection, parent = (
        get_collection("ApiGateway::RestApi", method),
        make_record("ApiGateway::RestApi", physical_id="id"),
    )
    assert (
        find_uncertain_children(
            ChildMatcher(collection, parent, build_context(method), "us-east-1"), children
        )
        == expected
    )


def build_policy(principal: Any) -> dict[str, Any]:
    return {
        "Statement": [{"Effect": "Allow", "Principal": principal, "Action": "s3:GetObject", "Resource": "*"}]
    }


@pytest.mark.parametrize(
    ("parent", "kind", "declared", "live", "edit"),
    [
        (
            "Lambda::Function",
            "Lambda::Permission",
            {"Principal": "sns.amazonaws.com", "SourceArn": "topic"},
            {
                "Principal": {"Service": "sns.amazonaws.com"},
                "Condition": {"ArnLike": {"AWS:SourceArn": "topic"}},
            },
            {"Condition": {}},
        ),
        (
            "Lambda::Function",
            "Lambda::Permission",
            {"Principal": 222222222222},
            {"Principal": {"AWS": "arn:aws:iam::222222222222:root"}},
            {"Principal": "*"},
        ),
        *(
            (
                "Lambda::Function",
                "Lambda::Permission",
                {"SourceArn": "topic"},
                {"Effect": "Allow", "Resource": "app", "Condition": {"ArnLike": {"AWS:SourceArn": "topic"}}},
                edit,
            )
            for edit in (
                {"Effect": "Deny"},
                {"Resource": "app:*"},
                {"Condition": {"ArnNotLike": {"AWS:SourceArn": "topic"}}},
                {"Condition": {"ArnLike": {"AWS:SourceArn": ["topic", "other"]}}},
            )
        ),
        (
            "Lambda::Function",
            "Lambda::Url",
            {"AuthType": "AWS_IAM"},
            {"AuthType": "AWS_IAM"},
            {"AuthType": "NONE"},
        ),
        (
            "ApiGateway::RestApi",
            "ApiGateway::Method",
            {"AuthorizationType": "CUSTOM", "AuthorizerId": "a"},
            {"authorizationType": "CUSTOM", "authorizerId": "a"},
            {"authorizationType": "NONE"},
        ),
        (
            "EC2::NetworkAcl",
            "EC2::NetworkAclEntry",
            {"Protocol": -1, "CidrBlock": "10.0.0.1/8", "PortRange": {"From": 0, "To": 9}},
            {"Protocol": "-1", "CidrBlock": "10.0.0.0/8"},
            {"CidrBlock": "0.0.0.0/0"},
        ),
        (
            "Route53::HostedZone",
            "Route53::RecordSet",
            {"Name": "A.example", "Type": "A", "AliasTarget": {"DNSName": "dualstack.LB.example"}},
            {"Name": "a.example.", "Type": "A", "AliasTarget": {"DNSName": "lb.example."}},
            {"AliasTarget": {"DNSName": "other.example."}},
        ),
        (
            "Route53::HostedZone",
            "Route53::RecordSetGroup",
            {"RecordSets": [{"Name": name, "Type": "NS", "ResourceRecords": [name, "z"]} for name in "ab"]},
            {"Name": "b.", "Type": "NS", "ResourceRecords": [{"Value": "z."}, {"Value": "b."}]},
            {"ResourceRecords": [{"Value": "z."}, {"Value": "a."}]},
        ),
        (
            "Events::EventBus",
            "Events::Rule",
            {"Targets": [{"Id": "1", "Arn": "b"}, {"Id": "2", "Arn": "a"}]},
            {"Targets": [{"Arn": "a"}, {"Arn": "b"}]},
            {"Targets": [{"Arn": "a"}, {"Arn": "b"}, {"Arn": "c"}]},
        ),
        (
            "Lambda::Function",
            "Lambda::EventInvokeConfig",
            {"MaximumRetryAttempts": 0},
            {"DestinationConfig": {"OnSuccess": {}, "OnFailure": {}}},
            {"DestinationConfig": {"OnSuccess": {"Destination": "a"}}},
        ),
        (
            "Lambda::LayerVersion",
            "Lambda::LayerVersionPermission",
            {"Principal": "*", "OrganizationId": "o-1"},
            {"Principal": "*", "Condition": {"StringEquals": {"aws:PrincipalOrgID": "o-1"}}},
            {"Condition": {}},
        ),
        (
            "ElasticLoadBalancingV2::Listener",
            "ElasticLoadBalancingV2::ListenerRule",
            {"Actions": [{"Type": "authenticate-oidc"}, {"Type": "forward", "TargetGroupArn": "blue"}]},
            {"Actions": [{"Type": "forward", "TargetGroupArn": "green"}, {"Type": "authenticate-oidc"}]},
            {"Actions": [{"Type": "forward", "TargetGroupArn": "blue"}]},
        ),
        (
            "ElasticLoadBalancingV2::LoadBalancer",
            "ElasticLoadBalancingV2::Listener",
            {"DefaultActions": [{"Type": "redirect", "RedirectConfig": {"Port": "443"}}]},
            {"DefaultActions": [{"Type": "redirect", "RedirectConfig": {"Host": "#{host}"}}]},
            {"DefaultActions": [{"Type": "redirect", "RedirectConfig": {"Host": "other.example"}}]},
        ),
        (
            "EKS::Cluster",
            "EKS::AccessEntry",
            {"AccessPolicies": [{"PolicyArn": "view", "AccessScope": {"Type": "cluster"}}]},
            {"accessPolicies": [{"policyArn": "view", "accessScope": {"type": "cluster", "namespaces": []}}]},
            {"accessPolicies": [{"policyArn": "admin", "accessScope": {"type": "cluster"}}]},
        ),
        (
            "ApiGatewayV2::Api",
            "ApiGatewayV2::Authorizer",
            {"JwtConfiguration": {"Issuer": "https://a.example"}},
            {"JwtConfiguration": {"Issuer": "https://a.example"}},
            {"JwtConfiguration": {"Issuer": "https://b.example"}},
        ),
        (
            "S3::Bucket",
            "S3::BucketPolicy",
            {"PolicyDocument": build_policy({"CanonicalUser": "abc"})},
            build_policy({"AWS": "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity E1"}),
            build_policy("*"),
        ),
        (
            "SecretsManager::Secret",
            "SecretsManager::ResourcePolicy",
            {"ResourcePolicy": build_policy({"AWS": ["2" * 12]})},
            build_policy({"AWS": "arn:aws:iam::222222222222:root"}),
            build_policy("*"),
        ),
    ],
)
def test_declaration_explains_only_its_own_value(
    parent: str, kind: str, declared: Any, live: Any, edit: Any
) -> None:
    owner = make_record(kind, declared, physical_id="id")
    collection, context = get_collection(parent, owner), build_context(owner)
    assert check_child(collection, live, owner, context).is_yes
    assert check_child(collection, live | edit, owner, context).is_no


@pytest.mark.parametrize("targets", [UNKNOWN, [{"Arn": UNKNOWN}]])
def test_unknown_declaration_neither_explains_nor_contradicts_a_value(targets: Any) -> None:
    owner = make_record("Events::Rule", {"Targets": targets}, physical_id="id")
    collection = get_collection("Events::EventBus", owner)
    assert check_child(collection, {"Targets": [{"Arn": "a"}]}, owner, build_context(owner)).is_unknown


def test_record_with_an_unknown_target_is_not_explained() -> None:
    owner = make_record(
        "Route53::RecordSet",
        {"Name": "a", "Type": "A", "AliasTarget": {"DNSName": UNKNOWN}},
        physical_id="id",
    )
    live = {"Name": "a.", "Type": "A", "AliasTarget": {"DNSName": "other.example."}}
    assert check_child(
        get_collection("Route53::HostedZone", owner), live, owner, build_context(owner)
    ).is_unknown


READ: dict[str, Any] = {
    "Effect": "Allow",
    "Principal": "*",
    "Action": "s3:GetObject",
    "Condition": {"StringEquals": {"aws:SourceVpc": "vpc-1"}},
}
RECORD = {"Name": "a.example", "Type": "A", "ResourceRecords": [{"Value": "192.0.2.1"}]}


@pytest.mark.parametrize(
    ("parent", "action", "parameters", "live", "edits"),
    [
        (
            "S3::Bucket",
            "putBucketPolicy",
            {"Bucket": "id", "Policy": json.dumps({"Statement": READ})},
            {"Statement": [READ | {"Sid": "1", "Action": ["s3:GetObject"]}]},
            [{"Statement": [READ | {"Action": "s3:*"}]}, {"Statement": [READ | {"Condition": {}}]}],
        ),
        (
            "SNS::Topic",
            "subscribe",
            {"TopicArn": "id", "Protocol": "https", "Endpoint": hash_url("https://example.com/in")},
            {"SubscriptionArn": "id:1", "Protocol": "https", "Endpoint": "https://example.com/in"},
            [{"Endpoint": "https://example.com/other"}],
        ),
        (
            "Logs::LogGroup",
            "putSubscriptionFilter",
            {"logGroupName": "id", "filterName": "all", "destinationArn": "archive"},
            {"filterName": "all", "destinationArn": "archive"},
            [{"destinationArn": "other"}],
        ),
        (
            "Lambda::Function",
            "addPermission",
            {"FunctionName": "id", "StatementId": "a", "Principal": "sns.amazonaws.com"},
            {"Sid": "a", "Principal": {"Service": "sns.amazonaws.com"}},
            [{"Principal": "*"}],
        ),
        (
            "Route53::HostedZone",
            "changeResourceRecordSets",
            {"HostedZoneId": "id", "ChangeBatch": {"Changes": [{"ResourceRecordSet": RECORD}]}},
            RECORD,
            [{"ResourceRecords": [{"Value": "198.51.100.7"}]}],
        ),
    ],
)
def test_sdk_call_explains_only_its_own_value(
    parent: str, action: str, parameters: Any, live: Any, edits: list[Any]
) -> None:
    properties = {"Create": json.dumps({"action": action, "parameters": parameters})}
    call = make_record("Custom::AWS", properties, physical_id="id")
    spec = find_parent_type(f"AWS::{parent}")
    assert spec
    collection = next(item for item in spec.children if item.created_by.lower() == action.lower())
    children = [live, *(live | edit for edit in edits)]
    owners = ChildMatcher(
        collection, make_record(parent, physical_id="id"), build_context(call), "us-east-1"
    ).find_declarations(children)
    assert owners == [call, *(None for _ in edits)]
