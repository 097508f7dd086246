"""Writes that revert S3 bucket configurations.

S3 replaces each configuration as a whole, and stores fields that CloudFormation does not model. Unchanged
rules are therefore resent as S3 returned them, and drifted rules keep their unmodeled fields.

`desired` is the expected value, in CloudFormation's format. `bucket.py` assigns the writes to properties, and
uses the predicates at the end of this module to warn about a revert or refuse it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.s3 import rules
from driftwarden.resources.services.s3.metadata import ABAC
from driftwarden.resources.services.s3.notifications import TARGETS
from driftwarden.resources.spec.converters import Converter, ConvertFunction, to_request_value
from driftwarden.resources.spec.dependencies import excluded_by, mutually_exclusive
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, RequestBody, Write

_BUCKET: Final = {"Bucket": "{id}"}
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


def _serialize_config(desired: Any, live: Any, convert: ConvertFunction) -> Any:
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
            yield _serialize_config(rule, _find_live_rule(rule, live), convert)
        else:
            yield unchanged


def _find_live_rule(rule: Mapping[str, Any], live: list[Any]) -> Any:
    """Return the live rule with the same id, or ABSENT."""
    name = rule.get("Id")
    for other in live:
        if name and name in (other.get("ID"), other.get("Id")):
            return other
    return ABSENT


def _build_lifecycle_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, or `{}` if no rules remain and a delete call is needed instead."""
    live = update.get("lifecycle.Rules", [])
    desired = update.get_desired("LifecycleConfiguration.Rules")
    if desired in (ABSENT, []):
        return {}

    result = list(_serialize_rules(desired, live, rules.lifecycle_rule))
    if any("Filter" in rule or "NewerNoncurrentVersions" in str(rule) for rule in result):
        # A configuration cannot mix rules with a Filter and rules with a top-level Prefix, and
        # NewerNoncurrentVersions requires a Filter. So every rule gets one.
        result = [rules.move_prefix_to_filter(rule) for rule in result]

    size = update.get_desired("LifecycleConfiguration.TransitionDefaultMinimumObjectSize")
    if size is ABSENT:
        size = update.get("lifecycle.TransitionDefaultMinimumObjectSize")
    if size is not ABSENT:
        request |= {"TransitionDefaultMinimumObjectSize": size}
    return {**request, "LifecycleConfiguration": {"Rules": result}}


def _build_logging_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, preserving target grants. An empty status disables logging."""
    desired = update.desired.get("LoggingConfiguration")
    live = update.get("logging")
    status = {}
    if desired:
        settings = _serialize_config(desired, live, rules.logging)
        if settings:
            status["LoggingEnabled"] = {"TargetPrefix": "", **settings}
    return {**request, "BucketLoggingStatus": status}


def _build_replication_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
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


def _build_notifications_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build a request with all notification types, since S3 removes omitted ones."""
    desired = update.desired.get("NotificationConfiguration") or {}
    result: dict[str, Any] = {}
    for name, field, convert in TARGETS:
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


_BY_ID: Final[Mapping[str, tuple[str, Converter]]] = {
    "Metrics": ("metrics", rules.metrics),
    "Analytics": ("analytics", rules.analytics),
    "IntelligentTiering": ("tiering", rules.intelligent_tiering),
    "Inventory": ("inventory", rules.inventory),
}
"""The configurations that S3 stores one by one under an `Id`: (key of the read result, converter)."""


def _set_by_id(update: ResourceUpdate) -> None:
    """Put or delete the metrics, analytics, tiering and inventory configurations that differ."""
    for kind, (result_key, convert) in _BY_ID.items():
        if not update.differs(f"{kind}Configurations"):
            continue
        changed, extra = update.diff_entries(f"{kind}Configurations", "Id")
        live = update.get(result_key, [])
        for entry in changed:
            result = _serialize_config(entry, _find_live_rule(entry, live), convert)
            name = {"Bucket": update.id, "Id": entry["Id"]}
            update.call(f"PutBucket{kind}Configuration", {**name, f"{kind}Configuration": result})
        for entry in extra:
            update.call(f"DeleteBucket{kind}Configuration", {"Bucket": update.id, "Id": entry["Id"]})


