"""Check the requests of a dry run against the deployed revert role.

The check uses the settings that the role's policy was generated from. It cannot see service control
policies, permissions boundaries or resource policies.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from driftwarden.aws.denials import explain_denied_write, find_denied_action, find_denied_resource
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.deployment_settings import advise_adding_type, advise_additions
from driftwarden.gate.iam.admin_roles import find_admin_role
from driftwarden.gate.iam.arn_formats import WILDCARD
from driftwarden.gate.iam.pass_role import list_service_principals
from driftwarden.remediation.model.items import RefusalStep
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.permissions.actions import list_default_types
from driftwarden.remediation.permissions.required_access import (
    Access,
    list_possible_access,
    list_required_access,
)
from driftwarden.remediation.permissions.write_permissions import PASS_ROLE, list_revert_role_actions
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.spec.warnings import UpdateWarning

_SESSION_DENIAL: Final = "no session policy allows"


@dataclass(frozen=True, kw_only=True)
class RevertGrants:
    """What the deployment grants for reverting one stack. An empty restriction does not restrict.

    Attributes:
        extra_actions: The configured `extra_write_actions`.
        resource_types: The configured `resource_types`.
        pass_roles: ARNs of the roles that may be passed.
        pass_roles_to: Service principals that roles may be passed to.
    """

    extra_actions: tuple[str, ...] = ()
    resource_types: tuple[str, ...] = ()
    pass_roles: tuple[str, ...] = ()
    pass_roles_to: tuple[str, ...] = ()

    @cached_property
    def actions(self) -> frozenset[str]:
        """The allowed actions in lower case, because IAM ignores their case."""
        granted = list_revert_role_actions(self.resource_types)
        return frozenset(action.lower() for action in (*granted, *self.extra_actions))

    @cached_property
    def service_principals(self) -> tuple[str, ...]:
        """The allowed values of `iam:PassedToService`."""
        return self.pass_roles_to or list_service_principals(self.resource_types or list_default_types())

    def is_unlisted(self, resource_type: str) -> bool:
        """Return whether `resource_types` narrows the role to other types."""
        return bool(self.resource_types) and resource_type not in self.resource_types

    def find_missing(self, actions: set[str]) -> set[str]:
        """Return those of `actions` that are not allowed."""
        return {action for action in actions if action.lower() not in self.actions}


def check_access(grants: RevertGrants, update: UpdateContext, redact: Callable[[str], str]) -> Blocker | None:
    """Return why the role is certain to deny a dry run's requests, and what to do instead.

    If there is no such reason, return None and add a warning to `update` for each denial that is possible.
    """
    resource_type = update.record.resource_type

    def advise_settings(access: Access) -> str:
        missing = _find_missing_settings(grants, access, redact)
        if "extra_write_actions" in missing and grants.is_unlisted(resource_type):
            return advise_adding_type(resource_type)
        principals = {*list_service_principals([resource_type])}
        if access.roles and principals and principals.isdisjoint(grants.service_principals):
            missing["pass_roles_to"] = sorted(principals)
        return _advise_additions(missing)

    required = list_required_access(update, grants.find_missing)
    if role := find_admin_role(update, required.roles):
        reason = (
            f"a revert never changes or passes the administrative role {redact(role)}. "
            f"Instead, {RESTORE_BY_HAND}"
        )
        return Blocker(RefusalKind.REFUSED, reason)
    if patterns := sorted(action for action in required.actions if WILDCARD in action):
        reason = f"this change needs {', '.join(patterns)}, which no setting can grant to the revert role"
        return Blocker(RefusalKind.REFUSED, reason, RefusalStep.OWN_REVERT)
    if fix := advise_settings(required):
        reason = f"the revert role is not allowed to make this change. To allow it, {fix}"
        return Blocker(RefusalKind.REFUSED, reason, RefusalStep.OWN_REVERT)

    for name, access in list_possible_access(update).items():
        if fix := advise_settings(access):
            text = f"the revert role may not be allowed to set {name}. If AWS denies the write, {fix}"
            update.warnings.append(UpdateWarning(text, tuple(name.split("."))))
    return None


def advise_on_denial(grants: RevertGrants, action: str, message: str) -> str:
    """The `WriteAdvisor` for the revert role. It names only what the role or its session lacks."""
    if explanation := explain_denied_write(message):
        return explanation

    denied = find_denied_action(message)
    roles = set()
    if denied == PASS_ROLE:
        roles = {find_denied_resource(message)} - {""}
    missing = _find_missing_settings(grants, Access({denied}, roles), str)
    # A session has only the actions that the type declares, and the extra ones.
    is_in_session = denied.lower() in map(str.lower, (action, *grants.extra_actions))
    if _SESSION_DENIAL in message and not is_in_session:
        missing["extra_write_actions"] = [denied]

    if fix := _advise_additions(missing):
        return f"To allow it, {fix}"
    return "No setting is missing in Driftwarden, so check the policy of the resource that the error names"


def _find_missing_settings(
    grants: RevertGrants, access: Access, redact: Callable[[str], str]
) -> dict[str, list[str]]:
    """Return the actions and roles to add, by the name of the setting."""
    actions = set(access.actions)
    if access.roles:
        actions.add(PASS_ROLE)
    missing = {"extra_write_actions": grants.find_missing(actions)}

    if grants.pass_roles or PASS_ROLE in missing["extra_write_actions"]:
        # A role's name is unique in its account, whatever its path.
        allowed = {role.rpartition("/")[2] for role in grants.pass_roles}
        missing["pass_roles"] = {
            redact(role) for role in access.roles if role.rpartition("/")[2] not in allowed
        }
    return {name: sorted(values) for name, values in missing.items() if values}


def _advise_additions(settings: dict[str, list[str]]) -> str:
    if not settings:
        return ""
    return advise_additions(settings)
