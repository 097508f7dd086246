"""S3 bucket event notifications."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.converters import Converter, map_items, pick, to_request_value
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import (
    MatchByField,
    OwnedElementsFinder,
    SiblingLookup,
    list_or_empty,
    refers_to,
)

_RULES: Final = map_items(pick("Name", "Value"))


def _read_key_rules(value: Mapping[str, Any]) -> dict[str, Any]:
    rules = get_path(value, "Key.FilterRules")
    return {} if rules is ABSENT else {"S3Key": {"Rules": _RULES(rules)}}


def _serialize_key_rules(value: Mapping[str, Any]) -> dict[str, Any]:
    rules = get_path(value, "S3Key.Rules")
    return {} if rules is ABSENT else {"Key": {"FilterRules": to_request_value(_RULES, rules)}}


def _build_entry_converter(target: str, arn: str) -> Converter:
    """Build a notification converter. CloudFormation allows one `Event`; the API allows several."""
    convert = pick(
        "Id", Filter=("Filter", Converter(read=_read_key_rules, write=_serialize_key_rules)), **{target: arn}
    )

    def read(entry: Mapping[str, Any]) -> dict[str, Any]:
        events = entry.get("Events", ())
        return {**convert(entry), **({"Event": events[0]} if len(events) == 1 else pick("Events")(entry))}

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        result = {name: item for name, item in to_request_value(convert, value).items() if item != {}}
        return {**result, "Events": value.get("Events") or [value["Event"]]}

    return Converter(read=read, write=write)


TARGETS: Final = (
    ("TopicConfigurations", "TopicConfigurations", _build_entry_converter("Topic", "TopicArn")),
    ("QueueConfigurations", "QueueConfigurations", _build_entry_converter("Queue", "QueueArn")),
    (
        "LambdaConfigurations",
        "LambdaFunctionConfigurations",
        _build_entry_converter("Function", "LambdaFunctionArn"),
    ),
)
"""Tuples of (CloudFormation property, API field, entry converter)."""


def convert_notifications(response: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a GetBucketNotificationConfiguration response to CloudFormation's format.

    The API signals EventBridge delivery with an empty object; CloudFormation uses a boolean.
    """
    result: dict[str, Any] = {
        "EventBridgeConfiguration": {"EventBridgeEnabled": "EventBridgeConfiguration" in response}
    }
    for name, field, convert in TARGETS:
        if response.get(field):
            result[name] = [convert(entry) for entry in response[field]]
    return result


def build_custom_notification_finder(field: str, arn: str) -> OwnedElementsFinder:
    """Build a finder for notifications set by the CDK's Custom::S3BucketNotifications resource."""

    def owner(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for other in stack.of_type("Custom::S3BucketNotifications"):
            if refers_to(other.properties.get("BucketName"), record, "BucketName"):
                desired = other.properties.get("NotificationConfiguration")
                for kinds in desired.values() if isinstance(desired, Mapping) else ():
                    yield from (
                        MatchByField(field, item[arn]) for item in list_or_empty(kinds) if arn in item
                    )

    return owner


def find_custom_event_bridge_config(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the EventBridge setting of the CDK's notification custom resource for this bucket."""
    for other in stack.of_type("Custom::S3BucketNotifications"):
        desired = other.properties.get("NotificationConfiguration")
        same_bucket = refers_to(other.properties.get("BucketName"), record, "BucketName")
        if same_bucket and isinstance(desired, Mapping) and "EventBridgeConfiguration" in desired:
            yield {"EventBridgeEnabled": True}