def _set_tags(update: ResourceUpdate) -> None:
    """Replace the tag set, keeping AWS system tags as S3 requires."""
    changed, extra = update.diff_tags()
    stale_keys = {*changed, *extra}
    tags = [tag for tag in update.get("tags", []) if tag["Key"] not in stale_keys]
    tags += [{"Key": key, "Value": value} for key, value in sorted(changed.items())]
    if tags:
        update.call("PutBucketTagging", {"Bucket": update.id, "Tagging": {"TagSet": tags}})
    else:
        update.call("DeleteBucketTagging", {"Bucket": update.id})


def _enables_versioning(update: ResourceUpdate) -> bool:
    return bool(update.get_desired("VersioningConfiguration.Status") == "Enabled")


def _check_versioning_unused(update: ResourceUpdate) -> None:
    """S3 does not suspend versioning for a bucket that replicates or locks objects."""
    for name in ("ObjectLockConfiguration", "ReplicationConfiguration"):
        if not (_enables_versioning(update) or update.is_unset(name)):
            raise UpdateFailed(f"versioning cannot be suspended while the bucket has its {name}")


def _build_write(operation: str, action: str, **options: Any) -> Write:
    """Declare a write to the bucket. `action` is the IAM action, without its `s3:` prefix."""
    return Write(operation, _BUCKET, action=f"s3:{action}", **options)


PUBLIC_ACCESS: Final = _build_write("PutPublicAccessBlock", "PutBucketPublicAccessBlock")
VERSIONING_ON: Final = Write("PutBucketVersioning", _BUCKET, when=_enables_versioning)
OWNERSHIP: Final = _build_write("PutBucketOwnershipControls", "PutBucketOwnershipControls")
DELETE_OWNERSHIP: Final = _build_write("DeleteBucketOwnershipControls", "PutBucketOwnershipControls")
ENCRYPTION: Final = _build_write("PutBucketEncryption", "PutEncryptionConfiguration")
DELETE_ENCRYPTION: Final = _build_write("DeleteBucketEncryption", "PutEncryptionConfiguration")
LIFECYCLE: Final = _build_write(
    "PutBucketLifecycleConfiguration",
    "PutLifecycleConfiguration",
    body=RequestBody.CUSTOM,
    finalize_request=_build_lifecycle_request,
)
DELETE_LIFECYCLE: Final = _build_write("DeleteBucketLifecycle", "PutLifecycleConfiguration")
CORS: Final = _build_write("PutBucketCors", "PutBucketCORS")
DELETE_CORS: Final = _build_write("DeleteBucketCors", "PutBucketCORS")
WEBSITE: Final = _build_write("PutBucketWebsite", "PutBucketWebsite")
DELETE_WEBSITE: Final = _build_write("DeleteBucketWebsite", "DeleteBucketWebsite")
LOGGING: Final = _build_write(
    "PutBucketLogging", "PutBucketLogging", body=RequestBody.CUSTOM, finalize_request=_build_logging_request
)
NOTIFICATIONS: Final = _build_write(
    "PutBucketNotificationConfiguration",
    "PutBucketNotification",
    body=RequestBody.CUSTOM,
    finalize_request=_build_notifications_request,
)
REPLICATION: Final = _build_write(
    "PutBucketReplication",
    "PutReplicationConfiguration",
    body=RequestBody.CUSTOM,
    finalize_request=_build_replication_request,
)
DELETE_REPLICATION: Final = _build_write("DeleteBucketReplication", "PutReplicationConfiguration")
OBJECT_LOCK: Final = _build_write("PutObjectLockConfiguration", "PutBucketObjectLockConfiguration")
ACCELERATION: Final = _build_write("PutBucketAccelerateConfiguration", "PutAccelerateConfiguration")
BY_ID: Final = CustomWrite(
    _set_by_id,
    tuple(
        Write(f"{verb}Bucket{kind}Configuration", action=f"s3:Put{kind}Configuration")
        for kind in _BY_ID
        for verb in ("Put", "Delete")
    ),
)
TAGS: Final = CustomWrite(
    _set_tags,
    tuple(Write(f"{verb}BucketTagging", action="s3:PutBucketTagging") for verb in ("Put", "Delete")),
)
VERSIONING_OFF: Final = Write(
    "PutBucketVersioning",
    _BUCKET,
    when=lambda update: not _enables_versioning(update),
    check=_check_versioning_unused,
)

