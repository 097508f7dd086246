"""Proxies, their endpoints and target groups."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import every, tag_list
from driftwarden.resources.rds.family import tag_writes, tags_of
from driftwarden.resources.spec import Call, Prop, ResourceType, Write

_PROXY_GONE = ("DBProxyNotFoundFault",)
_PROXY_ENDPOINT_GONE = ("DBProxyEndpointNotFoundFault",)
_TARGET_GROUP_GONE = (*_PROXY_GONE, "DBProxyTargetGroupNotFoundFault")


def _is_available(update: Update) -> bool:
    return bool(update.get("main.Status", "available") == "available")


_IPV4: Final = Prop(default="IPV4", evidence="CreateDBProxy reference")
_DB_PROXY = Write("ModifyDBProxy", {"DBProxyName": "{id}"}, ready=_is_available)
_DB_PROXY_TAGS = tag_writes("DBProxyArn")

DB_PROXY = ResourceType(
    name="AWS::RDS::DBProxy",
    service="rds",
    gone=_PROXY_GONE,
    calls=(
        Call("DescribeDBProxies", {"DBProxyName": "{id}"}, at="DBProxies.0"),
        tags_of("DBProxyArn", _PROXY_GONE),
    ),
    properties={
        "Auth": Prop(empty=[], write=_DB_PROXY, unset=ABSENT, warn="the authentication secrets change"),
        "DBProxyName": Prop(),
        "DebugLogging": Prop(
            empty=False,
            write=_DB_PROXY,
            warn=Caution("SQL statements are written to the logs", becomes(True)),
        ),
        "DefaultAuthScheme": Prop(
            default="NONE",
            write=_DB_PROXY,
            warn="the authentication scheme changes",
            evidence="CreateDBProxy reference",
        ),
        "EndpointNetworkType": _IPV4,
        "EngineFamily": Prop(),
        "IdleClientTimeout": Prop(write=_DB_PROXY, unset=1800),
        "RequireTLS": Prop(
            empty=False,
            write=_DB_PROXY,
            warn=Caution("TLS is no longer required", becomes(False, ABSENT)),
        ),
        "RoleArn": Prop(write=_DB_PROXY),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_DB_PROXY_TAGS),
        "TargetConnectionNetworkType": _IPV4,
        "VpcSecurityGroupIds": Prop(
            empty=[],
            write=_DB_PROXY,
            to="SecurityGroups",
            unset=ABSENT,
            warn="the set of clients that can connect changes",
        ),
        "VpcSubnetIds": Prop(empty=[]),
    },
    writes=(_DB_PROXY, _DB_PROXY_TAGS),
)

_DB_PROXY_ENDPOINT = Write("ModifyDBProxyEndpoint", {"DBProxyEndpointName": "{id}"}, ready=_is_available)
_DB_PROXY_ENDPOINT_TAGS = tag_writes("DBProxyEndpointArn")

DB_PROXY_ENDPOINT = ResourceType(
    name="AWS::RDS::DBProxyEndpoint",
    service="rds",
    gone=_PROXY_ENDPOINT_GONE,
    calls=(
        Call("DescribeDBProxyEndpoints", {"DBProxyEndpointName": "{id}"}, at="DBProxyEndpoints.0"),
        tags_of("DBProxyEndpointArn", _PROXY_ENDPOINT_GONE),
    ),
    properties={
        "DBProxyEndpointName": Prop(),
        "DBProxyName": Prop(),
        "EndpointNetworkType": _IPV4,
        "Tags": Prop(tag_list, at="tags", empty=[], write=_DB_PROXY_ENDPOINT_TAGS),
        "TargetRole": Prop(empty="READ_WRITE"),
        "VpcSecurityGroupIds": Prop(
            empty=[],
            write=_DB_PROXY_ENDPOINT,
            unset=ABSENT,
            warn="the set of clients that can connect changes",
        ),
        "VpcSubnetIds": Prop(empty=[]),
    },
    writes=(_DB_PROXY_ENDPOINT, _DB_PROXY_ENDPOINT_TAGS),
)


def _target_group_name(reading: Reading) -> str:
    name = reading.get("props.TargetGroupName")
    return name if isinstance(name, str) else "default"


def _targets(kind: str) -> Callable[[Any], list[Any]]:
    return lambda targets: every("RdsResourceId")([t for t in targets if t.get("Type") == kind])


_TARGET_GROUP_TAGS = tag_writes("TargetGroups.0.TargetGroupArn")

DB_PROXY_TARGET_GROUP = ResourceType(
    name="AWS::RDS::DBProxyTargetGroup",
    service="rds",
    gone=_TARGET_GROUP_GONE,
    calls=(
        Call(
            "DescribeDBProxyTargetGroups",
            {"DBProxyName": "{props.DBProxyName}", "TargetGroupName": _target_group_name},
        ),
        Call(
            "DescribeDBProxyTargets",
            {"DBProxyName": "{props.DBProxyName}", "TargetGroupName": _target_group_name},
            at="Targets",
            into="targets",
            pages=True,
        ),
        replace(tags_of("TargetGroups.0.TargetGroupArn", _TARGET_GROUP_GONE), when=declares("Tags")),
    ),
    properties={
        "ConnectionPoolConfigurationInfo": Prop(at="TargetGroups.0.ConnectionPoolConfig"),
        "DBClusterIdentifiers": Prop(_targets("TRACKED_CLUSTER"), at="targets", empty=[]),
        "DBInstanceIdentifiers": Prop(_targets("RDS_INSTANCE"), at="targets", empty=[]),
        "DBProxyName": Prop(at="props.DBProxyName"),
        "Tags": Prop(tag_list, at="tags", write=_TARGET_GROUP_TAGS),
        "TargetGroupName": Prop(read=_target_group_name),
    },
    writes=(_TARGET_GROUP_TAGS,),
)


TYPES = (DB_PROXY, DB_PROXY_ENDPOINT, DB_PROXY_TARGET_GROUP)
