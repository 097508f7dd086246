"""The policy that can be attached to a bucket."""

from __future__ import annotations

from driftwarden.resources.services.s3.log_delivery import is_log_delivery_statement
from driftwarden.resources.spec.children import Child, ChildRead, DeclaredBy, build_policy_collection
from driftwarden.resources.spec.types import Call, Write


def _is_log_delivery_policy(policy: Child, read: ChildRead) -> bool:
    return all(is_log_delivery_statement(statement, read.account) for statement in policy["Statement"])


BUCKET_CHILDREN = (
    build_policy_collection(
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
