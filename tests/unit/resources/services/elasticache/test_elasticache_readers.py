"""ElastiCache clusters and subnet groups."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses


@pytest.fixture
def cluster(responses: StubResponses) -> Any:
    responses["elasticache:DescribeCacheClusters"] = {
        "CacheClusters": [{"CacheClusterId": "c", "ARN": "arn:c", "Engine": "redis"}]
    }
    responses["elasticache:ListTagsForResource"] = {"TagList": []}
    return responses


def get_description(cluster: Any) -> Any:
    return cluster["elasticache:DescribeCacheClusters"]["CacheClusters"][0]


def test_nested_fields_become_properties(cluster: Any, read: ResourceReader) -> None:
    get_description(cluster).update(
        CacheParameterGroup={"CacheParameterGroupName": "params"},
        CacheNodes=[{"Endpoint": {"Port": 6379}}, {"Endpoint": {"Port": 1}}],
        NotificationConfiguration={"TopicArn": "arn:topic", "TopicStatus": "active"},
        SecurityGroups=[{"SecurityGroupId": "sg-1"}],
        TransitEncryptionEnabled=False,
    )
    assert read("AWS::ElastiCache::CacheCluster", "c") == LiveResource(
        {
            "ClusterName": "c",
            "Engine": "redis",
            "CacheParameterGroupName": "params",
            "Port": 6379,
            "NotificationTopicArn": "arn:topic",
            "TransitEncryptionEnabled": False,
            "VpcSecurityGroupIds": ["sg-1"],
            "Tags": [],
        }
    )


def test_inactive_topic_is_omitted_and_memcached_encryption_is_read(
    cluster: Any, read: ResourceReader
) -> None:
    get_description(cluster).update(
        Engine="memcached",
        NotificationConfiguration={"TopicArn": "arn:topic", "TopicStatus": "inactive"},
        TransitEncryptionEnabled=True,
    )
    assert read("AWS::ElastiCache::CacheCluster", "c") == LiveResource(
        {
            "ClusterName": "c",
            "Engine": "memcached",
            "TransitEncryptionEnabled": True,
            "VpcSecurityGroupIds": [],
            "Tags": [],
        }
    )


def test_subnet_group_description_has_both_names(responses: StubResponses, read: ResourceReader) -> None:
    group = {
        "CacheSubnetGroupName": "g",
        "CacheSubnetGroupDescription": "private",
        "Subnets": [{"SubnetIdentifier": "subnet-2"}, {"SubnetIdentifier": "subnet-1"}],
    }
    responses["elasticache:DescribeCacheSubnetGroups"] = {"CacheSubnetGroups": [group]}

    assert read("AWS::ElastiCache::SubnetGroup", "g") == LiveResource(
        {
            "CacheSubnetGroupName": "g",
            "CacheSubnetGroupDescription": "private",
            "Description": "private",
            "SubnetIds": ["subnet-2", "subnet-1"],
        }
    )
