"""A create-only value that appears after the first scan is an edit if the service's own API can set it."""

from typing import Any

import pytest

from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

KEY = "arn:aws:kms:us-east-1:111122223333:key/1"
ENCRYPTION = [{"Provider": {"KeyArn": KEY}, "Resources": ["secrets"]}]


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("before", [{}, {"EncryptionConfig": []}])
def test_encryption_that_is_added_to_a_cluster_is_reported(source: str, before: Any) -> None:
    cluster = WatchedResource(source, make_record("EKS::Cluster", {"Name": "it"}), {"Name": "it"} | before)
    assert cluster.scan() == []
    assert cluster.scan({"Name": "it", "EncryptionConfig": ENCRYPTION}) == ["EncryptionConfig"]


def test_value_that_no_request_can_change_is_not_reported() -> None:
    declared = {"Engine": "postgres"}
    database = WatchedResource("cloudformation", make_record("RDS::DBInstance", declared), declared)
    assert database.scan() == []
    assert database.scan(declared | {"CharacterSetName": "UTF8"}) == []


@pytest.mark.parametrize("is_declared", [False, True])
@pytest.mark.parametrize(
    ("kind", "appeared", "other_kind", "reference"),
    [
        (
            "Neptune::DBCluster",
            {"GlobalClusterIdentifier": "world"},
            "Neptune::GlobalCluster",
            {"SourceDBClusterIdentifier": "it"},
        ),
        (
            "ElastiCache::ReplicationGroup",
            {"GlobalReplicationGroupId": "world"},
            "ElastiCache::GlobalReplicationGroup",
            {"Members": [{"ReplicationGroupId": "it", "Role": "PRIMARY"}]},
        ),
        (
            "EC2::VPC",
            {"VpcEncryptionControl": {"Mode": "monitor"}},
            "EC2::VPCEncryptionControl",
            {"VpcId": "it"},
        ),
    ],
)
def test_value_is_no_edit_if_another_declared_resource_sets_it(
    kind: str, appeared: Any, other_kind: str, reference: Any, *, is_declared: bool
) -> None:
    resource = WatchedResource("cloudformation", make_record(kind, {}), {"Tags": []})
    assert resource.scan() == []
    if is_declared:
        resource.siblings = [make_record(other_kind, reference, logical_id="Other", physical_id="world")]
    assert resource.scan({"Tags": []} | appeared) == ([] if is_declared else list(appeared))


@pytest.mark.parametrize("source", SOURCES)
def test_role_that_ecs_sets_for_a_deployed_load_balancer_is_not_reported(source: str) -> None:
    declared: dict[str, Any] = {"Cluster": "shop"}
    service = WatchedResource(source, make_record("ECS::Service", declared), declared)
    assert service.scan() == []
    balanced = declared | {"LoadBalancers": [{"TargetGroupArn": "group", "ContainerPort": 80}]}
    role = "arn:aws:iam::111122223333:role/aws-service-role/ecs.amazonaws.com/AWSServiceRoleForECS"
    service.deploy(balanced, balanced | {"Role": role})
    assert service.scan() == []


@pytest.mark.parametrize(("scaled", "expected"), [("7", []), ("6", ["ProvisionedConcurrencyConfig"])])
def test_concurrency_that_auto_scaling_gives_a_version_is_not_reported(
    scaled: str, expected: list[str]
) -> None:
    declared: dict[str, Any] = {"FunctionName": "api"}
    arn = "arn:aws:lambda:us-east-1:111122223333:function:api:7"
    version = WatchedResource(
        "cloudformation", make_record("Lambda::Version", declared, physical_id=arn), declared
    )
    target = {
        "ResourceId": f"function:api:{scaled}",
        "ScalableDimension": "lambda:function:ProvisionedConcurrency",
        "MinCapacity": 0,
        "MaxCapacity": 5,
    }
    version.siblings = [make_record("ApplicationAutoScaling::ScalableTarget", target, logical_id="Target")]
    assert version.scan() == []
    concurrency = {"ProvisionedConcurrencyConfig": {"ProvisionedConcurrentExecutions": 2}}
    assert version.scan(declared | concurrency) == expected
