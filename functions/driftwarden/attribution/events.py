"""Parses CloudTrail records and selects the one that best explains a change.

Request parameters can contain secrets, so they are compared but never stored.

Sources: CloudTrail User Guide, "CloudTrail userIdentity element" and "CloudTrail record contents".
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, Literal, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.model import Change

Certainty: TypeAlias = Literal["exact", "operation", "resource only"]

CERTAINTIES: Final[tuple[Certainty, ...]] = ("exact", "operation", "resource only")
_DEEPEST: Final = 20
_TOOLS: Final = (
    ("console.", "console"),
    ("AWS Internal", "console"),
    ("signin.amazonaws.com", "console"),
    ("cloudformation.amazonaws.com", "CloudFormation"),
    ("aws-cli/", "AWS CLI"),
    ("Terraform", "Terraform"),
    ("OpenTofu", "OpenTofu"),
    ("Pulumi", "Pulumi"),
    ("aws-cdk", "AWS CDK"),
    ("Boto3", "SDK for Python"),
    ("Botocore", "SDK for Python"),
    ("aws-sdk-", "an AWS SDK"),
)
# Event sources that are not the service's name in lower case.
_SOURCES: Final = {
    "CertificateManager": "acm",
    "CloudWatch": "monitoring",
    "Cognito": "cognito-idp",
    "ApiGatewayV2": "apigateway",
    "DocDB": "rds",
    "Neptune": "rds",
    "EFS": "elasticfilesystem",
    "ElasticLoadBalancingV2": "elasticloadbalancing",
    "KinesisFirehose": "firehose",
    "StepFunctions": "states",
    "ApplicationAutoScaling": "application-autoscaling",
}
_GLOBAL: Final = frozenset({"IAM", "CloudFront", "Route53", "Budgets"})
_UNNAMED: Final = {
    "Root": ("the account's root user", ""),
    "AWSService": ("AWS service", "invokedBy"),
    "AWSAccount": ("account", "accountId"),
}
_ENDING: Final = ("Delete", "Terminate", "Remove", "Schedule")
GLOBAL_REGION: Final = "us-east-1"


@dataclass(frozen=True, slots=True, kw_only=True)
class Deed:
    """The reportable fields of a CloudTrail write event. `person` is the most specific identity in it."""

    event_id: str
    time: str
    name: str
    source: str
    region: str
    person: str
    role: str
    tool: str

    @property
    def url(self) -> str:
        """The event's URL in the CloudTrail console."""
        return (
            f"https://console.aws.amazon.com/cloudtrailv2/home?region={self.region}#/events/{self.event_id}"
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Suspect:
    """The CloudTrail event that most likely caused a change.

    `certainty` is `exact` if the event sets the property to its live value, `operation` if it sets the
    property to any value, and `resource only` for any other write to the resource.
    """

    deed: Deed
    certainty: Certainty


def event_source(resource_type: str) -> str:
    """Return the CloudTrail `eventSource` of a resource type, such as `sqs.amazonaws.com`."""
    service = _service(resource_type)
    return f"{_SOURCES.get(service, service.lower())}.amazonaws.com"


def event_region(resource_type: str, region: str) -> str:
    """Return the region in which CloudTrail logs a resource type's events."""
    return GLOBAL_REGION if _service(resource_type) in _GLOBAL else region


def _service(resource_type: str) -> str:
    return resource_type.removeprefix("AWS::").partition("::")[0]


def spellings(physical_id: str) -> tuple[str, ...]:
    """Return the names that events may use: the physical id and, for an ARN or URL, its last segment."""
    if physical_id.startswith(("arn:", "https://")):
        return (physical_id, re.split(r"[:/]", physical_id)[-1])
    return (physical_id,)


def suspect(
    records: list[Mapping[str, Any]], changes: tuple[Change, ...], physical_id: str, resource_type: str
) -> Suspect | None:
    """Select the most certain event that explains the changes, preferring the newest.

    Args:
        records: Full CloudTrail records in any order. Only successful writes that name the resource count.
        changes: The changes to explain; empty for a deleted resource.
        physical_id: Physical id of the resource.
        resource_type: CloudFormation type name.

    Returns:
        The attribution, or None if no record matches.
    """
    source, ids = event_source(resource_type), frozenset(spellings(physical_id))
    found = [
        Suspect(deed=deed_of(record), certainty=_certainty(record, changes))
        for record in records
        if _counts(record, source) and ids & set(texts(named(record)))
    ]
    newest_first = sorted(found, key=lambda one: one.deed.time, reverse=True)
    return min(newest_first, key=lambda one: CERTAINTIES.index(one.certainty), default=None)


def deed_of(record: Mapping[str, Any]) -> Deed:
    """Extract the reportable fields from a CloudTrail record."""
    identity = _map(record.get("userIdentity"))
    return Deed(
        event_id=_text(record.get("eventID")),
        time=_text(record.get("eventTime")),
        name=_text(record.get("eventName")),
        source=_text(record.get("eventSource")),
        region=_text(record.get("awsRegion")),
        person=_person(identity),
        role=_text(_map(_map(identity.get("sessionContext")).get("sessionIssuer")).get("userName")),
        tool=_tool(record),
    )


def wrote(record: Mapping[str, Any]) -> bool:
    """Return whether the record is a successful write. `readOnly` can be a boolean or a string."""
    return str(record.get("readOnly")).lower() != "true" and not record.get("errorCode")


def _counts(record: Mapping[str, Any], source: str) -> bool:
    return wrote(record) and record.get("eventSource") == source


def named(record: Mapping[str, Any]) -> list[Any]:
    """Return the fields of a CloudTrail record that can name resources."""
    return [record.get("requestParameters"), record.get("resources")]


def _certainty(record: Mapping[str, Any], changes: tuple[Change, ...]) -> Certainty:
    if not changes:
        return "operation" if _text(record.get("eventName")).startswith(_ENDING) else "resource only"
    members = dict(_members(record.get("requestParameters")))
    best = len(CERTAINTIES) - 1
    for change in changes:
        words = [step.lower() for step in change.path if isinstance(step, str)]
        for word in {*words[:1], *words[-1:]}:
            if word in members:
                same = str(members[word]).lower() == str(change.aws).lower()
                best = min(best, 0 if same else 1)
    return CERTAINTIES[best]


def _members(value: Any, depth: int = 0) -> Iterator[tuple[str, Any]]:
    """Yield `(lowercase name, value)` pairs, children first so that their parent wins in a dict."""
    if depth > _DEEPEST:
        return
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _members(item, depth + 1)
            yield str(key).lower(), item
    elif isinstance(value, list):
        for item in value:
            yield from _members(item, depth + 1)


def texts(value: Any, depth: int = 0) -> Iterator[str]:
    """Yield every string in a JSON value, excluding object keys."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping | list) and depth <= _DEEPEST:
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from texts(item, depth + 1)


def _person(identity: Mapping[str, Any]) -> str:
    session = _map(identity.get("sessionContext"))
    if named := _text(session.get("sourceIdentity")):
        return named
    if user := _text(_map(identity.get("onBehalfOf")).get("userId")):
        return f"Identity Center user {user}"
    kind, arn = _text(identity.get("type")), _text(identity.get("arn"))
    if kind == "AssumedRole":
        # Assumed roles have no userName. The ARN ends with the session name (an email address for SSO).
        return arn.rsplit("/", 1)[-1]
    if kind in _UNNAMED:
        word, member = _UNNAMED[kind]
        return f"{word} {_text(identity.get(member))}".rstrip()
    provider = _text(_map(session.get("webIdFederationData")).get("federatedProvider"))
    name = _text(identity.get("userName")) or arn.rsplit("/", 1)[-1] or kind or "unknown principal"
    return f"{name} ({provider})" if provider else name


def _tool(record: Mapping[str, Any]) -> str:
    if str(record.get("sessionCredentialFromConsole")).lower() == "true":
        return "console"
    agent = _text(record.get("userAgent"))
    return next((tool for word, tool in _TOOLS if word in agent), "another tool" if agent else "unknown")


def _map(value: Any) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}


def _text(value: Any) -> str:
    return value if isinstance(value, str) else ""
