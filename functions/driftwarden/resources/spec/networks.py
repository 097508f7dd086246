"""Normalize IP protocols and addresses to the form that EC2 stores."""

from __future__ import annotations

from ipaddress import ip_address, ip_network
from typing import Final

ANYWHERE_CIDRS: Final = ("0.0.0.0/0", "::/0")
_IP_PROTOCOLS = {"1": "icmp", "6": "tcp", "17": "udp", "58": "icmpv6"}


def normalize_ip_protocol(text: str) -> str:
    """Return an IP protocol as EC2 stores it: `6` and `TCP` become `tcp`.

    EC2 names only ICMP, TCP, UDP and ICMPv6; other numbers are unchanged (EC2 API, IpPermission).
    """
    return _IP_PROTOCOLS.get(text, text.lower())


def normalize_cidr(text: str) -> str:
    """Normalize an address or CIDR block (`10.20.1.0/16` -> `10.20.0.0/16`); leave other text unchanged."""
    try:
        if "/" in text:
            return str(ip_network(text, strict=False))
        return str(ip_address(text))
    except ValueError:
        return text
