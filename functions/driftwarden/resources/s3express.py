"""Amazon S3 Express One Zone."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading, declares
from driftwarden.resources.convert import Convert, each, tag_list
from driftwarden.resources.s3 import rules
from driftwarden.resources.sources import EXPERIENCE
from driftwarden.resources.spec import Call, Prop, ResourceType


def _bucket_arn(reading: Reading) -> Any:
    caller = reading.get("caller.Arn")
    if caller is ABSENT:
        return ABSENT
    partition = caller.split(":")[1]
    return f"arn:{partition}:s3express:{reading.region}:{reading.get('caller.Account')}:bucket/{reading.id}"


def _location(reading: Reading) -> Any:
    """Extract the zone id from a bucket name such as `name--use1-az4--x-s3`."""
    parts = reading.id.split("--")
    return parts[-2] if len(parts) == _NAME_PARTS and parts[-1] == "x-s3" else ABSENT


_NAME_PARTS: Final = 3
_TOKENS: Final = ("ContinuationToken", "NextContinuationToken")


def _configuration(operation: str, name: str, at: str, action: str, *absent: str) -> Call:
    return Call(
        operation,
        {"Bucket": "{id}"},
        at=at,
        into=name,
        pages=_TOKENS if operation.startswith("List") else False,
        absent=absent,
        gone=False,
        when=declares(name),
        action=action,
    )


def _rules_in(member: str, convert: Convert) -> Convert:
    return lambda values: {member: [convert(value) for value in values]}


_lifecycle: Final = _rules_in("Rules", rules.lifecycle_rule)

DIRECTORY_BUCKET = ResourceType(
    name="AWS::S3Express::DirectoryBucket",
    service="s3",
    gone=("404", "NoSuchBucket"),
    calls=(
        Call("HeadBucket", {"Bucket": "{id}"}, action="s3express:CreateSession"),
        Call("GetCallerIdentity", service="sts", into="caller"),
        Call(
            "ListTagsForResource",
            {"AccountId": "{caller.Account}", "ResourceArn": _bucket_arn},
            at="Tags",
            into="tags",
            gone=False,
            service="s3control",
            action="s3express:ListTagsForResource",
        ),
        _configuration(
            "GetBucketEncryption",
            "BucketEncryption",
            "ServerSideEncryptionConfiguration.Rules",
            "s3express:GetEncryptionConfiguration",
            "ServerSideEncryptionConfigurationNotFoundError",
        ),
        _configuration(
            "GetBucketLifecycleConfiguration",
            "LifecycleConfiguration",
            "Rules",
            "s3express:GetLifecycleConfiguration",
            "NoSuchLifecycleConfiguration",
        ),
        _configuration(
            "ListBucketInventoryConfigurations",
            "InventoryConfigurations",
            "InventoryConfigurationList",
            "s3express:GetInventoryConfiguration",
        ),
        _configuration(
            "ListBucketMetricsConfigurations",
            "MetricsConfigurations",
            "MetricsConfigurationList",
            "s3express:GetMetricsConfiguration",
        ),
    ),
    properties={
        "BucketEncryption": Prop(
            _rules_in("ServerSideEncryptionConfiguration", rules.encryption_rule), at="BucketEncryption"
        ),
        "BucketName": Prop(read=lambda reading: reading.id),
        "DataRedundancy": Prop(
            read=lambda reading: "SingleAvailabilityZone" if reading.id.endswith("--x-s3") else ABSENT
        ),
        "InventoryConfigurations": Prop(
            each(rules.inventory),
            at="InventoryConfigurations",
            kind=Keyed(("Id",)),
            evidence="PutBucketInventoryConfiguration reference",
        ),
        "LifecycleConfiguration": Prop(
            _lifecycle,
            at="LifecycleConfiguration",
            uncaptured=lambda answer: rules.flat_conditions(_lifecycle(answer)),
        ),
        "LifecycleConfiguration.Rules": Prop(kind=Kind.SET, evidence=EXPERIENCE),
        "LocationName": Prop(read=_location),
        "MetricsConfigurations": Prop(
            each(rules.metrics),
            at="MetricsConfigurations",
            kind=Keyed(("Id",)),
            evidence="PutBucketMetricsConfiguration reference",
        ),
        "Tags": Prop(tag_list, at="tags", empty=[]),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (DIRECTORY_BUCKET,)
