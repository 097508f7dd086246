"""Loads what a failed CloudFormation operation left of a stack.

The template of such a stack can differ from what is deployed. For example, an update without rollback leaves
some resources with their new properties and others with their old ones. Only the stack's events show which.

A `summary` is the resource's `StackResourceSummary`.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import cache
from typing import Final

from driftwarden.core.answer import Answer
from driftwarden.core.errors import StateError
from driftwarden.core.model import FailedOperation, RecordedVersion, ResourceState
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.secrets.output.declaration_hashes import hash_value
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.contents import StackContents
from driftwarden.state.cloudformation.description import StackDescription, is_stable_status
from driftwarden.state.cloudformation.loader import StackLoader

_UNDELETED: Final = frozenset({"DELETE_FAILED", "DELETE_SKIPPED"})
"""DELETE_SKIPPED is the status of a resource that its `DeletionPolicy` retains."""


class FailedStackLoader:
    """Loads a stack that failed, or that is nested in one. Not thread-safe."""

    def __init__(self, loader: StackLoader, stack: StackDescription, contents: StackContents) -> None:
        self._stack = stack
        self._contents = contents
        in_template = contents.get_template().resources
        self._summaries = {
            name: summary
            for name, summary in contents.list_resources().items()
            if _remains_in_stack(summary, stack, is_in_template=name in in_template)
        }
        # An update deletes resources last, so the stack can have some that its template lacks.
        not_in_template = set()
        for name, summary in self._summaries.items():
            if name not in in_template and summary["ResourceType"] != NESTED_STACK_TYPE:
                not_in_template.add(name)

        from_events = self._read_event_properties(not_in_template, contents.find_deployed_properties)
        self._without_properties = not_in_template - from_events.keys()
        self._loader = loader.with_event_properties(
            {name: from_events.get(name, {}) for name in not_in_template}
        )

    def load_records(self, logical_ids: Collection[str] | None = None) -> dict[str, ResourceState]:
        """Return all or the given resources, except those that were deleted or never created."""
        records = {}
        for name, summary in self._summaries.items():
            if logical_ids is not None and name not in logical_ids:
                continue
            records[name] = self._load_record(self._loader, name)
            if _has_unfinished_write(summary):
                reason = f"{name} of stack {self._stack.name} is {summary['ResourceStatus']}."
                records[name] = replace(records[name], is_deployed=Answer.unknown(reason))
        return self._loader.add_states_without_lookups(records)

    def load_last_deployed(self, logical_ids: Collection[str]) -> dict[str, ResourceState]:
        """Return those of the given resources whose last completed event has their properties."""
        from_events = self._read_event_properties(logical_ids, self._contents.find_deployed_properties)
        loader = self._loader.with_event_properties(from_events)
        return {name: self._load_record(loader, name) for name in from_events}

    def describe_operation(self) -> FailedOperation:
        """Return how far the operation got. The versions are built only when a scan asks for them."""
        reached = self._select(lambda summary: _may_have_been_written(summary, self._stack))
        uncertain = reached | self._without_properties
        if self._stack.status == "UPDATE_FAILED":
            # The stack has the new template, so even a resource that was not reached can differ from it.
            uncertain = frozenset(self._summaries)
        return FailedOperation(
            revision=self._hash_operation(),
            is_update=self._stack.has_failed_update,
            reached=reached,
            uncertain=uncertain,
            unrecorded=frozenset(self._without_properties),
            undeleted=self._select(lambda summary: summary["ResourceStatus"] == "DELETE_FAILED"),
            uncreated=self._select(lambda summary: summary["ResourceStatus"] == "CREATE_FAILED"),
            load_versions=cache(self._load_versions),
        )

    def _hash_operation(self) -> str:
        """A repeated deletion or rollback keeps the stack's revision, but gives its resources new times."""
        summaries = self._contents.list_resources()
        times = {name: str(summary.get("LastUpdatedTimestamp")) for name, summary in summaries.items()}
        return hash_value([self._stack.revision, times])

    def _select(self, predicate: Callable[[Item], bool]) -> frozenset[str]:
        return frozenset(name for name, summary in self._summaries.items() if predicate(summary))

    def _load_record(self, loader: StackLoader, name: str) -> ResourceState:
        record = loader.resources.resolve_record(name)
        status = self._summaries[name]["ResourceStatus"]
        if not is_stable_status(status):
            # The summary has the time of the failure. Its values can be from any earlier deploy.
            record = replace(record, resolved_at=self._stack.item["CreationTime"])
        if _survived_deletion(self._summaries[name]):
            record = replace(record, deployed_at=self._stack.updated_at)
        return record

    def _load_versions(self) -> list[RecordedVersion]:
        """Return the stack as last deployed and, if a write was interrupted, also as it was attempted."""
        declared = {name: self._load_record(self._loader, name) for name in self._summaries}
        deployed = self.load_last_deployed(self._summaries)
        versions = [RecordedVersion(records=declared | deployed, recorded=frozenset(deployed))]
        if interrupted := self._select(_has_unfinished_write):
            properties = self._read_event_properties(interrupted, self._contents.find_attempted_properties)
            loader = self._loader.with_event_properties(properties)
            attempted = {name: self._load_record(loader, name) for name in interrupted}
            from_events = frozenset(deployed).difference(interrupted).union(properties)
            versions.append(RecordedVersion(records=declared | deployed | attempted, recorded=from_events))
        return versions

    def _read_event_properties(
        self, logical_ids: Collection[str], find: Callable[[str], Item | None]
    ) -> Mapping[str, Item]:
        """Return the properties of those resources for which `find` has a stack event, by logical id."""
        from_events = {}
        for name in logical_ids:
            if self._summaries[name]["ResourceType"] == NESTED_STACK_TYPE:
                continue  # Only the template shows which of its parameters are secret.
            try:
                properties = find(name)
            except StateError:
                continue  # The scan names the values that it cannot judge without the event.
            if properties is not None:
                from_events[name] = properties
        return from_events


def _remains_in_stack(summary: Item, stack: StackDescription, *, is_in_template: bool) -> bool:
    """Return whether the resource may exist, and still belongs to the stack."""
    status = summary["ResourceStatus"]
    if not is_in_template:
        # An update has released the resource, or a rollback has undone its import.
        is_released = status.startswith("DELETE_") and stack.status != "DELETE_FAILED"
        if is_released or status == "IMPORT_ROLLBACK_COMPLETE":
            return False
    if status == "DELETE_COMPLETE":
        return False
    return is_stable_status(status) or bool(summary.get("PhysicalResourceId"))


def _survived_deletion(summary: Item) -> bool:
    """Return whether the resource's deletion failed or was skipped."""
    return summary["ResourceStatus"] in _UNDELETED


def _has_unfinished_write(summary: Item) -> bool:
    """Return whether a write to the resource failed or did not end. An import writes no properties."""
    status: str = summary["ResourceStatus"]
    return not (is_stable_status(status) or _survived_deletion(summary) or status.startswith("IMPORT_"))


def _may_have_been_written(summary: Item, stack: StackDescription) -> bool:
    """Return whether the failed operation updated the resource, or began to write it."""
    if _has_unfinished_write(summary):
        return True
    if not stack.has_failed_update or summary["ResourceStatus"] == "CREATE_COMPLETE":
        return False
    started = stack.updated_at
    return bool(summary.get("LastUpdatedTimestamp", started) >= started)
