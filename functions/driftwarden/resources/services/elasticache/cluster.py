"""Cache clusters, their parameter and subnet groups, and serverless caches."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.services.rds.modify import check_no_pending_changes
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.citations import LIVE_REVERT, RECORDED, SCHEMA_DESCRIPTION, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.controllers import accept_if, accept_upgraded_group
from driftwarden.resources.spec.converters import drop_empty_result, map_items, pick, pluck, tag_list
from driftwarden.resources.spec.follow_ups import FollowUp, find_referrers
from driftwarden.resources.spec.pending import PendingValues, list_modified_fields
from driftwarden.resources.spec.prop import Prop, build_default_group
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.siblings import SiblingLookup
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.versions import is_automatic_upgrade
from driftwarden.resources.spec.warnings import (
    DOWNGRADE_REFUSAL,
    RevertWarning,
    becomes,
    changes_from,
    decreases,
)
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import TagWrite, Write, as_is

_CLUSTER_NOT_FOUND = ("CacheClusterNotFound",)
_SUBNET_GROUP_NOT_FOUND = ("CacheSubnetGroupNotFoundFault",)
_BY_ARN: Final = {"ResourceName": "{ARN}"}


def _get_active_topic(configuration: dict[str, Any]) -> Any:
    inactive = configuration.get("TopicStatus") == "inactive"
    if inactive:
        return ABSENT
    return configuration.get("TopicArn", ABSENT)


_LOG_DELIVERY: Final = pick("DestinationDetails", "DestinationType", "LogFormat", "LogType")


def get_pending_log_delivery(cache: Any) -> Any:
    """Return the log deliveries of a cluster or group with their pending changes, or ABSENT without any."""
    changes = get_list(cache, "PendingModifiedValues.LogDeliveryConfigurations")
    if not changes:
        return ABSENT
    by_type = {item["LogType"]: item for item in (*get_list(cache, "LogDeliveryConfigurations"), *changes)}
    # A change without a destination disables the log.
    return [_LOG_DELIVERY(item) for item in by_type.values() if item.get("DestinationType")]


_TAG_WRITES: Final = TagWrite("AddTagsToResource", "RemoveTagsFromResource", _BY_ARN)


def _set_topic_status(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Add NotificationTopicStatus, which enables or disables the topic."""
    if "NotificationTopicArn" not in request:
        return request
    if request["NotificationTopicArn"]:
        return {**request, "NotificationTopicStatus": "active"}
    rest = {name: value for name, value in request.items() if name != "NotificationTopicArn"}
    return {**rest, "NotificationTopicStatus": "inactive"}


_MODIFY = Write(
    "ModifyCacheCluster",
    {"CacheClusterId": "{id}", "ApplyImmediately": True},
    check=check_no_pending_changes,
    sent_by_handler=True,
    finalize_request=_set_topic_status,
    wait_until=lambda update: bool(update.get("main.CacheClusterStatus", "") == "available"),
)


def _list_reboots(record: ResourceState, stack: SiblingLookup) -> list[tuple[str, ...]]:
    """Return the AWS CLI arguments that reboot a cluster, or the clusters that use a parameter group.

    The commands are only shown. `CACHE_CLUSTER` and `NODE_IDS` are placeholders for the operator to fill in.
    """
    clusters = find_referrers(stack, CACHE_CLUSTER.name, "CacheParameterGroupName", record.physical_id)
    if record.resource_type == CACHE_CLUSTER.name:
        clusters = [record]

    names = [cluster.physical_id for cluster in clusters] or ["CACHE_CLUSTER"]
    nodes = ("--cache-node-ids-to-reboot", "NODE_IDS")
    return [("elasticache", "reboot-cache-cluster", "--cache-cluster-id", name, *nodes) for name in names]


# Source: RebootCacheCluster reference.
REBOOT = FollowUp(
    "parameters of the type requires-reboot keep their old values until a reboot, which empties the cache",
    _list_reboots,
    needed_for=("CacheParameterGroupName", "Properties"),
)
PARAMETER_GROUP = ResourceType(name="AWS::ElastiCache::ParameterGroup", follow_up=REBOOT)

