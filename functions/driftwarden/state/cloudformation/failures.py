"""Loads what a failed CloudFormation operation left of a stack.

The template of such a stack can differ from what is deployed. For example, an update without rollback leaves
some resources with their new properties and others with their old ones. Only the stack's events show which.

Terms:
    row: A resource's entry in `ListStackResources`. Its "record" is the `ResourceState` built here.
    declared: In the stack's current template.
    recorded: A stack event has the resource's properties. "Unrecorded" is neither declared nor recorded.
    interrupted: A write to the resource failed or did not finish.
    reached: Interrupted, or updated by the failed operation.
    uncertain: Possibly deployed with other properties than the template's.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, Final

from driftwarden.core.answer import Answer
from driftwarden.core.errors import StateError
from driftwarden.core.model import FailedOperation, RecordedVersion, ResourceState
from driftwarden.core.property_paths import map_leaves
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.contents import StackContents
from driftwarden.state.cloudformation.description import StackDescription, is_stable_status
from driftwarden.state.cloudformation.loader import StackLoader
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK, SECRET

_UNDELETED: Final = frozenset({"DELETE_FAILED", "DELETE_SKIPPED"})
"""DELETE_SKIPPED is the status of a resource that its `DeletionPolicy` retains."""
_WAITING: Final = frozenset(
    {
        "UPDATE_COMPLETE_CLEANUP_IN_PROGRESS",
        "UPDATE_ROLLBACK_COMPLETE_CLEANUP_IN_PROGRESS",
        "UPDATE_ROLLBACK_IN_PROGRESS",
    }
)


def find_deploying(lineage: Sequence[StackDescription]) -> StackDescription | None:
    """Return the outermost stack with a running operation, given the stacks from the root down.

    If one nested stack fails, the others keep a status in `_WAITING` until the root is repaired
    (CloudFormation user guide, "Troubleshooting CloudFormation"). Nothing runs in them.
    """
    is_below_failure = False
    for stack in lineage:
        if stack.is_deploying and not (is_below_failure and stack.status in _WAITING):
            return stack
        if stack.has_failed:
            is_below_failure = True
    return None


def find_failed(lineage: Sequence[StackDescription]) -> StackDescription | None:
    """Return the outermost stack whose last operation failed, or None while an operation is running."""
    if find_deploying(lineage):
        return None
    return next((stack for stack in lineage if stack.has_failed), None)


class FailedStackLoader:
    """Loads a stack that failed, or that is nested in one. Not thread-safe."""

    def __init__(self, loader: StackLoader, stack: StackDescription, contents: StackContents) -> None:
        self._stack = stack
        self._contents = contents
        self._declared = contents.get_template().resources
        self._rows = {
            name: row for name, row in contents.list_resources().items() if self._remains_in_stack(row)
        }
        # An update deletes resources last, so the stack can have some that its template lacks.
        self._undeclared = set()
        for name, row in self._rows.items():
            if name not in self._declared and row["ResourceType"] != NESTED_STACK_TYPE:
                self._undeclared.add(name)

        recorded = self._find_recorded(self._undeclared, contents.find_deployed_properties)
        self._unrecorded = self._undeclared - recorded.keys()
        self._loader = loader.with_properties({name: recorded.get(name, {}) for name in self._undeclared})

    def load_records(self, logical_ids: Collection[str] | None = None) -> dict[str, ResourceState]:
        """Return all or the given resources, except those that were deleted or never created."""
        records = {}
        for name, row in self._rows.items():
            if logical_ids is not None and name not in logical_ids:
                continue
            records[name] = self._load_record(self._loader, name)
            if self._was_interrupted(row):
                reason = f"{name} of stack {self._stack.name} is {row['ResourceStatus']}."
                records[name] = replace(records[name], is_deployed=Answer.unknown(reason))
        return self._loader.add_offline_states(records)

    def load_last_deployed(self, logical_ids: Collection[str]) -> dict[str, ResourceState]:
        """Return those of the given resources whose last completed event has their properties."""
        recorded = self._find_recorded(logical_ids, self._contents.find_deployed_properties)
        loader = self._loader.with_properties(recorded)
        return {name: self._load_record(loader, name) for name in recorded}

    def describe_operation(self) -> FailedOperation:
        """Return how far the operation got. Events are read only when a scan asks for the versions."""
        reached = self._select(self._was_reached)
        uncertain = reached | self._unrecorded
        if self._stack.status == "UPDATE_FAILED":
            # The stack has the new template, so even a resource that was not reached can differ from it.
            uncertain = frozenset(self._rows)
        return FailedOperation(
            is_update=self._stack.has_failed_update,
            reached=reached,
            uncertain=uncertain,
            unrecorded=frozenset(self._unrecorded),
            undeleted=self._select(lambda row: row["ResourceStatus"] == "DELETE_FAILED"),
            uncreated=self._select(lambda row: row["ResourceStatus"] == "CREATE_FAILED"),
            load_versions=cache(self._load_versions),
        )

    def _select(self, predicate: Callable[[Item], bool]) -> frozenset[str]:
        return frozenset(name for name, row in self._rows.items() if predicate(row))

    def _remains_in_stack(self, row: Item) -> bool:
        status = row["ResourceStatus"]
        if row["LogicalResourceId"] not in self._declared:
            # An update has released the resource, or a rollback has undone its import.
            is_released = status.startswith("DELETE_") and self._stack.status != "DELETE_FAILED"
            if is_released or status == "IMPORT_ROLLBACK_COMPLETE":
                return False
        if status == "DELETE_COMPLETE":
            return False
        return is_stable_status(status) or bool(row.get("PhysicalResourceId"))

    def _was_interrupted(self, row: Item) -> bool:
        """Return whether a write to the resource failed. An import does not write its properties."""
        status: str = row["ResourceStatus"]
        return not (is_stable_status(status) or status in _UNDELETED or status.startswith("IMPORT_"))

    def _was_reached(self, row: Item) -> bool:
        if self._was_interrupted(row):
            return True
        if not self._stack.has_failed_update or row["ResourceStatus"] == "CREATE_COMPLETE":
            return False
        started = self._stack.updated_at
        return bool(row.get("LastUpdatedTimestamp", started) >= started)

    def _load_record(self, loader: StackLoader, name: str) -> ResourceState:
        record = loader.resources.resolve_record(name)
        status = self._rows[name]["ResourceStatus"]
        if not is_stable_status(status):
            # The row has the time of the failure. Its values can be from any earlier deploy.
            record = replace(record, resolved_at=self._stack.item["CreationTime"])
        if status in _UNDELETED:
            record = replace(record, deployed_at=self._stack.updated_at)
        return record

    def _load_versions(self) -> list[RecordedVersion]:
        """Return the stack as last deployed and, if a write was interrupted, also as it was attempted."""
        declared = {name: self._load_record(self._loader, name) for name in self._rows}
        deployed = self.load_last_deployed(self._rows)
        versions = [RecordedVersion(records=declared | deployed, recorded=frozenset(deployed))]
        if interrupted := self._select(self._was_interrupted):
            properties = self._find_recorded(interrupted, self._contents.find_attempted_properties)
            loader = self._loader.with_properties(properties)
            attempted = {name: self._load_record(loader, name) for name in interrupted}
            recorded = frozenset(deployed).difference(interrupted).union(properties)
            versions.append(RecordedVersion(records=declared | deployed | attempted, recorded=recorded))
        return versions

    def _find_recorded(
        self, logical_ids: Collection[str], find: Callable[[str], Item | None]
    ) -> Mapping[str, Item]:
        recorded = {}
        for name in logical_ids:
            if self._rows[name]["ResourceType"] == NESTED_STACK_TYPE:
                continue  # Only the template shows which of its parameters are secret.
            try:
                properties = find(name)
            except StateError:
                continue  # The scan names the values that it cannot judge without the event.
            if properties is not None:
                recorded[name] = map_leaves(properties, _mark_secret)
        return recorded


def _mark_secret(value: Any) -> Any:
    if isinstance(value, str) and CLOUDFORMATION_MASK in value:
        return SECRET
    return value
