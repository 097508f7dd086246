"""IAM instance profiles, access keys and OIDC providers."""

from __future__ import annotations

from typing import Any

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.answers import ResourceGone
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import every
from driftwarden.resources.iam.parts import GONE
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Write


def _set_role(update: Update) -> None:
    """Replace the profile's single role, restoring the old one if adding the new one fails."""
    wanted, live = (list(bag.get("Roles") or []) for bag in (update.desired, update.live))
    new, old = (
        [role for role in ours if role not in theirs] for ours, theirs in ((wanted, live), (live, wanted))
    )
    for role in new:
        if update.ask("GetRole", {"RoleName": role}, absent=GONE) is ABSENT:
            raise UpdateFailed(f"the baseline role {role} does not exist any more")
    profile = {"InstanceProfileName": update.id}
    for role in old:
        update.call("RemoveRoleFromInstanceProfile", {**profile, "RoleName": role}, done=GONE)
    try:
        for role in new:
            update.call("AddRoleToInstanceProfile", {**profile, "RoleName": role})
    except UpdateFailed:
        for role in old:
            update.call("AddRoleToInstanceProfile", {**profile, "RoleName": role})
        raise


_ROLE = By(_set_role, ("RemoveRoleFromInstanceProfile", "AddRoleToInstanceProfile"))

INSTANCE_PROFILE = ResourceType(
    name="AWS::IAM::InstanceProfile",
    service="iam",
    gone=GONE,
    calls=(Call("GetInstanceProfile", {"InstanceProfileName": "{id}"}, at="InstanceProfile"),),
    asks=(Call("GetRole"),),
    properties={
        "InstanceProfileName": Prop(),
        "Path": Prop(),
        "Roles": Prop(every("RoleName"), empty=[], write=_ROLE, warn="instances briefly have no credentials"),
    },
    writes=(_ROLE,),
)


def _own_key(keys: Any, reading: Reading) -> Any:
    own = [key for key in keys.get("AccessKeyMetadata", []) if key.get("AccessKeyId") == reading.id]
    if not own:
        raise ResourceGone
    return own[0]


_ACCESS_KEY = Write("UpdateAccessKey", {"AccessKeyId": "{id}", "UserName": "{key.UserName}"})

ACCESS_KEY = ResourceType(
    name="AWS::IAM::AccessKey",
    service="iam",
    gone=GONE,
    calls=(
        Call("GetAccessKeyLastUsed", {"AccessKeyId": "{id}"}, at="UserName"),
        Call("ListAccessKeys", {"UserName": "{main}"}, at=_own_key, into="key", pages=True),
    ),
    properties={
        "Serial": Prop(unread="only triggers key replacement on deploy; it is not sent to IAM"),
        "Status": Prop(
            at="key.Status",
            write=_ACCESS_KEY,
            refuse=Caution(
                "a deactivated key may have leaked; review and reactivate it manually",
                becomes("Active"),
            ),
        ),
        "UserName": Prop(at="key.UserName"),
    },
    writes=(_ACCESS_KEY,),
)

OIDC_PROVIDER = ResourceType(
    name="AWS::IAM::OIDCProvider",
    properties={
        "Url": Prop(
            kind=Kind.URL, evidence="CreateOpenIDConnectProvider reference: its ARN leaves out the scheme"
        )
    },
)
