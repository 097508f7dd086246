"""ElastiCache users and user groups."""

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.pending import PendingValues, build_list_change
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def normalize_access_string(properties: Mapping[str, Any]) -> str:
    """Return a user's `AccessString` as the service stores it.

    Users start with no commands, so `on ~app:* +@read` becomes `on ~app:* -@all +@read` (ElastiCache User
    Guide, "Access strings").
    """
    words = str(properties.get("AccessString", "")).split()
    if "allcommands" in words or "nocommands" in words:
        return " ".join(words)

    command_rules = [word for word in words if word.startswith(("+", "-"))]
    if not command_rules:
        words.append("-@all")
    elif command_rules[0] not in ("-@all", "+@all"):
        words.insert(words.index(command_rules[0]), "-@all")
    return " ".join(words)


USER = ResourceType(
    name="AWS::ElastiCache::User",
    properties={"AccessString": Prop(normalize=normalize_access_string, evidence=RECORDED)},
    update_handler=UpdateHandler(
        not_resent=("AuthenticationMode", "NoPasswordRequired"),
        evidence="ModifyUser reference: they set how the user authenticates; inferred for the handler",
    ),
)


USER_GROUP = ResourceType(
    name="AWS::ElastiCache::UserGroup",
    pending=PendingValues(
        call=Call(
            "DescribeUserGroups", {"UserGroupId": "{id}"}, result_path="UserGroups.0", service="elasticache"
        ),
        fields={
            "UserIds": build_list_change(
                "UserIds", "PendingChanges.UserIdsToAdd", "PendingChanges.UserIdsToRemove"
            )
        },
    ),
)
