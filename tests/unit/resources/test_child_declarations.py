"""Check child collections against botocore's models, the registry schemas and the list of IAM actions."""

import re
from collections.abc import Mapping
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest
from policy_sentry.querying.all import get_all_actions

from driftwarden.remediation.permissions.actions import (
    list_called_services,
    list_read_actions,
    list_removal_actions,
)
from driftwarden.resources.registry import find_parent_type, list_types, needs_import
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.writes import Write
from scripts.generate.service_models import find_shape, get_operation_model, load_paginators

PARENTS = [spec for spec in list_types() if isinstance(spec, ParentType)]
each_parent = pytest.mark.parametrize("parent", PARENTS, ids=lambda spec: spec.name)
ACCOUNT = "111122223333"


@each_parent
def test_requests_match_the_service_model(parent: ParentType) -> None:
    for collection in parent.children:
        service = collection.calls[0].service or parent.service
        get_model = partial(get_operation_model, service)
        # Only another service can create a child that has no `created_by`, as AWS RAM does.
        assert not collection.created_by or get_model(collection.created_by)
        requests: list[Call | Write] = [*collection.calls, *collection.writes]
        for request in requests:
            if isinstance(request.params, Mapping):
                assert all(
                    find_shape(get_model(request.operation).input_shape, name) for name in request.params
                )
        for call in collection.calls:
            assert find_shape(get_model(call.operation).output_shape, str(call.result_path))
            assert call.paginate is not True or call.operation in load_paginators(service)
        if collection.list_children is None:
            listing = collection.calls[0]
            fields = re.findall(r"\{child\.(\w+)", repr(collection.removal))
            for field in (*fields, *([collection.identity] if isinstance(collection.identity, str) else [])):
                assert find_shape(
                    get_model(listing.operation).output_shape, f"{listing.result_path}.0.{field}"
                )


@each_parent
def test_names_are_distinct_and_declaring_properties_exist(parent: ParentType) -> None:
    schema = get_schema(parent.name)
    assert schema
    names = {collection.name for collection in parent.children}
    assert len(names - schema.root.properties.keys() - parent.readable_properties.keys()) == len(
        parent.children
    )
    for declaration in (item for collection in parent.children for item in collection.declared_by):
        if not declaration.resource_type.startswith("Custom::"):
            declaring = get_schema(declaration.resource_type)
            assert declaring, declaration.resource_type
            paths = (
                path for path in (declaration.parent, declaration.keys) if path and isinstance(path, str)
            )
            assert {path.partition(".")[0] for path in paths} <= declaring.root.properties.keys()


def test_every_request_has_a_real_iam_action_and_a_bundled_service() -> None:
    known = {*get_all_actions()}
    assert {parent.service for parent in PARENTS} <= list_called_services()
    for parent in PARENTS:
        reads = {
            call.action or get_iam_action(call.service or parent.service, call.operation)
            for call in parent.child_spec.extra_read_calls
        }
        assert reads <= {*list_read_actions([parent.name])}
        assert {*reads, *list_removal_actions([parent.name])} - known == set()


_EBS_GRANT = {
    "GranteePrincipal": f"arn:aws:sts::{ACCOUNT}:assumed-role/aws:ec2-infrastructure/i-1",
    "Constraints": {"EncryptionContextSubset": {"aws:ebs:id": "vol-1"}},
}
_LINKED_ROLE = f"arn:aws:iam::{ACCOUNT}:role/aws-service-role/eks.amazonaws.com/AWSServiceRoleForAmazonEKS"
_IMITATIONS = [
    f"arn:aws:iam::999999999999:role/a::{ACCOUNT}:role/aws-service-role/b",
    f"arn:aws:iam::999999999999:role/a:{ACCOUNT}:aws:ec2-infrastructure:/b",
    f"arn:aws:iam::{ACCOUNT}:role/a::{ACCOUNT}:role/aws-service-role/b",
    f"arn:aws:iam::{ACCOUNT}:role/aws:ec2-infrastructure/b",
    f"arn:aws:iam::{ACCOUNT}:role/a:assumed-role/b",
]
"""Ordinary roles whose paths contain parts of the ARNs of AWS's own roles."""
_LOG_DELIVERY = {
    "Sid": "AWSLogDeliveryWrite",
    "Action": "s3:PutObject",
    "Effect": "Allow",
    "Principal": {"Service": "delivery.logs.amazonaws.com"},
    "Condition": {"StringEquals": {"aws:SourceAccount": ACCOUNT}},
}
_DEFINED = {
    "DefinedMethods": ["GET:/v1/pets/{id}"],
    "DefinedRoutes": ["GET:/pets/{id}"],
    "DefinedAuthorizers": ["jwt"],
}


