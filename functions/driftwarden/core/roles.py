"""Names the IAM role that wrote a value, as in the `by` of an ignore rule.

A role of the stack's own account is written as its name, such as `Release`. Any other has its account in
front: `444455556666/Release`. A role's path is left out, because names are unique within an account.
"""

import re
from typing import Final

_NAME: Final = r"[\w+=,.@-]{1,64}"
_ROLE_ARN: Final = re.compile(rf"arn:[a-z-]+:iam::(\d{{12}}):role/(?:\S+/)?({_NAME})", re.ASCII)
_ROLE: Final = re.compile(rf"(\d{{12}}/)?{_NAME}", re.ASCII)
IDENTITY_CENTER_PREFIX: Final = "AWSReservedSSO_"
CDK_SESSION_PREFIX: Final = "aws-cdk-"
"""The CDK's CLI gives everyone the same deploy role, and names each session `aws-cdk-USER`."""


def parse_role(text: str) -> str:
    """Return `NAME` or `ACCOUNT/NAME` for one of those, or for a role's ARN.

    Raises:
        ValueError: The text has another form, or names a role of IAM Identity Center.
    """
    if arn := _ROLE_ARN.fullmatch(text):
        text = f"{arn[1]}/{arn[2]}"
    if not _ROLE.fullmatch(text):
        raise ValueError("expected the name or ARN of one IAM role")
    if text.rpartition("/")[2].startswith(IDENTITY_CENTER_PREFIX):
        raise ValueError(
            "people use this Identity Center role, so Driftwarden never attributes an edit solely to it"
        )
    return text


def shorten_role(role: str, account: str) -> str:
    """Return a result of `parse_role` as it is written for a stack of `account`."""
    return role.removeprefix(f"{account}/")


def build_role_key(role: str, account: str) -> str:
    """Return the `Writer.key` of an automated role, given its name as written for a stack of `account`."""
    own_account, _, name = role.rpartition("/")
    return f"{own_account or account}:role/{name}"
