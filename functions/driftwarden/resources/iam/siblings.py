"""Policies and memberships that other resources of the stack give to a role, user or group."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from driftwarden.model import Record
from driftwarden.resources.siblings import Owner, Stack, With, listed, refers


def inline_by_siblings(record: Record, stack: Stack) -> Iterator[Any]:
    kind = record.resource_type.rsplit("::", 1)[-1]
    holders = f"{kind}s"
    for other in stack.of_type("AWS::IAM::Policy"):
        if any(refers(name, record, f"{kind}Name") for name in listed(other.properties.get(holders))):
            yield With("PolicyName", other.properties.get("PolicyName", other.physical_id.split(":")[0]))
    for other in stack.of_type(f"AWS::IAM::{kind}Policy"):
        if refers(other.properties.get(f"{kind}Name"), record, f"{kind}Name"):
            yield With("PolicyName", other.properties.get("PolicyName"))


def managed_by_policies(record: Record, stack: Stack) -> Iterator[Any]:
    kind = record.resource_type.rsplit("::", 1)[-1]
    for other in stack.of_type("AWS::IAM::ManagedPolicy"):
        if any(refers(name, record, f"{kind}Name") for name in listed(other.properties.get(f"{kind}s"))):
            yield other.physical_id


def groups_by_additions(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("AWS::IAM::UserToGroupAddition"):
        if any(refers(name, record, "UserName") for name in listed(other.properties.get("Users"))):
            yield other.properties.get("GroupName")


def attached_by(kind: str) -> Owner:
    """Build a finder for the stack's principals of `kind` that list a policy in ManagedPolicyArns."""

    def owner(record: Record, stack: Stack) -> Iterator[Any]:
        for other in stack.of_type(f"AWS::IAM::{kind}"):
            if record.physical_id in listed(other.properties.get("ManagedPolicyArns")):
                yield other.physical_id

    return owner
