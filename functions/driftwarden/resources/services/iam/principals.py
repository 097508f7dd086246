"""IAM roles, users and groups."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.iam.children import GROUP_CHILDREN, USER_CHILDREN
from driftwarden.resources.services.iam.common import (
    NOT_FOUND,
    PRINCIPAL_NAME,
    build_list_call,
    get_sibling_policy_names,
)
from driftwarden.resources.services.iam.inline_writes import build_inline_policies_write
from driftwarden.resources.services.iam.siblings import (
    find_sibling_group_memberships,
    find_sibling_inline_policies,
    find_sibling_managed_policies,
)
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import BUG_REPORT, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import json_document, non_empty, pick, pluck, tag_list
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import NotAddressableError
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import CustomWrite, ListWrite, TagWrite, Write

_MIN_LISTED_PRINCIPALS: Final = 20
"""A listing returns up to 1,000 of the account's principals, which takes longer than reading a few."""

_LIMIT_EXCEEDED = "LimitExceeded"


def _build_inline_policies_reader(
    operation: str, name_parameter: str, principals_property: str
) -> Callable[[ResourceRead], Any]:
    """Build a reader that returns inline policies in template order, then undeclared ones by name.

    Policies owned by an AWS::IAM::Policy in the stack are omitted. For a role, `name_parameter` is
    "RoleName", and `principals_property` is "Roles", the list in which such a policy names it.
    """

    def read(context: ResourceRead) -> Any:
        names = context.get("inline")
        if names is ABSENT:
            return ABSENT

        own_names = set(names) - get_sibling_policy_names(context, principals_property)
        found = []
        for name in _sort_in_template_order(own_names, context):
            response = context.call(
                operation, {name_parameter: context.id, "PolicyName": name}, not_configured_codes=NOT_FOUND
            )
            if response is ABSENT:
                return ABSENT
            if response.get("PolicyDocument"):
                found.append({"PolicyName": name, "PolicyDocument": response["PolicyDocument"]})
        return found

    return read


def _sort_in_template_order(names: set[str], context: ResourceRead) -> list[str]:
    declared = [policy.get("PolicyName") for policy in context.get("props.Policies", [])]
    first = [name for name in dict.fromkeys(declared) if name in names]
    return first + sorted(names.difference(first))


def _build_details_batch(kind: str, **extra_responses: Callable[[Any, Any], Any]) -> BatchRead:
    """Build the batch that reads the policies of all roles, users or groups in the account.

    `extra_responses` maps further operations to functions that derive their response from an item.
    """
    inline = f"{kind}PolicyList"

    def find_document(item: Any, request: Mapping[str, Any]) -> Any:
        matches = (policy for policy in item[inline] if policy["PolicyName"] == request["PolicyName"])
        return next(matches, ABSENT)

    return BatchRead(
        "GetAccountAuthorizationDetails",
        {"Filter": [kind], "MaxItems": 1000},
        items_path=f"{kind}DetailList",
        item_name=f"{kind}Name",
        min_resources=_MIN_LISTED_PRINCIPALS,
        response_builders={
            f"ListAttached{kind}Policies": lambda item, _: {
                "AttachedPolicies": item["AttachedManagedPolicies"]
            },
            f"List{kind}Policies": lambda item, _: {"PolicyNames": pluck("PolicyName")(item[inline])},
            f"Get{kind}Policy": find_document,
            **extra_responses,
        },
        paginate=True,
    )


def _build_list_batch(kind: str, *joined: str) -> BatchRead:
    """Build the batch that lists all principals of one kind.

    ListRoles and ListUsers omit the `joined` fields, which come from GetAccountAuthorizationDetails.
    """
    return BatchRead(
        f"List{kind}s",
        {"MaxItems": 1000},
        items_path=f"{kind}s",
        item_name=f"{kind}Name",
        min_resources=_MIN_LISTED_PRINCIPALS,
        response_builders={f"Get{kind}": lambda item, _: {kind: item}},
        joined_fields={"GetAccountAuthorizationDetails": joined},
        paginate=True,
    )


