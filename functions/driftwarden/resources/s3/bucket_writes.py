"""Writes that revert S3 bucket configurations.

S3 replaces each configuration as a whole, and stores fields that CloudFormation does not model. Unchanged
rules are therefore resent as S3 returned them, and drifted rules keep their unmodeled fields.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import Convert, Converter, back
from driftwarden.resources.s3 import rules
from driftwarden.resources.s3.metadata import ABAC
from driftwarden.resources.s3.notifications import TARGETS
from driftwarden.resources.spec import AnyWrite, By, Write

_BUCKET: Final = {"Bucket": "{id}"}


def _kept(made: Mapping[str, Any], live: Mapping[str, Any], seen: Mapping[str, Any]) -> dict[str, Any]:
    """Add to `request` the fields of `live` that a round trip through CloudFormation's format loses."""
    merged = dict(made)
    for name, value in live.items():
        if name not in seen:
            if name != "And":
                merged.setdefault(name, value)
        elif isinstance(value, Mapping) and isinstance(merged.get(name), Mapping):
            merged[name] = _kept(merged[name], value, seen[name])
    return merged


def _request(desired: Any, live: Any, convert: Convert) -> Any:
    """Convert a baseline value to the API format, preserving unmodeled live fields."""
    made = back(convert, desired)
    return made if live is ABSENT else _kept(made, live, back(convert, convert(live)))


def _rules(desired: list[Any], live: list[Any], convert: Convert) -> Iterator[Any]:
    for rule in desired:
        same = next((other for other in live if convert(other) == rule), ABSENT)
        yield _request(rule, _twin(rule, live), convert) if same is ABSENT else same


def _twin(rule: Mapping[str, Any], live: list[Any]) -> Any:
    """Return the live rule with the same id, or ABSENT."""
    name = rule.get("Id")
    return next((other for other in live if name and name in (other.get("ID"), other.get("Id"))), ABSENT)


