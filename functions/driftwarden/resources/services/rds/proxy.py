"""Proxies, their endpoints and target groups."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.rds.common import build_tag_writes, build_tags_call
from driftwarden.resources.spec.citations import LIVE_DEFAULT
from driftwarden.resources.spec.converters import pluck, tag_list
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import Write

_PROXY_NOT_FOUND = ("DBProxyNotFoundFault",)
_PROXY_ENDPOINT_NOT_FOUND = ("DBProxyEndpointNotFoundFault",)
_TARGET_GROUP_NOT_FOUND = (*_PROXY_NOT_FOUND, "DBProxyTargetGroupNotFoundFault")


def _is_available(update: ResourceUpdate) -> bool:
    return bool(update.get("main.Status", "available") == "available")


_IPV4: Final = Prop(default="IPV4", evidence="CreateDBProxy reference")
_DB_PROXY = Write("ModifyDBProxy", {"DBProxyName": "{id}"}, wait_until=_is_available)
_DB_PROXY_TAGS = build_tag_writes("DBProxyArn")

DB_PROXY = ResourceType(
    name="AWS::RDS::DBProxy",
    attributes={"DBProxyArn": LiveAttribute("DBProxyArn"), "Endpoint": LiveAttribute("Endpoint")},
    not_found_codes=_PROXY_NOT_FOUND,
    calls=(
        Call("DescribeDBProxies", {"DBProxyName": "{id}"}, result_path="DBProxies.0", status_path="Status"),
        build_tags_call("DBProxyArn", _PROXY_NOT_FOUND),
    ),
    creation_marker="CreatedDate",
    properties={
        "Auth": Prop(
            empty=[],
            write=_DB_PROXY,
            unset=ABSENT,
            warn="the proxy's authentication settings change, so clients may be refused",
        ),
        "DBProxyName": Prop(),
        "DebugLogging": Prop(
            empty=False,
            write=_DB_PROXY,
            warn=RevertWarning("SQL statements are written to the logs", becomes(True)),
        ),
        "DefaultAuthScheme": Prop(
            default="NONE",
            write=_DB_PROXY,
            warn="the authentication scheme changes",
            evidence="CreateDBProxy reference",
        ),
        "EndpointNetworkType": _IPV4,
        "EngineFamily": Prop(),
        "IdleClientTimeout": Prop(write=_DB_PROXY, unset=1800, initial_value=1800, evidence=LIVE_DEFAULT),
        "RequireTLS": Prop(
            empty=False,
            write=_DB_PROXY,
            warn=RevertWarning("TLS is no longer required", becomes(False, ABSENT), restates=("E-TLS-OFF",)),
        ),
        "RoleArn": Prop(write=_DB_PROXY),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_DB_PROXY_TAGS),
        "TargetConnectionNetworkType": _IPV4,
        "VpcSecurityGroupIds": Prop(
            empty=[],
            write=_DB_PROXY,
            request_path="SecurityGroups",
            unset=ABSENT,
            effect="the set of clients that can connect changes",
        ),
        "VpcSubnetIds": Prop(empty=[]),
    },
)

_DB_PROXY_ENDPOINT = Write("ModifyDBProxyEndpoint", {"DBProxyEndpointName": "{id}"}, wait_until=_is_available)
_DB_PROXY_ENDPOINT_TAGS = build_tag_writes("DBProxyEndpointArn")

DB_PROXY_ENDPOINT = ResourceType(
    name="AWS::RDS::DBProxyEndpoint",
    cdkd_replaces=("TargetRole",),
    not_found_codes=_PROXY_ENDPOINT_NOT_FOUND,
    calls=(
        Call(
            "DescribeDBProxyEndpoints",
            {"DBProxyEndpointName": "{id}"},
            result_path="DBProxyEndpoints.0",
            status_path="Status",
        ),
        build_tags_call("DBProxyEndpointArn", _PROXY_ENDPOINT_NOT_FOUND),
    ),
    creation_marker="CreatedDate",
    properties={
        "DBProxyEndpointName": Prop(),
        "DBProxyName": Prop(),
        "EndpointNetworkType": _IPV4,
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_DB_PROXY_ENDPOINT_TAGS),
        "TargetRole": Prop(empty="READ_WRITE"),
        "VpcSecurityGroupIds": Prop(
            empty=[],
            write=_DB_PROXY_ENDPOINT,
            unset=ABSENT,
            effect="the set of clients that can connect changes",
        ),
        "VpcSubnetIds": Prop(empty=[]),
    },
    writes=(_DB_PROXY_ENDPOINT, _DB_PROXY_ENDPOINT_TAGS),
)


def _get_target_group_name(context: ResourceRead) -> str:
    name = context.get("props.TargetGroupName")
    if isinstance(name, str):
        return name
    return "default"


def _build_target_filter(kind: str) -> Callable[[Any], list[Any]]:
    def list_ids(targets: Any) -> Any:
        matching = [target for target in targets if target.get("Type") == kind]
        return pluck("RdsResourceId")(matching)

    return list_ids


_TARGET_GROUP_TAGS = build_tag_writes("TargetGroups.0.TargetGroupArn")

DB_PROXY_TARGET_GROUP = ResourceType(
    name="AWS::RDS::DBProxyTargetGroup",
    not_found_codes=_TARGET_GROUP_NOT_FOUND,
    calls=(
        Call(
            "DescribeDBProxyTargetGroups",
            {"DBProxyName": "{props.DBProxyName}", "TargetGroupName": _get_target_group_name},
        ),
        Call(
            "DescribeDBProxyTargets",
            {"DBProxyName": "{props.DBProxyName}", "TargetGroupName": _get_target_group_name},
            result_path="Targets",
            result_key="targets",
            paginate=True,
        ),
        replace(
            build_tags_call("TargetGroups.0.TargetGroupArn", _TARGET_GROUP_NOT_FOUND),
            when=stack_expects("Tags"),
        ),
    ),
    uncaptured=("Tags",),
    properties={
        "ConnectionPoolConfigurationInfo": Prop(response_path="TargetGroups.0.ConnectionPoolConfig"),
        "DBClusterIdentifiers": Prop(
            _build_target_filter("TRACKED_CLUSTER"), response_path="targets", empty=[]
        ),
        "DBInstanceIdentifiers": Prop(
            _build_target_filter("RDS_INSTANCE"), response_path="targets", empty=[]
        ),
        "DBProxyName": Prop(response_path="props.DBProxyName"),
        "Tags": Prop(tag_list, response_path="tags", write=_TARGET_GROUP_TAGS),
        "TargetGroupName": Prop(read=_get_target_group_name),
    },
)