_ATTACHED_POLICY_CALLS = (Call("GetPolicy"), Call("GetPolicyVersion"))
"""A scan checks the document of a managed policy that another stack attaches."""

_ROLE: Final = {"RoleName": "{id}"}
_USER: Final = {"UserName": "{id}"}
_GROUP: Final = {"GroupName": "{id}"}

_BOUNDARY_REMOVAL_WARNING: Final = RevertWarning(
    "removing the boundary grants the permissions that it currently blocks",
    becomes_empty,
    restates=("A-BOUND",),
)


def _build_managed_policies_prop(write: ListWrite) -> Prop:
    return Prop(
        pluck("PolicyArn"),
        response_path="attached",
        never_defaulted=True,
        write=write,
        owned_by=find_sibling_managed_policies,
        detachable=True,
        element_key=get_element_name,
        evidence=RECORDED,
    )


def _build_inline_policies_prop(kind: str, write: CustomWrite) -> Prop:
    return Prop(
        read=_build_inline_policies_reader(f"Get{kind}Policy", f"{kind}Name", f"{kind}s"),
        kind=KeyedList(("PolicyName",)),
        never_defaulted=True,
        write=write,
        owned_by=find_sibling_inline_policies,
        detachable=True,
        element_key=get_element_name,
        evidence=SCHEMA_DESCRIPTION,
    )


def _build_boundary_prop(kind: str, put: Write) -> Prop:
    return Prop(
        response_path="PermissionsBoundary.PermissionsBoundaryArn",
        empty="",
        never_defaulted=True,
        write=put,
        remove=Write(f"Delete{kind}PermissionsBoundary", put.params),
        warn=_BOUNDARY_REMOVAL_WARNING,
        evidence=BUG_REPORT,
    )


