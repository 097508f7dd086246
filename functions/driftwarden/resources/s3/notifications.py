"""S3 bucket event notifications."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.answers import dig
from driftwarden.resources.convert import Converter, back, each, pick
from driftwarden.resources.siblings import Owner, Stack, With, listed, refers

_RULES: Final = each(pick("Name", "Value"))


def _read_key_rules(value: Mapping[str, Any]) -> dict[str, Any]:
    rules = dig(value, "Key.FilterRules")
    return {} if rules is ABSENT else {"S3Key": {"Rules": _RULES(rules)}}


def _key_rules(value: Mapping[str, Any]) -> dict[str, Any]:
    rules = dig(value, "S3Key.Rules")
    return {} if rules is ABSENT else {"Key": {"FilterRules": back(_RULES, rules)}}


def _entry(target: str, arn: str) -> Converter:
    """Build a notification converter. CloudFormation allows one `Event`; the API allows several."""
    convert = pick(
        "Id", Filter=("Filter", Converter(read=_read_key_rules, write=_key_rules)), **{target: arn}
    )

    def read(entry: Mapping[str, Any]) -> dict[str, Any]:
        events = entry.get("Events", ())
        return {**convert(entry), **({"Event": events[0]} if len(events) == 1 else pick("Events")(entry))}

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        made = {name: item for name, item in back(convert, value).items() if item != {}}
        return {**made, "Events": value.get("Events") or [value["Event"]]}

    return Converter(read=read, write=write)


TARGETS: Final = (
    ("TopicConfigurations", "TopicConfigurations", _entry("Topic", "TopicArn")),
    ("QueueConfigurations", "QueueConfigurations", _entry("Queue", "QueueArn")),
    ("LambdaConfigurations", "LambdaFunctionConfigurations", _entry("Function", "LambdaFunctionArn")),
)
"""Tuples of (CloudFormation property, API field, entry converter)."""


def notifications(answer: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a GetBucketNotificationConfiguration response to CloudFormation's format.

    The API signals EventBridge delivery with an empty object; CloudFormation uses a boolean.
    """
    made: dict[str, Any] = {
        "EventBridgeConfiguration": {"EventBridgeEnabled": "EventBridgeConfiguration" in answer}
    }
    for name, member, convert in TARGETS:
        if answer.get(member):
            made[name] = [convert(entry) for entry in answer[member]]
    return made


def set_by_custom_resource(member: str, arn: str) -> Owner:
    """Build a finder for notifications set by the CDK's Custom::S3BucketNotifications resource."""

    def owner(record: Record, stack: Stack) -> Iterator[Any]:
        for other in stack.of_type("Custom::S3BucketNotifications"):
            if refers(other.properties.get("BucketName"), record, "BucketName"):
                wanted = other.properties.get("NotificationConfiguration")
                for kinds in wanted.values() if isinstance(wanted, Mapping) else ():
                    yield from (With(member, item[arn]) for item in listed(kinds) if arn in item)

    return owner


def switched_by_custom_resource(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("Custom::S3BucketNotifications"):
        wanted = other.properties.get("NotificationConfiguration")
        named = refers(other.properties.get("BucketName"), record, "BucketName")
        if named and isinstance(wanted, Mapping) and "EventBridgeConfiguration" in wanted:
            yield {"EventBridgeEnabled": True}
