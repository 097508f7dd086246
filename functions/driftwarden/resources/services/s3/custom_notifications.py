"""The event notifications that custom resources put on a bucket.

The CDK does not declare notifications on the bucket. A custom resource puts them there after the bucket is
created, so the expected notifications are the bucket's own and those of such resources. The bucket's own come
from its template or were recorded after a deploy, possibly before the custom resource last ran.
"""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.services.backup import is_bucket_selected
from driftwarden.resources.services.s3.notifications import (
    NOTIFICATION_LISTS,
    convert_notifications,
)
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import (
    OwnedElementsFinder,
    RecordLookup,
    SiblingLookup,
    mapping_or_empty,
    refers_to,
)
from driftwarden.resources.spec.watched import WatchedField

_EVENT_BRIDGE_FLAG: Final = "EventBridgeConfiguration.EventBridgeEnabled"


def _find_custom_resources(record: ResourceState, stack: SiblingLookup) -> Iterator[Properties]:
    """Yield the properties of the CDK custom resources that configure this bucket's notifications."""
    for other in stack.find_by_type("Custom::S3BucketNotifications"):
        is_valid = isinstance(other.properties.get("NotificationConfiguration"), Mapping)
        if is_valid and refers_to(other.properties.get("BucketName"), record, "BucketName"):
            yield other.properties


def _find_declared_configurations(record: ResourceState, stack: SiblingLookup) -> Iterator[Properties]:
    """Yield the configurations, in the API's format, that any custom resource puts on this bucket."""
    for custom in _find_custom_resources(record, stack):
        yield custom["NotificationConfiguration"]
    for call in find_sdk_calls(stack, "PutBucketNotificationConfiguration"):
        configuration = call.request.get("NotificationConfiguration")
        if isinstance(configuration, Mapping) and refers_to(call.request.get("Bucket"), record):
            yield configuration


class _Trigger(NamedTuple):
    """One event of a notification. One notification with two events equals two with one event each."""

    destination: str
    event: str
    key_filters: tuple[str, ...]


def _list_triggers(entry: Any) -> set[_Trigger]:
    if not isinstance(entry, Mapping):
        return set()

    filters = []
    for rule in get_list(entry, "Filter.S3Key.Rules"):
        name = str(get_path(rule, "Name")).lower()
        text = get_path(rule, "Value")
        if text not in (ABSENT, ""):
            filters.append(f"{name}={text}")

    destination = entry.get("Function") or entry.get("Queue") or entry.get("Topic")
    events = get_list(entry, "Events") or [entry.get("Event")]
    return {_Trigger(str(destination), str(event), tuple(sorted(filters))) for event in events}


def _is_unresolved(entry: Any) -> bool:
    """Return whether an entry contains a dynamic reference, a masked secret or an unknown value."""
    return "{{resolve:" in str(entry) or "***" in str(entry) or has_unknown(entry)


def _covers(declared: Any, entry: Any) -> bool:
    """Return whether a declared notification accounts for all triggers of `entry`."""
    if _is_unresolved(declared):
        # The triggers are not known, so one equal field is enough.
        return isinstance(entry, Mapping) and any(entry.get(name) == declared[name] for name in declared)
    return _list_triggers(entry) <= _list_triggers(declared)


