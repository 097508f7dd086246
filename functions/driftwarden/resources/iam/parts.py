"""Helpers shared by the IAM resource types."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from driftwarden.resources.contexts import Reading
from driftwarden.resources.spec import Call

GONE: Final = ("NoSuchEntity",)
"""In a secondary call, this code means that the property is absent, not that the resource is deleted."""

INLINE_POLICY: Final = "AWS::IAM::Policy"


def part(
    operation: str, params: Mapping[str, str], at: str, into: str, *, pages: bool = True, held: str = ""
) -> Call:
    """Build a secondary call for a list that IAM may omit from the response when empty."""
    return Call(operation, params, at=at, into=into, pages=pages, absent=GONE, lacking=[], held=held)


def managed_by_siblings(reading: Reading, member: str) -> set[str]:
    """Return the names of inline policies that the stack's AWS::IAM::Policy resources add to this principal.

    `principal_property` is `Roles`, `Users` or `Groups`.
    """
    return {
        sibling.properties.get("PolicyName", "")
        for sibling in reading.siblings.values()
        if sibling.resource_type == INLINE_POLICY and reading.id in (sibling.properties.get(member) or ())
    }