def _lifecycle(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, or `{}` if no rules remain and a delete call is needed instead."""
    live = update.get("lifecycle.Rules", [])
    wanted = update.wanted("LifecycleConfiguration.Rules")
    if wanted in (ABSENT, []):
        return {}
    made = list(_rules(wanted, live, rules.lifecycle_rule))
    if any(rule.get("Filter") for rule in made):
        made = [rule if rule in live else _filtered(rule) for rule in made]
    size = update.wanted("LifecycleConfiguration.TransitionDefaultMinimumObjectSize")
    size = update.get("lifecycle.TransitionDefaultMinimumObjectSize") if size is ABSENT else size
    request |= {} if size is ABSENT else {"TransitionDefaultMinimumObjectSize": size}
    return {**request, "LifecycleConfiguration": {"Rules": made}}


def _filtered(rule: dict[str, Any]) -> dict[str, Any]:
    """Move Prefix into Filter, since a configuration cannot mix the two forms."""
    rest = {name: value for name, value in rule.items() if name != "Prefix"}
    return {**rest, "Filter": {"Prefix": rule["Prefix"]}} if "Prefix" in rule else rule


def _logging(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, preserving target grants. An empty status disables logging."""
    wanted = update.desired.get("LoggingConfiguration")
    live = update.get("logging")
    status = {"LoggingEnabled": _request(wanted, live, rules.logging)} if wanted else {}
    return {**request, "BucketLoggingStatus": status}


def _replication(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build the request, preserving ExistingObjectReplication, which templates cannot set."""
    wanted = update.desired.get("ReplicationConfiguration")
    if not wanted or not wanted.get("Rules"):
        return {}
    live = update.get("replication", {})
    made = {
        **back(rules.replication, wanted),
        "Rules": list(_rules(wanted["Rules"], live.get("Rules", []), rules.replication_rule)),
    }
    return {**request, "ReplicationConfiguration": made}


def _notifications(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build a request with all notification types, since S3 removes omitted ones."""
    wanted = update.desired.get("NotificationConfiguration") or {}
    made: dict[str, Any] = {}
    for name, member, convert in TARGETS:
        live = update.get(f"notifications.{member}", [])
        entries = list(_rules(wanted.get(name, []), live, convert))
        if entries:
            made[member] = entries
    if _to_event_bridge(update, wanted):
        made["EventBridgeConfiguration"] = {}
    return {**request, "NotificationConfiguration": made}


def _to_event_bridge(update: Update, wanted: Mapping[str, Any]) -> bool:
    if "EventBridgeConfiguration" in wanted:
        return (wanted["EventBridgeConfiguration"] or {}).get("EventBridgeEnabled") in (True, "true")
    return update.get("notifications.EventBridgeConfiguration") is not ABSENT


_BY_ID: Final[Mapping[str, tuple[str, Converter]]] = {
    "Metrics": ("metrics", rules.metrics),
    "Analytics": ("analytics", rules.analytics),
    "IntelligentTiering": ("tiering", rules.intelligent_tiering),
    "Inventory": ("inventory", rules.inventory),
}


def _set_by_id(update: Update) -> None:
    """Put or delete the metrics, analytics, tiering and inventory configurations that differ."""
    for kind, (answer, convert) in _BY_ID.items():
        if not update.differs(f"{kind}Configurations"):
            continue
        wrong, extra = update.entries(f"{kind}Configurations", "Id")
        live = update.get(answer, [])
        for entry in wrong:
            made = _request(entry, _twin(entry, live), convert)
            name = {"Bucket": update.id, "Id": entry["Id"]}
            update.call(f"PutBucket{kind}Configuration", {**name, f"{kind}Configuration": made})
        for entry in extra:
            update.call(f"DeleteBucket{kind}Configuration", {"Bucket": update.id, "Id": entry["Id"]})


def _set_tags(update: Update) -> None:
    """Replace the tag set, keeping AWS system tags as S3 requires."""
    wrong, extra = update.tag_changes()
    gone = {*wrong, *extra}
    tags = [tag for tag in update.get("tags", []) if tag["Key"] not in gone]
    tags += [{"Key": key, "Value": value} for key, value in sorted(wrong.items())]
    if tags:
        update.call("PutBucketTagging", {"Bucket": update.id, "Tagging": {"TagSet": tags}})
    else:
        update.call("DeleteBucketTagging", {"Bucket": update.id})


def _enables(update: Update) -> bool:
    return bool(update.wanted("VersioningConfiguration.Status") == "Enabled")


def _put(operation: str, action: str, **how: Any) -> Write:
    return Write(operation, _BUCKET, action=f"s3:{action}", **how)


PUBLIC_ACCESS: Final = _put("PutPublicAccessBlock", "PutBucketPublicAccessBlock")
VERSIONING_ON: Final = Write("PutBucketVersioning", _BUCKET, when=_enables)
OWNERSHIP: Final = _put("PutBucketOwnershipControls", "PutBucketOwnershipControls")
NO_OWNERSHIP: Final = _put("DeleteBucketOwnershipControls", "PutBucketOwnershipControls")
ENCRYPTION: Final = _put("PutBucketEncryption", "PutEncryptionConfiguration")
NO_ENCRYPTION: Final = _put("DeleteBucketEncryption", "PutEncryptionConfiguration")
LIFECYCLE: Final = _put(
    "PutBucketLifecycleConfiguration", "PutLifecycleConfiguration", style="bare", complete=_lifecycle
)
NO_LIFECYCLE: Final = _put("DeleteBucketLifecycle", "PutLifecycleConfiguration")
CORS: Final = _put("PutBucketCors", "PutBucketCORS")
NO_CORS: Final = _put("DeleteBucketCors", "PutBucketCORS")
WEBSITE: Final = _put("PutBucketWebsite", "PutBucketWebsite")
NO_WEBSITE: Final = _put("DeleteBucketWebsite", "DeleteBucketWebsite")
LOGGING: Final = _put("PutBucketLogging", "PutBucketLogging", style="bare", complete=_logging)
NOTIFICATIONS: Final = _put(
    "PutBucketNotificationConfiguration", "PutBucketNotification", style="bare", complete=_notifications
)
REPLICATION: Final = _put(
    "PutBucketReplication", "PutReplicationConfiguration", style="bare", complete=_replication
)
NO_REPLICATION: Final = _put("DeleteBucketReplication", "PutReplicationConfiguration")
OBJECT_LOCK: Final = _put("PutObjectLockConfiguration", "PutBucketObjectLockConfiguration")
ACCELERATION: Final = _put("PutBucketAccelerateConfiguration", "PutAccelerateConfiguration")
BY_ID: Final = By(
    _set_by_id,
    tuple(
        Write(f"{verb}Bucket{kind}Configuration", action=f"s3:Put{kind}Configuration")
        for kind in _BY_ID
        for verb in ("Put", "Delete")
    ),
)
TAGS: Final = By(
    _set_tags,
    tuple(Write(f"{verb}BucketTagging", action="s3:PutBucketTagging") for verb in ("Put", "Delete")),
)
VERSIONING_OFF: Final = Write("PutBucketVersioning", _BUCKET, when=lambda update: not _enables(update))

WRITES: Final[tuple[AnyWrite, ...]] = (
    PUBLIC_ACCESS,
    VERSIONING_ON,
    OWNERSHIP,
    NO_OWNERSHIP,
    ENCRYPTION,
    NO_ENCRYPTION,
    LIFECYCLE,
    NO_LIFECYCLE,
    CORS,
    NO_CORS,
    WEBSITE,
    NO_WEBSITE,
    LOGGING,
    NOTIFICATIONS,
    REPLICATION,
    NO_REPLICATION,
    OBJECT_LOCK,
    ACCELERATION,
    BY_ID,
    ABAC,
    TAGS,
    VERSIONING_OFF,
)
"""Writes in execution order. Replication needs versioning, which is enabled early and suspended last."""


def opens(desired: Any, live: Any) -> bool:
    """Return whether the revert disables an active Block Public Access setting."""
    return isinstance(live, Mapping) and any(
        live[name] and not (desired.get(name) if isinstance(desired, Mapping) else None) for name in live
    )


def opens_wholly(desired: Any, live: Any) -> bool:
    """Return whether the revert disables all Block Public Access settings.

    cdkd also records all settings as false for a bucket without this configuration.
    """
    blocks = isinstance(desired, Mapping) and any(desired.values())
    return not blocks and opens(desired, live)


def expires(desired: Any, live: Any) -> bool:
    """Return whether the revert adds or changes a lifecycle rule that expires objects."""
    before = _rules_of(live)
    return any(rule not in before and any("Expir" in name for name in rule) for rule in _rules_of(desired))


def _rules_of(configuration: Any) -> list[Any]:
    found = configuration.get("Rules") if isinstance(configuration, Mapping) else None
    return found if isinstance(found, list) else []


def loses_entries(desired: Any, live: Any) -> bool:
    """Return whether a live notification is missing from the baseline."""
    return isinstance(live, Mapping) and any(
        entry not in (desired.get(name) or [] if isinstance(desired, Mapping) else [])
        for name, entries in live.items()
        if isinstance(entries, list)
        for entry in entries
    )


def allows_acls(desired: Any, live: Any) -> bool:
    return _rules_of(desired) != [{"ObjectOwnership": "BucketOwnerEnforced"}]


def unlocks(desired: Any, live: Any) -> bool:
    """Return whether the baseline has Object Lock disabled."""
    return not (isinstance(desired, Mapping) and desired.get("ObjectLockEnabled"))
