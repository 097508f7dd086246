"""Resources with one long list: as declared, as AWS may return them, and after an edit of one element."""

from collections.abc import Callable
from typing import Any, NamedTuple

from driftwarden.core.model import Properties


class LongList(NamedTuple):
    resource_type: str
    declared: Properties
    untouched: Properties
    edited: Properties


def _format_cidr(number: int) -> str:
    return f"10.{number // 256}.{number % 256}.0/24"


def build_ip_set(length: int) -> LongList:
    """AWS returns the addresses in another order."""

    def build(addresses: list[str]) -> Properties:
        return {"Scope": "REGIONAL", "IPAddressVersion": "IPV4", "Addresses": addresses}

    declared = list(map(_format_cidr, range(length)))
    live = declared[::-1]
    return LongList("AWS::WAFv2::IPSet", build(declared), build(live), build([*live[1:], "192.0.2.1/32"]))


def build_security_group(length: int) -> LongList:
    """AWS returns the rules in another order, with numbers for the ports and a name for the protocol."""

    def build(rules: list[dict[str, Any]]) -> Properties:
        return {"GroupDescription": "web", "SecurityGroupIngress": rules}

    cidrs = list(map(_format_cidr, range(length)))
    declared = [{"IpProtocol": "6", "FromPort": "443", "ToPort": "443", "CidrIp": cidr} for cidr in cidrs]
    live = [{"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": cidr} for cidr in cidrs[::-1]]
    edited = [*live[1:], live[0] | {"CidrIp": "0.0.0.0/0"}]
    return LongList("AWS::EC2::SecurityGroup", build(declared), build(live), build(edited))


def build_lifecycle_rules(length: int) -> LongList:
    """S3 gives each rule an id, and new ids whenever the list is written. The order differs too."""

    def build(rules: list[dict[str, Any]], id_prefix: str = "") -> Properties:
        if id_prefix:
            rules = [rule | {"Id": f"{id_prefix}{number}"} for number, rule in enumerate(rules)][::-1]
        return {"LifecycleConfiguration": {"Rules": rules}}

    declared = [
        {"Prefix": f"tenant{number}/", "Status": "Enabled", "ExpirationInDays": 365}
        for number in range(length)
    ]
    edited = [*declared[:-1], declared[-1] | {"ExpirationInDays": 17}]
    return LongList("AWS::S3::Bucket", build(declared), build(declared, "first"), build(edited, "second"))


LONG_LISTS: tuple[Callable[[int], LongList], ...] = (
    build_ip_set,
    build_security_group,
    build_lifecycle_rules,
)
