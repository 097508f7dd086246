"""Check that no type reports a failed read as a deletion."""

from itertools import product
from typing import Any

import pytest
from botocore.exceptions import ReadTimeoutError

from driftwarden.core.model import UNKNOWN, DeletedResource, LiveResource, Properties, ReadFailure
from driftwarden.resources import registry
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.stub_reads import (
    NESTED_TYPES,
    ApiStub,
    build_physical_id,
    deny_only,
    read_with_stub,
)
from tests.support.memory.memory_aws import build_client_error

TYPES = tuple(spec for spec in registry.list_types() if spec.has_reader)
TYPES_WITH_CALLS = tuple(spec for spec in TYPES if spec.calls or spec.extra_read_calls)

each_type = pytest.mark.parametrize("spec", TYPES_WITH_CALLS, ids=lambda spec: spec.name)

CONDITIONAL_CALLS = {
    ("AWS::ECS::Service", "DescribeTaskDefinition"): "only for a release in a stack of the ECS console",
    ("AWS::Cognito::UserPool", "GetWebACLForResource"): "optional, for a watched field",
    ("AWS::ElasticLoadBalancingV2::LoadBalancer", "GetWebACLForResource"): "optional, for a watched field",
    ("AWS::DynamoDB::GlobalTable", "GetResourcePolicy"): "only if a replica declares a policy",
    ("AWS::DynamoDB::GlobalTable", "ListTagsOfResource"): "only with the table's ARN",
    ("AWS::DynamoDB::GlobalTable", "DescribeScalableTargets"): "only if capacity is provisioned",
    ("AWS::DynamoDB::GlobalTable", "DescribeScalingPolicies"): "only if capacity is provisioned",
    ("AWS::EC2::Instance", "DescribeLaunchTemplateVersions"): "only if a launch template launched it",
    ("AWS::EC2::SecurityGroup", "DescribeSecurityGroupRules"): "only for a rule of another stack",
    ("AWS::EC2::SecurityGroupEgress", "DescribeSecurityGroupRules"): "the group is searched instead",
    ("AWS::EC2::SecurityGroupIngress", "DescribeSecurityGroupRules"): "the group is searched instead",
    ("AWS::EC2::VPC", "DescribeNetworkAcls"): "only if a template refers to the default network ACL",
    ("AWS::EC2::VPC", "DescribeSecurityGroups"): "only if a template refers to the default security group",
    ("AWS::ECS::Service", "DescribeScalableTargets"): "only for an undeclared count of zero",
    ("AWS::EMR::Cluster", "ListInstanceFleets"): "only if the cluster has fleets instead of groups",
    ("AWS::FSx::FileSystem", "DescribeVolumes"): "only if the template configures the root volume",
    **dict.fromkeys(
        product(("AWS::IAM::ManagedPolicy",), ("GetGroup", "GetRole", "GetUser")),
        "only for a principal that cdkd captured, and that no longer has the policy",
    ),
    ("AWS::IAM::Policy", "GetGroupPolicy"): "only if no role has the policy",
    ("AWS::IAM::Policy", "GetUserPolicy"): "only if no role has the policy",
    **dict.fromkeys(
        product(("AWS::IAM::Group", "AWS::IAM::Role", "AWS::IAM::User"), ("GetPolicy", "GetPolicyVersion")),
        "only for a policy that another stack attaches",
    ),
    ("AWS::IAM::User", "ListUserTags"): "only if GetUser returns no tags",
    ("AWS::KMS::Key", "GetKeyRotationStatus"): "only for symmetric keys",
    ("AWS::Route53::RecordSet", "ListHostedZonesByName"): "only if the zone is known by name",
    ("AWS::Route53::RecordSetGroup", "ListHostedZonesByName"): "only if the zone is known by name",
    ("AWS::S3::BucketPolicy", "GetCloudFrontOriginAccessIdentity"): "only for origin access identities",
}
"""Calls that generated responses do not trigger. Service tests cover them."""

