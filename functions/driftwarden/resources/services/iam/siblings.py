"""Policies and memberships that other resources of the stack give to a role, user or group."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.siblings import (
    MatchByField,
    OwnedElementsFinder,
    SiblingLookup,
    list_or_empty,
    refers_to,
)


def find_sibling_inline_policies(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the inline policies that other resources put on this principal."""
    kind = record.resource_type.rsplit("::", 1)[-1]
    principal_property = f"{kind}s"
    for sibling in stack.find_by_type("AWS::IAM::Policy"):
        if any(
            refers_to(name, record, f"{kind}Name")
            for name in list_or_empty(sibling.properties.get(principal_property))
        ):
            yield MatchByField(
                "PolicyName", sibling.properties.get("PolicyName", sibling.physical_id.split(":")[0])
            )
    for sibling in stack.find_by_type(f"AWS::IAM::{kind}Policy"):
        if refers_to(sibling.properties.get(f"{kind}Name"), record, f"{kind}Name"):
            yield MatchByField("PolicyName", sibling.properties.get("PolicyName"))


def find_sibling_managed_policies(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the managed policies that other resources attach to this principal."""
    kind = record.resource_type.rsplit("::", 1)[-1]
    for sibling in stack.find_by_type("AWS::IAM::ManagedPolicy"):
        if any(
            refers_to(name, record, f"{kind}Name")
            for name in list_or_empty(sibling.properties.get(f"{kind}s"))
        ):
            yield sibling.physical_id


def find_sibling_group_memberships(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the groups that UserToGroupAddition resources add this user to."""
    for sibling in stack.find_by_type("AWS::IAM::UserToGroupAddition"):
        if any(
            refers_to(name, record, "UserName") for name in list_or_empty(sibling.properties.get("Users"))
        ):
            yield sibling.properties.get("GroupName")


def build_attachment_finder(kind: str) -> OwnedElementsFinder:
    """Build a finder for the stack's principals of `kind` that list a policy in ManagedPolicyArns."""

    def find_principals(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for sibling in stack.find_by_type(f"AWS::IAM::{kind}"):
            if record.physical_id in list_or_empty(sibling.properties.get("ManagedPolicyArns")):
                yield sibling.physical_id

    return find_principals
