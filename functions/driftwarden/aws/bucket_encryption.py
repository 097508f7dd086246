"""The PutObject parameters that repeat a bucket's default encryption.

S3 needs none, but many service control policies deny a PutObject without `x-amz-server-side-encryption`.
The header overrides the bucket's default, so `aws:kms` without a key would switch to AWS's managed key.
"""

from typing import TYPE_CHECKING, Any

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.failures import log_failure

if TYPE_CHECKING:
    from mypy_boto3_s3 import S3Client


def build_encryption_params(key_arn: str) -> dict[str, Any]:
    """Return the parameters for a bucket of the deployment that has this key."""
    return {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key_arn, "BucketKeyEnabled": True}


def read_encryption_params(client: S3Client, bucket_params: dict[str, Any]) -> dict[str, Any]:
    """Return the parameters for any other bucket, or none if GetBucketEncryption fails."""
    try:
        response = client.get_bucket_encryption(**bucket_params)
    except (BotoCoreError, ClientError) as error:
        log_failure("s3:GetBucketEncryption", error)
        return {}
    for rule in response.get("ServerSideEncryptionConfiguration", {}).get("Rules", ()):
        if default := rule.get("ApplyServerSideEncryptionByDefault"):
            params = {
                "ServerSideEncryption": default["SSEAlgorithm"],
                "SSEKMSKeyId": default.get("KMSMasterKeyID"),
                # A bucket with another algorithm can have this flag too, where it has no effect.
                "BucketKeyEnabled": default["SSEAlgorithm"] == "aws:kms" and rule.get("BucketKeyEnabled"),
            }
            return {name: value for name, value in params.items() if value}
    return {}
