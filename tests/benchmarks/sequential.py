"""Reference reader that makes the recorded calls of `cdkd drift` sequentially with plain boto3."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from botocore import xform_name
from botocore.exceptions import ClientError

from driftwarden.core.model import ResourceState

_ARN: Final = "arn:aws:{}:us-east-1:000000000000:{}"
_ROLE: Final = {"RoleName": "*"}
_TABLE: Final = {"TableName": "*"}
_TABLE_ARN: Final = {"ResourceArn": _ARN.format("dynamodb", "table/*")}
_BUCKET_OPERATIONS: Final = (
    "HeadBucket",
    "GetBucketAccelerateConfiguration",
    "GetBucketCors",
    "GetBucketEncryption",
    "GetBucketLifecycleConfiguration",
    "GetBucketLogging",
    "GetBucketNotificationConfiguration",
    "GetBucketOwnershipControls",
    "GetBucketReplication",
    "GetBucketTagging",
    "GetBucketVersioning",
    "GetBucketWebsite",
    "GetObjectLockConfiguration",
    "GetPublicAccessBlock",
    "ListBucketAnalyticsConfigurations",
    "ListBucketIntelligentTieringConfigurations",
    "ListBucketInventoryConfigurations",
    "ListBucketMetricsConfigurations",
)

_CALLS: Final[Mapping[str, Mapping[str, Mapping[str, Any]]]] = {
    "sqs": {
        "GetQueueAttributes": {"QueueUrl": "*", "AttributeNames": ["All"]},
        "ListQueueTags": {"QueueUrl": "*"},
    },
    "sns": {"GetTopicAttributes": {"TopicArn": "*"}, "ListTagsForResource": {"ResourceArn": "*"}},
    "ssm": {
        "GetParameter": {"Name": "*"},
        "DescribeParameters": {"ParameterFilters": [{"Key": "Name", "Values": ["*"]}]},
        "ListTagsForResource": {"ResourceType": "Parameter", "ResourceId": "*"},
    },
    "logs": {
        "DescribeLogGroups": {"logGroupNamePrefix": "*"},
        "ListTagsForResource": {"resourceArn": _ARN.format("logs", "log-group:*")},
        "GetDataProtectionPolicy": {"logGroupIdentifier": "*"},
        "DescribeIndexPolicies": {"logGroupIdentifiers": ["*"]},
    },
    "iam": {
        "GetRole": _ROLE,
        "ListAttachedRolePolicies": _ROLE,
        "ListRolePolicies": _ROLE,
        "GetRolePolicy": {**_ROLE, "PolicyName": "inline"},
        "ListRoleTags": _ROLE,
    },
    "dynamodb": {
        "DescribeTable": _TABLE,
        "ListTagsOfResource": _TABLE_ARN,
        "DescribeContinuousBackups": _TABLE,
        "DescribeTimeToLive": _TABLE,
        "GetResourcePolicy": _TABLE_ARN,
        "DescribeKinesisStreamingDestination": _TABLE,
        "DescribeContributorInsights": _TABLE,
    },
    "s3": {operation: {"Bucket": "*"} for operation in _BUCKET_OPERATIONS},
}
"""The requests for one resource, by service. `*` is replaced with the physical id."""


def _fill_template(template: Any, name: str) -> Any:
    if isinstance(template, Mapping):
        return {key: _fill_template(value, name) for key, value in template.items()}
    if isinstance(template, list):
        return [_fill_template(value, name) for value in template]
    return template.replace("*", name)


def time_sequential_reads(records: Sequence[ResourceState], client: Callable[[str], Any]) -> float:
    """Return the seconds needed to read the resources sequentially, excluding client creation."""
    clients = {service: client(service) for service in _CALLS}
    requests = [
        (getattr(clients[service], xform_name(operation)), _fill_template(params, record.physical_id))
        for record in records
        for service in [record.resource_type.split("::")[1].lower()]
        for operation, params in _CALLS[service].items()
    ]
    started = time.perf_counter()
    for call, params in requests:
        # AWS reports settings that are not configured as errors.
        with suppress(ClientError):
            call(**params)
    return time.perf_counter() - started
