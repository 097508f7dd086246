"""AWS Cloud Map."""

from typing import Any, Final

from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.citations import DOMAIN_NAMES
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType

_NAMESPACE_NOT_FOUND = ("NamespaceNotFound",)
_SERVICE_NOT_FOUND = ("ServiceNotFound",)


def _build_tags_call(not_found_codes: tuple[str, ...]) -> Call:
    return build_tags_call(
        "ListTagsForResource",
        {"ResourceARN": "{Arn}"},
        "Tags",
        ("ResourceNotFoundException", *not_found_codes),
        default=[],
    )


def _wrap_soa_ttl(seconds: int) -> dict[str, Any]:
    return {"DnsProperties": {"SOA": {"TTL": seconds}}}


def _build_namespace_type(name: str, **extra_props: Prop) -> ResourceType:
    return ResourceType(
        name=name,
        not_found_codes=_NAMESPACE_NOT_FOUND,
        calls=(
            Call("GetNamespace", {"Id": "{id}"}, result_path="Namespace"),
            _build_tags_call(_NAMESPACE_NOT_FOUND),
        ),
        properties={
            "Description": Prop(empty=""),
            "Name": Prop(),
            "Tags": Prop(tag_list, response_path="tags"),
            **extra_props,
        },
        writes=(CLOUD_CONTROL_WRITE,),
    )


_DNS: Final = {
    "Name": Prop(kind=ComparisonKind.DNS_NAME, evidence=DOMAIN_NAMES),
    "Properties": Prop(_wrap_soa_ttl, response_path="Properties.DnsProperties.SOA.TTL", empty={}),
}

SERVICE = ResourceType(
    name="AWS::ServiceDiscovery::Service",
    attributes={"Arn": build_arn_template("servicediscovery", "service/{id}")},
    immutable=("DnsConfig.NamespaceId",),
    not_found_codes=_SERVICE_NOT_FOUND,
    calls=(
        Call("GetService", {"Id": "{id}"}, result_path="Service"),
        Call(
            "GetServiceAttributes",
            {"ServiceId": "{id}"},
            result_path="ServiceAttributes.Attributes",
            result_key="attributes",
            default={},
            not_configured_codes=_SERVICE_NOT_FOUND,
        ),
        _build_tags_call(_SERVICE_NOT_FOUND),
    ),
    properties={
        "Description": Prop(empty=""),
        "DnsConfig": Prop(),
        "DnsConfig.NamespaceId": Prop(
            unreadable_reason="it is deprecated, and is returned as the top-level NamespaceId",
            evidence="DnsConfig reference: deprecated",
        ),
        "HealthCheckConfig": Prop(),
        "HealthCheckCustomConfig": Prop(),
        "Name": Prop(),
        "NamespaceId": Prop(),
        "ServiceAttributes": Prop(response_path="attributes"),
        "Tags": Prop(tag_list, response_path="tags"),
        "Type": Prop(),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)

HTTP_NAMESPACE = _build_namespace_type("AWS::ServiceDiscovery::HttpNamespace")
PRIVATE_DNS_NAMESPACE = _build_namespace_type("AWS::ServiceDiscovery::PrivateDnsNamespace", **_DNS)
PUBLIC_DNS_NAMESPACE = _build_namespace_type("AWS::ServiceDiscovery::PublicDnsNamespace", **_DNS)
