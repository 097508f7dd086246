"""Mark the steps of a plan that the deployed revert role cannot perform.

The check uses the settings that the role's policy was generated from. It cannot see service control
policies, permissions boundaries or resource policies.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from driftwarden.aws.denials import format_setting
from driftwarden.core.model import Properties, ResourceState
from driftwarden.remediation.approval.pass_role import list_service_principals
from driftwarden.remediation.permissions import list_default_types
from driftwarden.remediation.plan_models import (
    PlanContent,
    PlannedChange,
    PlannedRemoval,
    PlannedResource,
    RefusalKind,
    RefusedResource,
    sort_by_severity,
)
from driftwarden.remediation.update import list_write_operations
from driftwarden.remediation.write_permissions import (
    PASS_ROLE,
    find_passed_roles,
    is_read_action,
    list_dependent_actions,
    list_handler_update_actions,
    list_revert_role_actions,
    uses_cloud_control,
)
from driftwarden.remediation.writes import get_written_properties
from driftwarden.resources.registry import find_parent_type, select_writer
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.types import AnyWrite, ResourceType, Write
from driftwarden.scan.stack import StackScanDetails


@dataclass(frozen=True, kw_only=True)
class RevertGrants:
    """What the deployment grants for reverting one stack. An empty restriction does not restrict.

    Attributes:
        extra_actions: The configured `extra_write_actions`.
        resource_types: The types from `resource_types` or `state_file`.
        resource_digests: `digest_physical_id` of each resource in `state_file`.
        pass_roles: ARNs or names of the roles that may be passed.
        pass_roles_to: Service principals that roles may be passed to.
    """

    extra_actions: tuple[str, ...] = ()
    resource_types: tuple[str, ...] = ()
    resource_digests: tuple[str, ...] = ()
    pass_roles: tuple[str, ...] = ()
    pass_roles_to: tuple[str, ...] = ()

    @cached_property
    def actions(self) -> frozenset[str]:
        """The allowed actions in lower case, because IAM ignores their case."""
        granted = list_revert_role_actions(self.resource_types or list_default_types())
        return frozenset(action.lower() for action in (*granted, *self.extra_actions))

    @cached_property
    def service_principals(self) -> tuple[str, ...]:
        """The allowed values of `iam:PassedToService`."""
        return self.pass_roles_to or list_service_principals(self.resource_types or list_default_types())

    def find_missing(self, actions: set[str]) -> set[str]:
        """Return those of `actions` that are not allowed."""
        return {action for action in actions if action.lower() not in self.actions}


class _MissingGrant(NamedTuple):
    fix: str
    certain: bool

    def __str__(self) -> str:
        verb = "is not" if self.certain else "may not be"
        return f"the revert role {verb} allowed to make this change; {self.fix} and redeploy Driftwarden"


def digest_physical_id(physical_id: str) -> str:
    """Return a short digest that identifies a resource within its stack."""
    return hashlib.sha256(physical_id.encode()).hexdigest()[:8]


def check_permissions(plan: PlanContent, scan: StackScanDetails, grants: RevertGrants) -> PlanContent:
    """Return the plan with a warning on each change that IAM may deny, naming the settings that allow it.

    A resource is refused if all its changes would certainly be denied.
    """
    checks = {
        result.record.logical_id: _ResourceCheck(result.record, result.live or {}, grants, scan)
        for result in scan.results
    }
    steps = [checks[step.logical_id].check_step(step) for step in plan.resources]
    refused = [*plan.refused, *(step for step in steps if isinstance(step, RefusedResource))]
    removals = (
        entry.model_copy(update={"items": tuple(map(checks[entry.logical_id].check_removal, entry.items))})
        for entry in plan.removals
    )
    return plan.model_copy(
        update={
            "resources": tuple(step for step in steps if isinstance(step, PlannedResource)),
            "refused": sort_by_severity(refused),
            "removals": tuple(removals),
        }
    )


@dataclass(frozen=True, slots=True)
class _ResourceCheck:
    record: ResourceState
    live: Properties
    grants: RevertGrants
    scan: StackScanDetails

    def check_step(self, step: PlannedResource) -> PlannedResource | RefusedResource:
        missing = {name: self._check_property(name, step.changes) for name in step.properties}
        warnings = [f"{name}: {grant}" for name, grant in missing.items() if grant]
        if not warnings or not all(grant and grant.certain for grant in missing.values()):
            return step.model_copy(update={"warnings": (*warnings, *step.warnings)})
        return RefusedResource(
            logical_id=step.logical_id,
            type=step.type,
            physical_id=step.physical_id,
            kind=RefusalKind.REFUSED,
            reason="; ".join(dict.fromkeys(map(str, missing.values()))),
            changes=step.changes,
            left_alone=step.left_alone,
        )

    def check_removal(self, item: PlannedRemoval) -> PlannedRemoval:
        name = str(item.path_segments[0])
        parent = find_parent_type(self.record.resource_type)
        children = {collection.name: collection for collection in (parent.children if parent else ())}
        if parent and name in children:
            missing = self._describe(_list_actions(parent, children[name].writes), set(), certain=True)
        else:
            change = PlannedChange.model_validate({"path": item.path, "from": item.from_})
            missing = self._check_property(name, [change])
        if item.cannot or missing is None:
            return item
        return item.model_copy(update={"warnings": (str(missing), *item.warnings)})

    def _check_property(self, name: str, changes: Sequence[PlannedChange]) -> _MissingGrant | None:
        known = self.grants.resource_digests
        if known and digest_physical_id(self.record.physical_id) not in known:
            return _MissingGrant("the resource is newer than `state_file`: update that file", certain=False)
        changes = [change for change in changes if change.path_segments[:1] == (name,)]
        before = find_passed_roles({change.path: change.from_} for change in changes)
        after = find_passed_roles({change.path: change.to} for change in changes)
        required, possible, sent = self._list_needs(name, is_set=any(change.to for change in changes))
        roles = after | (find_passed_roles({key: self.live.get(key)} for key in sent) - before)
        certain = self._describe(required, after - before, certain=True) is not None
        return self._describe(required | possible, roles, certain=certain)

    def _list_needs(self, name: str, *, is_set: bool) -> tuple[set[str], set[str], set[str]]:
        """Return the required actions, the possibly required ones, and the properties that are sent."""
        type_name = self.record.resource_type
        if uses_cloud_control(self.record, name):
            actions = list_handler_update_actions(type_name) - {PASS_ROLE}
            writes = {action for action in actions if not is_read_action(action)}
            return writes if self.grants.find_missing(writes) == writes else set(), actions, {*self.live}
        spec = select_writer(self.record, name)
        calls = [
            write
            for path, prop in spec.properties.items()
            if path.partition(".")[0] == name
            for write in (*prop.writes, *filter(None, [prop.remove]))
        ]
        resent = {
            path.partition(".")[0]
            for write in calls
            if isinstance(write, Write) and write.style in {"whole", "put"}
            for path in get_written_properties(spec, write)
        }
        dependent = list_dependent_actions(type_name, [name]) if is_set else set()
        return _list_actions(spec, calls), dependent, {name, *resent}

    def _describe(self, actions: set[str], roles: set[str], *, certain: bool) -> _MissingGrant | None:
        lines = [
            format_setting(name, sorted(values)) for name, values in self._diff(actions, roles) if values
        ]
        fix = f"add {' and '.join(lines)} in watched-stacks.toml"
        return _MissingGrant(self.scan.scanner.resolver.redactor.redact_text(fix), certain) if lines else None

    def _diff(self, actions: set[str], roles: set[str]) -> Iterator[tuple[str, set[str]]]:
        """Yield each deployment setting with the values to add to it."""
        grants = self.grants
        missing = grants.find_missing(actions | {PASS_ROLE} if roles else actions)
        yield "extra_write_actions", missing
        if grants.pass_roles or PASS_ROLE in missing:
            allowed = {*grants.pass_roles}
            yield "pass_roles", {role for role in roles if not {role, role.partition("/")[2]} & allowed}
        principals = {*list_service_principals([self.record.resource_type])}
        if roles and principals and principals.isdisjoint(grants.service_principals):
            yield "pass_roles_to", principals


def _list_actions(spec: ResourceType, writes: Sequence[AnyWrite]) -> set[str]:
    return {
        call.action or get_iam_action(call.service or spec.service, call.operation)
        for write in writes
        for call in list_write_operations(write)
    }
