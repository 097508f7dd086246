"""Values of the `aws:RequestedRegion` condition key."""

from collections.abc import Iterable
from typing import Final

from driftwarden.resources.spec.partition import get_partition

GLOBAL_SERVICES: Final = frozenset(
    {"budgets", "cloudfront", "globalaccelerator", "iam", "organizations", "route53"}
)
"""IAM prefixes of the services that have one endpoint per partition."""

_GLOBAL_REGIONS: Final = {
    "aws": ("us-east-1", "us-west-2"),
    "aws-cn": ("cn-north-1", "cn-northwest-1"),
    "aws-us-gov": ("us-gov-west-1",),
}
"""Signing regions of those endpoints, from botocore's endpoint data."""


def get_global_regions(region: str) -> tuple[str, ...]:
    """Return the regions that serve global services in the partition of `region`."""
    return _GLOBAL_REGIONS[get_partition(region)]


def build_region_condition(regions: Iterable[str]) -> dict[str, dict[str, list[str]]] | None:
    """Build a condition that limits requests to `regions`, or return None if there are none."""
    names = sorted(set(regions))
    if not names:
        return None
    return {"StringEquals": {"aws:RequestedRegion": names}}