DELETED_ON_EMPTY_RESPONSE = {
    "AWS::SQS::QueuePolicy": "SQS leaves the attributes out where a queue has no policy",
}
"""Types for which an empty response means that the resource does not exist."""


def fail_with(code: str) -> ApiStub:
    def respond(client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        raise build_client_error(code, operation, message="no")

    return respond


def raise_timeout(client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
    raise ReadTimeoutError(endpoint_url="https://example.invalid")


def respond_empty(client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
    return {}


@each_type
def test_a_denied_read_is_unreadable_and_names_the_permission(
    spec: ResourceType, monkeypatch: pytest.MonkeyPatch
) -> None:
    for code in ("AccessDenied", "AccessDeniedException"):
        result = read_with_stub(spec, monkeypatch, fail_with(code))
        assert isinstance(result, ReadFailure), code
        assert result.code == code
        assert result.action
        assert result.action in result.reason


@each_type
def test_a_throttled_or_broken_service_leaves_the_resource_unreadable(
    spec: ResourceType, monkeypatch: pytest.MonkeyPatch
) -> None:
    for code in ("Throttling", "ThrottlingException", "InternalFailure", ""):
        result = read_with_stub(spec, monkeypatch, fail_with(code))
        assert isinstance(result, ReadFailure), code
        assert result.code == code


@each_type
def test_a_lost_connection_leaves_the_resource_unreadable(
    spec: ResourceType, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert isinstance(read_with_stub(spec, monkeypatch, raise_timeout), ReadFailure)


@each_type
def test_a_single_denied_call_leaves_the_resource_unreadable(
    spec: ResourceType, monkeypatch: pytest.MonkeyPatch
) -> None:
    for operation in dict.fromkeys(call.operation for call in (*spec.calls, *spec.extra_read_calls)):
        if (spec.name, operation) in CONDITIONAL_CALLS:
            continue
        requested: list[str] = []
        result = read_with_stub(spec, monkeypatch, deny_only(operation, build_physical_id(spec), requested))
        assert operation in requested
        assert isinstance(result, ReadFailure), operation
        assert result.operation.endswith(f":{operation}")
        assert result.action


@pytest.mark.parametrize("spec", [spec for spec in TYPES if spec.calls[1:]], ids=lambda spec: spec.name)
def test_partial_read_changes_values_only_to_unknown(
    spec: ResourceType, monkeypatch: pytest.MonkeyPatch
) -> None:
    def read(denied: str) -> Properties:
        stub = deny_only(denied, build_physical_id(spec), [])
        result = read_with_stub(spec, monkeypatch, stub, allows_partial_read=True)
        assert isinstance(result, LiveResource), denied
        return result.properties

    complete = read("")
    for operation in {call.operation for call in spec.calls} - {spec.calls[0].operation}:
        partial = read(operation)
        unread = {name: UNKNOWN for name, value in partial.items() if value is UNKNOWN}
        assert partial == {**complete, **unread}, operation
        assert unread or (spec.name, operation) in CONDITIONAL_CALLS, operation


@each_type
def test_reads_full_response(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    result = read_with_stub(spec, monkeypatch, deny_only("", build_physical_id(spec), []))
    assert isinstance(result, LiveResource) is (spec.name not in NESTED_TYPES), result


@each_type
def test_empty_response_is_not_deletion(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    result = read_with_stub(spec, monkeypatch, respond_empty)
    assert isinstance(result, DeletedResource) is (spec.name in DELETED_ON_EMPTY_RESPONSE)


@each_type
def test_not_found_code_is_deletion(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    results = {
        code: read_with_stub(spec, monkeypatch, fail_with(code))
        for code in spec.not_found_codes
        if ": " not in code
    }
    assert {
        code for code, result in results.items() if isinstance(result, LiveResource | ReadFailure)
    } == set()


def test_type_without_calls_has_no_not_found_codes() -> None:
    assert [spec.name for spec in TYPES if spec.not_found_codes and spec not in TYPES_WITH_CALLS] == []
