"""The resources that the stacks of one state bucket or one CloudFormation region declare, by type.

A scan asks, for example, for the IAM policies of all stacks except the one that it is scanning.
"""

import threading
from collections.abc import Collection
from typing import Final

from driftwarden.aws.error_codes import NO_REGION_ACCESS_CODES, get_error_code
from driftwarden.core.errors import StateError
from driftwarden.core.model import ForeignResource
from driftwarden.core.stacks import StackRef
from driftwarden.state.ownership.summaries import DeclarationLoader, IndexOptions, StackSummaries

LISTING_KEY: Final = ""
"""The key under which `list_failures` reports that the stacks could not be listed."""


class StackIndex:
    """A thread-safe view of one location's stacks as of the first query. A new index checks again.

    Args:
        loader: Lists and loads the stacks.
        options: The storage and the time limit.

    Attributes:
        listing_error: Why the stacks could not be listed.
        is_denied: Whether the listing was refused, which a retry would not change.
    """

    def __init__(self, loader: DeclarationLoader, options: IndexOptions) -> None:
        self.loader = loader
        self._options = options
        self._lock = threading.RLock()
        self._summaries: StackSummaries | None = None
        self.listing_error: StateError | None = None
        self.is_denied = False
        self._answered_queries: set[tuple[str, StackRef, str]] = set()
        self._decoded_by_type: dict[str, list[ForeignResource]] = {}

    def list_resources(
        self, type_names: Collection[str], excluded: StackRef, wanted_id: str = ""
    ) -> list[ForeignResource]:
        """Return the resources of the given types in all readable stacks except `excluded`.

        With `wanted_id`, stacks may be left out if their resource lists show that they lack that resource.
        """
        with self._lock:
            if not self.has_loaded(type_names, excluded, wanted_id):
                self._load(type_names, excluded, wanted_id)
                self._answered_queries |= {(name, excluded, wanted_id) for name in type_names}

            resources = []
            for name in type_names:
                resources += self._decode_resources(name)
            return [resource for resource in resources if resource.stack != excluded]

    def _decode_resources(self, type_name: str) -> list[ForeignResource]:
        if type_name not in self._decoded_by_type:
            resources = []
            for stack in self._get_summaries().get_loaded().values():
                resources += stack.list_resources(type_name)
            self._decoded_by_type[type_name] = resources
        return self._decoded_by_type[type_name]

    def has_loaded(self, type_names: Collection[str], excluded: StackRef, wanted_id: str) -> bool:
        """Return whether `list_resources` needs no request for these arguments."""
        return all((name, excluded, wanted_id) in self._answered_queries for name in type_names)

    def list_failures(self, excluded: StackRef, type_names: Collection[str] = ()) -> dict[str, str]:
        """Return why stacks could not be checked so far, by ARN or state URI. See also `LISTING_KEY`."""
        with self._lock:
            self._load((), excluded)
            if self.listing_error:
                return {LISTING_KEY: str(self.listing_error)}
            return self._get_summaries().list_failures(excluded, type_names)

    def list_postponed(self) -> list[str]:
        """Return why stacks were skipped so far that a retry may read. Makes no request."""
        with self._lock:
            if self._summaries is None:
                return []
            return list(self._summaries.postponed)

    def list_unchecked(
        self, type_names: Collection[str], wanted_id: str, excluded: StackRef
    ) -> list[StackRef]:
        """Return the stacks that were unreadable so far and may have such a resource. Makes no request."""
        with self._lock:
            if self._summaries is None:
                return []
            return list(self._summaries.list_unchecked(type_names, wanted_id, excluded))

    def list_deploying(self) -> list[StackRef]:
        """Return the stacks that are being deployed. A failed listing is reported by `list_failures`."""
        with self._lock:
            self._get_summaries()
            if self.listing_error:
                return []
            return self.loader.list_deploying()

    def is_empty(self) -> bool:
        """Return whether the listing has no stack, or failed."""
        with self._lock:
            return not self._get_summaries().listed

    def _get_summaries(self) -> StackSummaries:
        """List the stacks on the first call. A failed listing counts as empty."""
        if self._summaries is None:
            try:
                listed = self.loader.list_stacks()
            except StateError as error:
                listed = {}
                self.listing_error = error
                self.is_denied = get_error_code(error.__cause__) in NO_REGION_ACCESS_CODES
            self._summaries = StackSummaries(self.loader, listed, self._options)
        return self._summaries

    def _load(self, type_names: Collection[str], excluded: StackRef, wanted_id: str = "") -> None:
        if wanted_id:
            may_have_changed = self._get_summaries().load_holders(type_names, wanted_id, excluded)
        else:
            may_have_changed = self._get_summaries().load_missing(type_names, excluded)
        if may_have_changed:
            self._decoded_by_type.clear()
