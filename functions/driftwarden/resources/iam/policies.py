"""IAM inline and managed policies."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer, NotAddressable, ResourceGone
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import every, json_document, non_empty, tag_list
from driftwarden.resources.iam.parts import GONE, INLINE_POLICY, part
from driftwarden.resources.iam.siblings import attached_by
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import By, Call, Items, Prop, ResourceType, Tags

_PRINCIPALS: Final = (
    ("Roles", "GetRolePolicy", "RoleName"),
    ("Groups", "GetGroupPolicy", "GroupName"),
    ("Users", "GetUserPolicy", "UserName"),
)


def _read_policy(reading: Reading) -> dict[str, Any]:
    """Read an inline policy from each principal of the first declared kind (roles, groups or users).

    Principals without the policy are omitted. If the copies differ, a changed document is returned.
    """
    template = reading.properties
    kind, operation, member = _first_kind(reading)
    name = reading.id.split(":", 1)[0]
    documents = {
        principal: _document(reading, operation, {member: principal, "PolicyName": name})
        for principal in template[kind]
    }
    holders = [principal for principal, document in documents.items() if document is not ABSENT]
    if not holders:
        raise ResourceGone
    changed = [p for p in holders if documents[p] != template["PolicyDocument"]]
    return {
        "PolicyName": name,
        "PolicyDocument": documents[(changed or holders)[0]],
        **{key: template[key] for key, _, _ in _PRINCIPALS if key in template},
        kind: holders,
    }


def _first_kind(reading: Reading) -> tuple[str, str, str]:
    if reading.get("props.PolicyDocument") is not ABSENT:
        for kind in _PRINCIPALS:
            if reading.properties.get(kind[0]):
                return kind
    raise NotAddressable(f"the state of {reading.record.logical_id} names no principal that has the policy")


def _document(reading: Reading, operation: str, params: Mapping[str, str]) -> Any:
    answer = reading.call(operation, params, absent=GONE)
    if answer is not ABSENT and not answer.get("PolicyDocument"):
        raise EmptyAnswer(f"iam:{operation}", "PolicyDocument")
    return answer if answer is ABSENT else answer["PolicyDocument"]


def _put_documents(update: Update) -> None:
    """Write the policy to those principals that were read and whose copy differs."""
    kind, get, member = _first_kind(update.reading)
    wanted, name = update.desired.get("PolicyDocument"), update.id.split(":", 1)[0]
    if not wanted:
        raise UpdateFailed(f"the baseline has no document for the inline policy {name}")
    holders = update.desired.get(kind) or []
    for principal in holders:
        policy = {member: principal, "PolicyName": name}
        live = update.ask(get, policy, absent=GONE)
        if live is ABSENT or live.get("PolicyDocument") != wanted:
            update.call(f"Put{get[3:]}", {**policy, "PolicyDocument": json_document.write(wanted)})
    for principal in update.live.get(kind) or []:
        if principal not in holders:
            update.call(f"Delete{get[3:]}", {member: principal, "PolicyName": name}, done=GONE)


_DOCUMENTS = By(
    _put_documents,
    (
        "PutRolePolicy",
        "DeleteRolePolicy",
        "PutGroupPolicy",
        "DeleteGroupPolicy",
        "PutUserPolicy",
        "DeleteUserPolicy",
    ),
    unsets=False,
)

POLICY = ResourceType(
    name=INLINE_POLICY,
    service="iam",
    gone=GONE,
    more=tuple(Call(operation) for _, operation, _ in _PRINCIPALS),
    custom=_read_policy,
    properties={
        "Groups": Prop(write=_DOCUMENTS),
        "PolicyDocument": Prop(write=_DOCUMENTS),
        "Roles": Prop(write=_DOCUMENTS),
        "Users": Prop(write=_DOCUMENTS),
    },
    writes=(_DOCUMENTS,),
)

_VERSIONS: Final = 5
"""Maximum number of versions of a managed policy (IAM quotas)."""


def _set_document(update: Update) -> None:
    """Create a new default version. At the quota, delete the oldest inactive version first."""
    versions = update.ask("ListPolicyVersions", {"PolicyArn": update.id})["Versions"]
    if len(versions) >= _VERSIONS:
        idle = [version for version in versions if not version["IsDefaultVersion"]]
        oldest = min(idle, key=lambda version: int(version["VersionId"][1:]))
        update.call("DeletePolicyVersion", {"PolicyArn": update.id, "VersionId": oldest["VersionId"]})
    document = json_document.write(update.desired["PolicyDocument"])
    update.call(
        "CreatePolicyVersion", {"PolicyArn": update.id, "PolicyDocument": document, "SetAsDefault": True}
    )


def _attached(kind: str) -> Items:
    """Build an attach-only write, since principals outside the stack may use the policy too."""
    return Items(f"Attach{kind}Policy", "", {"PolicyArn": "{id}"}, at=f"{kind}Name")


def _would_detach(desired: Any, live: Any) -> bool:
    recorded = desired if isinstance(desired, list) else []
    return isinstance(live, list) and any(principal not in recorded for principal in live)


_ATTACHED_ELSEWHERE: Final = Caution(
    "it is attached to principals that are not in the baseline, which would lose permissions",
    _would_detach,
)

_DOCUMENT = By(_set_document, ("DeletePolicyVersion", "CreatePolicyVersion"), unsets=False)
_ROLES, _GROUPS, _USERS = (_attached(kind) for kind in ("Role", "Group", "User"))
_TAGS = Tags("TagPolicy", "UntagPolicy", {"PolicyArn": "{id}"})

MANAGED_POLICY = ResourceType(
    name="AWS::IAM::ManagedPolicy",
    service="iam",
    gone=GONE,
    calls=(
        Call("GetPolicy", {"PolicyArn": "{id}"}, at="Policy"),
        Call(
            "GetPolicyVersion",
            {"PolicyArn": "{id}", "VersionId": "{main.DefaultVersionId}"},
            at="PolicyVersion.Document",
            into="document",
            absent=GONE,
        ),
        Call(
            "ListEntitiesForPolicy",
            {"PolicyArn": "{id}"},
            at=lambda lists, _: {"PolicyGroups": [], "PolicyRoles": [], "PolicyUsers": [], **lists},
            into="entities",
            pages=True,
            absent=GONE,
        ),
        part("ListPolicyTags", {"PolicyArn": "{id}"}, "Tags", "tags"),
    ),
    asks=(Call("ListPolicyVersions"),),
    properties={
        "Description": Prop(empty=""),
        "Groups": Prop(
            every("GroupName"),
            at="entities.PolicyGroups",
            kind=Kind.AT_LEAST,
            write=_GROUPS,
            refuse=_ATTACHED_ELSEWHERE,
            owned_by=attached_by("Group"),
            evidence="ListEntitiesForPolicy reference",
        ),
        "ManagedPolicyName": Prop(at="PolicyName"),
        "Path": Prop(default="/", evidence="CreatePolicy reference"),
        "PolicyDocument": Prop(
            non_empty(),
            at="document",
            write=_DOCUMENT,
            warn="the permissions of all attached principals change",
        ),
        "Roles": Prop(
            every("RoleName"),
            at="entities.PolicyRoles",
            kind=Kind.AT_LEAST,
            write=_ROLES,
            refuse=_ATTACHED_ELSEWHERE,
            owned_by=attached_by("Role"),
            evidence=RECORDED,
        ),
        "Tags": Prop(tag_list, at="tags", write=_TAGS),
        "Users": Prop(
            every("UserName"),
            at="entities.PolicyUsers",
            kind=Kind.AT_LEAST,
            write=_USERS,
            refuse=_ATTACHED_ELSEWHERE,
            owned_by=attached_by("User"),
            evidence="ListEntitiesForPolicy reference",
        ),
    },
    writes=(_DOCUMENT, _ROLES, _GROUPS, _USERS, _TAGS),
)
