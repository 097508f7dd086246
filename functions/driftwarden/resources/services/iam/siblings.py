"""Policies and memberships that other resources of the stack give to a role, user or group."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import ForeignResource, Properties, ResourceState
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import (
    MatchByField,
    OwnedElementsFinder,
    SiblingLookup,
    collect_identifiers,
    list_or_empty,
)


def _get_kind(principal: ResourceState) -> str:
    return principal.resource_type.rpartition("::")[2]


def _names_principal(properties: Properties, principal: ResourceState) -> bool:
    """Check `Roles` and `RoleName`, or their equivalents. IAM names are case-insensitive."""
    kind = _get_kind(principal)
    names = {name.lower() for name in collect_identifiers(principal, f"{kind}Name")}
    references = (*list_or_empty(properties.get(f"{kind}s")), properties.get(f"{kind}Name", ""))
    return any(str(text).rpartition("/")[2].lower() in names for text in references)


def find_sibling_inline_policies(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the inline policies that other resources put on this principal."""
    kind = _get_kind(record)
    for sibling in stack.find_by_type("AWS::IAM::Policy", f"AWS::IAM::{kind}Policy"):
        if _names_principal(sibling.properties, record):
            yield MatchByField(
                "PolicyName", sibling.properties.get("PolicyName", sibling.physical_id.split(":")[0]), sibling
            )

    for call in find_sdk_calls(stack, f"Put{kind}Policy"):
        if _names_principal(call.request, record):
            # Nothing else compares a custom resource's document, so the name is not enough.
            document = json_document(call.request.get("PolicyDocument"))
            yield {"PolicyName": call.request.get("PolicyName"), "PolicyDocument": document}


def find_sibling_managed_policies(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the managed policies that other resources attach to this principal."""
    for sibling in stack.find_by_type("AWS::IAM::ManagedPolicy"):
        if _names_principal(sibling.properties, record):
            yield sibling.physical_id
    for call in find_sdk_calls(stack, f"Attach{_get_kind(record)}Policy"):
        if _names_principal(call.request, record):
            yield call.request.get("PolicyArn")


def find_sibling_group_memberships(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Yield the groups that other resources add this user to."""
    additions = [sibling.properties for sibling in stack.find_by_type("AWS::IAM::UserToGroupAddition")]
    additions += [call.request for call in find_sdk_calls(stack, "AddUserToGroup")]
    for addition in additions:
        if _names_principal(addition, record):
            yield addition.get("GroupName")


def build_attachment_finder(kind: str) -> OwnedElementsFinder:
    """Build a finder for the stack's principals of `kind` that declare a managed policy."""

    def find_principals(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for sibling in stack.find_by_type(f"AWS::IAM::{kind}"):
            attached = list_or_empty(sibling.properties.get("ManagedPolicyArns"))
            if record.physical_id in attached or _is_explained_by_boundary(record, sibling):
                yield sibling.physical_id

    return find_principals


def _is_explained_by_boundary(policy: ResourceState, principal: ResourceState) -> bool:
    """Return whether a policy's list may have or lack a principal because it declares that boundary.

    cdkd's capture has such principals, and Cloud Control may return them. A principal of the policy's own
    stack reports a real attachment itself, but another stack may not be scanned.
    """
    if principal.properties.get("PermissionsBoundary") != policy.physical_id:
        return False
    if not isinstance(principal, ForeignResource) or policy.provisioned_by == "cc-api":
        return True
    return principal.physical_id in list_or_empty(policy.baseline.get(f"{_get_kind(principal)}s"))
