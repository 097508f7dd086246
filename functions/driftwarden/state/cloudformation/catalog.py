"""Finds the stacks of one region, and names nested stacks `{parent}~{logicalId}` as cdkd does.

For example, CloudFormation's `Shop-Jobs-1A2B3C` is `Shop~Jobs`. Its "lineage" is the list of stacks from the
root down to it.
"""

import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import lru_cache
from typing import Any, Final, TypeAlias

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateError, StateNotFound
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.model import ResourceState
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.cloudformation.contents import StackContents
from driftwarden.state.cloudformation.description import StackDescription

AttributeReader: TypeAlias = Callable[[str, ResourceState, str], Any]
"""Reads an attribute of a live resource, given (region, resource, name). Raises ValueUnavailable."""

_MAX_CACHED_STACKS: Final = 32


class StackCatalog:
    """Thread-safe. Descriptions are current unless pinned; the contents of a stack are cached by revision."""

    def __init__(self, api: StackApi, read_attribute: AttributeReader) -> None:
        self.api = api
        self.read_attribute = read_attribute
        self.warnings: list[str] = []
        self.denial: StateError | None = None
        self._get_cached = lru_cache(_MAX_CACHED_STACKS)(lambda arn, _revision: StackContents(api, arn))
        self._exports_lock = threading.Lock()
        self._exports: Mapping[str, str] | StateError = {}
        self._exports_listed_at = datetime.min.replace(tzinfo=UTC)
        self._other_regions: dict[str, StackCatalog] = {}
        self._pinned: dict[str, StackDescription] = {}
        self._pinned_parents: set[str] = set()
        self._must_be_current = False

    def add_warning(self, problem: str, error: StateError) -> None:
        """Record what could not be read. If AWS denied that, `denial` keeps the error."""
        self.warnings.append(f"{problem}: {error}")
        if error.is_stack_denied:
            self.denial = error

    def open_region(self, region: str) -> StackCatalog:
        """Return the catalog of a region in the same account."""
        if region == self.api.region:
            return self
        catalog = StackCatalog(replace(self.api, region=region), self.read_attribute)
        return self._other_regions.setdefault(region, catalog)

    def pin_descriptions(self) -> None:
        """Describe all stacks at once, and use those descriptions until `require_current` is called."""
        if self._pinned or self._must_be_current:
            return
        with suppress(StateError):  # The caller may be allowed to describe only some stacks.
            stacks = list(map(StackDescription, self.api.describe_all()))
            self._pinned_parents = {stack.parent_arn for stack in stacks}
            self._pinned = {key: stack for stack in stacks for key in (stack.name, stack.arn)}

    def require_current(self) -> None:
        """Stop using pinned descriptions for good, also those that another thread is still fetching."""
        self._must_be_current = True

    def _get_pinned(self, stack: str) -> StackDescription | None:
        if self._must_be_current:
            return None
        return self._pinned.get(stack)

    def describe(self, stack: str) -> StackDescription:
        """Describe a stack by its ARN or its name in CloudFormation."""
        return self._get_pinned(stack) or StackDescription(self.api.describe(stack))

    def get_contents(self, stack: StackDescription) -> StackContents:
        """Return the stack's contents. They are not cached while a deploy changes them."""
        if stack.is_deploying:
            return StackContents(self.api, stack.arn)
        return self._get_cached(stack.arn, stack.revision)

    def describe_lineage(self, name: str) -> list[StackDescription]:
        """Describe each stack from the root down to `name`. Raises StateNotFound if one is missing."""
        root, *logical_ids = name.split("~")
        lineage = [self.describe(root)]
        for logical_id in logical_ids:
            arn = self.get_contents(lineage[-1]).list_children().get(logical_id)
            if arn is None:
                raise self.api.build_not_found_error(name)
            try:
                lineage.append(self.describe(arn))
            except StateNotFound as error:
                raise StateNotFound(
                    f"The nested stack {format_untrusted(logical_id)} of {lineage[-1].name} was deleted, but "
                    "its parent still lists it. Remove it from the parent's template and deploy."
                ) from error
        return lineage

    def find_name(self, stack: StackDescription) -> str:
        """Return the stack's name. A nested stack that its parent removed but retained is a root."""
        if stack.parent_arn:
            with suppress(StateNotFound):
                parent = self.describe(stack.parent_arn)
                for logical_id, arn in self.get_contents(parent).list_children().items():
                    if arn == stack.arn:
                        return f"{self.find_name(parent)}~{logical_id}"
        return stack.name

    def list_descendants(self, name: str, stack: StackDescription) -> list[str]:
        """Return the names of the stacks nested in `stack`, whose own name is `name`."""

        def list_children(arn: str) -> Mapping[str, str]:
            if self._get_pinned(arn) and arn not in self._pinned_parents:
                return {}
            with suppress(StateNotFound):
                parent = stack
                if arn != stack.arn:
                    parent = self.describe(arn)
                return self.get_contents(parent).list_children()
            return {}

        children: dict[str, Mapping[str, str]] = {}
        level = [stack.arn]
        while level:
            children.update(zip(level, map_concurrently(list_children, level), strict=True))
            level = [child for arn in level for child in children[arn].values()]
        return [found for found, _ in _walk(name, stack.arn, children.__getitem__) if found != name]

    def list_by_arn(self) -> dict[str, StackDescription]:
        """Return the summary of every deployed stack by ARN."""
        stacks = [StackDescription(summary) for summary in self.api.list_stacks()]
        return {stack.arn: stack for stack in stacks if not stack.is_empty}

    def list_stacks(self) -> dict[str, StackDescription]:
        """Return the summary of every deployed stack by name. Lists only the resources of parent stacks."""
        stacks = self.list_by_arn()
        children: dict[str, Mapping[str, str]] = {}
        parent_arns = {stack.parent_arn for stack in stacks.values()}
        for parent in (stack for stack in stacks.values() if stack.arn in parent_arns):
            try:
                children[parent.arn] = self.get_contents(parent).list_children()
            except StateError as error:
                self.add_warning(f"The stacks nested in {parent.name} are not listed", error)

        nested = {arn for arns in children.values() for arn in arns.values()}
        # A stack that its parent no longer lists was retained, and counts as a root. That cannot be concluded
        # if the parent's resource list is unreadable or still changing.
        unsettled = {arn for arn, stack in stacks.items() if arn not in children or stack.is_deploying}
        roots = [
            stack
            for stack in stacks.values()
            if stack.arn not in nested and stack.parent_arn not in unsettled
        ]

        by_name = {}
        for root in roots:
            for name, arn in _walk(root.name, root.arn, lambda parent: children.get(parent, {})):
                if arn in stacks:
                    by_name[name] = stacks[arn]
        return by_name

    def list_exports(self, importer: StackDescription) -> Mapping[str, str]:
        """Return the exports. One in use cannot change, so only a newer deploy needs a new listing."""
        with self._exports_lock:
            if self._exports_listed_at < importer.updated_at:
                self._exports_listed_at = max(datetime.now(UTC), importer.updated_at)
                try:
                    self._exports = self.api.list_exports()
                except StateError as error:
                    self._exports = error
            if isinstance(self._exports, StateError):
                raise StateError(str(self._exports))
            return self._exports


def _walk(
    name: str, arn: str, list_children: Callable[[str], Mapping[str, str]]
) -> Iterator[tuple[str, str]]:
    """Yield the name and ARN of a stack, and then those of its descendants."""
    yield name, arn
    for logical_id, child in sorted(list_children(arn).items()):
        yield from _walk(f"{name}~{logical_id}", child, list_children)