def _preserve_description(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Resend the live description, which UpdateRole may clear if omitted."""
    description = update.get("Description")
    if description is ABSENT:
        return request
    return {**request, "Description": description}


# UpdateRoleDescription clears the description when given an empty one, as Terraform's provider relies on.
# This is not documented for UpdateRole.
_UPDATE_ROLE: Final = Write("UpdateRole", _ROLE, finalize_request=_preserve_description)
_ROLE_DESCRIPTION: Final = Write("UpdateRoleDescription", _ROLE)
_TRUST: Final = Write("UpdateAssumeRolePolicy", _ROLE)
_ROLE_BOUNDARY: Final = Write("PutRolePermissionsBoundary", _ROLE)


def _build_managed_policies_write(kind: str) -> ListWrite:
    """Build the write for the managed policies of a `Role`, `User` or `Group`.

    It attaches before it detaches, so permissions granted both before and after are never interrupted.
    """
    name = {f"{kind}Name": "{id}"}
    return ListWrite(
        f"Attach{kind}Policy",
        f"Detach{kind}Policy",
        name,
        add_path="PolicyArn",
        already_removed_codes=NOT_FOUND,
        limit_exceeded_code=_LIMIT_EXCEEDED,
    )


def _build_user_groups_write() -> ListWrite:
    """Build the write that adds a user to missing groups and removes it from extra ones."""
    name = {"UserName": "{id}"}
    return ListWrite(
        "AddUserToGroup",
        "RemoveUserFromGroup",
        name,
        add_path="GroupName",
        already_removed_codes=NOT_FOUND,
        limit_exceeded_code=_LIMIT_EXCEEDED,
    )


_ROLE_MANAGED: Final = _build_managed_policies_write("Role")
_ROLE_INLINE: Final = build_inline_policies_write("Role")
_ROLE_TAGS: Final = TagWrite("TagRole", "UntagRole", _ROLE)

ROLE = ResourceType(
    name="AWS::IAM::Role",
    attributes={
        "Arn": "arn:{partition}:iam::{account}:role{props.Path=/}{id}",
        "RoleId": LiveAttribute("RoleId", prefer_event=True),
    },
    console_page="iam/home#/roles/details/{id}",
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetRole", _ROLE, result_path="Role"),
        build_list_call("ListAttachedRolePolicies", _ROLE, "AttachedPolicies", "attached", paginate=False),
        build_list_call("ListRolePolicies", _ROLE, "PolicyNames", "inline"),
        build_list_call("ListRoleTags", _ROLE, "Tags", "tags", cached_path="main.Tags"),
    ),
    extra_read_calls=(Call("GetRolePolicy"), *_ATTACHED_POLICY_CALLS),
    batches=(
        _build_details_batch("Role", ListRoleTags=lambda item, _: {"Tags": item["Tags"]}),
        _build_list_batch("Role", "PermissionsBoundary", "Tags"),
    ),
    creation_marker="RoleId",
    non_schema_fields={
        "MaxSigninSessionDuration": WatchedField("MaxSigninSessionDuration"),
    },
    properties={
        "AssumeRolePolicyDocument": Prop(
            non_empty(),
            write=_TRUST,
            request_path="PolicyDocument",
            serialize=json_document,
            effect="the set of principals that can assume the role changes",
        ),
        "Description": Prop(empty="", never_defaulted=True, write=_ROLE_DESCRIPTION, evidence=RECORDED),
        "ManagedPolicyArns": _build_managed_policies_prop(_ROLE_MANAGED),
        "MaxSessionDuration": Prop(default=3600, write=_UPDATE_ROLE, evidence="CreateRole reference"),
        "Path": Prop(default="/", evidence="CreateRole reference"),
        "PermissionsBoundary": _build_boundary_prop("Role", _ROLE_BOUNDARY),
        "Policies": _build_inline_policies_prop("Role", _ROLE_INLINE),
        "RoleName": Prop(),
        "Tags": Prop(tag_list, response_path="tags", write=_ROLE_TAGS),
    },
    writes=(
        _UPDATE_ROLE,
        _ROLE_DESCRIPTION,
        _TRUST,
        _ROLE_BOUNDARY,
        _ROLE_MANAGED,
        _ROLE_INLINE,
        _ROLE_TAGS,
    ),
    alternatives=(("ManagedPolicyArns", "Policies"),),
)

_USER_BOUNDARY: Final = Write("PutUserPermissionsBoundary", _USER)
_USER_MANAGED: Final = _build_managed_policies_write("User")
_USER_GROUPS: Final = _build_user_groups_write()
_USER_INLINE: Final = build_inline_policies_write("User")
_USER_TAGS: Final = TagWrite("TagUser", "UntagUser", _USER)


_DELETED_LOGIN: Final = "no password"


def _read_user_tags(context: ResourceRead) -> Any:
    """Return the tags from GetUser, falling back to ListUserTags."""
    found = context.get("Tags", context.get("tags"))
    if found is ABSENT:
        return ABSENT
    return tag_list(found)


def _read_login_profile(context: ResourceRead) -> Any:
    """Read the login profile, or return a marker if a declared profile was deleted.

    Passwords are never returned, so an absent block would look the same as an unreadable one.
    """
    found = context.get("login")
    if found is not ABSENT:
        return pick("PasswordResetRequired")(found)
    if stack_expects("LoginProfile")(context):
        return _DELETED_LOGIN
    return ABSENT


USER = ParentType(
    name="AWS::IAM::User",
    attributes={"Arn": "arn:{partition}:iam::{account}:user{props.Path=/}{id}"},
    console_page="iam/home#/users/details/{id}",
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetUser", _USER, result_path="User"),
        build_list_call("ListAttachedUserPolicies", _USER, "AttachedPolicies", "attached", paginate=False),
        build_list_call("ListGroupsForUser", _USER, "Groups", "groups", paginate=False),
        build_list_call("ListUserPolicies", _USER, "PolicyNames", "inline"),
        build_tags_call(
            "ListUserTags",
            _USER,
            "Tags",
            NOT_FOUND,
            paginate=True,
            when=lambda context: context.get("Tags") is ABSENT and stack_expects("Tags")(context),
        ),
        Call(
            "GetLoginProfile",
            _USER,
            result_path="LoginProfile",
            result_key="login",
            not_configured_codes=NOT_FOUND,
            when=stack_expects("LoginProfile"),
        ),
    ),
    extra_read_calls=(Call("GetUserPolicy"), *_ATTACHED_POLICY_CALLS),
    batches=(
        _build_details_batch(
            "User",
            ListGroupsForUser=lambda item, _: {
                "Groups": [{"GroupName": group} for group in item["GroupList"]]
            },
        ),
        _build_list_batch("User", "PermissionsBoundary", "Tags"),
    ),
    retryable_codes=("EntityTemporarilyUnmodifiable",),  # A login profile that was just created.
    children=USER_CHILDREN,
    uncaptured=("LoginProfile", "Tags"),
    creation_marker="UserId",
    properties={
        "Groups": Prop(
            pluck("GroupName"),
            response_path="groups",
            never_defaulted=True,
            write=_USER_GROUPS,
            owned_by=find_sibling_group_memberships,
            detachable=True,
            element_key=get_element_name,
            evidence=RECORDED,
        ),
        "Groups.*": PRINCIPAL_NAME,
        "LoginProfile": Prop(read=_read_login_profile),
        "LoginProfile.PasswordResetRequired": Prop(
            normalize=lambda _: False, evidence="UpdateLoginProfile reference"
        ),
        "ManagedPolicyArns": _build_managed_policies_prop(_USER_MANAGED),
        "Path": Prop(default="/", evidence="CreateRole reference"),
        "PermissionsBoundary": _build_boundary_prop("User", _USER_BOUNDARY),
        "Policies": _build_inline_policies_prop("User", _USER_INLINE),
        "Tags": Prop(read=_read_user_tags, write=_USER_TAGS),
        "UserName": Prop(),
    },
    writes=(_USER_BOUNDARY, _USER_MANAGED, _USER_GROUPS, _USER_INLINE, _USER_TAGS),
    alternatives=(("Groups", "ManagedPolicyArns", "Policies"),),
    update_handler=UpdateHandler(
        # A login profile requires its password, and sending it again would reset the one that the user chose.
        not_resent=("LoginProfile.Password",),
        service_properties=("Groups", "ManagedPolicyArns", "PermissionsBoundary", "Policies", "Tags"),
        evidence=f"UpdateLoginProfile reference; {SCHEMA_DESCRIPTION}",
    ),
)

_GROUP_MANAGED = _build_managed_policies_write("Group")
_GROUP_INLINE = build_inline_policies_write("Group")

GROUP = ParentType(
    name="AWS::IAM::Group",
    attributes={"Arn": "arn:{partition}:iam::{account}:group{props.Path=/}{id}"},
    console_page="iam/home#/groups/details/{id}",
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetGroup", _GROUP, result_path="Group"),
        build_list_call("ListAttachedGroupPolicies", _GROUP, "AttachedPolicies", "attached", paginate=False),
        build_list_call("ListGroupPolicies", _GROUP, "PolicyNames", "inline"),
    ),
    extra_read_calls=(Call("GetGroupPolicy"), *_ATTACHED_POLICY_CALLS),
    children=GROUP_CHILDREN,
    batches=(_build_details_batch("Group"), _build_list_batch("Group")),
    creation_marker="GroupId",
    properties={
        "GroupName": Prop(),
        "ManagedPolicyArns": _build_managed_policies_prop(_GROUP_MANAGED),
        "Path": Prop(default="/", evidence="CreateRole reference"),
        "Policies": _build_inline_policies_prop("Group", _GROUP_INLINE),
    },
    writes=(_GROUP_MANAGED, _GROUP_INLINE),
    alternatives=(("ManagedPolicyArns", "Policies"),),
)


def _raise_not_readable(context: ResourceRead) -> Mapping[str, Any]:
    raise NotAddressableError("IAM has no operation that reads a UserToGroupAddition")


USER_TO_GROUP_ADDITION = ResourceType(
    name="AWS::IAM::UserToGroupAddition",
    located_by=("GroupName", "Users"),
    custom_reader=_raise_not_readable,
    properties={"Users": Prop()},
    takes_over=True,
)