WRITES: Final[tuple[AnyWrite, ...]] = (
    PUBLIC_ACCESS,
    VERSIONING_ON,
    OWNERSHIP,
    ENCRYPTION,
    LIFECYCLE,
    CORS,
    WEBSITE,
    LOGGING,
    NOTIFICATIONS,
    REPLICATION,
    OBJECT_LOCK,
    ACCELERATION,
    BY_ID,
    ABAC,
    TAGS,
    VERSIONING_OFF,
)
"""Writes in execution order. Replication needs versioning, which is enabled early and suspended last.

The `DELETE_*` writes need no entry. Each is the `remove` of a property, so `ResourceType` inserts it after
that property's write. It runs when the expected values lack the configuration.
"""


_RETENTION: Final = "ObjectLockConfiguration.Rule.DefaultRetention."
_REDIRECT: Final = "WebsiteConfiguration.RedirectAllRequestsTo"
_PAGES: Final = tuple(
    f"WebsiteConfiguration.{name}" for name in ("ErrorDocument", "IndexDocument", "RoutingRules")
)

DEPENDENCIES: Final = (
    *mutually_exclusive(_RETENTION + "Days", _RETENTION + "Years", evidence="DefaultRetention reference"),
    excluded_by(_REDIRECT, paths=_PAGES, evidence="WebsiteConfiguration reference"),
    excluded_by(
        "WebsiteConfiguration.IndexDocument", paths=(_REDIRECT,), evidence="WebsiteConfiguration reference"
    ),
)


def weakens_public_access_block(desired: Any, live: Any) -> bool:
    """Return whether the revert disables an active Block Public Access setting."""
    kept = mapping_or_empty(desired)
    return any(is_enabled and not kept.get(name) for name, is_enabled in mapping_or_empty(live).items())


def removes_public_access_block(desired: Any, live: Any) -> bool:
    """Return whether the revert disables all Block Public Access settings.

    cdkd also records all settings as false for a bucket without this configuration.
    """
    blocks = isinstance(desired, Mapping) and any(desired.values())
    return not blocks and weakens_public_access_block(desired, live)


def adds_expiration(desired: Any, live: Any) -> bool:
    """Return whether the revert adds or changes a lifecycle rule that expires objects."""
    before = _get_rules(live)
    return any(rule not in before and _has_expiration(rule) for rule in _get_rules(desired))


def _has_expiration(rule: Any) -> bool:
    """Match fields such as ExpirationInDays, NoncurrentVersionExpiration and ExpiredObjectDeleteMarker."""
    return any("Expir" in name for name in rule)


def _get_rules(configuration: Any) -> list[Any]:
    return get_list(configuration, "Rules")


def removes_notifications(desired: Any, live: Any) -> bool:
    """Return whether a live notification is missing from the baseline."""
    for name, entries in mapping_or_empty(live).items():
        kept = mapping_or_empty(desired).get(name) or []
        if any(entry not in kept for entry in list_or_empty(entries)):
            return True
    return False


def allows_acls(desired: Any, live: Any) -> bool:
    """Return whether the desired ownership controls enable ACLs."""
    return _get_rules(desired) != [{"ObjectOwnership": "BucketOwnerEnforced"}]


def disables_object_lock(desired: Any, live: Any) -> bool:
    """Return whether the baseline has Object Lock disabled."""
    return not (isinstance(desired, Mapping) and desired.get("ObjectLockEnabled"))
