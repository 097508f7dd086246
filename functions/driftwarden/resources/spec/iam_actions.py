"""Mapping of API operations to IAM actions (AWS Service Authorization Reference).

Most actions are `service:Operation`. This module lists the exceptions.
"""

from typing import Final

# Shared `Prop.dependent_actions`. Sources: the update handlers in the registry schemas, and the user guides.
VPC_LOOKUPS: Final = ("ec2:DescribeSecurityGroups", "ec2:DescribeSubnets", "ec2:DescribeVpcs")
KEY_GRANT: Final = ("kms:CreateGrant", "kms:DescribeKey")
KEY_USE: Final = ("kms:Decrypt", "kms:DescribeKey", "kms:GenerateDataKey")
INSTANCE_LAUNCH: Final = ("ec2:CreateTags", "ec2:RunInstances", "iam:PassRole")
LOG_DELIVERY: Final = (
    *(f"logs:{verb}LogDelivery" for verb in ("Create", "Delete", "Get", "Update")),
    "logs:DescribeLogGroups",
    "logs:DescribeResourcePolicies",
    "logs:ListLogDeliveries",
    "logs:PutResourcePolicy",
)

_PREFIXES: Final = {
    "apigatewayv2": "apigateway",
    "application-autoscaling": "application-autoscaling",
    "bedrock-agentcore-control": "bedrock-agentcore",
    "cloudcontrol": "cloudformation",
    "cognito-idp": "cognito-idp",
    "docdb": "rds",
    "efs": "elasticfilesystem",
    "elb": "elasticloadbalancing",
    "elbv2": "elasticloadbalancing",
    "emr": "elasticmapreduce",
    "lambda-microvms": "lambda",
    "neptune": "rds",
    "opensearch": "es",
    "sesv2": "ses",
    "stepfunctions": "states",
}

_ACTION_OVERRIDES: Final = {
    ("lambda", "GetLayerVersionByArn"): "lambda:GetLayerVersion",
    ("s3", "HeadBucket"): "s3:ListBucket",
    ("s3", "HeadObject"): "s3:GetObject",
    ("s3", "GetBucketAccelerateConfiguration"): "s3:GetAccelerateConfiguration",
    ("s3", "GetBucketEncryption"): "s3:GetEncryptionConfiguration",
    ("s3", "GetBucketLifecycleConfiguration"): "s3:GetLifecycleConfiguration",
    ("s3", "GetBucketMetadataConfiguration"): "s3:GetBucketMetadataTableConfiguration",
    ("s3", "GetBucketNotificationConfiguration"): "s3:GetBucketNotification",
    ("s3", "GetBucketReplication"): "s3:GetReplicationConfiguration",
    ("s3", "GetObjectLockConfiguration"): "s3:GetBucketObjectLockConfiguration",
    ("s3", "GetPublicAccessBlock"): "s3:GetBucketPublicAccessBlock",
    ("s3", "ListBucketAnalyticsConfigurations"): "s3:GetAnalyticsConfiguration",
    ("s3", "ListBucketIntelligentTieringConfigurations"): "s3:GetIntelligentTieringConfiguration",
    ("s3", "ListBucketInventoryConfigurations"): "s3:GetInventoryConfiguration",
    ("s3", "ListBucketMetricsConfigurations"): "s3:GetMetricsConfiguration",
    ("s3", "ListObjectVersions"): "s3:ListBucketVersions",
    ("s3", "ListObjectsV2"): "s3:ListBucket",
}

_HTTP_ACTION_SERVICES: Final = frozenset({"apigateway", "apigatewayv2"})
"""API Gateway names its actions after the HTTP method; every read is a GET."""

_HTTP_METHODS: Final = {"Update": "PATCH", "Put": "PUT", "Delete": "DELETE"}
"""HTTP method by the operation name's leading verb."""


def get_iam_action(service: str, operation: str) -> str:
    """Return the IAM action that authorizes an operation.

    Args:
        service: boto3 service name, such as `s3`.
        operation: API operation name, such as `HeadBucket`.

    Returns:
        The action, such as `s3:ListBucket`.
    """
    if service in _HTTP_ACTION_SERVICES:
        for verb, method in _HTTP_METHODS.items():
            if operation.startswith(verb):
                return f"apigateway:{method}"
        return "apigateway:GET"
    return _ACTION_OVERRIDES.get((service, operation)) or f"{_PREFIXES.get(service, service)}:{operation}"
