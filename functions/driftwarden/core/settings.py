"""Validation of configuration settings, with errors that say what to write instead."""

import re
from dataclasses import dataclass
from typing import Annotated, Any, Final

from pydantic import AfterValidator, ConfigDict, Strict

from driftwarden.core.stacks import SourceKind

ROLE_ARN_PATTERN: Final = r"^arn:aws[a-z-]*:iam::\d{12}:role/[\w+=,.@/-]+$"


@dataclass(frozen=True, slots=True)
class StringFormat:
    """Pydantic annotation that requires a full match of `pattern`.

    `expected` describes the format in error messages and in the configuration reference.
    """

    pattern: str
    expected: str

    def validate(self, value: str) -> str:
        """Return `value`, or raise ValueError if it has another format."""
        if not re.fullmatch(self.pattern, value):
            raise ValueError(f"invalid value; expected {self.expected}")
        return value

    def __get_pydantic_core_schema__(self, annotated: Any, handler: Any) -> Any:
        return AfterValidator(self.validate).__get_pydantic_core_schema__(annotated, handler)

    def __get_pydantic_json_schema__(self, schema: Any, handler: Any) -> Any:
        return {**handler(schema), "format": self.expected}


RoleArn = Annotated[str, StringFormat(ROLE_ARN_PATTERN, "a role ARN: `arn:aws:iam::ACCOUNT:role/NAME`")]
BucketName = Annotated[
    str, StringFormat(r"[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]", "an S3 bucket name, without `s3://`")
]
Prefix = Annotated[
    str,
    StringFormat(
        r"[A-Za-z0-9!_.()'-]+(/[A-Za-z0-9!_.()'-]+)*",
        "an S3 key prefix such as `team/cdkd`, without a leading or trailing slash",
    ),
]
OwnerName = Annotated[
    str, StringFormat(r"[\w .:/=+@-]{1,256}", "1 to 256 letters, digits, spaces or `_.:/=+@-`")
]
LaxSourceKind = Annotated[SourceKind, Strict(False)]
"""A source that is written as text, also in a strict model."""
_MAILBOX_PART: Final = r"[\w!#$%&'*+=?^`{|}~-]+"
SUBSCRIBER_FORMAT: Final = StringFormat(
    rf"{_MAILBOX_PART}(\.{_MAILBOX_PART})*@[\w-]+(\.[\w-]+)+"
    r"|https://\S*[^\s,;.>]"
    r"|arn:aws[a-z-]*:sqs:[a-z0-9-]+:\d{12}:[\w-]+(\.fifo)?",
    "an email address, an HTTPS URL or an SQS queue ARN, without punctuation around it",
)


TABLE_CONFIG: Final = ConfigDict(
    extra="forbid", frozen=True, strict=True, defer_build=True, use_attribute_docstrings=True
)
"""Model settings for a table of the file. Attribute docstrings become the configuration reference."""
