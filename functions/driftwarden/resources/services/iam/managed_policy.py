"""IAM managed policies."""

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.errors import ReadError, UpdateNotSupported
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.iam.common import NOT_FOUND, PRINCIPAL_NAME, build_list_call
from driftwarden.resources.services.iam.siblings import build_attachment_finder
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import json_document, non_empty, pluck, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, UpdateWarning, removes_elements
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, ListWrite, TagWrite

_MAX_VERSIONS: Final = 5
"""Maximum number of versions of a managed policy (IAM quotas)."""
_TYPES_WITH_BOUNDARY: Final = ("Role", "User")


def _add_boundary_uses(attached: Mapping[str, Any], context: ResourceRead) -> dict[str, Any]:
    """Add the principals whose boundary the policy is, if cdkd's capture may have some.

    cdkd sends no PolicyUsageFilter, so IAM gives it those too (ListEntitiesForPolicy reference).
    """
    entities = {"PolicyGroups": [], "PolicyRoles": [], "PolicyUsers": [], **attached}
    if not context.get("main.PermissionsBoundaryUsageCount", 0):
        return entities

    capture = context.record.cdkd_capture or {}
    request = {"PolicyArn": context.id, "PolicyUsageFilter": "PermissionsBoundary"}
    for principal_type in _TYPES_WITH_BOUNDARY:
        if capture.get(f"{principal_type}s"):
            entities[f"Boundary{principal_type}s"] = context.call(
                "ListEntitiesForPolicy",
                {**request, "EntityFilter": principal_type},
                paginate_path=f"Policy{principal_type}s",
            )
    return entities


def _list_unattached(principal_type: str, context: ResourceRead) -> list[Any]:
    """List the principals that cdkd may have captured, although the policy was not detached from them.

    The policy is their boundary, or they were deleted, as by an update of the stack that they belonged to.
    """
    field = f"{principal_type}Name"
    names = [item.get(field) for item in context.get(f"entities.Boundary{principal_type}s", [])]
    attached = [item.get(field) for item in context.get(f"entities.Policy{principal_type}s", [])]
    declared = context.record.properties.get(f"{principal_type}s")
    if not declared:
        return names  # No captured principal is expected then.
    known = _collect_names([*names, *attached, *list_or_empty(declared)])
    captured = list_or_empty((context.record.cdkd_capture or {}).get(f"{principal_type}s"))
    missing = [name for name in captured if str(name).lower() not in known]
    return names + [name for name in missing if _is_deleted(principal_type, name, context)]


def _is_deleted(principal_type: str, name: Any, context: ResourceRead) -> bool:
    request = {f"{principal_type}Name": name}
    try:
        return context.call(f"Get{principal_type}", request, not_configured_codes=NOT_FOUND) is ABSENT
    except ReadError:
        return False  # Its loss is then reported.


def _set_document(update: ResourceUpdate) -> None:
    """Create a new default version. At the quota, delete the oldest inactive version first."""
    versions = update.call_read("ListPolicyVersions", {"PolicyArn": update.id})["Versions"]
    if len(versions) >= _MAX_VERSIONS:
        inactive = [version for version in versions if not version["IsDefaultVersion"]]
        oldest = min(inactive, key=lambda version: int(version["VersionId"][1:]))
        update.warnings.append(
            UpdateWarning(
                f"policy version {oldest['VersionId']} is deleted to make room, because the policy has the "
                "maximum number of versions",
                ("PolicyDocument",),
            )
        )
        update.call("DeletePolicyVersion", {"PolicyArn": update.id, "VersionId": oldest["VersionId"]})

    document = json_document.write(update.desired["PolicyDocument"])
    update.call(
        "CreatePolicyVersion", {"PolicyArn": update.id, "PolicyDocument": document, "SetAsDefault": True}
    )


def _check_declared(principal_type: str, update: CheckedUpdate) -> None:
    """Refuse to attach the policy to a principal that cdkd may have captured because of its boundary."""
    if principal_type not in _TYPES_WITH_BOUNDARY:
        return
    desired, live = update.get_values(f"{principal_type}s", [])
    declared = update.get(f"props.{principal_type}s")
    if _collect_names(desired) - _collect_names(live) - _collect_names(declared):
        raise UpdateNotSupported(
            f"the template is not known to name this {principal_type.lower()}, which may have had the "
            "policy only as its permissions boundary. Attaching the policy could grant permissions that "
            f"the {principal_type.lower()} never had"
        )


