"""RDS clusters, subnet groups and proxies."""

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure, UnsupportedResource
from tests.support.resources.responses import ResourceReader, StubResponses


def test_cluster_has_cloudformation_names(responses: StubResponses, read: ResourceReader) -> None:
    cluster = {
        "DBClusterIdentifier": "orders",
        "DBSubnetGroup": "private",
        "IAMDatabaseAuthenticationEnabled": False,
        "ServerlessV2ScalingConfiguration": {"MinCapacity": 0.5, "SecondsUntilAutoPause": 300},
        "VpcSecurityGroups": [{"VpcSecurityGroupId": "sg-1"}],
    }
    responses["rds:DescribeDBClusters"] = {"DBClusters": [cluster]}

    assert read("AWS::RDS::DBCluster", "orders") == LiveResource(
        {
            "DBClusterIdentifier": "orders",
            "DBSubnetGroupName": "private",
            "EnableIAMDatabaseAuthentication": False,
            "ServerlessV2ScalingConfiguration": {"MinCapacity": 0.5, "SecondsUntilAutoPause": 300},
            "VpcSecurityGroupIds": ["sg-1"],
        }
    )


def test_proxy_has_placeholders_and_always_tags(responses: StubResponses, read: ResourceReader) -> None:
    responses["rds:DescribeDBProxies"] = {"DBProxies": [{"DBProxyName": "p", "DBProxyArn": "arn"}]}
    responses["rds:ListTagsForResource"] = {}

    assert read("AWS::RDS::DBProxy", "p") == LiveResource(
        {
            "DBProxyName": "p",
            "VpcSubnetIds": [],
            "VpcSecurityGroupIds": [],
            "Auth": [],
            "RequireTLS": False,
            "DebugLogging": False,
            "Tags": [],
        }
    )


def test_proxy_endpoint_defaults_to_read_write(responses: StubResponses, read: ResourceReader) -> None:
    responses["rds:DescribeDBProxyEndpoints"] = {"DBProxyEndpoints": [{"DBProxyEndpointName": "e"}]}

    result = read("AWS::RDS::DBProxyEndpoint", "e")

    assert isinstance(result, LiveResource)
    assert result.properties["TargetRole"] == "READ_WRITE"


def test_target_group_lists_targets_of_all_pages_by_kind(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["rds:DescribeDBProxyTargetGroups"] = {
        "TargetGroups": [{"ConnectionPoolConfig": {"MaxConnectionsPercent": 90}}]
    }
    first = [
        {"Type": "RDS_INSTANCE", "RdsResourceId": "b"},
        {"Type": "TRACKED_CLUSTER", "RdsResourceId": "c"},
    ]
    responses["rds:DescribeDBProxyTargets"] = [
        {"Targets": first, "Marker": "next"},
        {"Targets": [{"Type": "RDS_INSTANCE", "RdsResourceId": "a"}, {"Type": "RDS_INSTANCE"}]},
    ]
    assert read("AWS::RDS::DBProxyTargetGroup", "arn", {"DBProxyName": "p"}) == LiveResource(
        {
            "DBProxyName": "p",
            "TargetGroupName": "default",
            "ConnectionPoolConfigurationInfo": {"MaxConnectionsPercent": 90},
            "DBClusterIdentifiers": ["c"],
            "DBInstanceIdentifiers": ["b", "a"],
        }
    )


def test_target_group_without_proxy_is_unsupported(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read("AWS::RDS::DBProxyTargetGroup", "arn"), UnsupportedResource)


@pytest.mark.parametrize(
    ("resource_type", "operation", "code"),
    [
        ("AWS::RDS::DBCluster", "rds:DescribeDBClusters", "DBClusterNotFoundFault"),
        ("AWS::RDS::DBSubnetGroup", "rds:DescribeDBSubnetGroups", "DBSubnetGroupNotFoundFault"),
        ("AWS::RDS::DBProxy", "rds:DescribeDBProxies", "DBProxyNotFoundFault"),
        ("AWS::RDS::DBProxyEndpoint", "rds:DescribeDBProxyEndpoints", "DBProxyEndpointNotFoundFault"),
        ("AWS::DocDB::DBInstance", "docdb:DescribeDBInstances", "DBInstanceNotFound"),
        ("AWS::Neptune::DBCluster", "neptune:DescribeDBClusters", "DBClusterNotFoundFault"),
        ("AWS::ElastiCache::CacheCluster", "elasticache:DescribeCacheClusters", "CacheClusterNotFound"),
        (
            "AWS::ElastiCache::SubnetGroup",
            "elasticache:DescribeCacheSubnetGroups",
            "CacheSubnetGroupNotFoundFault",
        ),
    ],
)
def test_exact_not_found_code_means_deleted(
    responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, code: str
) -> None:
    responses.add_error(operation, code, status=404)
    assert read(resource_type, "x") == DeletedResource()

    responses.add_error(operation, "InvalidParameterValue")
    assert isinstance(read(resource_type, "x"), ReadFailure)


@pytest.mark.parametrize("service", ["rds", "docdb", "neptune"])
def test_subnet_group_keeps_order_of_its_subnets(
    responses: StubResponses, read: ResourceReader, service: str
) -> None:
    namespace = {"rds": "RDS", "docdb": "DocDB", "neptune": "Neptune"}[service]
    group = {
        "DBSubnetGroupName": "private",
        "DBSubnetGroupArn": "arn",
        "Subnets": [{"SubnetIdentifier": "subnet-2"}, {"SubnetIdentifier": "subnet-1"}],
    }
    responses[f"{service}:DescribeDBSubnetGroups"] = {"DBSubnetGroups": [group]}
    responses[f"{service}:ListTagsForResource"] = {"TagList": [{"Key": "team", "Value": "a"}]}

    assert read(f"AWS::{namespace}::DBSubnetGroup", "private") == LiveResource(
        {
            "DBSubnetGroupName": "private",
            "SubnetIds": ["subnet-2", "subnet-1"],
            "Tags": [{"Key": "team", "Value": "a"}],
        }
    )
