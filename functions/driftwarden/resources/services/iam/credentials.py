"""IAM instance profiles, access keys and OIDC providers."""

from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.services.iam.common import NOT_FOUND, PRINCIPAL_NAME
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import pluck
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import ResourceDeletedError
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes, by_direction
from driftwarden.resources.spec.writes import CustomWrite, Write


def _set_role(update: ResourceUpdate) -> None:
    """Replace the profile's single role, restoring the old one if adding the new one fails."""
    desired, live = map(list, update.get_values("Roles", []))
    new = [role for role in desired if role not in live]
    old = [role for role in live if role not in desired]
    for role in new:
        if update.call_read("GetRole", {"RoleName": role}, not_configured_codes=NOT_FOUND) is ABSENT:
            raise UpdateFailed(f"the expected role {role} does not exist any more")

    profile = {"InstanceProfileName": update.id}
    for role in old:
        update.call(
            "RemoveRoleFromInstanceProfile", {**profile, "RoleName": role}, already_applied_codes=NOT_FOUND
        )

    try:
        for role in new:
            update.call("AddRoleToInstanceProfile", {**profile, "RoleName": role})
    except UpdateFailed:
        for role in old:
            update.call("AddRoleToInstanceProfile", {**profile, "RoleName": role})
        raise


_ROLE = CustomWrite(_set_role, ("RemoveRoleFromInstanceProfile", "AddRoleToInstanceProfile"))

INSTANCE_PROFILE = ResourceType(
    name="AWS::IAM::InstanceProfile",
    attributes={"Arn": "arn:{partition}:iam::{account}:instance-profile{props.Path=/}{id}"},
    not_found_codes=NOT_FOUND,
    calls=(Call("GetInstanceProfile", {"InstanceProfileName": "{id}"}, result_path="InstanceProfile"),),
    update_read_calls=(Call("GetRole"),),
    creation_marker="InstanceProfileId",
    properties={
        "InstanceProfileName": Prop(),
        "Path": Prop(),
        "Roles": Prop(
            pluck("RoleName"),
            empty=[],
            dependent_actions=("iam:PassRole",),
            write=_ROLE,
            warn=by_direction(
                added="instances with this profile get the role's permissions",
                changed="instances briefly have no credentials, and then get the expected role's permissions",
                removed="instances with this profile lose the role's credentials",
                restates=("A-INSTP",),
            ),
        ),
        "Roles.*": PRINCIPAL_NAME,
    },
)


def _find_access_key(keys: Any, context: ResourceRead) -> Any:
    matches = [key for key in keys.get("AccessKeyMetadata", []) if key.get("AccessKeyId") == context.id]
    if not matches:
        raise ResourceDeletedError
    return matches[0]


_ACCESS_KEY = Write("UpdateAccessKey", {"AccessKeyId": "{id}", "UserName": "{key.UserName}"})

ACCESS_KEY = ResourceType(
    name="AWS::IAM::AccessKey",
    deploy_inputs=("Serial",),
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetAccessKeyLastUsed", {"AccessKeyId": "{id}"}, result_path="UserName"),
        Call(
            "ListAccessKeys",
            {"UserName": "{main}"},
            result_path=_find_access_key,
            result_key="key",
            paginate=True,
        ),
    ),
    properties={
        "Status": Prop(
            initial_value="Active",
            evidence="CreateAccessKey reference",
            response_path="key.Status",
            write=_ACCESS_KEY,
            refuse=RevertWarning(
                "a deactivated key may have leaked. Find out why it was deactivated, and reactivate it "
                "manually if that is safe",
                becomes("Active"),
            ),
        ),
        "UserName": Prop(response_path="key.UserName"),
    },
)

OIDC_PROVIDER = ResourceType(
    name="AWS::IAM::OIDCProvider",
    properties={
        "ThumbprintList": Prop(initial_value=UNKNOWN, evidence="CreateOpenIDConnectProvider reference"),
        "Url": Prop(
            kind=ComparisonKind.URL,
            evidence="CreateOpenIDConnectProvider reference: its ARN omits the scheme",
        ),
    },
)
