"""Check the requests of a dry run against the deployed revert role.

The check uses the settings that the role's policy was generated from. It cannot see service control
policies, permissions boundaries or resource policies.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property

from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.installation import Installation, get_installation
from driftwarden.gate.iam.admin_roles import find_admin_role
from driftwarden.gate.iam.pass_role import list_service_principals
from driftwarden.remediation.permissions.actions import list_default_types
from driftwarden.remediation.permissions.required_access import (
    Access,
    list_possible_access,
    list_required_access,
)
from driftwarden.remediation.permissions.write_permissions import PASS_ROLE, list_revert_role_actions
from driftwarden.remediation.write.update import UpdateContext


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

    def find_missing(self, actions: set[str]) -> set[str]:
        """Return those of `actions` that are not allowed."""
        return {action for action in actions if action.lower() not in self.actions}


def check_access(grants: RevertGrants, update: UpdateContext, redact: Callable[[str], str]) -> str:
    """Return why the role is certain to deny a dry run's requests, and what to do instead.

    If there is no such reason, return "" and add a warning to `update` for each denial that is possible.
    """

    def advise_settings(access: Access) -> str:
        settings = _diff_settings(grants, access, redact, update.record.resource_type)
        missing = {name: sorted(values) for name, values in settings if values}
        if not missing:
            return ""
        # Only a deployment has a revert role.
        return get_installation(Installation.CONFIG_FILE).advise_additions(missing)

    required = list_required_access(update, grants.find_missing)
    if role := find_admin_role(update, required.roles):
        return f"a revert never changes or passes the administrative role {redact(role)}; {RESTORE_BY_HAND}"
    if fix := advise_settings(required):
        return f"the revert role is not allowed to make this change; {fix}"

    for name, access in list_possible_access(update).items():
        if fix := advise_settings(access):
            update.warnings.append(
                f"{name}: the revert role may not be allowed to set it; if it is denied, {fix}"
            )
    return ""


def _diff_settings(
    grants: RevertGrants, access: Access, redact: Callable[[str], str], resource_type: str
) -> Iterator[tuple[str, set[str]]]:
    """Yield each deployment setting with the values to add to it."""
    actions = set(access.actions)
    if access.roles:
        actions.add(PASS_ROLE)
    missing = grants.find_missing(actions)
    yield "extra_write_actions", missing

    if grants.pass_roles or PASS_ROLE in missing:
        # A role's name is unique in its account, whatever its path.
        allowed = {role.rpartition("/")[2] for role in grants.pass_roles}
        yield "pass_roles", {redact(role) for role in access.roles if role.rpartition("/")[2] not in allowed}

    principals = {*list_service_principals([resource_type])}
    if access.roles and principals.isdisjoint(grants.service_principals):
        yield "pass_roles_to", principals
