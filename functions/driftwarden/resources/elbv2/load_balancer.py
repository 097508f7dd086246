"""Load balancers."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, emptied, loses
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import every, pick, tag_list
from driftwarden.resources.elbv2.common import (
    MANY_TAGS,
    TAGS,
    attributes_of,
    by_arn,
    complete,
    keyed,
    tags_of,
)
from driftwarden.resources.sources import RECORDED, REPORTED
from driftwarden.resources.spec import Call, Prop, ResourceType, Write, as_is

_GONE: Final = ("LoadBalancerNotFound",)


def _unprotects(desired: Any, live: Any) -> bool:
    off = {"Key": "deletion_protection.enabled", "Value": "false"}
    return isinstance(desired, list) and off in desired


def _keep_addresses(update: Update) -> None:
    """Fail if a Network Load Balancer has static addresses, which SetSubnets would drop."""
    zones = update.get("main.AvailabilityZones", [])
    addresses = [address for zone in zones for address in zone.get("LoadBalancerAddresses") or ()]
    if any(a.get("AllocationId") or a.get("PrivateIPv4Address") or a.get("IPv6Address") for a in addresses):
        raise UpdateFailed("changing subnets would replace the load balancer's static IP addresses")


def _mappings(zones: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    return [_mapping(zone) for zone in zones if zone.get("SubnetId")]


def _mapping(zone: Mapping[str, Any]) -> dict[str, Any]:
    chosen = pick("AllocationId", "PrivateIPv4Address", "IPv6Address")
    addresses = zone.get("LoadBalancerAddresses") or ()
    made = {name: value for address in addresses for name, value in chosen(address).items()}
    prefixes = zone.get("SourceNatIpv6Prefixes") or ()
    prefix = {"SourceNatIpv6Prefix": prefixes[0]} if prefixes else {}
    return {"SubnetId": zone["SubnetId"], **made, **prefix}


def _all_of(name: str) -> Callable[[Update, dict[str, Any]], Mapping[str, Any]]:
    """Build a hook that adds the list `name`, which the API requires even if it did not drift."""
    return lambda update, request: {name: update.desired[name], **request}


_SUBNETS = Write(
    "SetSubnets", {"LoadBalancerArn": "{id}"}, check=_keep_addresses, complete=_all_of("Subnets")
)
_GROUPS = Write("SetSecurityGroups", {"LoadBalancerArn": "{id}"}, complete=_all_of("SecurityGroups"))
_IP_ADDRESS_TYPE = Write("SetIpAddressType", {"LoadBalancerArn": "{id}"})
_IP_POOLS = Write("ModifyIpPools", {"LoadBalancerArn": "{id}"})
_MODIFY_IP_POOLS = Write("ModifyIpPools", {"LoadBalancerArn": "{id}", "RemoveIpamPools": ["ipv4"]})
_CAPACITY_RESERVATION = Write("ModifyCapacityReservation", {"LoadBalancerArn": "{id}"})
_MODIFY_CAPACITY_RESERVATION = Write(
    "ModifyCapacityReservation", {"LoadBalancerArn": "{id}", "ResetCapacityReservation": True}
)
_KEYED = keyed("ModifyLoadBalancerAttributes", "LoadBalancerArn")

LOAD_BALANCER = ResourceType(
    name="AWS::ElasticLoadBalancingV2::LoadBalancer",
    service="elbv2",
    gone=_GONE,
    calls=(
        Call("DescribeLoadBalancers", {"LoadBalancerArns": ["{id}"]}, at="LoadBalancers.0"),
        Call(
            "DescribeCapacityReservation",
            {"LoadBalancerArn": "{id}"},
            at="MinimumLoadBalancerCapacity",
            into="capacity",
            # Partitions and emulators without capacity reservations do not know the operation.
            absent=("InvalidAction",),
        ),
        attributes_of("DescribeLoadBalancerAttributes", "LoadBalancerArn"),
        tags_of(_GONE),
    ),
    batches=(
        by_arn("DescribeLoadBalancers", "LoadBalancerArns", "LoadBalancers", "LoadBalancerArn"),
        MANY_TAGS,
    ),
    properties={
        "EnablePrefixForIpv6SourceNat": Prop(write=_SUBNETS, unset="off"),
        "EnforceSecurityGroupInboundRulesOnPrivateLinkTraffic": Prop(write=_GROUPS, unset="on"),
        "IpAddressType": Prop(write=_IP_ADDRESS_TYPE, unset="ipv4"),
        "Ipv4IpamPoolId": Prop(
            at="IpamPools.Ipv4IpamPoolId",
            write=_IP_POOLS,
            remove=_MODIFY_IP_POOLS,
            to="IpamPools.Ipv4IpamPoolId",
        ),
        "LoadBalancerAttributes": Prop(
            complete,
            at="attributes",
            kind=Kind.ATTRIBUTES,
            write=_KEYED,
            warn=Caution("deletion protection is disabled", _unprotects),
            evidence=RECORDED,
        ),
        "MinimumLoadBalancerCapacity": Prop(
            lambda capacity: capacity if capacity.get("CapacityUnits", 0) > 0 else ABSENT,
            at="capacity",
            write=_CAPACITY_RESERVATION,
            remove=_MODIFY_CAPACITY_RESERVATION,
            send=as_is,
        ),
        "Name": Prop(at="LoadBalancerName"),
        "Scheme": Prop(),
        "SecurityGroups": Prop(
            empty=[],
            write=_GROUPS,
            warn="the set of clients that can connect changes",
            refuse=Caution("it would be left without any security group", emptied),
        ),
        "SubnetMappings": Prop(
            _mappings,
            at="AvailabilityZones",
            kind=Keyed(("SubnetId",)),
            alternate="Subnets",
            evidence=REPORTED,
        ),
        "Subnets": Prop(
            every("SubnetId"),
            at="AvailabilityZones",
            empty=[],
            write=_SUBNETS,
            send=as_is,
            warn=Caution("connections through the removed subnets are dropped", loses),
            refuse=Caution("it would be left without any subnet", emptied),
        ),
        "Tags": Prop(tag_list, at="tags", write=TAGS),
        "Type": Prop(),
    },
    writes=(
        _SUBNETS,
        _GROUPS,
        _IP_ADDRESS_TYPE,
        _IP_POOLS,
        _MODIFY_IP_POOLS,
        _CAPACITY_RESERVATION,
        _MODIFY_CAPACITY_RESERVATION,
        _KEYED,
        TAGS,
    ),
)

TYPES = (LOAD_BALANCER,)
