"""AWS Cloud Map."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Kind
from driftwarden.resources.convert import tag_list
from driftwarden.resources.sources import DOMAIN_NAMES
from driftwarden.resources.spec import Call, Prop, ResourceType

_NAMESPACE_GONE = ("NamespaceNotFound",)
_SERVICE_GONE = ("ServiceNotFound",)


def _tags(gone: tuple[str, ...]) -> Call:
    return Call(
        "ListTagsForResource",
        {"ResourceARN": "{Arn}"},
        at="Tags",
        into="tags",
        lacking=[],
        absent=("ResourceNotFoundException", *gone),
    )


def _time_to_live(seconds: int) -> dict[str, Any]:
    return {"DnsProperties": {"SOA": {"TTL": seconds}}}


def _namespace(name: str, **more: Prop) -> ResourceType:
    return ResourceType(
        name=name,
        service="servicediscovery",
        gone=_NAMESPACE_GONE,
        calls=(Call("GetNamespace", {"Id": "{id}"}, at="Namespace"), _tags(_NAMESPACE_GONE)),
        properties={"Description": Prop(empty=""), "Name": Prop(), "Tags": Prop(tag_list, at="tags"), **more},
        asks=PATCH_READS,
        writes=(PATCHED,),
    )


_DNS: Final = {
    "Name": Prop(kind=Kind.DNS_NAME, evidence=DOMAIN_NAMES),
    "Properties": Prop(_time_to_live, at="Properties.DnsProperties.SOA.TTL", empty={}),
}

SERVICE = ResourceType(
    name="AWS::ServiceDiscovery::Service",
    service="servicediscovery",
    gone=_SERVICE_GONE,
    calls=(
        Call("GetService", {"Id": "{id}"}, at="Service"),
        Call(
            "GetServiceAttributes",
            {"ServiceId": "{id}"},
            at="ServiceAttributes.Attributes",
            into="attributes",
            lacking={},
            absent=_SERVICE_GONE,
        ),
        _tags(_SERVICE_GONE),
    ),
    properties={
        "Description": Prop(empty=""),
        "DnsConfig": Prop(),
        "DnsConfig.NamespaceId": Prop(
            unread="deprecated; returned as the top-level NamespaceId",
            evidence="DnsConfig reference: deprecated",
        ),
        "HealthCheckConfig": Prop(),
        "HealthCheckCustomConfig": Prop(),
        "Name": Prop(),
        "NamespaceId": Prop(),
        "ServiceAttributes": Prop(at="attributes"),
        "Tags": Prop(tag_list, at="tags"),
        "Type": Prop(),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (
    _namespace("AWS::ServiceDiscovery::HttpNamespace"),
    _namespace("AWS::ServiceDiscovery::PrivateDnsNamespace", **_DNS),
    _namespace("AWS::ServiceDiscovery::PublicDnsNamespace", **_DNS),
    SERVICE,
)
