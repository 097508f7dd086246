"""Amazon ElastiCache."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.applicationautoscaling import is_named, scaled_by
from driftwarden.resources.caution import Caution, becomes, lower, older
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import each, every, if_any, pick, tag_list
from driftwarden.resources.sources import RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is

_CLUSTER_GONE = ("CacheClusterNotFound",)
_SUBNET_GROUP_GONE = ("CacheSubnetGroupNotFoundFault",)


def _tags(gone: tuple[str, ...]) -> Call:
    return Call(
        "ListTagsForResource", {"ResourceName": "{ARN}"}, at="TagList", into="tags", lacking=[], absent=gone
    )


def _topic(configuration: dict[str, Any]) -> Any:
    inactive = configuration.get("TopicStatus") == "inactive"
    return ABSENT if inactive else configuration.get("TopicArn", ABSENT)


def _transit_encryption(reading: Reading) -> Any:
    return reading.get("main.TransitEncryptionEnabled") if reading.get("main.Engine") == "redis" else ABSENT


_TAG_WRITES: Final = Tags("AddTagsToResource", "RemoveTagsFromResource", {"ResourceName": "{ARN}"})


def _nothing_waits(update: Update) -> None:
    """Fail if changes are pending, because ApplyImmediately would apply them too."""
    pending = {k: v for k, v in update.get("main.PendingModifiedValues", {}).items() if v}
    if pending:
        waiting = ", ".join(sorted(pending))
        raise UpdateFailed(f"pending maintenance changes would also be applied immediately: {waiting}")


def _notify(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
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
    check=_nothing_waits,
    complete=_notify,
    ready=lambda update: bool(update.get("main.CacheClusterStatus", "") == "available"),
)

CACHE_CLUSTER = ResourceType(
    name="AWS::ElastiCache::CacheCluster",
    service="elasticache",
    gone=_CLUSTER_GONE,
    calls=(
        Call(
            "DescribeCacheClusters",
            {"CacheClusterId": "{id}", "ShowCacheNodeInfo": True},
            at="CacheClusters.0",
        ),
        _tags(_CLUSTER_GONE),
    ),
    properties={
        "AZMode": Prop(unread="the API returns the zones, but not how they were chosen"),
        "AutoMinorVersionUpgrade": Prop(
            write=_MODIFY, warn=Caution("automatic engine patching is disabled", becomes(False))
        ),
        "CacheNodeType": Prop(),
        "CacheParameterGroupName": Prop(at="CacheParameterGroup.CacheParameterGroupName", write=_MODIFY),
        "CacheSubnetGroupName": Prop(),
        "ClusterName": Prop(at="CacheClusterId"),
        "Engine": Prop(),
        "EngineVersion": Prop(
            write=_MODIFY,
            warn="cached data is lost while the engine is replaced",
            refuse=Caution("the engine cannot be downgraded to an older version", older),
        ),
        "IpDiscovery": Prop(write=_MODIFY),
        "LogDeliveryConfigurations": Prop(
            if_any(each(pick("DestinationDetails", "DestinationType", "LogFormat", "LogType"))),
            kind=Keyed(("LogType",)),
            evidence=RECORDED,
        ),
        "NetworkType": Prop(),
        "NotificationTopicArn": Prop(
            _topic, at="NotificationConfiguration", write=_MODIFY, send=as_is, unset=""
        ),
        "NumCacheNodes": Prop(
            write=_MODIFY, refuse=Caution("removing nodes deletes their cached data", lower)
        ),
        "Port": Prop(at="CacheNodes.0.Endpoint.Port"),
        "PreferredAvailabilityZone": Prop(),
        "PreferredAvailabilityZones": Prop(if_any(every("CustomerAvailabilityZone")), at="CacheNodes"),
        "PreferredMaintenanceWindow": Prop(write=_MODIFY),
        "SnapshotRetentionLimit": Prop(
            default=0,
            write=_MODIFY,
            warn=Caution("older automatic snapshots are deleted", lower, loses=True),
            evidence="CreateCacheCluster reference",
        ),
        "SnapshotWindow": Prop(write=_MODIFY),
        "Tags": Prop(tag_list, at="tags", write=_TAG_WRITES),
        "TransitEncryptionEnabled": Prop(read=_transit_encryption),
        "VpcSecurityGroupIds": Prop(
            every("SecurityGroupId"),
            at="SecurityGroups",
            empty=[],
            write=_MODIFY,
            to="SecurityGroupIds",
            send=as_is,
            unset=ABSENT,
            warn="the set of clients that can connect changes",
        ),
    },
    writes=(_MODIFY, _TAG_WRITES),
)

_CACHE_SUBNET_GROUP = Write("ModifyCacheSubnetGroup", {"CacheSubnetGroupName": "{id}"})

SUBNET_GROUP = ResourceType(
    name="AWS::ElastiCache::SubnetGroup",
    service="elasticache",
    gone=_SUBNET_GROUP_GONE,
    calls=(
        Call("DescribeCacheSubnetGroups", {"CacheSubnetGroupName": "{id}"}, at="CacheSubnetGroups.0"),
        _tags(_SUBNET_GROUP_GONE),
    ),
    properties={
        "CacheSubnetGroupDescription": Prop(write=_CACHE_SUBNET_GROUP),
        "CacheSubnetGroupName": Prop(),
        "Description": Prop(
            at="CacheSubnetGroupDescription", write=_CACHE_SUBNET_GROUP, to="CacheSubnetGroupDescription"
        ),
        "SubnetIds": Prop(
            every("SubnetIdentifier"),
            at="Subnets",
            empty=[],
            write=_CACHE_SUBNET_GROUP,
            send=as_is,
            unset=ABSENT,
        ),
        "Tags": Prop(tag_list, at="tags", write=_TAG_WRITES),
    },
    writes=(_CACHE_SUBNET_GROUP, _TAG_WRITES),
)


def stored_access(around: Mapping[str, Any]) -> str:
    """Return a user's `AccessString` as the service stores it.

    Users start with no commands, so `on ~app:* +@read` becomes `on ~app:* -@all +@read` (ElastiCache User
    Guide, "Access strings").
    """
    words = str(around.get("AccessString", "")).split()
    first = next((number for number, word in enumerate(words) if word[0] in "+-"), len(words))
    every = words[first : first + 1] in (["-@all"], ["+@all"]) or {"allcommands", "nocommands"} & set(words)
    return " ".join(words if every else [*words[:first], "-@all", *words[first:]])


USER = ResourceType(
    name="AWS::ElastiCache::User",
    properties={"AccessString": Prop(stores=stored_access, evidence=RECORDED)},
)

_is_group: Final = is_named("replication-group", "ReplicationGroupId")

REPLICATION_GROUP = ResourceType(
    name="AWS::ElastiCache::ReplicationGroup",
    properties={
        "LogDeliveryConfigurations": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "NumNodeGroups": Prop(moved_by=scaled_by("elasticache:replication-group:NodeGroups", _is_group)),
        "ReplicasPerNodeGroup": Prop(moved_by=scaled_by("elasticache:replication-group:Replicas", _is_group)),
    },
)

TYPES = (CACHE_CLUSTER, REPLICATION_GROUP, SUBNET_GROUP, USER)
