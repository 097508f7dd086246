"""Writes of a group's lifecycle hooks, and of the retention policy that needs one."""

from dataclasses import replace
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.keyed_lists import index_by
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate
from driftwarden.resources.spec.warnings import RevertWarning
from driftwarden.resources.spec.writes import ListWrite, Write

_GROUP: Final = {"AutoScalingGroupName": "{id}"}
_NAME: Final = "LifecycleHookName"


def _add_kept_roles(desired: Any, live: Any) -> dict[Any, Any]:
    """Return the hooks after a revert, by name. An update keeps an omitted role, and rejects an empty one."""
    hooks = dict(index_by(_NAME, desired))
    for name, hook in index_by(_NAME, live).items():
        if name in hooks and hook.get("RoleARN"):
            hooks[name] = {"RoleARN": hook["RoleARN"], **hooks[name]}
    return hooks


def _keeps_role(desired: Any, live: Any) -> bool:
    return _add_kept_roles(desired, live) != index_by(_NAME, desired)


def _check_changes_more_than_roles(update: CheckedUpdate) -> None:
    """Deleting a hook would also remove its role, but ends the actions that instances wait for."""
    desired, live = update.get_values("LifecycleHookSpecificationList", [])
    if _keeps_role(desired, live) and _add_kept_roles(desired, live) == index_by(_NAME, live):
        raise UpdateFailed(
            "Auto Scaling cannot remove the RoleARN of a lifecycle hook. Delete the hook while no instance "
            "waits for it, and revert again"
        )


ROLE_STAYS: Final = RevertWarning(
    "a hook's added RoleARN stays, because Auto Scaling cannot remove it. To remove it, delete the hook "
    "while no instance waits for it, and revert again",
    _keeps_role,
)

HOOKS: Final = ListWrite(
    "PutLifecycleHook",
    "DeleteLifecycleHook",
    _GROUP,
    key=_NAME,
    cleared={"NotificationTargetARN": ""},
    check=_check_changes_more_than_roles,
    limit_exceeded_code="LimitExceeded",
)


def _retains(update: CheckedUpdate) -> bool:
    trigger = update.get_desired("InstanceLifecyclePolicy.RetentionTriggers.TerminateHookAbandon")
    return bool(trigger == "retain")


# Retention needs a termination hook that abandons, so it ends before the hooks change, and starts afterwards.
_START_RETENTION: Final = Write("UpdateAutoScalingGroup", _GROUP, when=_retains)
_END_RETENTION: Final = replace(_START_RETENTION, when=lambda update: not _retains(update))
HOOK_WRITES: Final = (_END_RETENTION, HOOKS, _START_RETENTION)

RETENTION: Final = Prop(
    write=(_END_RETENTION, _START_RETENTION),
    unset={"RetentionTriggers": {"TerminateHookAbandon": "terminate"}},
)