def build_custom_notification_finder(name: str) -> OwnedElementsFinder:
    """Build a finder for the entries of list `name` that custom resources declare.

    It yields one predicate per declared entry, which matches the bucket's entries that it covers.
    """

    def find_entries(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for configuration in _find_declared_configurations(record, stack):
            for entry in convert_notifications(configuration).get(name, ()):
                yield partial(_covers, entry)

    return find_entries


def find_custom_event_bridge_flag(record: ResourceState, stack: SiblingLookup) -> Iterator[bool]:
    """Yield True if a custom resource, AWS Backup or GuardDuty enables EventBridge for the bucket."""
    if is_bucket_selected(record, stack):
        yield True

    for plan in stack.find_by_type("AWS::GuardDuty::MalwareProtectionPlan"):
        if refers_to(
            get_path(plan.properties, "ProtectedResource.S3Bucket.BucketName"), record, "BucketName"
        ):
            yield True

    for configuration in _find_declared_configurations(record, stack):
        if "EventBridgeConfiguration" in configuration:
            yield True


def _read_undeclared_delivery(context: ResourceRead) -> Any:
    """Return the state of the delivery to EventBridge, or UNKNOWN if the property's comparison covers it."""
    record = context.record
    path = f"NotificationConfiguration.{_EVENT_BRIDGE_FLAG}"
    if any(get_path(values, path) is not ABSENT for values in (record.properties, record.baseline)):
        return UNKNOWN
    for custom in _find_custom_resources(record, RecordLookup(context.siblings)):
        if "EventBridgeConfiguration" in custom["NotificationConfiguration"]:
            return UNKNOWN
    if context.get("notifications.EventBridgeConfiguration") is ABSENT:
        return ABSENT
    return "Enabled"


EVENT_BRIDGE_DELIVERY: Final = WatchedField(
    _read_undeclared_delivery,
    empty="Disabled",
    derived_from=("NotificationConfiguration",),
    set_unseen_by=lambda record, stack: ("Enabled" for _ in find_custom_event_bridge_flag(record, stack)),
    is_automatic=lambda state: state == "Enabled",
)
"""AWS Backup and GuardDuty turn the delivery on, even without a stack. Turning it off stops every rule."""


def resolve_custom_notifications(value: ControlledValue) -> Any:
    """Return the expected notifications: the baseline, plus what the CDK's custom resources declare.

    For example, the baseline notifies queue A, and a custom resource declares queue B. Both are expected. If
    the custom resource is `Managed`, it replaces all notifications and may have removed A itself. A is then
    expected only while the bucket still has it. The same applies to delivery to EventBridge.
    """
    expected = value.expected
    for custom in _find_custom_resources(value.record, value.stack):
        declared = convert_notifications(custom["NotificationConfiguration"])
        if expected in (ABSENT, {}) and _is_intact(declared, value.actual):
            continue  # Without a baseline, other notifications are undeclared values rather than drift.

        if str(custom.get("Managed")).lower() == "true":
            expected = _drop_replaced(mapping_or_empty(expected), value.actual)
        expected = _add_declared(mapping_or_empty(expected), declared, value.actual)
    return expected


def _drop_replaced(baseline: Properties, actual: Any) -> dict[str, Any]:
    """Return the baseline without the notifications that the bucket no longer has."""
    result = dict(baseline)
    if get_path(actual, _EVENT_BRIDGE_FLAG) is not True:
        result["EventBridgeConfiguration"] = {"EventBridgeEnabled": False}

    for target in NOTIFICATION_LISTS:
        name = target.property_name
        if entries := get_list(baseline, name):
            result[name] = [entry for entry in entries if entry in get_list(actual, name)]
    return result


def _add_declared(baseline: Properties, declared: Properties, actual: Any) -> dict[str, Any]:
    """Return the baseline with the notifications of one custom resource."""
    result = dict(baseline)
    if get_path(declared, _EVENT_BRIDGE_FLAG):
        result["EventBridgeConfiguration"] = declared["EventBridgeConfiguration"]

    for target in NOTIFICATION_LISTS:
        name = target.property_name
        if name in declared:
            result[name] = _merge_entries(get_list(baseline, name), declared[name], get_list(actual, name))
    return result


def _is_intact(declared: Mapping[str, Any], actual: Any) -> bool:
    """Return whether the bucket still has all declared notifications."""
    wanted: set[_Trigger] = set()
    live: set[_Trigger] = set()
    for name in declared:
        for entry in get_list(declared, name):
            wanted |= _list_triggers(entry)
        for entry in get_list(actual, name):
            live |= _list_triggers(entry)

    lost_event_bridge = (
        get_path(declared, _EVENT_BRIDGE_FLAG) and get_path(actual, _EVENT_BRIDGE_FLAG) is not True
    )
    return wanted <= live and not lost_event_bridge


def _merge_entries(baseline: list[Any], declared: list[Any], live: list[Any]) -> list[Any]:
    """Return the expected entries of one list.

    These are the baseline entries that no declared entry covers and, for each declared entry:

    - The live entries that it covers. They are copied, so that their ids and grouping are not drift.
    - One entry for each of its triggers that the bucket lacks, which then shows as drift. An unresolved
      entry adds none, because its triggers are not known.
    """
    merged = [entry for entry in baseline if not any(_covers(item, entry) for item in declared)]
    for item in declared:
        covered = [entry for entry in live if _covers(item, entry)]
        missing = _list_triggers(item).difference(*map(_list_triggers, covered))
        merged += [entry for entry in covered if entry not in merged]
        if not _is_unresolved(item):
            fields = {key: field for key, field in item.items() if key not in ("Id", "Events")}
            merged += [{**fields, "Event": trigger.event} for trigger in sorted(missing)]
    return merged
