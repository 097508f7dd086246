"""AWS partition lookup for building ARNs."""

from __future__ import annotations

from typing import Final

_BY_REGION: Final = {"cn-": "aws-cn", "us-gov-": "aws-us-gov"}


def partition_of(region: str) -> str:
    """Return a region's partition: `aws`, `aws-cn` or `aws-us-gov`."""
    return next((name for start, name in _BY_REGION.items() if region.startswith(start)), "aws")
