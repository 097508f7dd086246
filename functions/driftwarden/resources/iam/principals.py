"""IAM roles, users and groups."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import NotAddressable
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.contexts import Reading, Update, declares
from driftwarden.resources.convert import every, json_document, non_empty, pick, tag_list
from driftwarden.resources.iam.parts import GONE, managed_by_siblings, part
from driftwarden.resources.iam.principal_writes import groups_of_user, inline_policies, managed_policies
from driftwarden.resources.iam.siblings import groups_by_additions, inline_by_siblings, managed_by_policies
from driftwarden.resources.sources import DESCRIBED, RECORDED, REPORTED
from driftwarden.resources.spec import By, Call, Items, Prop, ResourceType, Tags, Write
from driftwarden.resources.together import Batch


def _inline_policies(operation: str, principal: str, siblings: str) -> Callable[[Reading], Any]:
    """Build a reader that returns inline policies in template order, then undeclared ones by name.

    Policies owned by an AWS::IAM::Policy in the stack are omitted.
    """

    def read(reading: Reading) -> Any:
        names = reading.get("inline")
        if names is ABSENT:
            return ABSENT
        found = []
        for name in _in_template_order(set(names) - managed_by_siblings(reading, siblings), reading):
            answer = reading.call(operation, {principal: reading.id, "PolicyName": name}, absent=GONE)
            if answer is ABSENT:
                return ABSENT
            if answer.get("PolicyDocument"):
                found.append({"PolicyName": name, "PolicyDocument": answer["PolicyDocument"]})
        return found

    return read


def _in_template_order(names: set[str], reading: Reading) -> list[str]:
    declared = [policy.get("PolicyName") for policy in reading.get("props.Policies", [])]
    first = [name for name in dict.fromkeys(declared) if name in names]
    return first + sorted(names.difference(first))


def _details(kind: str, **more: Callable[[Any, Any], Any]) -> Batch:
    """Build the batch that reads the policies of all roles, users or groups in the account.

    `extra_responses` maps further operations to functions that derive their response from an item.
    """
    inline = f"{kind}PolicyList"

    def document(item: Any, request: Mapping[str, Any]) -> Any:
        named = (policy for policy in item[inline] if policy["PolicyName"] == request["PolicyName"])
        return next(named, ABSENT)

    return Batch(
        "GetAccountAuthorizationDetails",
        {"Filter": [kind], "MaxItems": 1000},
        f"{kind}DetailList",
        f"{kind}Name",
        answers={
            f"ListAttached{kind}Policies": lambda item, _: {
                "AttachedPolicies": item["AttachedManagedPolicies"]
            },
            f"List{kind}Policies": lambda item, _: {"PolicyNames": every("PolicyName")(item[inline])},
            f"Get{kind}Policy": document,
            **more,
        },
        pages=True,
    )


def _listed(kind: str, *joined: str) -> Batch:
    """Build the batch that lists all principals of one kind.

    ListRoles and ListUsers omit the `joined` fields, which come from GetAccountAuthorizationDetails.
    """
    return Batch(
        f"List{kind}s",
        {"MaxItems": 1000},
        f"{kind}s",
        f"{kind}Name",
        answers={f"Get{kind}": lambda item, _: {kind: item}},
        joined={"GetAccountAuthorizationDetails": joined},
        pages=True,
    )


_ROLE: Final = {"RoleName": "{id}"}
_USER: Final = {"UserName": "{id}"}
_GROUP: Final = {"GroupName": "{id}"}

_UNBOUND: Final = Caution(
    "removing the boundary grants the permissions that it currently blocks",
    lambda desired, _: not desired or desired is ABSENT,
)


def _boundary(kind: str) -> tuple[Write, Write]:
    name = {f"{kind}Name": "{id}"}
    return (Write(f"Put{kind}PermissionsBoundary", name), Write(f"Delete{kind}PermissionsBoundary", name))


def _attached(write: Items) -> Prop:
    return Prop(
        every("PolicyArn"),
        at="attached",
        users_own=True,
        write=write,
        owned_by=managed_by_policies,
        evidence=RECORDED,
    )


def _embedded(kind: str, write: By) -> Prop:
    return Prop(
        read=_inline_policies(f"Get{kind}Policy", f"{kind}Name", f"{kind}s"),
        kind=Keyed(("PolicyName",)),
        users_own=True,
        write=write,
        owned_by=inline_by_siblings,
        evidence=DESCRIBED,
    )


def _bounded(put: Write, delete: Write) -> Prop:
    return Prop(
        at="PermissionsBoundary.PermissionsBoundaryArn",
        empty="",
        users_own=True,
        write=put,
        remove=delete,
        warn=_UNBOUND,
        evidence=REPORTED,
    )


def _as_described(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Resend the live description, which UpdateRole may clear if omitted."""
    description = update.get("Description")
    return request if description is ABSENT else {**request, "Description": description}


