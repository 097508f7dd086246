"""Amazon S3 Express One Zone."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.core.arns import get_arn_partition
from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.services.s3 import rules
from driftwarden.resources.services.s3.bucket_reads import build_bucket_call
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import map_items, tag_list, wrap_items
from driftwarden.resources.spec.prop import ASSUMED_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import watch_elements


def _build_bucket_arn(context: ResourceRead) -> Any:
    caller = context.get("caller.Arn")
    if caller is ABSENT:
        return ABSENT
    partition = get_arn_partition(caller)
    return f"arn:{partition}:s3express:{context.region}:{context.get('caller.Account')}:bucket/{context.id}"


def _parse_location(context: ResourceRead) -> Any:
    """Extract the zone id from a bucket name such as `name--use1-az4--x-s3`."""
    parts = context.id.split("--")
    if len(parts) == _NAME_PARTS and parts[-1] == "x-s3":
        return parts[-2]
    return ABSENT


_NAME_PARTS: Final = 3


def _build_call_if_declared(operation: str, name: str, result_path: str, action: str, *codes: str) -> Call:
    return build_bucket_call(operation, name, result_path, codes, when=stack_expects(name), action=action)


def _read_data_redundancy(context: ResourceRead) -> Any:
    if context.id.endswith("--x-s3"):
        return "SingleAvailabilityZone"
    return ABSENT


_lifecycle: Final = wrap_items("Rules", rules.lifecycle_rule)

DIRECTORY_BUCKET = ResourceType(
    name="AWS::S3Express::DirectoryBucket",
    attributes={"Arn": build_arn_template("s3express", "bucket/{id}")},
    service="s3",
    not_found_codes=("404", "NoSuchBucket"),
    calls=(
        Call("HeadBucket", {"Bucket": "{id}"}, action="s3express:CreateSession"),
        Call("GetCallerIdentity", service="sts", result_key="caller"),
        build_tags_call(
            "ListTagsForResource",
            {"AccountId": "{caller.Account}", "ResourceArn": _build_bucket_arn},
            "Tags",
            detects_deletion=False,
            service="s3control",
            action="s3express:ListTagsForResource",
        ),
        _build_call_if_declared(
            "GetBucketEncryption",
            "BucketEncryption",
            "ServerSideEncryptionConfiguration.Rules",
            "s3express:GetEncryptionConfiguration",
            "ServerSideEncryptionConfigurationNotFoundError",
        ),
        _build_call_if_declared(
            "GetBucketLifecycleConfiguration",
            "LifecycleConfiguration",
            "Rules",
            "s3express:GetLifecycleConfiguration",
            "NoSuchLifecycleConfiguration",
        ),
        _build_call_if_declared(
            "ListBucketInventoryConfigurations",
            "InventoryConfigurations",
            "InventoryConfigurationList",
            "s3express:GetInventoryConfiguration",
        ),
        _build_call_if_declared(
            "ListBucketMetricsConfigurations",
            "MetricsConfigurations",
            "MetricsConfigurationList",
            "s3express:GetMetricsConfiguration",
        ),
    ),
    uncaptured=(
        "BucketEncryption",
        "InventoryConfigurations",
        "LifecycleConfiguration",
        "MetricsConfigurations",
    ),
    non_schema_fields={
        "InventoryEncryption": watch_elements(
            "InventoryConfigurations",
            "Destination.S3BucketDestination.Encryption",
            derived_from=("InventoryConfigurations",),
        )
    },
    properties={
        "BucketEncryption": Prop(
            wrap_items("ServerSideEncryptionConfiguration", rules.encryption_rule),
            response_path="BucketEncryption",
        ),
        "BucketName": Prop(read=lambda context: context.id),
        "DataRedundancy": Prop(read=_read_data_redundancy),
        "InventoryConfigurations": Prop(
            map_items(rules.inventory),
            response_path="InventoryConfigurations",
            kind=KeyedList(("Id",)),
            evidence="PutBucketInventoryConfiguration reference",
        ),
        "LifecycleConfiguration": Prop(
            _lifecycle,
            response_path="LifecycleConfiguration",
            convert_uncaptured=lambda response: rules.flatten_lifecycle_filters(_lifecycle(response)),
        ),
        "LifecycleConfiguration.Rules": ASSUMED_SET,
        "LifecycleConfiguration.Rules.*.Filter": Prop(
            successor=lambda conditions: conditions or {}, evidence="LifecycleRule reference"
        ),
        "LocationName": Prop(read=_parse_location),
        "MetricsConfigurations": Prop(
            map_items(rules.metrics),
            response_path="MetricsConfigurations",
            kind=KeyedList(("Id",)),
            evidence="PutBucketMetricsConfiguration reference",
        ),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)
