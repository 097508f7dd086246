"""S3 buckets: one read per configuration, each with its own code for "not configured"."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import Convert, completed, each, holding, pick, tag_list
from driftwarden.resources.s3 import bucket_writes as writes
from driftwarden.resources.s3 import metadata, rules
from driftwarden.resources.s3.notifications import (
    notifications,
    set_by_custom_resource,
    switched_by_custom_resource,
)
from driftwarden.resources.sources import DEPLOY_TOOL, DESCRIBED, RECORDED, REPORTED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, as_is
from driftwarden.resources.tagged import tags_by
from driftwarden.resources.together import Batch

_NOT_HERE: Final = ("MethodNotAllowed", "NotImplemented", "UnsupportedArgument", "UnsupportedOperation")
"""Error codes from regions and partitions that do not support a feature."""

_TOKENS: Final = ("ContinuationToken", "NextContinuationToken")

_NOTHING_BLOCKED: Final = {
    "BlockPublicAcls": False,
    "BlockPublicPolicy": False,
    "IgnorePublicAcls": False,
    "RestrictPublicBuckets": False,
}


def _get(
    operation: str,
    into: str,
    at: str = "",
    absent: tuple[str, ...] = (),
    unless: Callable[[Reading], bool] | None = None,
) -> Call:
    return Call(operation, {"Bucket": "{id}"}, at=at, into=into, absent=absent, gone=False, unless=unless)


def _list(operation: str, into: str, at: str) -> Call:
    return Call(operation, {"Bucket": "{id}"}, at=at, into=into, pages=_TOKENS, absent=_NOT_HERE, gone=False)


def _keeps_no_versions(reading: Reading) -> bool:
    """Check whether versioning is off, which rules out Object Lock and replication.

    See the PutObjectLockConfiguration and PutBucketReplication references.
    """
    return bool(reading.get("versioning.Status") != "Enabled")


def _rules_in(member: str, convert: Convert) -> Convert:
    return lambda values: {member: [convert(value) for value in values]}


def _lifecycle(answer: Any) -> dict[str, Any]:
    found = pick("TransitionDefaultMinimumObjectSize")(answer)
    return {**found, "Rules": [rules.lifecycle_rule(rule) for rule in answer.get("Rules", [])]}


BUCKET = ResourceType(
    name="AWS::S3::Bucket",
    service="s3",
    gone=("404", "NoSuchBucket"),
    calls=(
        Call("HeadBucket", {"Bucket": "{id}"}),
        _get("GetBucketVersioning", "versioning"),
        _get(
            "GetBucketEncryption",
            "encryption",
            "ServerSideEncryptionConfiguration.Rules",
            ("ServerSideEncryptionConfigurationNotFoundError",),
        ),
        _get(
            "GetBucketOwnershipControls",
            "ownership",
            "OwnershipControls.Rules",
            ("OwnershipControlsNotFoundError",),
        ),
        _get(
            "GetPublicAccessBlock",
            "access",
            "PublicAccessBlockConfiguration",
            ("NoSuchPublicAccessBlockConfiguration",),
        ),
        _get("GetBucketTagging", "tags", "TagSet", ("NoSuchTagSet",)),
        _get("GetBucketLifecycleConfiguration", "lifecycle", absent=("NoSuchLifecycleConfiguration",)),
        _get("GetBucketCors", "cors", "CORSRules", ("NoSuchCORSConfiguration",)),
        _get("GetBucketWebsite", "website", absent=("NoSuchWebsiteConfiguration", *_NOT_HERE)),
        _get("GetBucketLogging", "logging", "LoggingEnabled"),
        _get("GetBucketNotificationConfiguration", "notifications"),
        _get(
            "GetBucketReplication",
            "replication",
            "ReplicationConfiguration",
            ("ReplicationConfigurationNotFoundError", *_NOT_HERE),
            _keeps_no_versions,
        ),
        _get(
            "GetObjectLockConfiguration",
            "lock",
            "ObjectLockConfiguration",
            ("ObjectLockConfigurationNotFoundError", *_NOT_HERE),
            _keeps_no_versions,
        ),
        _get("GetBucketAccelerateConfiguration", "acceleration", absent=_NOT_HERE),
        _list("ListBucketMetricsConfigurations", "metrics", "MetricsConfigurationList"),
        _list("ListBucketAnalyticsConfigurations", "analytics", "AnalyticsConfigurationList"),
        _list("ListBucketIntelligentTieringConfigurations", "tiering", "IntelligentTieringConfigurationList"),
        _list("ListBucketInventoryConfigurations", "inventory", "InventoryConfigurationList"),
        *metadata.calls(_NOT_HERE),
    ),
    batches=(
        Batch(
            "ListBuckets",
            {},
            "Buckets",
            "Name",
            answers={"HeadBucket": lambda *_: {}},
            pages=True,
            action="s3:ListAllMyBuckets",
        ),
        tags_by("GetBucketTagging", "arn:{partition}:s3:::{id}", "TagSet"),
    ),
    properties={
        "AbacStatus": metadata.PROPERTIES["AbacStatus"],
        "AccelerateConfiguration": Prop(
            holding("AccelerationStatus"),
            at="acceleration.Status",
            default={"AccelerationStatus": "Suspended"},
            empty={"AccelerationStatus": "Suspended"},
            evidence="GetBucketAccelerateConfiguration reference",
        ),
        "AccelerateConfiguration.AccelerationStatus": Prop(
            write=writes.ACCELERATION, to="AccelerateConfiguration.Status", unset="Suspended"
        ),
        "AnalyticsConfigurations": Prop(
            each(rules.analytics),
            at="analytics",
            empty=[],
            kind=Keyed(("Id",)),
            write=writes.BY_ID,
            evidence="PutBucketAnalyticsConfiguration reference",
        ),
        "BucketEncryption": Prop(
            _rules_in("ServerSideEncryptionConfiguration", rules.encryption_rule),
            at="encryption",
            empty={"ServerSideEncryptionConfiguration": []},
            filled={
                "ServerSideEncryptionConfiguration": [
                    {"ServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}
                ]
            },
            warn="the default encryption of new objects changes",
            evidence=RECORDED,
        ),
        "BucketEncryption.ServerSideEncryptionConfiguration": Prop(
            write=writes.ENCRYPTION,
            to="ServerSideEncryptionConfiguration.Rules",
            send=each(rules.encryption_rule),
            remove=writes.NO_ENCRYPTION,
        ),
        "BucketName": Prop(read=lambda reading: reading.id),
        "CorsConfiguration": Prop(
            _rules_in("CorsRules", rules.cors_rule),
            at="cors",
            empty={"CorsRules": []},
            users_own=True,
            evidence=RECORDED,
        ),
        "CorsConfiguration.CorsRules": Prop(
            write=writes.CORS,
            to="CORSConfiguration.CORSRules",
            send=each(rules.cors_rule),
            remove=writes.NO_CORS,
        ),
        "IntelligentTieringConfigurations": Prop(
            each(rules.intelligent_tiering),
            at="tiering",
            empty=[],
            kind=Keyed(("Id",)),
            write=writes.BY_ID,
            evidence="PutBucketIntelligentTieringConfiguration reference",
        ),
        "IntelligentTieringConfigurations.*.Tierings": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "InventoryConfigurations": Prop(
            each(rules.inventory),
            at="inventory",
            empty=[],
            kind=Keyed(("Id",)),
            write=writes.BY_ID,
            evidence="PutBucketInventoryConfiguration reference",
        ),
        "InventoryConfigurations.*.OptionalFields": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "LifecycleConfiguration": Prop(
            _lifecycle,
            at="lifecycle",
            uncaptured=lambda answer: rules.flat_conditions(_lifecycle(answer)),
            empty={"Rules": []},
            users_own=True,
            write=writes.LIFECYCLE,
            warn=Caution("the restored lifecycle rules delete objects", writes.expires),
            evidence=RECORDED,
        ),
        "LifecycleConfiguration.Rules": Prop(
            kind=Kind.SET, write=writes.LIFECYCLE, remove=writes.NO_LIFECYCLE, evidence=REPORTED
        ),
        "LifecycleConfiguration.Rules.*.NoncurrentVersionExpirationInDays": Prop(
            successor=lambda days: {"NoncurrentVersionExpiration": {"NoncurrentDays": days}},
            evidence=DESCRIBED,
        ),
        "LifecycleConfiguration.Rules.*.NoncurrentVersionTransition": Prop(
            successor=lambda one: {"NoncurrentVersionTransitions": [one]}, evidence=DESCRIBED
        ),
        "LifecycleConfiguration.Rules.*.NoncurrentVersionTransitions": Prop(
            kind=Kind.SET, evidence=TERRAFORM
        ),
        "LifecycleConfiguration.Rules.*.Transition": Prop(
            successor=lambda one: {"Transitions": [one]}, evidence=DESCRIBED
        ),
        "LifecycleConfiguration.Rules.*.Transitions": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "LoggingConfiguration": Prop(
            rules.logging, at="logging", empty={}, users_own=True, write=writes.LOGGING, evidence=RECORDED
        ),
        **{name: prop for name, prop in metadata.PROPERTIES.items() if name.startswith("Metadata")},
        "MetricsConfigurations": Prop(
            each(rules.metrics),
            at="metrics",
            empty=[],
            kind=Keyed(("Id",)),
            write=writes.BY_ID,
            evidence="PutBucketMetricsConfiguration reference",
        ),
        "NotificationConfiguration": Prop(
            notifications,
            at="notifications",
            write=writes.NOTIFICATIONS,
            warn=Caution("notifications that are not in the baseline are removed", writes.loses_entries),
        ),
        "NotificationConfiguration.EventBridgeConfiguration": Prop(owned_by=switched_by_custom_resource),
        **{
            f"NotificationConfiguration.{kind}Configurations": Prop(
                owned_by=set_by_custom_resource(member, arn),
                kind=Kind.SET,
                evidence="FilterRule reference: filters cannot overlap",
            )
            for kind, member, arn in (
                ("Lambda", "Function", "LambdaFunctionArn"),
                ("Queue", "Queue", "QueueArn"),
                ("Topic", "Topic", "TopicArn"),
            )
        },
        "ObjectLockConfiguration": Prop(
            rules.object_lock,
            at="lock",
            empty={},
            write=writes.OBJECT_LOCK,
            unset=ABSENT,
            refuse=Caution("Object Lock cannot be disabled", writes.unlocks),
            warn="the default retention of new objects changes",
        ),
        "ObjectLockConfiguration.Rule.DefaultRetention.DefaultEventHold": Prop(if_declared=True),
        "ObjectLockEnabled": Prop(lambda state: state == "Enabled", at="lock.ObjectLockEnabled"),
        "OwnershipControls": Prop(
            _rules_in("Rules", pick("ObjectOwnership")),
            at="ownership",
            empty={"Rules": []},
            filled={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]},
            warn=Caution("ACLs are enabled and can grant access", writes.allows_acls),
            evidence=RECORDED,
        ),
        "OwnershipControls.Rules": Prop(write=writes.OWNERSHIP, remove=writes.NO_OWNERSHIP),
        "PublicAccessBlockConfiguration": Prop(
            completed(_NOTHING_BLOCKED),
            at="access",
            empty=_NOTHING_BLOCKED,
            filled=dict.fromkeys(_NOTHING_BLOCKED, True),
            write=writes.PUBLIC_ACCESS,
            unset=ABSENT,
            refuse=Caution(
                "the baseline has no Block Public Access settings, and removing the current ones could "
                "make the bucket public",
                writes.opens_wholly,
            ),
            warn=Caution("public access that is currently blocked becomes possible", writes.opens),
            evidence=RECORDED,
        ),
        "ReplicationConfiguration": Prop(
            rules.replication,
            at="replication",
            empty={},
            users_own=True,
            write=writes.REPLICATION,
            warn="the set of replicated objects changes",
            evidence=RECORDED,
        ),
        "ReplicationConfiguration.Rules": Prop(
            kind=Kind.SET, write=writes.REPLICATION, remove=writes.NO_REPLICATION, evidence=TERRAFORM
        ),
        "Tags": Prop(tag_list, at="tags", empty=[], write=writes.TAGS),
        "VersioningConfiguration": Prop(
            holding("Status"),
            at="versioning.Status",
            default={"Status": "Suspended"},
            empty={"Status": "Suspended"},
            write=(writes.VERSIONING_ON, writes.VERSIONING_OFF),
            send=as_is,
            evidence=DEPLOY_TOOL,
        ),
        "VersioningConfiguration.Status": Prop(
            warn=Caution("overwritten and deleted objects can no longer be restored", becomes("Suspended"))
        ),
        "WebsiteConfiguration": Prop(
            rules.website,
            at="website",
            empty={},
            users_own=True,
            write=writes.WEBSITE,
            remove=writes.NO_WEBSITE,
            evidence=RECORDED,
        ),
    },
    writes=writes.WRITES,
)
