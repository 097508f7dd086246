"""The updates of all stacks that are deployed together, which can refer to each other.

For example, a nested stack gets its parameters from its parent's new template, and the parent can read the
nested stack's new outputs.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.core.errors import StateError, StateUnreadable, ValueUnavailable
from driftwarden.core.model import Properties, StackRef, StackState
from driftwarden.keep.changes import WHOLE_RESOURCE, Action, ResourceChange
from driftwarden.predeploy.deployed import AccountAccess, DeployedStack
from driftwarden.predeploy.deployed_cdkd import CdkdStack
from driftwarden.predeploy.deployed_cloudformation import CloudFormationStack
from driftwarden.predeploy.nested_stacks import describe_nested
from driftwarden.predeploy.new_stack import NewStack
from driftwarden.predeploy.update import StackUpdate
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.store import StateStore
from driftwarden.state.template.resolver import limit_recursion
from driftwarden.state.template.stack_outputs import OutputReference


@dataclass(frozen=True, slots=True, kw_only=True)
class PlannedDeploy:
    """Evaluates stacks on demand, so that a stack without findings costs nothing. Not thread-safe.

    Attributes:
        roots: What the deployment sends to each root stack.
        states: The stacks that are already deployed, including nested ones.
        live: Their live properties by logical id. They show which characters a deployed `?` stands for.
    """

    access: AccountAccess
    roots: Mapping[StackRef, NewStack]
    states: Mapping[StackRef, StackState]
    live: Mapping[StackRef, Mapping[str, Properties]] = field(repr=False)
    _updates: dict[StackRef, StackUpdate] = field(default_factory=dict)

    def list_changes(self, ref: StackRef) -> dict[str, ResourceChange]:
        """Return what happens to each resource of a deployed stack. Raises StateError if that is unknown."""
        action = self._find_removal(ref)
        if action is None:
            return self.get_update(ref).resources.list_changes()

        changes = {}
        for logical_id, record in self.states[ref].records.items():
            if record.is_retained:
                changes[logical_id] = ResourceChange(action=Action.RETAIN)
            else:
                changes[logical_id] = ResourceChange(action=action)
        return changes

    def get_update(self, ref: StackRef) -> StackUpdate:
        """Return the update of a deployed stack that is not removed. Raises StateError."""
        if ref not in self.states:
            raise StateUnreadable(f"Stack {ref.name} is not deployed, or could not be loaded.")
        if ref not in self._updates:
            deployed = _wrap_deployed_state(self.states[ref], self.access)
            if ref in self.roots:
                new = self.roots[ref]
            else:
                parent, logical_id = _split(ref)
                new = describe_nested(self.get_update(parent), logical_id, deployed)
            self._updates[ref] = StackUpdate(new, deployed, self)
        return self._updates[ref]

    def get_export(self, importer: DeployedStack, name: str) -> Any:
        """Return the value that an export will have. Only cdkd lets an export change while it is in use."""
        try:
            if not importer.is_cdkd:
                return importer.get_export(name)

            for ref in self.roots:
                if ref.region != importer.state.ref.region or ref not in self.states:
                    continue
                update = self.get_update(ref)
                if output := update.find_export(name):
                    with limit_recursion():
                        return update.get_output(output)
            return importer.get_export(name)
        except StateError as error:
            raise ValueUnavailable(str(error)) from error

    def get_stack_output(self, consumer: DeployedStack, reference: OutputReference) -> Any:
        """Return the value that an output will have. Raises StateError or `ValueUnavailable`."""
        reference.require_own_account()
        with limit_recursion():
            for ref, new in self.roots.items():
                # The two names differ if the stack is deployed by its alias.
                if ref.region == reference.region and reference.stack in (ref.name, new.name):
                    return self.get_update(ref).get_output(reference.name)
            return consumer.get_stack_output(reference)

    def _find_removal(self, ref: StackRef) -> Action | None:
        """Return REMOVE or RETAIN if the stack or one of its ancestors is taken out of its parent."""
        if ref in self.roots:
            return None
        parent, logical_id = _split(ref)
        action = self._find_removal(parent)
        if action is None:
            return _get_removal(self.get_update(parent).resources.get_change(logical_id))

        if parent in self.states:
            record = self.states[parent].records.get(logical_id)
            if record and record.is_retained:
                return Action.RETAIN
        return action


def _get_removal(change: ResourceChange) -> Action | None:
    """Return REMOVE or RETAIN if the change of a nested stack's resource takes it out of its parent."""
    if reason := change.undetermined.get(WHOLE_RESOURCE):
        raise StateUnreadable(f"The deploy may remove the stack: {reason}.")
    if change.action in (Action.REMOVE, Action.REPLACE):
        return Action.REMOVE
    if change.record is None:
        return Action.RETAIN
    return None


def _split(ref: StackRef) -> tuple[StackRef, str]:
    """Return the parent `Shop` and the logical id `Jobs` for the nested stack `Shop~Jobs`."""
    parent, _, logical_id = ref.name.rpartition("~")
    return replace(ref, name=parent), logical_id


def _wrap_deployed_state(state: StackState, access: AccountAccess) -> DeployedStack:
    """Return the view of a loaded stack. Raises StateError if its template cannot be read."""
    if isinstance(access.source, CloudFormationSource):
        return CloudFormationStack(state, access, access.source)
    if isinstance(access.source, StateStore):
        return CdkdStack(state, access, access.source)
    raise TypeError(access.source.kind)
