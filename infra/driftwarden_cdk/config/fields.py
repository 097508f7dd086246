"""Validated string types of the configuration file."""

from typing import Annotated

from pydantic import AfterValidator

from driftwarden.aws.denials import READ_ACTION_PATTERN
from driftwarden.core.settings import SUBSCRIBER_FORMAT, StringFormat

from .validators import (
    validate_approval_timeout,
    validate_region,
    validate_schedule,
    validate_tag_key,
    validate_timezone,
    validate_type_name,
)

_ARN = r"arn:aws[a-z-]*"
_ACCOUNT = r"\d{12}"
_LOCATION = rf"[a-z0-9-]+:{_ACCOUNT}"
_ANY_LOCATION = rf"([a-z0-9-]+|\*):({_ACCOUNT}|\*)"
_TAG_CHARACTERS = "letters, digits, spaces or `_.:/=+@-`"

DeploymentName = Annotated[
    str,
    StringFormat(r"[A-Za-z][A-Za-z0-9-]{0,19}", "a letter followed by up to 19 letters, digits or hyphens"),
]
Region = Annotated[
    str,
    StringFormat(r"[a-z]{2,4}(-[a-z]+)+-\d{1,2}", "a region code such as `eu-central-1`"),
    AfterValidator(validate_region),
]
StackName = Annotated[
    str,
    StringFormat(r"[A-Za-z][A-Za-z0-9~-]{0,254}", "a stack name such as `Shop`, or `Parent~Child` if nested"),
]
ScheduleExpression = Annotated[
    str,
    StringFormat(r"(rate|cron)\([^()]+\)", "a schedule such as `rate(1 hour)` or `cron(0 6 * * ? *)`"),
    AfterValidator(validate_schedule),
]
TimeZone = Annotated[
    str,
    StringFormat(r"[A-Za-z]+(/[\w+-]+)*", "an IANA time zone such as `Europe/Berlin`"),
    AfterValidator(validate_timezone),
]
KeyArn = Annotated[
    str,
    StringFormat(rf"{_ARN}:kms:{_LOCATION}:key/[\w-]+", "a KMS key ARN: `arn:aws:kms:REGION:ACCOUNT:key/ID`"),
]
SecretArn = Annotated[
    str,
    StringFormat(
        rf"{_ARN}:(secretsmanager:{_ANY_LOCATION}:secret:[\w/+=.@!-][\w/+=.@!*-]*(\?{{6}})?"
        rf"|ssm:{_ANY_LOCATION}:parameter/[\w.-][\w./*-]*)",
        "the ARN of a Secrets Manager secret or an SSM parameter, with `*` allowed as the region, as the "
        "account and after the start of the name",
    ),
]
ReadAction = Annotated[
    str,
    StringFormat(
        READ_ACTION_PATTERN,
        "a Describe, List or Get action without wildcards, such as `glue:GetDatabase`",
    ),
]
WriteAction = Annotated[
    str,
    StringFormat(r"[a-z0-9-]+:[A-Z][A-Za-z0-9]+", "an IAM action without wildcards, such as `iam:PassRole`"),
]
ServiceName = Annotated[
    str,
    StringFormat(r"[a-z0-9.-]+\.amazonaws\.com(\.cn)?", "a service principal such as `lambda.amazonaws.com`"),
]
PolicyArn = Annotated[
    str,
    StringFormat(
        rf"{_ARN}:iam::({_ACCOUNT}|aws):policy/[\w+=,.@/-]+",
        "a managed policy ARN: `arn:aws:iam::ACCOUNT:policy/NAME`",
    ),
]
ExternalId = Annotated[str, StringFormat(r"[\w+=,.@:/-]{2,64}", "2 to 64 letters, digits or `_+=,.@:/-`")]
FleetName = Annotated[
    str,
    StringFormat(
        r"[A-Za-z0-9][A-Za-z0-9-]{0,39}", "a letter or digit followed by up to 39 letters, digits or hyphens"
    ),
]
TimeSpan = Annotated[
    str,
    StringFormat(r"[1-9]\d{0,5}[smhd]", "a duration such as `90s`, `30m`, `24h` or `7d`"),
    AfterValidator(validate_approval_timeout),
]
TypeName = Annotated[
    str,
    AfterValidator(validate_type_name),
    StringFormat(r"\w+(::\w+){1,3}", "a resource type such as `AWS::SQS::Queue`"),
]
TagKey = Annotated[
    str, StringFormat(r"[\w .:/=+@-]{1,128}", f"1 to 128 {_TAG_CHARACTERS}"), AfterValidator(validate_tag_key)
]
TagValue = Annotated[str, StringFormat(r"[\w .:/=+@-]{1,256}", f"1 to 256 {_TAG_CHARACTERS}")]
CallerPattern = Annotated[
    str,
    StringFormat(
        rf"{_ARN}:(iam|sts)::{_ACCOUNT}:(user|assumed-role)/[\w+=,.@/*-]+",
        "a user or session ARN pattern such as `arn:aws:sts::ACCOUNT:assumed-role/ROLE/*`",
    ),
]
EventBus = Annotated[
    str,
    StringFormat(
        rf"({_ARN}:events:{_LOCATION}:event-bus/)?[A-Za-z0-9._-][A-Za-z0-9._/-]{{0,255}}",
        "an event bus name or ARN",
    ),
]
HttpsUrl = Annotated[str, StringFormat(r"https://[!-~]{1,500}", "an HTTPS URL")]
Subscriber = Annotated[str, SUBSCRIBER_FORMAT]