# UpdateRoleDescription clears the description when given an empty one, as Terraform's provider relies on.
# This is not documented for UpdateRole.
_UPDATE_ROLE: Final = Write("UpdateRole", _ROLE, complete=_as_described)
_DESCRIBE_ROLE: Final = Write("UpdateRoleDescription", _ROLE)
_TRUST: Final = Write("UpdateAssumeRolePolicy", _ROLE)
_ROLE_BOUNDARY, _NO_ROLE_BOUNDARY = _boundary("Role")
_ROLE_MANAGED: Final = managed_policies("Role")
_ROLE_INLINE: Final = inline_policies("Role")
_ROLE_TAGS: Final = Tags("TagRole", "UntagRole", _ROLE)

ROLE = ResourceType(
    name="AWS::IAM::Role",
    service="iam",
    gone=GONE,
    calls=(
        Call("GetRole", _ROLE, at="Role"),
        part("ListAttachedRolePolicies", _ROLE, "AttachedPolicies", "attached", pages=False),
        part("ListRolePolicies", _ROLE, "PolicyNames", "inline"),
        part("ListRoleTags", _ROLE, "Tags", "tags", held="main.Tags"),
    ),
    more=(Call("GetRolePolicy"),),
    batches=(
        _details("Role", ListRoleTags=lambda item, _: {"Tags": item["Tags"]}),
        _listed("Role", "PermissionsBoundary", "Tags"),
    ),
    properties={
        "AssumeRolePolicyDocument": Prop(
            non_empty(),
            write=_TRUST,
            to="PolicyDocument",
            send=json_document,
            warn="the set of principals that can assume the role changes",
        ),
        "Description": Prop(empty="", users_own=True, write=_DESCRIBE_ROLE, evidence=RECORDED),
        "ManagedPolicyArns": _attached(_ROLE_MANAGED),
        "MaxSessionDuration": Prop(default=3600, write=_UPDATE_ROLE, evidence="CreateRole reference"),
        "Path": Prop(default="/", evidence="CreateRole reference"),
        "PermissionsBoundary": _bounded(_ROLE_BOUNDARY, _NO_ROLE_BOUNDARY),
        "Policies": _embedded("Role", _ROLE_INLINE),
        "RoleName": Prop(),
        "Tags": Prop(tag_list, at="tags", write=_ROLE_TAGS),
    },
    writes=(
        _UPDATE_ROLE,
        _DESCRIBE_ROLE,
        _TRUST,
        _ROLE_BOUNDARY,
        _NO_ROLE_BOUNDARY,
        _ROLE_MANAGED,
        _ROLE_INLINE,
        _ROLE_TAGS,
    ),
)

_USER_BOUNDARY, _NO_USER_BOUNDARY = _boundary("User")
_USER_MANAGED: Final = managed_policies("User")
_USER_GROUPS: Final = groups_of_user()
_USER_INLINE: Final = inline_policies("User")
_USER_TAGS: Final = Tags("TagUser", "UntagUser", _USER)


_GONE_LOGIN: Final = "no password"


