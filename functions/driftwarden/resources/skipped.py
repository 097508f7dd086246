"""Resource types that are never compared."""

import re
from typing import Final

CDK_METADATA_TYPE: Final = "AWS::CDK::Metadata"
"""CDK's analytics pseudo-resource, which is excluded from all counts."""

NESTED_STACK_TYPE: Final = "AWS::CloudFormation::Stack"
"""The resource is not read. The stack that it creates is scanned like any other."""

EQUIVALENT_TYPES: Final = {
    "Custom::AmplifyDynamoDBTable": "AWS::DynamoDB::Table",
    "Custom::ImportedAmplifyDynamoDBTable": "AWS::DynamoDB::Table",
}
"""Custom resources that manage one AWS resource, with the type whose schema and severity rules apply."""

WATCHED_CUSTOM_TYPES: Final = frozenset(
    {"Custom::LogRetention", "Custom::VpcRestrictDefaultSG", *EQUIVALENT_TYPES}
)
"""The custom resources that `custom_resources.py` declares."""

_KNOWN_CUSTOM_TYPES: Final = re.compile(
    r"Custom::(?:AWSCDKCfnJson\w*|AWSCDK-EKS-(?:Helm|Kubernetes)\w+|CDKBucketDeployment|CrossRegion\w+|Trigger"
    r"|CrossAccountZoneDelegation|DeleteExistingRecordSet|(?:ECR|S3|Synthetics)AutoDelete\w+"
    r"|S3BucketNotifications)"
)
"""The CDK's handlers that change no setting of the resources they name, or one that a comparison expects."""


def is_skipped(resource_type: str) -> bool:
    """Return whether the type is a custom resource, whose state only its own handler knows."""
    if resource_type in WATCHED_CUSTOM_TYPES:
        return False
    return resource_type.startswith("Custom::") or resource_type == "AWS::CloudFormation::CustomResource"


def has_unknown_effects(resource_type: str) -> bool:
    """Return whether the type is a custom resource that may change the resources that it names."""
    return is_skipped(resource_type) and not _KNOWN_CUSTOM_TYPES.fullmatch(resource_type)


def should_read(resource_type: str) -> bool:
    """Return whether a scan makes AWS calls for the type."""
    return resource_type != CDK_METADATA_TYPE and not is_skipped(resource_type)
