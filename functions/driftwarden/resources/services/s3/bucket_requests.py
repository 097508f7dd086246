"""Build the requests that revert S3 bucket configurations, from values in CloudFormation's format.

S3 replaces each configuration as a whole, and stores fields that CloudFormation does not model. Unchanged
rules are therefore resent as S3 returned them, and drifted rules keep their unmodeled fields.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.s3 import rules
from driftwarden.resources.services.s3.notifications import NOTIFICATION_LISTS
from driftwarden.resources.spec.converters import ConvertFunction, to_request_value
from driftwarden.resources.spec.protocols import ResourceUpdate

_FILTER_WRAPPER: Final = "And"
"""The field in which a rule's filter groups its conditions."""


def _merge_unmodeled_fields(
    request: Mapping[str, Any], live: Mapping[str, Any], round_tripped: Mapping[str, Any]
) -> dict[str, Any]:
    """Add to `request` the fields of `live` that a round trip through CloudFormation's format loses.

    All arguments have the API's format. `round_tripped` is `live` after that round trip, so a field that it
    lacks is one that CloudFormation does not model.

    The filter wrapper is an exception. The round trip turns `{"And": {"Prefix": "a"}}` into `{"Prefix": "a"}`
    and loses no condition. Copying `And` would add the live filter to the expected one.
    """
    merged = dict(request)
    for name, value in live.items():
        if name not in round_tripped:
            if name != _FILTER_WRAPPER:
                merged.setdefault(name, value)
        elif isinstance(value, Mapping) and isinstance(merged.get(name), Mapping):
            merged[name] = _merge_unmodeled_fields(merged[name], value, round_tripped[name])
    return merged


def serialize_config(desired: Any, live: Any, convert: ConvertFunction) -> Any:
    """Convert a baseline value to the API format, preserving unmodeled live fields."""
    result = to_request_value(convert, desired)
    if live is ABSENT:
        return result
    return _merge_unmodeled_fields(result, live, to_request_value(convert, convert(live)))


def _serialize_rules(desired: list[Any], live: list[Any], convert: ConvertFunction) -> Iterator[Any]:
    """Yield each desired rule in the API's format. An unchanged rule is yielded as S3 returned it."""
    for rule in desired:
        unchanged = next((other for other in live if convert(other) == rule), ABSENT)
        if unchanged is ABSENT:
            yield serialize_config(rule, find_live_rule(rule, live), convert)
        else:
            yield unchanged


def find_live_rule(rule: Mapping[str, Any], live: list[Any]) -> Any:
    """Return the live rule with the same id, or ABSENT."""
    name = rule.get("Id")
    for other in live:
        if name and name in (other.get("ID"), other.get("Id")):
            return other
    return ABSENT


def build_lifecycle_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, or `{}` if no rules remain and a delete call is needed instead."""
    live = update.get("lifecycle.Rules", [])
    desired = update.get_desired("LifecycleConfiguration.Rules")
    if desired in (ABSENT, []):
        return {}

    result = list(_serialize_rules(desired, live, rules.lifecycle_rule))
    # A top-level Prefix is deprecated, and a template's form is the same for both. Only cdkd's capture tells
    # them apart. Even there, rules cannot mix the two, and NewerNoncurrentVersions requires a Filter.
    needs_filter = any("Filter" in rule or "NewerNoncurrentVersions" in str(rule) for rule in result)
    if needs_filter or update.record.cdkd_capture is None:
        result = [rules.move_prefix_to_filter(rule) for rule in result]

    size_path = "LifecycleConfiguration.TransitionDefaultMinimumObjectSize"
    size = update.get_desired(size_path)
    if size is ABSENT and not update.differs(size_path):
        size = update.get("lifecycle.TransitionDefaultMinimumObjectSize")
    if size is not ABSENT:
        request |= {"TransitionDefaultMinimumObjectSize": size}
    return {**request, "LifecycleConfiguration": {"Rules": result}}


def build_logging_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, preserving the grants on an unchanged target. An empty status disables logging."""
    desired = update.desired.get("LoggingConfiguration")
    live = update.get("logging")
    status = {}
    if desired:
        settings = serialize_config(desired, live, rules.logging)
        if settings.get("TargetBucket") != update.get("logging.TargetBucket"):
            # They would open the logs of another bucket, and one without ACLs rejects them.
            settings.pop("TargetGrants", None)
        if settings:
            status["LoggingEnabled"] = {"TargetPrefix": "", **settings}
    return {**request, "BucketLoggingStatus": status}


def build_replication_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, preserving ExistingObjectReplication, which templates cannot set.

    If no rules remain, return `{}`, which is not sent. `DELETE_REPLICATION` runs instead.
    """
    desired = update.desired.get("ReplicationConfiguration")
    if not desired or not desired.get("Rules"):
        return {}

    live = update.get("replication", {})
    result = {
        **to_request_value(rules.replication, desired),
        "Rules": list(_serialize_rules(desired["Rules"], live.get("Rules", []), rules.replication_rule)),
    }
    return {**request, "ReplicationConfiguration": result}


def keep_undeclared_hold(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Resend a default event hold that the template does not declare, unless the retention is removed."""
    hold = update.get("lock.Rule.DefaultRetention.DefaultEventHold")
    lock = request.get("ObjectLockConfiguration", {})
    retention = lock.get("Rule", {}).get("DefaultRetention")
    if hold is ABSENT or not retention:
        return request
    rule = {"DefaultRetention": {"DefaultEventHold": hold, **retention}}
    return {**request, "ObjectLockConfiguration": {**lock, "Rule": rule}}


def build_notifications_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build a request with all notification types, since S3 removes omitted ones."""
    desired = update.desired.get("NotificationConfiguration") or {}
    result: dict[str, Any] = {}
    for name, field, convert in NOTIFICATION_LISTS:
        live = update.get(f"notifications.{field}", [])
        entries = list(_serialize_rules(desired.get(name, []), live, convert))
        if entries:
            result[field] = entries
    if _enables_event_bridge(update, desired):
        result["EventBridgeConfiguration"] = {}
    return {**request, "NotificationConfiguration": result}


def _enables_event_bridge(update: ResourceUpdate, desired: Mapping[str, Any]) -> bool:
    """Return the desired EventBridge setting, or the live one if none is expected."""
    if "EventBridgeConfiguration" in desired:
        return (desired["EventBridgeConfiguration"] or {}).get("EventBridgeEnabled") in (True, "true")
    return update.get("notifications.EventBridgeConfiguration") is not ABSENT