def _collect_names(principals: object) -> set[str]:
    return {str(name).lower() for name in list_or_empty(principals)}


def _build_attach_write(principal_type: str) -> ListWrite:
    """Build an attach-only write, since principals outside the stack may use the policy too."""
    return ListWrite(
        f"Attach{principal_type}Policy",
        remove="",
        params={"PolicyArn": "{id}"},
        add_path=f"{principal_type}Name",
        check=partial(_check_declared, principal_type),
    )


_ATTACHED_ELSEWHERE: Final = RevertWarning(
    "the policy is attached to principals that the template does not name, and a revert would take its "
    "permissions away from them",
    removes_elements,
)

_DOCUMENT = CustomWrite(_set_document, ("DeletePolicyVersion", "CreatePolicyVersion"), can_unset=False)
_ROLES = _build_attach_write("Role")
_GROUPS = _build_attach_write("Group")
_USERS = _build_attach_write("User")
_TAGS = TagWrite("TagPolicy", "UntagPolicy", {"PolicyArn": "{id}"})


def _build_principals_prop(principal_type: str, write: AnyWrite, *, evidence: str) -> Prop:
    """Build the property that lists the groups, roles or users that a managed policy is attached to."""
    return Prop(
        pluck(f"{principal_type}Name"),
        response_path=f"entities.Policy{principal_type}s",
        kind=ComparisonKind.AT_LEAST,
        write=write,
        refuse=_ATTACHED_ELSEWHERE,
        owned_by=build_attachment_finder(principal_type),
        detachable=True,
        read_ambiguous=partial(_list_unattached, principal_type),
        element_key=get_element_name,
        evidence=evidence,
        never_defaulted=True,
    )


MANAGED_POLICY = ResourceType(
    name="AWS::IAM::ManagedPolicy",
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetPolicy", {"PolicyArn": "{id}"}, result_path="Policy"),
        Call(
            "GetPolicyVersion",
            {"PolicyArn": "{id}", "VersionId": "{main.DefaultVersionId}"},
            result_path="PolicyVersion.Document",
            result_key="document",
            not_configured_codes=NOT_FOUND,
        ),
        Call(
            "ListEntitiesForPolicy",
            {"PolicyArn": "{id}", "PolicyUsageFilter": "PermissionsPolicy"},
            result_path=_add_boundary_uses,
            result_key="entities",
            paginate=True,
            not_configured_codes=NOT_FOUND,
        ),
        build_list_call("ListPolicyTags", {"PolicyArn": "{id}"}, "Tags", "tags"),
    ),
    extra_read_calls=(Call("GetGroup"), Call("GetRole"), Call("GetUser")),
    update_read_calls=(Call("ListPolicyVersions"),),
    creation_marker="PolicyId",
    read_formats={"Roles": 1, "Users": 1},
    properties={
        "Description": Prop(empty=""),
        "Groups": _build_principals_prop("Group", _GROUPS, evidence="ListEntitiesForPolicy reference"),
        "Groups.*": PRINCIPAL_NAME,
        "ManagedPolicyName": Prop(response_path="PolicyName"),
        "Path": Prop(default="/", evidence="CreatePolicy reference"),
        "PolicyDocument": Prop(
            non_empty(),
            response_path="document",
            write=_DOCUMENT,
            effect="the permissions of all attached principals change",
        ),
        "Roles": _build_principals_prop("Role", _ROLES, evidence=RECORDED),
        "Roles.*": PRINCIPAL_NAME,
        "Tags": Prop(tag_list, response_path="tags", write=_TAGS),
        "Users": _build_principals_prop("User", _USERS, evidence="ListEntitiesForPolicy reference"),
        "Users.*": PRINCIPAL_NAME,
    },
    writes=(_DOCUMENT, _ROLES, _GROUPS, _USERS, _TAGS),
)
