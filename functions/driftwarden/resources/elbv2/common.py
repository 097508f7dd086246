"""Attribute and tag handling shared by the Elastic Load Balancing v2 types."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.resources.convert import pick, sorted_by
from driftwarden.resources.spec import Call, Items, Tags
from driftwarden.resources.together import NAMES, Batch

_MOST: Final = 20
"""Maximum ARNs per request (DescribeTags and DescribeLoadBalancers references)."""


def tags_of(gone: tuple[str, ...]) -> Call:
    """Build the DescribeTags call for a resource whose physical id is its ARN."""
    return Call(
        "DescribeTags",
        {"ResourceArns": ["{id}"]},
        at="TagDescriptions.0.Tags",
        into="tags",
        lacking=[],
        absent=gone,
    )


def by_arn(operation: str, member: str, at: str, named: str) -> Batch:
    """Build a batch read by ARN. One deleted resource fails the whole request."""
    return Batch(operation, {member: NAMES}, at, named, most=_MOST)


MANY_TAGS: Final = by_arn("DescribeTags", "ResourceArns", "TagDescriptions", "ResourceArn")


def attributes_of(operation: str, member: str) -> Call:
    """Build the call that reads `[{Key, Value}]` attributes, passing the ARN in `arn_field`."""
    return Call(operation, {member: "{id}"}, at="Attributes", into="attributes", lacking=[])


def complete(attributes: list[Mapping[str, Any]]) -> Any:
    """Sort attributes by key and drop those without a key or value."""
    stated = [a for a in attributes if a.get("Key") is not None and a.get("Value") is not None]
    return sorted_by("Key")([pick("Key", "Value")(a) for a in stated])


TAGS: Final = Tags("AddTags", "RemoveTags", {"ResourceArns": ["{id}"]})


def keyed(operation: str, member: str) -> Items:
    """Build the write that sends the baseline attributes whose live values differ."""
    return Items(operation, "", {member: "{id}"}, key="Key", at="Attributes", many=True)
