"""Load balancers."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.services.elbv2 import common
from driftwarden.resources.services.elbv2.children import LOAD_BALANCER_CHILDREN
from driftwarden.resources.spec.attached_values import build_web_acl_call, build_web_acl_field
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import BUG_REPORT, CDKD_READER, RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import pick, pluck, tag_list
from driftwarden.resources.spec.dependencies import follows
from driftwarden.resources.spec.identity import LiveAttribute, id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, decreases, removes_elements
from driftwarden.resources.spec.writes import Write, as_is

_STATIC_ADDRESS_FIELDS: Final = ("AllocationId", "PrivateIPv4Address", "IPv6Address")
_NOT_FOUND: Final = ("LoadBalancerNotFound",)
_SECONDARY_IPS: Final = "secondary_ips.auto_assigned.per_subnet"


_INITIAL_ATTRIBUTES: Final = {
    "access_logs.s3.enabled": "false",
    "client_keep_alive.seconds": "3600",
    "connection_logs.s3.enabled": "false",
    "deletion_protection.enabled": "false",
    "health_check_logs.s3.enabled": "false",
    "idle_timeout.timeout_seconds": "60",
    "routing.http.desync_mitigation_mode": "defensive",
    "routing.http.drop_invalid_header_fields.enabled": "false",
    "routing.http.preserve_host_header.enabled": "false",
    "routing.http.x_amzn_tls_version_and_cipher_suite.enabled": "false",
    "routing.http.xff_client_port.enabled": "false",
    "routing.http.xff_header_processing.mode": "append",
    "routing.http2.enabled": "true",
    "waf.fail_open.enabled": "false",
    "zonal_shift.config.enabled": "false",
}


def _list_initial_attributes(balancer: Properties) -> list[dict[str, str]]:
    attributes = dict(_INITIAL_ATTRIBUTES)
    # The differ also asks without a resource, and would then accept any value of an unlisted attribute.
    if not balancer or balancer.get("Type") in ("gateway", "network"):
        attributes["load_balancing.cross_zone.enabled"] = "false"
    return [{"Key": key, "Value": value} for key, value in attributes.items()]


def _disables_deletion_protection(desired: Any, live: Any) -> bool:
    off = {"Key": "deletion_protection.enabled", "Value": "false"}
    return isinstance(desired, list) and off in desired


def _lowers_secondary_ips(desired: Any, live: Any) -> bool:
    """The default is 0, and the number cannot be decreased (LoadBalancerAttribute reference)."""
    target, current = (
        index_by("Key", attributes).get(_SECONDARY_IPS, {}).get("Value", 0) for attributes in (desired, live)
    )
    return target != current and decreases(target, current)


def _check_no_static_addresses(update: CheckedUpdate) -> None:
    """Fail if a Network Load Balancer has static addresses, which SetSubnets would drop."""
    for zone in update.get("main.AvailabilityZones", []):
        for address in zone.get("LoadBalancerAddresses") or ():
            if any(address.get(field) for field in _STATIC_ADDRESS_FIELDS):
                raise UpdateFailed("changing subnets would replace the load balancer's static IP addresses")


def _convert_subnet_mappings(zones: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    return [_convert_subnet_mapping(zone) for zone in zones if zone.get("SubnetId")]


def _convert_subnet_mapping(zone: Mapping[str, Any]) -> dict[str, Any]:
    mapping = {"SubnetId": zone["SubnetId"]}
    for address in zone.get("LoadBalancerAddresses") or ():
        mapping.update(pick(*_STATIC_ADDRESS_FIELDS)(address))
    if prefixes := zone.get("SourceNatIpv6Prefixes"):
        mapping["SourceNatIpv6Prefix"] = prefixes[0]
    return mapping


def _complete_subnets_request(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Add the required list, and a changed address type, against which the subnets are validated."""
    required = {"Subnets": update.desired["Subnets"]}
    if update.differs("IpAddressType"):
        required["IpAddressType"] = update.desired.get("IpAddressType", "ipv4")
    return required | request


def _omit_zero_capacity(capacity: Mapping[str, Any]) -> Any:
    if capacity.get("CapacityUnits", 0) > 0:
        return capacity
    return ABSENT


_SUBNETS = Write(
    "SetSubnets",
    {"LoadBalancerArn": "{id}"},
    check=_check_no_static_addresses,
    finalize_request=_complete_subnets_request,
)
_GROUPS = Write(
    "SetSecurityGroups",
    {"LoadBalancerArn": "{id}"},
    finalize_request=lambda update, request: {"SecurityGroups": update.desired["SecurityGroups"], **request},
)
_IP_ADDRESS_TYPE = Write("SetIpAddressType", {"LoadBalancerArn": "{id}"})
_IP_POOLS = Write("ModifyIpPools", {"LoadBalancerArn": "{id}"})
_CAPACITY_RESERVATION = Write("ModifyCapacityReservation", {"LoadBalancerArn": "{id}"})
_ATTRIBUTES = common.build_attributes_write("ModifyLoadBalancerAttributes", "LoadBalancerArn")

