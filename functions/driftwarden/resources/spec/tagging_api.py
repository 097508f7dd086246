"""Tag reads: for one resource, and in batches through the Resource Groups Tagging API."""

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.reads import Call


def build_tags_call(
    operation: str,
    params: Mapping[str, Any],
    result_path: str,
    not_configured_codes: tuple[str, ...] = (),
    **options: Any,
) -> Call:
    """Declare the secondary call that reads a resource's tags into `tags`. The arguments are as in `Call`."""
    return Call(
        operation,
        params,
        result_path=result_path,
        result_key="tags",
        not_configured_codes=not_configured_codes,
        **options,
    )


def build_tag_batch(operation: str, arn: Any, field: str = "Tags") -> BatchRead:
    """Declare a `tag:GetResources` batch that prefetches a service's list-tags call.

    The API omits resources that were never tagged.

    Args:
        operation: The per-resource operation to prefetch.
        arn: Template for the resource's ARN, as in `Call.params`.
        field: The field in which `operation` returns tags.
    """
    return BatchRead(
        "GetResources",
        {"ResourceARNList": RESOURCE_NAMES},
        items_path="ResourceTagMappingList",
        item_name="ResourceARN",
        name=arn,
        max_names=100,
        response_builders={operation: lambda item, _: {field: item["Tags"]}},
        service="resourcegroupstaggingapi",
        action="tag:GetResources",
    )


def build_arn_template(service: str, resource: str) -> str:
    """Return an ARN with placeholders for the stack's partition, region and account.

    Args:
        service: Service namespace in the ARN, such as `rds`.
        resource: Resource part, which may contain placeholders: `db:{id}`.
    """
    return f"arn:{{partition}}:{service}:{{region}}:{{account}}:{resource}"
