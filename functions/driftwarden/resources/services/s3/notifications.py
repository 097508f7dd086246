"""Convert a bucket's event notifications between the S3 API and CloudFormation."""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import Converter, map_items, pick, to_request_value
from driftwarden.resources.spec.responses import get_path

_RULES: Final = map_items(pick("Name", "Value"))


def _read_key_rules(value: Mapping[str, Any]) -> dict[str, Any]:
    rules = get_path(value, "Key.FilterRules")
    if rules is ABSENT:
        return {}
    return {"S3Key": {"Rules": _RULES(rules)}}


def _serialize_key_rules(value: Mapping[str, Any]) -> dict[str, Any]:
    rules = get_path(value, "S3Key.Rules")
    if rules is ABSENT:
        return {}
    return {"Key": {"FilterRules": to_request_value(_RULES, rules)}}


def _build_entry_converter(target: str, arn: str) -> Converter:
    """Build a notification converter. CloudFormation allows one `Event`; the API allows several."""
    convert = pick(
        "Id", Filter=("Filter", Converter(read=_read_key_rules, write=_serialize_key_rules)), **{target: arn}
    )

    def read(entry: Mapping[str, Any]) -> dict[str, Any]:
        events = entry.get("Events", ())
        if len(events) == 1:
            return {**convert(entry), "Event": events[0]}
        return {**convert(entry), **pick("Events")(entry)}

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        result = {name: item for name, item in to_request_value(convert, value).items() if item != {}}
        return {**result, "Events": value.get("Events") or [value["Event"]]}

    return Converter(read=read, write=write)


class NotificationList(NamedTuple):
    """The list of notifications for one kind of destination."""

    property_name: str
    api_name: str
    convert_entry: Converter


NOTIFICATION_LISTS: Final = (
    NotificationList(
        "TopicConfigurations", "TopicConfigurations", _build_entry_converter("Topic", "TopicArn")
    ),
    NotificationList(
        "QueueConfigurations", "QueueConfigurations", _build_entry_converter("Queue", "QueueArn")
    ),
    NotificationList(
        "LambdaConfigurations",
        "LambdaFunctionConfigurations",
        _build_entry_converter("Function", "LambdaFunctionArn"),
    ),
)


def convert_notifications(response: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a GetBucketNotificationConfiguration response to CloudFormation's format.

    The API signals EventBridge delivery with an empty object; CloudFormation uses a boolean.
    """
    result: dict[str, Any] = {
        "EventBridgeConfiguration": {"EventBridgeEnabled": "EventBridgeConfiguration" in response}
    }
    for name, field, convert in NOTIFICATION_LISTS:
        if response.get(field):
            result[name] = [convert(entry) for entry in response[field]]
    return result
