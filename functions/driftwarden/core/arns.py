"""The fields of an ARN: `arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE`. The ARN must be valid."""


def get_arn_partition(arn: str) -> str:
    """Return the partition, such as `aws`."""
    return arn.split(":")[1]


def get_arn_region(arn: str) -> str:
    """Return the region, or "" for a global resource."""
    return arn.split(":")[3]


def get_arn_account(arn: str) -> str:
    """Return the account id."""
    return arn.split(":")[4]
