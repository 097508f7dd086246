"""Normalize IP protocols and addresses to the form that EC2 stores."""

from functools import lru_cache
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from typing import Final

ANYWHERE_CIDRS: Final = ("0.0.0.0/0", "::/0")
_IP_PROTOCOLS = {"1": "icmp", "6": "tcp", "17": "udp", "58": "icmpv6"}


def normalize_ip_protocol(text: str) -> str:
    """Return an IP protocol as EC2 stores it: `6` and `TCP` become `tcp`.

    EC2 names only ICMP, TCP, UDP and ICMPv6; other numbers are unchanged (EC2 API, IpPermission).
    """
    return _IP_PROTOCOLS.get(text, text.lower())


@lru_cache(maxsize=4096, typed=True)
def parse_cidr(text: str) -> IPv4Network | IPv6Network:
    """Parse a CIDR block or an address. Cached, because each edited rule is compared with its whole group.

    Raises:
        ValueError: The text is neither. Such a text, which may be a secret, is not cached.
    """
    return ip_network(text, strict=False)


def normalize_cidr(text: str) -> str:
    """Normalize an address or CIDR block (`10.20.1.0/16` -> `10.20.0.0/16`); leave other text unchanged."""
    try:
        if "/" in text:
            return str(parse_cidr(text))
        return str(ip_address(text))
    except ValueError:
        return text
