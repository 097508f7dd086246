"""The writes that revert an S3 bucket, and their order. `bucket.py` assigns them to properties."""

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.resources.services.s3 import rules
from driftwarden.resources.services.s3.bucket_requests import (
    build_lifecycle_request,
    build_logging_request,
    build_notifications_request,
    build_replication_request,
    find_live_rule,
    keep_undeclared_hold,
    serialize_config,
)
from driftwarden.resources.services.s3.children import check_no_grants
from driftwarden.resources.services.s3.metadata import ABAC
from driftwarden.resources.services.s3.owner import OWN_BUCKET
from driftwarden.resources.spec.converters import Converter
from driftwarden.resources.spec.dependencies import excluded_by, mutually_exclusive
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, RequestBody, Write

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
            result = serialize_config(entry, find_live_rule(entry, live), convert)
            name = {**update.fill(OWN_BUCKET), "Id": entry["Id"]}
            update.call(f"PutBucket{kind}Configuration", {**name, f"{kind}Configuration": result})
        for entry in extra:
            update.call(f"DeleteBucket{kind}Configuration", {**update.fill(OWN_BUCKET), "Id": entry["Id"]})


def _set_tags(update: ResourceUpdate) -> None:
    """Replace the tag set, keeping AWS system tags as S3 requires."""
    changed, extra = update.diff_tags()
    # These requests work in either state, so it does not matter whether a change of ABAC has taken effect.
    if "Enabled" in update.get_values("AbacStatus"):
        _set_tags_under_abac(update, changed, extra)
        return
    stale_keys = {*changed, *extra}
    tags = [tag for tag in update.get("tags", []) if tag["Key"] not in stale_keys]
    tags += [{"Key": key, "Value": value} for key, value in sorted(changed.items())]
    if tags:
        update.call("PutBucketTagging", {**update.fill(OWN_BUCKET), "Tagging": {"TagSet": tags}})
    else:
        update.call("DeleteBucketTagging", update.fill(OWN_BUCKET))


def _set_tags_under_abac(update: ResourceUpdate, changed: Mapping[str, str], extra: list[str]) -> None:
    """A bucket with attribute-based access control rejects PutBucketTagging and DeleteBucketTagging."""
    bucket = {"AccountId": update.account, "ResourceArn": update.fill("arn:{partition}:s3:::{id}")}
    if extra:
        update.call("UntagResource", {**bucket, "TagKeys": extra})
    if changed:
        tags = [{"Key": key, "Value": value} for key, value in sorted(changed.items())]
        update.call("TagResource", {**bucket, "Tags": tags})


def _enables_versioning(update: CheckedUpdate) -> bool:
    return bool(update.get_desired("VersioningConfiguration.Status") == "Enabled")


def _check_versioning(update: CheckedUpdate) -> None:
    """A bucket that replicates or locks objects needs versioning, whichever of the two is reverted."""
    for name in ("ObjectLockConfiguration", "ReplicationConfiguration"):
        if not (_enables_versioning(update) or update.is_unset(name)):
            raise UpdateFailed(
                f"versioning cannot be suspended or off while the bucket has its {name}. Revert both together"
            )


def _check_added(name: str, update: CheckedUpdate) -> None:
    """A bucket that already has this configuration has versioning too."""
    if not update.live.get(name):
        _check_versioning(update)


def _build_write(operation: str, action: str, **options: Any) -> Write:
    """Declare a write to the bucket. `action` is the IAM action, without its `s3:` prefix."""
    return Write(operation, OWN_BUCKET, action=f"s3:{action}", **options)


PUBLIC_ACCESS: Final = _build_write("PutPublicAccessBlock", "PutBucketPublicAccessBlock")
VERSIONING_ON: Final = Write("PutBucketVersioning", OWN_BUCKET, when=_enables_versioning)
OWNERSHIP: Final = _build_write(
    "PutBucketOwnershipControls", "PutBucketOwnershipControls", check=check_no_grants
)
DELETE_OWNERSHIP: Final = _build_write("DeleteBucketOwnershipControls", "PutBucketOwnershipControls")
ENCRYPTION: Final = _build_write("PutBucketEncryption", "PutEncryptionConfiguration")
DELETE_ENCRYPTION: Final = _build_write("DeleteBucketEncryption", "PutEncryptionConfiguration")
LIFECYCLE: Final = _build_write(
    "PutBucketLifecycleConfiguration",
    "PutLifecycleConfiguration",
    body=RequestBody.CUSTOM,
    finalize_request=build_lifecycle_request,
)
DELETE_LIFECYCLE: Final = _build_write("DeleteBucketLifecycle", "PutLifecycleConfiguration")
CORS: Final = _build_write("PutBucketCors", "PutBucketCORS")
DELETE_CORS: Final = _build_write("DeleteBucketCors", "PutBucketCORS")
WEBSITE: Final = _build_write("PutBucketWebsite", "PutBucketWebsite")
DELETE_WEBSITE: Final = _build_write("DeleteBucketWebsite", "DeleteBucketWebsite")
LOGGING: Final = _build_write(
    "PutBucketLogging", "PutBucketLogging", body=RequestBody.CUSTOM, finalize_request=build_logging_request
)
NOTIFICATIONS: Final = _build_write(
    "PutBucketNotificationConfiguration",
    "PutBucketNotification",
    body=RequestBody.CUSTOM,
    finalize_request=build_notifications_request,
)
REPLICATION: Final = _build_write(
    "PutBucketReplication",
    "PutReplicationConfiguration",
    body=RequestBody.CUSTOM,
    check=partial(_check_added, "ReplicationConfiguration"),
    finalize_request=build_replication_request,
)
DELETE_REPLICATION: Final = _build_write("DeleteBucketReplication", "PutReplicationConfiguration")
OBJECT_LOCK: Final = _build_write(
    "PutObjectLockConfiguration",
    "PutBucketObjectLockConfiguration",
    check=partial(_check_added, "ObjectLockConfiguration"),
    finalize_request=keep_undeclared_hold,
)
ACCELERATION: Final = _build_write("PutBucketAccelerateConfiguration", "PutAccelerateConfiguration")
STORAGE_CLASS: Final = Write("PutBucketDefaultStorageClass", OWN_BUCKET)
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
    (
        *(Write(f"{verb}BucketTagging", action="s3:PutBucketTagging") for verb in ("Put", "Delete")),
        *(Write(name, service="s3control", action=f"s3:{name}") for name in ("TagResource", "UntagResource")),
    ),
)
VERSIONING_OFF: Final = Write(
    "PutBucketVersioning",
    OWN_BUCKET,
    when=lambda update: not _enables_versioning(update),
    check=_check_versioning,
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
    STORAGE_CLASS,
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
