"""Normalization of IP addresses and CIDR blocks to the form that EC2 stores."""

from __future__ import annotations

from ipaddress import ip_address, ip_network


def normalize_cidr(text: str) -> str:
    """Normalize an address or CIDR block (`10.20.1.0/16` -> `10.20.0.0/16`); leave other text unchanged."""
    try:
        return str(ip_network(text, strict=False)) if "/" in text else str(ip_address(text))
    except ValueError:
        return text