LOAD_BALANCER = ParentType(
    name="AWS::ElasticLoadBalancingV2::LoadBalancer",
    deploy_inputs=("EnableCapacityReservationProvisionStabilize",),
    attributes={
        "CanonicalHostedZoneID": LiveAttribute("CanonicalHostedZoneId"),
        "DNSName": LiveAttribute("DNSName"),
        "LoadBalancerFullName": id_after(":loadbalancer/"),
        "LoadBalancerName": lambda balancer: balancer.id.split("/")[-2],
    },
    service="elbv2",
    not_found_codes=_NOT_FOUND,
    calls=(
        Call("DescribeLoadBalancers", {"LoadBalancerArns": ["{id}"]}, result_path="LoadBalancers.0"),
        Call(
            "DescribeCapacityReservation",
            {"LoadBalancerArn": "{id}"},
            result_path="MinimumLoadBalancerCapacity",
            result_key="capacity",
            # Partitions and emulators without capacity reservations do not know the operation.
            not_configured_codes=("InvalidAction",),
        ),
        common.build_attributes_call("DescribeLoadBalancerAttributes", "LoadBalancerArn"),
        common.build_tags_call(_NOT_FOUND),
        build_web_acl_call(
            "{id}", "elasticloadbalancing:GetLoadBalancerWebACL", when=lambda read: "/app/" in read.id
        ),
    ),
    batches=(
        common.build_arn_batch(
            "DescribeLoadBalancers", "LoadBalancerArns", "LoadBalancers", "LoadBalancerArn"
        ),
        common.TAGS_BATCH,
    ),
    children=LOAD_BALANCER_CHILDREN,
    non_schema_fields={"WebAclArn": build_web_acl_field("firewall")},
    properties={
        "EnablePrefixForIpv6SourceNat": Prop(write=_SUBNETS, unset="off"),
        "EnforceSecurityGroupInboundRulesOnPrivateLinkTraffic": Prop(write=_GROUPS, unset="on"),
        "IpAddressType": Prop(write=_IP_ADDRESS_TYPE, unset="ipv4", initial_value="ipv4", evidence=RECORDED),
        "Ipv4IpamPoolId": Prop(
            response_path="IpamPools.Ipv4IpamPoolId",
            write=_IP_POOLS,
            remove=Write("ModifyIpPools", {"LoadBalancerArn": "{id}", "RemoveIpamPools": ["ipv4"]}),
            request_path="IpamPools.Ipv4IpamPoolId",
        ),
        "LoadBalancerAttributes": Prop(
            common.normalize_attributes,
            response_path="attributes",
            kind=ComparisonKind.ATTRIBUTES,
            write=_ATTRIBUTES,
            warn=RevertWarning(
                "deletion protection is disabled", _disables_deletion_protection, restates=("D-DEL",)
            ),
            refuse=RevertWarning(f"{_SECONDARY_IPS} cannot be lowered", _lowers_secondary_ips),
            initial_value=_list_initial_attributes,
            evidence=f"{RECORDED}; LoadBalancerAttribute reference",
        ),
        "MinimumLoadBalancerCapacity": Prop(
            _omit_zero_capacity,
            response_path="capacity",
            write=_CAPACITY_RESERVATION,
            remove=Write(
                "ModifyCapacityReservation", {"LoadBalancerArn": "{id}", "ResetCapacityReservation": True}
            ),
            serialize=as_is,
        ),
        "MinimumLoadBalancerCapacity.CapacityUnits": Prop(default=0, evidence=CDKD_READER),
        "Name": Prop(response_path="LoadBalancerName"),
        "Scheme": Prop(),
        "SecurityGroups": Prop(
            empty=[],
            write=_GROUPS,
            effect="the set of clients that can connect changes",
            refuse=RevertWarning("the resource would be left without any security group", becomes_empty),
        ),
        "SubnetMappings": Prop(
            _convert_subnet_mappings,
            response_path="AvailabilityZones",
            kind=KeyedList(("SubnetId",)),
            alternate="Subnets",
            evidence=BUG_REPORT,
        ),
        "Subnets": Prop(
            pluck("SubnetId"),
            response_path="AvailabilityZones",
            empty=[],
            write=_SUBNETS,
            serialize=as_is,
            warn=RevertWarning(
                "connections through the removed subnets are dropped", removes_elements, restates=("B-AZ",)
            ),
            refuse=RevertWarning("the resource would be left without any subnet", becomes_empty),
        ),
        "Tags": Prop(tag_list, response_path="tags", write=common.TAGS),
        "Type": Prop(),
    },
    dependencies=(follows("Subnets", paths=("SubnetMappings",), evidence="SetSubnets reference"),),
    writes=(
        _SUBNETS,
        _GROUPS,
        _IP_ADDRESS_TYPE,
        _IP_POOLS,
        _CAPACITY_RESERVATION,
        _ATTRIBUTES,
        common.TAGS,
    ),
)
