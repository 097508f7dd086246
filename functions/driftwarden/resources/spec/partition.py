"""AWS partition lookup for building ARNs."""

from typing import Final

_PARTITION_BY_PREFIX: Final = {"cn-": "aws-cn", "us-gov-": "aws-us-gov"}
_URL_SUFFIXES: Final = {
    "aws-cn": "amazonaws.com.cn",
    "aws-eusc": "amazonaws.eu",
    "aws-iso": "c2s.ic.gov",
    "aws-iso-b": "sc2s.sgov.gov",
    "aws-iso-e": "cloud.adc-e.uk",
    "aws-iso-f": "csp.hci.ic.gov",
}


def get_partition(region: str) -> str:
    """Return a region's partition: `aws`, `aws-cn` or `aws-us-gov`."""
    for prefix, partition in _PARTITION_BY_PREFIX.items():
        if region.startswith(prefix):
            return partition
    return "aws"


def get_url_suffix(partition: str) -> str:
    """Return the value of `AWS::URLSuffix`, which is `dnsSuffix` in botocore's `partitions.json`."""
    return _URL_SUFFIXES.get(partition, "amazonaws.com")
