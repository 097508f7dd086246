"""The policy that can be attached to a bucket."""

from __future__ import annotations

from driftwarden.resources.spec.children import Child, ChildRead, DeclaredBy, resource_policy_collection
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import Call, Write


def _is_log_delivery_policy(policy: Child, read: ChildRead) -> bool:
    """Recognize the policy that AWS attaches when this account sends logs, such as flow logs, to a bucket.

    Source: CloudWatch Logs User Guide, "Logs sent to Amazon S3".
    """
    return all(
        str(statement.get("Sid")).startswith("AWSLogDelivery")
        and statement.get("Effect") == "Allow"
        and statement.get("Principal") == {"Service": "delivery.logs.amazonaws.com"}
        and get_path(statement, "Condition.StringEquals.aws:SourceAccount") in (read.account, [read.account])
        for statement in policy["Statement"]
    )


BUCKET_CHILDREN = (
    resource_policy_collection(
        "BucketPolicy",
        Call("GetBucketPolicy", {"Bucket": "{id}"}, not_configured_codes=("NoSuchBucketPolicy",)),
        field="Policy",
        declared_by=(DeclaredBy("AWS::S3::BucketPolicy", "Bucket"),),
        is_implicit=_is_log_delivery_policy,
        created_by="PutBucketPolicy",
        delete=Write("DeleteBucketPolicy", {"Bucket": "{id}"}),
        arn="arn:{partition}:s3:::{id}",
    ),
)
