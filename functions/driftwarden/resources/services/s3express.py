"""Amazon S3 Express One Zone."""

from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.services.s3 import rules
from driftwarden.resources.services.s3.bucket_reads import build_bucket_call
from driftwarden.resources.services.s3.owner import ANY_BUCKET, OWN_BUCKET
from driftwarden.resources.spec.attached_policies import build_policy_collection
from driftwarden.resources.spec.children import DeclaredBy, ParentType
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import map_items, tag_list, wrap_items
from driftwarden.resources.spec.prop import ASSUMED_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.watched import watch_elements
from driftwarden.resources.spec.writes import Write


def _build_bucket_arn(context: ResourceRead) -> Any:
    caller = context.get("caller.Arn")
    if caller is ABSENT:
        return ABSENT
    partition = caller.split(":")[1]
    return f"arn:{partition}:s3express:{context.region}:{context.get('caller.Account')}:bucket/{context.id}"


def _parse_location(context: ResourceRead) -> Any:
    """Extract the zone id from a bucket name such as `name--use1-az4--x-s3`."""
    parts = context.id.split("--")
    if len(parts) == _NAME_PARTS and parts[-1] == "x-s3":
        return parts[-2]
    return ABSENT


_NAME_PARTS: Final = 3


def _build_optional_call(operation: str, name: str, result_path: str, action: str, *codes: str) -> Call:
    return build_bucket_call(
        operation, name, result_path, codes, params=ANY_BUCKET, optional=(name,), action=action
    )


def _read_data_redundancy(context: ResourceRead) -> Any:
    if context.id.endswith("--x-s3"):
        return "SingleAvailabilityZone"
    return ABSENT


_lifecycle: Final = wrap_items("Rules", rules.lifecycle_rule)

_ARN: Final = build_arn_template("s3express", "bucket/{id}")
_POLICY: Final = build_policy_collection(
    "BucketPolicy",
    Call(
        "GetBucketPolicy",
        {"Bucket": "{id}"},
        not_configured_codes=("NoSuchBucketPolicy",),
        action="s3express:GetBucketPolicy",
    ),
    field="Policy",
    declared_by=(DeclaredBy("AWS::S3Express::BucketPolicy", parent="Bucket"),),
    put="PutBucketPolicy",
    delete=Write("DeleteBucketPolicy", {"Bucket": "{id}"}, action="s3express:DeleteBucketPolicy"),
    arn=_ARN,
)

DIRECTORY_BUCKET = ParentType(
    name="AWS::S3Express::DirectoryBucket",
    attributes={"Arn": _ARN},
    service="s3",
    not_found_codes=("404", "NoSuchBucket"),
    calls=(
        # Most other operations reject ExpectedBucketOwner for a directory bucket (S3 API Reference).
        Call("HeadBucket", OWN_BUCKET, action="s3express:CreateSession"),
        Call("GetCallerIdentity", service="sts", result_key="caller"),
        build_tags_call(
            "ListTagsForResource",
            {"AccountId": "{caller.Account}", "ResourceArn": _build_bucket_arn},
            "Tags",
            detects_deletion=False,
            service="s3control",
            action="s3express:ListTagsForResource",
        ),
        _build_optional_call(
            "GetBucketEncryption",
            "BucketEncryption",
            "ServerSideEncryptionConfiguration.Rules",
            "s3express:GetEncryptionConfiguration",
            "ServerSideEncryptionConfigurationNotFoundError",
        ),
        _build_optional_call(
            "GetBucketLifecycleConfiguration",
            "LifecycleConfiguration",
            "Rules",
            "s3express:GetLifecycleConfiguration",
            "NoSuchLifecycleConfiguration",
        ),
        _build_optional_call(
            "ListBucketInventoryConfigurations",
            "InventoryConfigurations",
            "InventoryConfigurationList",
            "s3express:GetInventoryConfiguration",
        ),
        build_bucket_call(
            "ListBucketMetricsConfigurations",
            "MetricsConfigurations",
            "MetricsConfigurationList",
            params=ANY_BUCKET,
            when=stack_expects("MetricsConfigurations"),
            action="s3express:GetMetricsConfiguration",
        ),
    ),
    children=(replace(_POLICY, is_optional=True),),
    read_formats={"BucketEncryption": 1, "InventoryConfigurations": 1, "LifecycleConfiguration": 1},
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
            initial_value=UNKNOWN,
            evidence="GetBucketEncryption reference",
        ),
        "BucketName": Prop(read=lambda context: context.id),
        "DataRedundancy": Prop(read=_read_data_redundancy),
        "InventoryConfigurations": Prop(
            map_items(rules.inventory),
            response_path="InventoryConfigurations",
            kind=KeyedList(("Id",)),
            never_defaulted=True,
            evidence="PutBucketInventoryConfiguration reference",
        ),
        "LifecycleConfiguration": Prop(
            _lifecycle,
            response_path="LifecycleConfiguration",
            convert_uncaptured=lambda response: rules.flatten_lifecycle_filters(_lifecycle(response)),
            never_defaulted=True,
            evidence="PutBucketLifecycleConfiguration reference",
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
    has_data=True,
)
