"""The API calls that read a bucket."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.resources.services.s3.owner import OWN_BUCKET
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call

_UNSUPPORTED_CODES: Final = (
    "MethodNotAllowed",
    "NotImplemented",
    "UnsupportedArgument",
    "UnsupportedOperation",
)
"""Error codes from regions and partitions that do not support a feature."""

_TOKENS: Final = ("ContinuationToken", "NextContinuationToken")
_EXPECTS_OLDER_METADATA: Final = stack_expects("MetadataTableConfiguration")


def build_bucket_call(
    operation: str,
    result_key: str,
    result_path: str = "",
    not_configured_codes: tuple[str, ...] = (),
    *,
    params: Mapping[str, str] = OWN_BUCKET,
    **options: Any,
) -> Call:
    """Declare the read of one configuration, or of a list of them. The arguments are as in `Call`."""
    paginate: bool | tuple[str, str] = False
    if operation.startswith("List"):
        paginate = _TOKENS
    return Call(
        operation,
        params,
        result_path=result_path,
        result_key=result_key,
        paginate=paginate,
        not_configured_codes=not_configured_codes,
        detects_deletion=False,
        **options,
    )


def _build_metadata_call(name: str, result_key: str, **options: Any) -> Call:
    return build_bucket_call(
        f"GetBucket{name}",
        result_key,
        f"GetBucket{name}Result.{name}Result",
        ("MetadataConfigurationNotFound", *_UNSUPPORTED_CODES),
        **options,
    )


def _may_have_new_metadata(context: ResourceRead) -> bool:
    """The newer call also returns a configuration of the older kind, which would then look undeclared."""
    return stack_expects("MetadataConfiguration")(context) or not _EXPECTS_OLDER_METADATA(context)


def _is_unversioned(context: ResourceRead) -> bool:
    """Check whether versioning is off, which rules out Object Lock and replication.

    See the PutObjectLockConfiguration and PutBucketReplication references.
    """
    return bool(context.get("versioning.Status") != "Enabled")


BUCKET_CALLS: Final = (
    Call("HeadBucket", OWN_BUCKET),
    build_bucket_call("GetBucketVersioning", "versioning"),
    build_bucket_call(
        "GetBucketEncryption",
        "encryption",
        "ServerSideEncryptionConfiguration.Rules",
        ("ServerSideEncryptionConfigurationNotFoundError",),
    ),
    build_bucket_call(
        "GetBucketOwnershipControls",
        "ownership",
        "OwnershipControls.Rules",
        ("OwnershipControlsNotFoundError",),
    ),
    build_bucket_call(
        "GetPublicAccessBlock",
        "access",
        "PublicAccessBlockConfiguration",
        ("NoSuchPublicAccessBlockConfiguration",),
    ),
    build_bucket_call("GetBucketTagging", "tags", "TagSet", ("NoSuchTagSet",)),
    build_bucket_call(
        "GetBucketLifecycleConfiguration",
        "lifecycle",
        not_configured_codes=("NoSuchLifecycleConfiguration",),
    ),
    build_bucket_call("GetBucketCors", "cors", "CORSRules", ("NoSuchCORSConfiguration",)),
    build_bucket_call(
        "GetBucketWebsite",
        "website",
        not_configured_codes=("NoSuchWebsiteConfiguration", *_UNSUPPORTED_CODES),
    ),
    build_bucket_call("GetBucketLogging", "logging", "LoggingEnabled"),
    build_bucket_call("GetBucketNotificationConfiguration", "notifications"),
    build_bucket_call(
        "GetBucketReplication",
        "replication",
        "ReplicationConfiguration",
        ("ReplicationConfigurationNotFoundError", *_UNSUPPORTED_CODES),
        skip_if=_is_unversioned,
    ),
    build_bucket_call(
        "GetObjectLockConfiguration",
        "lock",
        "ObjectLockConfiguration",
        ("ObjectLockConfigurationNotFoundError", *_UNSUPPORTED_CODES),
        skip_if=_is_unversioned,
    ),
    build_bucket_call(
        "GetBucketAccelerateConfiguration", "acceleration", not_configured_codes=_UNSUPPORTED_CODES
    ),
    build_bucket_call(
        "ListBucketMetricsConfigurations", "metrics", "MetricsConfigurationList", _UNSUPPORTED_CODES
    ),
    build_bucket_call(
        "ListBucketAnalyticsConfigurations", "analytics", "AnalyticsConfigurationList", _UNSUPPORTED_CODES
    ),
    build_bucket_call(
        "ListBucketIntelligentTieringConfigurations",
        "tiering",
        "IntelligentTieringConfigurationList",
        _UNSUPPORTED_CODES,
    ),
    build_bucket_call(
        "ListBucketInventoryConfigurations", "inventory", "InventoryConfigurationList", _UNSUPPORTED_CODES
    ),
    build_bucket_call(
        "GetBucketAbac", "abac", "AbacStatus.Status", _UNSUPPORTED_CODES, optional=("AbacStatus",)
    ),
    build_bucket_call(
        "GetBucketDefaultStorageClass",
        "storageClass",
        "DefaultStorageClassConfiguration.DefaultStorageClass",
        _UNSUPPORTED_CODES,
        optional=("DefaultStorageClass",),
    ),
    _build_metadata_call(
        "MetadataConfiguration",
        "metadata",
        when=_may_have_new_metadata,
        optional=("MetadataConfiguration",),
    ),
    _build_metadata_call("MetadataTableConfiguration", "metadataTable", when=_EXPECTS_OLDER_METADATA),
)
