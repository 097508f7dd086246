"""IAM inline policies.

A principal is a role, group or user, and `kind` says which. An `AWS::IAM::Policy` puts a separate copy of its
document on each principal, so each copy can drift by itself.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.iam.common import INLINE_POLICY, NOT_FOUND
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.policy_targets import format_target, is_skipped_target, record_copies
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import (
    EmptyResponseError,
    NotAddressableError,
    ResourceDeletedError,
)
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, Recreation, Write

_KINDS: Final = ("Role", "Group", "User")


def _read_policy(context: ResourceRead) -> dict[str, Any]:
    """Read an inline policy from every declared role, group and user. Principals without it are omitted."""
    template = context.properties
    name = context.id.split(":", 1)[0]
    copies = {}
    for kind in _KINDS:
        for principal in template.get(f"{kind}s") or ():
            request = {f"{kind}Name": principal, "PolicyName": name}
            copies[kind, principal] = _fetch_document(context, f"Get{kind}Policy", request)

    if not copies:
        raise NotAddressableError(
            f"the declaration of {context.record.logical_id} names no principal that has the policy"
        )

    documents = {key: document for key, document in copies.items() if document is not ABSENT}
    if not documents:
        raise ResourceDeletedError

    principals = {}
    for kind in _KINDS:
        if f"{kind}s" in template:
            declared = template[f"{kind}s"] or ()
            principals[f"{kind}s"] = [principal for principal in declared if (kind, principal) in documents]

    by_target = {format_target(*key): document for key, document in documents.items()}
    return {
        "PolicyName": name,
        "PolicyDocument": record_copies(context, by_target, len(copies)),
        **principals,
    }


def _fetch_document(context: ResourceRead, operation: str, params: Mapping[str, str]) -> Any:
    response = context.call(operation, params, not_configured_codes=NOT_FOUND)
    if response is ABSENT:
        return ABSENT
    if not response.get("PolicyDocument"):
        raise EmptyResponseError(f"iam:{operation}", "PolicyDocument")
    return response["PolicyDocument"]


def _put_documents(update: ResourceUpdate) -> None:
    """Write the policy to each principal whose copy differs, and delete it from unexpected principals."""
    desired = update.desired.get("PolicyDocument")
    name = update.id.split(":", 1)[0]
    if not desired:
        raise UpdateFailed(f"the expected values have no document for the inline policy {name}")

    for kind in _KINDS:
        principals, live_principals = update.get_values(f"{kind}s", [])
        for principal in principals:
            if is_skipped_target(update, kind, principal):
                continue
            policy = {f"{kind}Name": principal, "PolicyName": name}
            live = update.call_read(f"Get{kind}Policy", policy, not_configured_codes=NOT_FOUND)
            if live is ABSENT or live.get("PolicyDocument") != desired:
                update.call(f"Put{kind}Policy", {**policy, "PolicyDocument": json_document.write(desired)})
        for principal in live_principals:
            if principal not in principals:
                policy = {f"{kind}Name": principal, "PolicyName": name}
                update.call(f"Delete{kind}Policy", policy, already_applied_codes=NOT_FOUND)


_DOCUMENTS = CustomWrite(
    _put_documents,
    tuple(f"{verb}{kind}Policy" for kind in _KINDS for verb in ("Put", "Delete")),
    can_unset=False,
)

POLICY = ResourceType(
    name=INLINE_POLICY,
    reader_id="{props.PolicyName}",
    located_by=("Groups", "Roles", "Users"),
    console_page="iam/home#/roles/details/{props.Roles.0}",
    not_found_codes=NOT_FOUND,
    extra_read_calls=tuple(Call(f"Get{kind}Policy") for kind in _KINDS),
    custom_reader=_read_policy,
    properties={
        "Groups": Prop(write=_DOCUMENTS),
        "PolicyDocument": Prop(write=_DOCUMENTS),
        "Roles": Prop(write=_DOCUMENTS),
        "Users": Prop(write=_DOCUMENTS),
    },
    recreation=Recreation((_DOCUMENTS,)),
)


def _build_principal_policy_type(kind: str) -> ResourceType:
    recreation = Recreation((Write(f"Put{kind}Policy"),))
    return ResourceType(name=f"AWS::IAM::{kind}Policy", service="iam", recreation=recreation)


GROUP_POLICY = _build_principal_policy_type("Group")
ROLE_POLICY = _build_principal_policy_type("Role")
USER_POLICY = _build_principal_policy_type("User")
