"""Resource types that are never compared."""

from __future__ import annotations

from typing import Final

CDK_METADATA_TYPE: Final = "AWS::CDK::Metadata"
"""CDK's analytics pseudo-resource, which is excluded from all counts."""

NESTED_STACK_TYPE: Final = "AWS::CloudFormation::Stack"
"""The resource is not read. The stack that it creates is scanned like any other."""

WATCHED_CUSTOM_TYPES: Final = frozenset({"Custom::LogRetention", "Custom::VpcRestrictDefaultSG"})
"""The custom resources that `custom_resources.py` declares."""


def is_skipped(resource_type: str) -> bool:
    """Return whether the type is a custom resource, whose state only its own handler knows."""
    if resource_type in WATCHED_CUSTOM_TYPES:
        return False
    return resource_type.startswith("Custom::") or resource_type == "AWS::CloudFormation::CustomResource"


def should_read(resource_type: str) -> bool:
    """Return whether a scan makes AWS calls for the type."""
    return resource_type != CDK_METADATA_TYPE and not is_skipped(resource_type)