CACHE_CLUSTER = ResourceType(
    name="AWS::ElastiCache::CacheCluster",
    pending=PendingValues(
        fields={
            **list_modified_fields(
                "CacheNodeType", "EngineVersion", "NumCacheNodes", "TransitEncryptionEnabled"
            ),
            "LogDeliveryConfigurations": get_pending_log_delivery,
        }
    ),
    deploy_inputs=("AZMode", "SnapshotArns", "SnapshotName"),
    read_formats={"TransitEncryptionEnabled": 1},
    follow_up=REBOOT,
    restore="elasticache:CreateCacheCluster, if a snapshot exists",
    not_found_codes=_CLUSTER_NOT_FOUND,
    calls=(
        Call(
            "DescribeCacheClusters",
            {"CacheClusterId": "{id}", "ShowCacheNodeInfo": True},
            result_path="CacheClusters.0",
            status_path="CacheClusterStatus",
        ),
        build_tags_call("ListTagsForResource", _BY_ARN, "TagList", _CLUSTER_NOT_FOUND, default=[]),
    ),
    derived_from={"CacheParameterGroupName": ("EngineVersion",)},
    uncaptured=("LogDeliveryConfigurations",),
    creation_marker="CacheClusterCreateTime",
    non_schema_fields={
        "AuthTokenEnabled": WatchedField("AuthTokenEnabled", safe=(True,)),
        "NotificationTopicStatus": WatchedField(
            "NotificationConfiguration.TopicStatus", safe=("active",), derived_from=("NotificationTopicArn",)
        ),
        "ReplicationGroupId": WatchedField(
            "ReplicationGroupId",
            empty="",
            safe=("",),
            owned_by=attached_by("AWS::ElastiCache::ReplicationGroup", "PrimaryClusterId"),
        ),
        "TransitEncryptionMode": WatchedField("TransitEncryptionMode", safe=("required",)),
    },
    properties={
        "AutoMinorVersionUpgrade": Prop(
            write=_MODIFY,
            warn=RevertWarning(
                "automatic engine patching is disabled", becomes(False), restates=("B-ENGINE",)
            ),
            initial_value=True,
            evidence=RECORDED,
        ),
        "CacheNodeType": Prop(),
        "CacheParameterGroupName": Prop(
            response_path="CacheParameterGroup.CacheParameterGroupName",
            write=_MODIFY,
            initial_value=build_default_group("CacheParameterGroupName"),
            controlled_by=accept_upgraded_group(),
            survives_deploy=True,
            never_defaulted=True,
            inherited_from=("SnapshotName",),
            evidence=TEMPLATE_REFERENCE,
        ),
        "CacheSubnetGroupName": Prop(),
        "ClusterName": Prop(response_path="CacheClusterId"),
        "Engine": Prop(),
        "EngineVersion": Prop(
            write=_MODIFY,
            warn="cached data can be lost while the engine is replaced",
            refuse=DOWNGRADE_REFUSAL,
            controlled_by=accept_if(is_automatic_upgrade),
            evidence=SCHEMA_DESCRIPTION,
        ),
        "IpDiscovery": Prop(
            write=_MODIFY, warn="the IP version (IPv4 or IPv6) by which clients discover the nodes changes"
        ),
        "LogDeliveryConfigurations": Prop(
            drop_empty_result(map_items(_LOG_DELIVERY)),
            kind=KeyedList(("LogType",)),
            evidence=RECORDED,
        ),
        "NetworkType": Prop(),
        "NotificationTopicArn": Prop(
            _get_active_topic,
            response_path="NotificationConfiguration",
            write=_MODIFY,
            serialize=as_is,
            unset="",
        ),
        "NumCacheNodes": Prop(
            write=_MODIFY, refuse=RevertWarning("removing nodes deletes their cached data", decreases)
        ),
        "Port": Prop(response_path="CacheNodes.0.Endpoint.Port"),
        "PreferredAvailabilityZone": Prop(),
        "PreferredAvailabilityZones": Prop(
            drop_empty_result(pluck("CustomerAvailabilityZone")), response_path="CacheNodes"
        ),
        "PreferredMaintenanceWindow": Prop(write=_MODIFY),
        "SnapshotRetentionLimit": Prop(
            default=0,
            write=_MODIFY,
            warn=RevertWarning(
                "older automatic snapshots are deleted", decreases, loses_data=True, restates=("D-RETENTION",)
            ),
            evidence="CreateCacheCluster reference",
        ),
        "SnapshotWindow": Prop(write=_MODIFY),
        "Tags": Prop(tag_list, response_path="tags", write=_TAG_WRITES),
        "TransitEncryptionEnabled": Prop(),
        "VpcSecurityGroupIds": Prop(
            pluck("SecurityGroupId"),
            response_path="SecurityGroups",
            empty=[],
            write=_MODIFY,
            request_path="SecurityGroupIds",
            serialize=as_is,
            unset=ABSENT,
            effect="the set of clients that can connect changes",
        ),
    },
)

_CACHE_SUBNET_GROUP = Write("ModifyCacheSubnetGroup", {"CacheSubnetGroupName": "{id}"})

SUBNET_GROUP = ResourceType(
    name="AWS::ElastiCache::SubnetGroup",
    not_found_codes=_SUBNET_GROUP_NOT_FOUND,
    calls=(
        Call(
            "DescribeCacheSubnetGroups", {"CacheSubnetGroupName": "{id}"}, result_path="CacheSubnetGroups.0"
        ),
        build_tags_call("ListTagsForResource", _BY_ARN, "TagList", _SUBNET_GROUP_NOT_FOUND, default=[]),
    ),
    properties={
        "CacheSubnetGroupDescription": Prop(write=_CACHE_SUBNET_GROUP),
        "CacheSubnetGroupName": Prop(),
        "Description": Prop(
            response_path="CacheSubnetGroupDescription",
            write=_CACHE_SUBNET_GROUP,
            request_path="CacheSubnetGroupDescription",
        ),
        "SubnetIds": Prop(
            pluck("SubnetIdentifier"),
            response_path="Subnets",
            empty=[],
            write=_CACHE_SUBNET_GROUP,
            serialize=as_is,
            unset=ABSENT,
        ),
        "Tags": Prop(tag_list, response_path="tags", write=_TAG_WRITES),
    },
)


ENGINE: Final = Prop(
    refuse=RevertWarning(
        "a return from Valkey to Redis OSS also needs a downgrade of the engine version, which Driftwarden "
        "does not make",
        changes_from("valkey"),
    ),
    evidence="Version Management for ElastiCache: Redis OSS ends at 7.1, and Valkey starts at 7.2",
)

SERVERLESS_CACHE = ResourceType(
    name="AWS::ElastiCache::ServerlessCache",
    properties={
        "Engine": ENGINE,
        "MajorEngineVersion": Prop(refuse=DOWNGRADE_REFUSAL, evidence="Version Management for ElastiCache"),
    },
    update_handler=UpdateHandler(reset_values={"Description": " "}, evidence=LIVE_REVERT),
    has_data=True,
)
