"""AWS partition lookup for building ARNs."""

from __future__ import annotations

from typing import Final

_PARTITION_BY_PREFIX: Final = {"cn-": "aws-cn", "us-gov-": "aws-us-gov"}


def get_partition(region: str) -> str:
    """Return a region's partition: `aws`, `aws-cn` or `aws-us-gov`."""
    return next((name for prefix, name in _PARTITION_BY_PREFIX.items() if region.startswith(prefix)), "aws")
