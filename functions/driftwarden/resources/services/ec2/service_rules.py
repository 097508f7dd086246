"""The rules that Amazon EMR adds to the security groups that a cluster names.

Source: Amazon EMR Management Guide, "Working with Amazon EMR-managed security groups".
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from typing import Any, Final

from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import SiblingLookup

_BETWEEN_NODES: Final = (("tcp", 0, 65535), ("udp", 0, 65535), ("icmp", -1, -1))
_FROM_SERVICE: Final = ("tcp", 8443, 8443)
_TO_SERVICE: Final = ("tcp", 9443, 9443)
_FIELDS: Final = (
    "EmrManagedMasterSecurityGroup",
    "EmrManagedSlaveSecurityGroup",
    "ServiceAccessSecurityGroup",
)


def find_emr_rules(direction: str, stack: SiblingLookup) -> Iterator[dict[str, Any]]:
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
