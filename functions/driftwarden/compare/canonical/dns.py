"""Normalize case, trailing dots and octal escapes in DNS names (Route 53 API, "DNS domain name format")."""

from __future__ import annotations

import re

OCTAL = re.compile(r"\\([0-3][0-7]{2})")


def normalize_dns_name(text: str) -> str:
    r"""Normalize a DNS name: `\052.Example.org.` -> `*.example.org`."""
    return OCTAL.sub(lambda match: chr(int(match.group(1), 8)), text).rstrip(".").lower()
