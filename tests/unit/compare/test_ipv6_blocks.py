"""`Fn::Cidr` writes all groups of an IPv6 block, and EC2 returns the block shortened."""

import pytest

from tests.support.scan.captures import WatchedResource
from tests.support.scanners import make_record

DECLARED = "2001:db8:0:1:0:0:0:0/64"
blocks = pytest.mark.parametrize(
    ("live", "is_drift"), [("2001:db8:0:1::/64", False), ("2001:db8::/64", True)]
)


@blocks
def test_block_of_an_association_is_no_drift_of_its_subnet(live: str, *, is_drift: bool) -> None:
    properties = {"SubnetId": "it", "Ipv6CidrBlock": DECLARED}
    association = make_record("EC2::SubnetCidrBlock", properties, logical_id="Block", physical_id="block")
    subnet = WatchedResource("cloudformation", make_record("EC2::Subnet"), {}, siblings=[association])
    assert subnet.scan({}) == []
    assert bool(subnet.scan({"Ipv6CidrBlock": live})) is is_drift


@blocks
def test_prefix_of_an_interface_is_compared_as_a_network(live: str, *, is_drift: bool) -> None:
    declared = {"Ipv6Prefixes": [{"Ipv6Prefix": DECLARED}]}
    interface = WatchedResource("cloudformation", make_record("EC2::NetworkInterface", declared), declared)
    assert bool(interface.scan({"Ipv6Prefixes": [{"Ipv6Prefix": live}]})) is is_drift
