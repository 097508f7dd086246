"""The API calls that read a bucket."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from driftwarden.resources.services.s3 import metadata
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.types import Call

_UNSUPPORTED_CODES: Final = (
    "MethodNotAllowed",
    "NotImplemented",
    "UnsupportedArgument",
    "UnsupportedOperation",
)
"""Error codes from regions and partitions that do not support a feature."""

_TOKENS: Final = ("ContinuationToken", "NextContinuationToken")


def _build_get_call(
    operation: str,
    result_key: str,
    result_path: str = "",
    not_configured_codes: tuple[str, ...] = (),
    unless: Callable[[ResourceRead], bool] | None = None,
) -> Call:
    return Call(
        operation,
        {"Bucket": "{id}"},
        result_path=result_path,
        result_key=result_key,
        not_configured_codes=not_configured_codes,
        detects_deletion=False,
        skip_if=unless,
    )


def _build_list_call(operation: str, result_key: str, result_path: str) -> Call:
    return Call(
        operation,
        {"Bucket": "{id}"},
        result_path=result_path,
        result_key=result_key,
        paginate=_TOKENS,
        not_configured_codes=_UNSUPPORTED_CODES,
        detects_deletion=False,
    )


def _is_unversioned(context: ResourceRead) -> bool:
    """Check whether versioning is off, which rules out Object Lock and replication.

    See the PutObjectLockConfiguration and PutBucketReplication references.
    """
    return bool(context.get("versioning.Status") != "Enabled")


BUCKET_CALLS: Final = (
    Call("HeadBucket", {"Bucket": "{id}"}),
    _build_get_call("GetBucketVersioning", "versioning"),
    _build_get_call(
        "GetBucketEncryption",
        "encryption",
        "ServerSideEncryptionConfiguration.Rules",
        ("ServerSideEncryptionConfigurationNotFoundError",),
    ),
    _build_get_call(
        "GetBucketOwnershipControls",
        "ownership",
        "OwnershipControls.Rules",
        ("OwnershipControlsNotFoundError",),
    ),
    _build_get_call(
        "GetPublicAccessBlock",
        "access",
        "PublicAccessBlockConfiguration",
        ("NoSuchPublicAccessBlockConfiguration",),
    ),
    _build_get_call("GetBucketTagging", "tags", "TagSet", ("NoSuchTagSet",)),
    _build_get_call(
        "GetBucketLifecycleConfiguration",
        "lifecycle",
        not_configured_codes=("NoSuchLifecycleConfiguration",),
    ),
    _build_get_call("GetBucketCors", "cors", "CORSRules", ("NoSuchCORSConfiguration",)),
    _build_get_call(
        "GetBucketWebsite",
        "website",
        not_configured_codes=("NoSuchWebsiteConfiguration", *_UNSUPPORTED_CODES),
    ),
    _build_get_call("GetBucketLogging", "logging", "LoggingEnabled"),
    _build_get_call("GetBucketNotificationConfiguration", "notifications"),
    _build_get_call(
        "GetBucketReplication",
        "replication",
        "ReplicationConfiguration",
        ("ReplicationConfigurationNotFoundError", *_UNSUPPORTED_CODES),
        _is_unversioned,
    ),
    _build_get_call(
        "GetObjectLockConfiguration",
        "lock",
        "ObjectLockConfiguration",
        ("ObjectLockConfigurationNotFoundError", *_UNSUPPORTED_CODES),
        _is_unversioned,
    ),
    _build_get_call(
        "GetBucketAccelerateConfiguration", "acceleration", not_configured_codes=_UNSUPPORTED_CODES
    ),
    _build_list_call("ListBucketMetricsConfigurations", "metrics", "MetricsConfigurationList"),
    _build_list_call("ListBucketAnalyticsConfigurations", "analytics", "AnalyticsConfigurationList"),
    _build_list_call(
        "ListBucketIntelligentTieringConfigurations", "tiering", "IntelligentTieringConfigurationList"
    ),
    _build_list_call("ListBucketInventoryConfigurations", "inventory", "InventoryConfigurationList"),
    *metadata.build_calls(_UNSUPPORTED_CODES),
)
