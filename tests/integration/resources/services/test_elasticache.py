"""Reverts of ElastiCache clusters and subnet groups."""

from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.resources.services.elasticache.cluster import CACHE_CLUSTER
from driftwarden.resources.spec.warnings import RevertWarning
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
EDITED = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
ID_PARAMS = {"CacheClusterId": "sessions"}


def test_tag_drift_leads_to_tag_requests_only(sandbox: Sandbox) -> None:
    client = sandbox.client("elasticache")
    created = client.create_cache_cluster(
        **ID_PARAMS, Engine="redis", CacheNodeType="cache.t3.micro", NumCacheNodes=1, Tags=TAGS
    )
    arn = created["CacheCluster"]["ARN"]
    sandbox.record("Sessions", "AWS::ElastiCache::CacheCluster", "sessions", {"Tags": TAGS})

    def edit() -> None:
        client.add_tags_to_resource(ResourceName=arn, Tags=EDITED)
        client.remove_tags_from_resource(ResourceName=arn, TagKeys=["Team"])

    calls = sandbox.assert_round_trip("Sessions", edit, expect=["Tags"])
    assert calls == [
        ("RemoveTagsFromResource", {"ResourceName": arn, "TagKeys": ["Owner"]}),
        ("AddTagsToResource", {"ResourceName": arn, "Tags": TAGS}),
    ]


def stub_cluster(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {**ID_PARAMS, "ARN": "arn:of:it", "CacheClusterStatus": "available", "Engine": "redis", **fields}
    record = make_record("ElastiCache::CacheCluster", physical_id="sessions")
    return record, {"DescribeCacheClusters": {"CacheClusters": [result]}}


def test_only_drifted_fields_are_sent() -> None:
    record, responses = stub_cluster(SnapshotWindow="01:00-02:00", NumCacheNodes=1)
    desired = {"SnapshotWindow": "05:00-06:00", "VpcSecurityGroupIds": ["sg-1"]}
    request = {
        **ID_PARAMS,
        "ApplyImmediately": True,
        "SnapshotWindow": "05:00-06:00",
        "SecurityGroupIds": ["sg-1"],
    }
    assert capture_writes(record, responses, desired) == [("ModifyCacheCluster", request)]


def test_unset_settings_are_disabled() -> None:
    topic = {"TopicArn": "arn:of:a:topic", "TopicStatus": "active"}
    record, responses = stub_cluster(NotificationConfiguration=topic, SnapshotRetentionLimit=7)
    desired = {"NotificationTopicArn": "", "SnapshotRetentionLimit": ""}
    request = {
        **ID_PARAMS,
        "ApplyImmediately": True,
        "NotificationTopicStatus": "inactive",
        "SnapshotRetentionLimit": 0,
    }
    assert capture_writes(record, responses, desired) == [("ModifyCacheCluster", request)]


def test_topic_is_reactivated() -> None:
    topic = {"TopicArn": "arn:of:a:topic", "TopicStatus": "inactive"}
    record, responses = stub_cluster(NotificationConfiguration=topic)
    ((_, request),) = capture_writes(record, responses, {"NotificationTopicArn": "arn:of:a:topic"})
    assert request["NotificationTopicStatus"] == "active"


def test_pending_changes_block_revert() -> None:
    record, responses = stub_cluster(PendingModifiedValues={"EngineVersion": "7.1"})
    with pytest.raises(UpdateFailed, match="applied immediately: EngineVersion"):
        capture_writes(record, responses, {"SnapshotWindow": "05:00-06:00"})


@pytest.mark.parametrize(
    ("name", "harm", "harmless"),
    [("NumCacheNodes", (1, 3), (3, 1)), ("EngineVersion", ("6.2", "7.0"), ("7.1", "7.0"))],
)
def test_data_loss_is_refused(name: str, harm: tuple[Any, Any], harmless: tuple[Any, Any]) -> None:
    caution = CACHE_CLUSTER.properties[name].refuse
    assert isinstance(caution, RevertWarning)
    assert caution.when(*harm)
    assert not caution.when(*harmless)


def test_subnet_group_sends_only_drifted_fields() -> None:
    record = make_record("ElastiCache::SubnetGroup", physical_id="caches")
    result = {"CacheSubnetGroupName": "caches", "ARN": "arn:of:it", "CacheSubnetGroupDescription": "x"}
    responses = {"DescribeCacheSubnetGroups": {"CacheSubnetGroups": [result]}}
    id_params = {"CacheSubnetGroupName": "caches"}
    assert capture_writes(record, responses, {"SubnetIds": ["subnet-1"]}) == [
        ("ModifyCacheSubnetGroup", {**id_params, "SubnetIds": ["subnet-1"]})
    ]
    assert capture_writes(record, responses, {"Description": "caches"}) == [
        ("ModifyCacheSubnetGroup", {**id_params, "CacheSubnetGroupDescription": "caches"})
    ]