@pytest.mark.parametrize(
    ("collection", "child", "edit"),
    [
        (
            "S3::Bucket BucketPolicy",
            {"Statement": [_LOG_DELIVERY]},
            {"Statement": [{**_LOG_DELIVERY, "Principal": "*"}]},
        ),
        (
            "KMS::Key Grants",
            {
                "GranteePrincipal": "AROAEXAMPLE234EXAMPLE:fn",
                "Constraints": {"EncryptionContextEquals": {"aws:lambda:FunctionArn": "fn"}},
            },
            {"Constraints": {}},
        ),
        ("KMS::Key Grants", _EBS_GRANT, {"GranteePrincipal": "arn:aws:sts::999999999999:assumed-role/a/b"}),
        *(("KMS::Key Grants", _EBS_GRANT, {"GranteePrincipal": arn}) for arn in _IMITATIONS),
        ("KMS::Key Grants", {"GranteePrincipal": _LINKED_ROLE}, {"GranteePrincipal": _IMITATIONS[0]}),
        (
            "KMS::Key Grants",
            {"GranteePrincipal": f"{ACCOUNT}:aws:ec2-infrastructure:i-1"},
            {"GranteePrincipal": "999999999999:aws:ec2-infrastructure:i-1"},
        ),
        *(
            ("EKS::Cluster AccessEntries", {"principalArn": _LINKED_ROLE}, {"principalArn": arn})
            for arn in _IMITATIONS
        ),
        (
            "KMS::Key Grants",
            {"GranteePrincipal": "rds.us-east-1.amazonaws.com"},
            {"GranteePrincipal": f"arn:aws:iam::{ACCOUNT}:role/a.amazonaws.com"},
        ),
        (
            "EC2::RouteTable Routes",
            {"GatewayId": "vgw-1", "Origin": "EnableVgwRoutePropagation"},
            {"Origin": "CreateRoute"},
        ),
        (
            "EC2::RouteTable Routes",
            {"GatewayId": "vpce-1", "DestinationPrefixListId": "pl-1"},
            {"GatewayId": "igw-1"},
        ),
        ("EC2::NetworkAcl Entries", {"RuleNumber": 32768}, {"RuleNumber": 32766}),
        (
            "EC2::VPC Endpoints",
            {"ServiceName": "com.amazonaws.us-east-1.guardduty-data"},
            {"ServiceName": "com.amazonaws.us-east-1.s3"},
        ),
        ("Events::EventBus Rules", {"ManagedBy": "schemas.amazonaws.com"}, {"ManagedBy": ""}),
        (
            "Route53::HostedZone Records",
            {
                "Name": "_a1.example.com.",
                "Type": "CNAME",
                "ResourceRecords": [{"Value": "_b2.c.acm-validations.aws."}],
            },
            {"ResourceRecords": [{"Value": "example.org"}]},
        ),
        ("Cognito::UserPool Groups", {"GroupName": "parent_Google"}, {"RoleArn": "admin"}),
        ("ApiGateway::RestApi Resources", {"path": "/v1/pets"}, {"path": "/admin"}),
        (
            "ApiGateway::RestApi Methods",
            {"path": "/v1/pets/{id}", "httpMethod": "GET"},
            {"httpMethod": "DELETE"},
        ),
        ("ApiGateway::RestApi Authorizers", {"name": "jwt"}, {"name": "other"}),
        ("ApiGatewayV2::Api Routes", {"RouteKey": "GET /pets/{id}"}, {"RouteKey": "GET /pets"}),
        (
            "ApiGatewayV2::Api Routes",
            {"RouteKey": "$default", "ApiGatewayManaged": True},
            {"ApiGatewayManaged": False},
        ),
    ],
)
def test_what_aws_creates_is_implicit_and_a_lookalike_is_not(
    collection: str, child: dict[str, Any], edit: dict[str, Any]
) -> None:
    type_name, name = collection.split()
    parent = find_parent_type(f"AWS::{type_name}")
    assert parent
    rules = [
        rule for item in parent.children if item.name == name for rule in (item.is_implicit, item.is_presumed)
    ]
    record = SimpleNamespace(properties=_DEFINED)
    read: Any = SimpleNamespace(
        id="parent", account=ACCOUNT, region="us-east-1", record=record, properties={}
    )
    assert any(rule(child, read) for rule in rules if rule)
    assert not any(rule(child | edit, read) for rule in rules if rule)


@pytest.mark.parametrize(("engine", "expected"), [("postgres", True), ("aurora-postgresql", False)])
def test_only_multi_az_clusters_create_their_instances(engine: str, *, expected: bool) -> None:
    parent = find_parent_type("AWS::RDS::DBCluster")
    assert parent
    (is_side_effect,) = (item.is_side_effect for item in parent.children if item.is_side_effect)
    read: Any = SimpleNamespace(properties={"Engine": engine})
    assert is_side_effect({"DBInstanceIdentifier": "shop-instance-1"}, read) is expected


def test_added_api_stage_must_be_imported_unless_a_deployment_declares_it() -> None:
    parent = find_parent_type("AWS::ApiGateway::RestApi")
    assert parent
    (stages,) = (item for item in parent.children if item.name == "Stages")
    assert {item.resource_type: needs_import(item) for item in stages.declared_by} == {
        "AWS::ApiGateway::Stage": True,
        "AWS::ApiGateway::Deployment": False,
    }
