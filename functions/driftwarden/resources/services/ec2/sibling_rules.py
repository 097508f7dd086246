"""Recognize the rules that other resources add to a security group.

EC2 returns them with the rules that the group declares itself. They come from resources such as
`AWS::EC2::SecurityGroupIngress`, from custom resources, and from EMR clusters.

The source of EMR's rules is the Amazon EMR Management Guide, "Working with Amazon EMR-managed security
groups".
"""

from collections.abc import Iterator, Mapping
from functools import partial
from itertools import product
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.resources.services.ec2.security_group_rules import (
    PEER_FIELDS_BY_DIRECTION,
    PEERS,
    build_rule_key,
    flatten_permissions,
    get_rule_id,
    pick_present,
    split_by_peer,
)
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import (
    MatchByKey,
    MatchOne,
    OwnedElementsFinder,
    SiblingLookup,
    list_or_empty,
    refers_to,
)

_KEY_FIELDS: Final = ("IpProtocol", "FromPort", "ToPort", *PEERS)

_BETWEEN_NODES: Final = (("tcp", 0, 65535), ("udp", 0, 65535), ("icmp", -1, -1))
_FROM_SERVICE: Final = ("tcp", 8443, 8443)
_TO_SERVICE: Final = ("tcp", 9443, 9443)
_FIELDS: Final = (
    "EmrManagedMasterSecurityGroup",
    "EmrManagedSlaveSecurityGroup",
    "ServiceAccessSecurityGroup",
)


def is_declared_rule(declared: Mapping[str, Any], live: Mapping[str, Any]) -> bool:
    """Return whether two rules have the same protocol, ports and peer."""
    if declared.get("SourceSecurityGroupName"):
        # EC2 returns only the id of the source group, so any group matches, but no address range does.
        declared = {"SourceSecurityGroupId": live.get("SourceSecurityGroupId"), **declared}
    return _build_traffic_key(declared) == _build_traffic_key(live)


def _build_traffic_key(rule: Mapping[str, Any]) -> frozenset[tuple[str, str]]:
    return build_rule_key(pick_present(rule, *_KEY_FIELDS))


def fits_declared_rule(declared: Mapping[str, Any], live: Mapping[str, Any]) -> bool:
    """Return whether a live rule can be the declared one, of which some values are unknown or secret.

    Each such placeholder takes the live rule's value. One that is used for both ports must stand for one
    port. None may stand for "any" address or protocol, so that an open rule is still reported.
    """
    values = {name: live.get(name) for name, value in declared.items() if _is_placeholder(value)}
    known = {**declared, **values}
    if "ToPort" in values and declared["ToPort"] == declared.get("FromPort"):
        known["FromPort"] = values["ToPort"]

    is_open = any(str(value) in ("0.0.0.0/0", "::/0", "-1") for value in values.values())
    return not is_open and is_declared_rule(known, live)


def _is_placeholder(value: Any) -> bool:
    return isinstance(value, str) and has_unknown_or_masked(value)


def _build_rule_matcher(declared: Mapping[str, Any]) -> Any:
    """Build a predicate for live rules. A rule with unknown values can fit many, but explains only one."""
    if has_unknown_or_masked(pick_present(declared, *_KEY_FIELDS)):
        return MatchOne(partial(fits_declared_rule, declared), declared)
    if declared.get("SourceSecurityGroupName"):
        return partial(is_declared_rule, declared)
    return MatchByKey(_build_traffic_key, _build_traffic_key(declared))


def may_be_unmatched_rule_of(declared: Mapping[str, Any], group: ResourceState) -> bool:
    """Return whether a rule may be in a group, and an unknown value keeps us from finding it there."""
    if has_unknown_or_masked(declared.get("GroupId")):
        return True
    return has_unknown_or_masked(pick_present(declared, *_KEY_FIELDS)) and _is_in_group(declared, group)


def _is_in_group(declared: Mapping[str, Any], group: ResourceState) -> bool:
    return refers_to(declared.get("GroupId") or declared.get("GroupName"), group, "GroupName")


def build_sibling_rule_finder(kind: str) -> OwnedElementsFinder:
    """Build a finder for the `Ingress` or `Egress` rules that other resources add to a group."""

    def find_rules(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        peers = PEER_FIELDS_BY_DIRECTION[kind]
        separate = stack.find_by_type(f"AWS::EC2::SecurityGroup{kind}")
        declarations = [
            record.identified_rules.get(get_rule_id(other), other.properties) for other in separate
        ]
        declarations += [call.request for call in find_sdk_calls(stack, f"AuthorizeSecurityGroup{kind}")]
        for declared in (*declarations, *_find_emr_rules(kind, stack)):
            if _is_in_group(declared, record):
                rules = [*flatten_permissions(list_or_empty(declared.get("IpPermissions")), peers)]
                yield from map(_build_rule_matcher, rules or split_by_peer(declared))

    return find_rules


def _find_emr_rules(direction: str, stack: SiblingLookup) -> Iterator[dict[str, Any]]:
    """Yield the `Ingress` or `Egress` rules of the stack's clusters, each with its `GroupId`."""
    for cluster in stack.find_by_type("AWS::EMR::Cluster"):
        primary, core, service = (get_path(cluster.properties, f"Instances.{name}") for name in _FIELDS)
        nodes = (primary, core)

        # Each rule is (group, peer group, traffic).
        if direction == "Ingress":
            peer = "SourceSecurityGroupId"
            rules = list(product(nodes, nodes, _BETWEEN_NODES))
            rules.append((service, primary, _TO_SERVICE))
            rules += [(node, service, _FROM_SERVICE) for node in nodes]
        else:
            peer = "DestinationSecurityGroupId"
            rules = [(service, node, _FROM_SERVICE) for node in nodes]

        for group, other, (protocol, low, high) in rules:
            if isinstance(group, str) and isinstance(other, str):
                yield {"GroupId": group, peer: other, "IpProtocol": protocol, "FromPort": low, "ToPort": high}