def _user_tags(reading: Reading) -> Any:
    """Return the tags from GetUser, falling back to ListUserTags."""
    found = reading.get("Tags", reading.get("tags"))
    return ABSENT if found is ABSENT else tag_list(found)


def _login(reading: Reading) -> Any:
    """Read the login profile, or return a marker if a declared profile was deleted.

    Passwords are never returned, so an absent block would look the same as an unreadable one.
    """
    found = reading.get("login")
    if found is not ABSENT:
        return pick("PasswordResetRequired")(found)
    return _GONE_LOGIN if declares("LoginProfile")(reading) else ABSENT


USER = ResourceType(
    name="AWS::IAM::User",
    service="iam",
    gone=GONE,
    calls=(
        Call("GetUser", _USER, at="User"),
        part("ListAttachedUserPolicies", _USER, "AttachedPolicies", "attached", pages=False),
        part("ListGroupsForUser", _USER, "Groups", "groups", pages=False),
        part("ListUserPolicies", _USER, "PolicyNames", "inline"),
        Call(
            "ListUserTags",
            _USER,
            at="Tags",
            into="tags",
            pages=True,
            absent=GONE,
            when=lambda reading: reading.get("Tags") is ABSENT and declares("Tags")(reading),
        ),
        Call(
            "GetLoginProfile",
            _USER,
            at="LoginProfile",
            into="login",
            absent=GONE,
            when=declares("LoginProfile"),
        ),
    ),
    more=(Call("GetUserPolicy"),),
    batches=(
        _details(
            "User",
            ListGroupsForUser=lambda item, _: {"Groups": [{"GroupName": one} for one in item["GroupList"]]},
        ),
        _listed("User", "PermissionsBoundary", "Tags"),
    ),
    properties={
        "Groups": Prop(
            every("GroupName"),
            at="groups",
            users_own=True,
            write=_USER_GROUPS,
            owned_by=groups_by_additions,
            evidence=RECORDED,
        ),
        "LoginProfile": Prop(read=_login),
        "LoginProfile.PasswordResetRequired": Prop(
            stores=lambda _: False, evidence="UpdateLoginProfile reference"
        ),
        "ManagedPolicyArns": _attached(_USER_MANAGED),
        "Path": Prop(default="/", evidence="CreateRole reference"),
        "PermissionsBoundary": _bounded(_USER_BOUNDARY, _NO_USER_BOUNDARY),
        "Policies": _embedded("User", _USER_INLINE),
        "Tags": Prop(read=_user_tags, write=_USER_TAGS),
        "UserName": Prop(),
    },
    writes=(_USER_BOUNDARY, _NO_USER_BOUNDARY, _USER_MANAGED, _USER_GROUPS, _USER_INLINE, _USER_TAGS),
)

_GROUP_MANAGED = managed_policies("Group")
_GROUP_INLINE = inline_policies("Group")

GROUP = ResourceType(
    name="AWS::IAM::Group",
    service="iam",
    gone=GONE,
    calls=(
        Call("GetGroup", _GROUP, at="Group"),
        part("ListAttachedGroupPolicies", _GROUP, "AttachedPolicies", "attached", pages=False),
        part("ListGroupPolicies", _GROUP, "PolicyNames", "inline"),
    ),
    more=(Call("GetGroupPolicy"),),
    batches=(_details("Group"), _listed("Group")),
    properties={
        "GroupName": Prop(),
        "ManagedPolicyArns": _attached(_GROUP_MANAGED),
        "Path": Prop(default="/", evidence="CreateRole reference"),
        "Policies": _embedded("Group", _GROUP_INLINE),
    },
    writes=(_GROUP_MANAGED, _GROUP_INLINE),
)


def _no_reader(reading: Reading) -> Mapping[str, Any]:
    raise NotAddressable("IAM has no operation that reads a UserToGroupAddition")


USER_TO_GROUP_ADDITION = ResourceType(
    name="AWS::IAM::UserToGroupAddition",
    service="iam",
    custom=_no_reader,
    properties={"Users": Prop()},
)
