"""The few response fields that are required even when the response has a request id.

AWS omits fields freely, including some that its service models mark as required. Add an entry only if the
missing field would be read as "deleted", and a recorded response or the API reference shows that it is sent.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

REQUIRED_FIELDS: Final[Mapping[str, str]] = {
    # In every response recorded by Cloud Custodian and LocalStack.
    "cloudwatch.DescribeAlarms": "MetricAlarms",
    "codebuild.BatchGetProjects": "projects",
    "ecs.DescribeClusters": "clusters",
    "ecs.DescribeServices": "services",
    "kms.ListAliases": "Aliases",
    "lambda.GetPolicy": "Policy",
    "logs.DescribeLogGroups": "logGroups",
    # Required by the IAM API reference.
    "iam.ListAccessKeys": "AccessKeyMetadata",
    # S3 and STS API references. State cannot be located, listed or locked without these.
    "s3.GetObject": "ETag",
    "s3.HeadObject": "ETag",
    "s3.ListObjectsV2": "IsTruncated",
    "s3.PutObject": "ETag",
    "sts.AssumeRole": "Credentials",
    "sts.GetCallerIdentity": "Account",
}
"""Top-level field of the parsed response, by `service.Operation`."""
