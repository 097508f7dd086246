"""Attribute and tag handling shared by the Elastic Load Balancing v2 types."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.resources.spec import tagging_api
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.sorting import sort_by
from driftwarden.resources.spec.writes import ListWrite, TagWrite

_MAX_ARNS: Final = 20
"""Maximum ARNs per request (DescribeTags and DescribeLoadBalancers references)."""

_MAX_ATTRIBUTES: Final = 20
"""Maximum attributes per request (ModifyLoadBalancerAttributes reference)."""


def build_tags_call(not_found_codes: tuple[str, ...]) -> Call:
    """Build the DescribeTags call for a resource whose physical id is its ARN."""
    return tagging_api.build_tags_call(
        "DescribeTags", {"ResourceArns": ["{id}"]}, "TagDescriptions.0.Tags", not_found_codes, default=[]
    )


def build_arn_batch(operation: str, arn_field: str, result_path: str, name_path: str) -> BatchRead:
    """Build a batch read by ARN. One deleted resource fails the whole request."""
    return BatchRead(
        operation,
        {arn_field: RESOURCE_NAMES},
        items_path=result_path,
        item_name=name_path,
        max_names=_MAX_ARNS,
    )


TAGS_BATCH: Final = build_arn_batch("DescribeTags", "ResourceArns", "TagDescriptions", "ResourceArn")


def build_attributes_call(operation: str, arn_field: str) -> Call:
    """Build the call that reads `[{Key, Value}]` attributes, passing the ARN in `arn_field`."""
    return Call(operation, {arn_field: "{id}"}, result_path="Attributes", result_key="attributes", default=[])


def normalize_attributes(attributes: list[Mapping[str, Any]]) -> Any:
    """Sort attributes by key and drop those without a key or value."""
    valid = [
        attribute
        for attribute in attributes
        if attribute.get("Key") is not None and attribute.get("Value") is not None
    ]
    return sort_by("Key")([pick("Key", "Value")(attribute) for attribute in valid])


TAGS: Final = TagWrite("AddTags", "RemoveTags", {"ResourceArns": ["{id}"]})


def build_attributes_write(operation: str, arn_field: str) -> ListWrite:
    """Build the write that sends the baseline attributes whose live values differ."""
    return ListWrite(
        operation, "", {arn_field: "{id}"}, key="Key", add_path="Attributes", batched=_MAX_ATTRIBUTES
    )
