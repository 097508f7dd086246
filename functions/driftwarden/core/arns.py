"""The fields of an ARN.

botocore's `ArnParser` makes the same split, but the comparison and `--help` must not load botocore.
"""

import re
from typing import Final, NamedTuple

_ARN: Final = re.compile(r"arn:([^:]+):([^:]*):([^:]*):([^:]*):(.+)", re.DOTALL)
_ACCOUNT_ID: Final = re.compile(r"\d{12}")


class Arn(NamedTuple):
    """`arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE`. A global resource has no region."""

    partition: str
    service: str
    region: str
    account: str
    resource: str

    def __str__(self) -> str:
        return ":".join(("arn", *self))

    @property
    def has_account_id(self) -> bool:
        """False if the account is `aws`, a wildcard, or empty, as for a bucket."""
        return _ACCOUNT_ID.fullmatch(self.account) is not None


def find_arn(value: object, service: str = "", resource_prefix: str = "") -> Arn | None:
    """Return the fields if the whole value is an ARN, optionally of one service and kind of resource."""
    match = _ARN.fullmatch(value) if isinstance(value, str) else None
    if match is None:
        return None
    arn = Arn(*match.groups())
    if service in ("", arn.service) and arn.resource.startswith(resource_prefix):
        return arn
    return None


def parse_arn(text: str) -> Arn:
    """Return the fields of a text that AWS returned as an ARN, or that was validated as one.

    Raises:
        ValueError: The text is not an ARN.
    """
    arn = find_arn(text)
    if arn is None:
        raise ValueError("Not an ARN")
    return arn


def get_root_account(principal: object) -> str | None:
    """Return the account id in `arn:aws:iam::ACCOUNT:root`, or None for any other value."""
    arn = find_arn(principal, "iam")
    if arn and arn.resource == "root" and arn.has_account_id:
        return arn.account
    return None


def is_customer_policy(value: object) -> bool:
    """Match the ARN of a customer managed policy."""
    arn = find_arn(value, "iam", "policy/")
    return arn is not None and arn.account.isdigit()
