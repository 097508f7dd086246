"""Batch tag reads through the Resource Groups Tagging API."""

from __future__ import annotations

from typing import Any

from driftwarden.resources.together import NAMES, Batch


def tags_by(operation: str, arn: Any, member: str = "Tags") -> Batch:
    """Declare a `tag:GetResources` batch that prefetches a service's list-tags call.

    The API omits resources that were never tagged.

    Args:
        operation: The per-resource operation to prefetch.
        arn: Template for the resource's ARN, as in `Call.params`.
        field: The field in which `operation` returns tags.
    """
    return Batch(
        "GetResources",
        {"ResourceARNList": NAMES},
        "ResourceTagMappingList",
        "ResourceARN",
        name=arn,
        most=100,
        answers={operation: lambda item, _: {member: item["Tags"]}},
        service="resourcegroupstaggingapi",
        action="tag:GetResources",
    )


def arn_of(service: str, resource: str) -> str:
    """Return an ARN with placeholders for the stack's partition, region and account."""
    return f"arn:{{partition}}:{service}:{{region}}:{{account}}:{resource}"
