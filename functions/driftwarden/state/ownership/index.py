"""The declarations of all stacks in one state bucket or one CloudFormation region, cached by revision.

A query lists the stacks to learn their current revisions. It takes each stack's summary from this process's
cache, or else from the stored index (`storage.py`). Only the remaining stacks are loaded from AWS.

Terms:
    key: The S3 URI of a stack's state, or its ARN.
    revision: Changes when the stack is deployed. A summary with an empty one is never reused.
    summary: A stack's `StackDeclarations`. It "covers" the types of which it lacks no resource.
    excluded: The stack that is being scanned, which asks what the others declare.
"""

from __future__ import annotations

import math
import random
import threading
import time
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final, Protocol

from driftwarden.aws.error_codes import NO_REGION_ACCESS_CODES, get_error_code
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateError
from driftwarden.core.model import ForeignResource, StackRef
from driftwarden.state.ownership.declarations import StackDeclarations
from driftwarden.state.ownership.index_format import IndexContent
from driftwarden.state.ownership.storage import IndexStorage

LISTING_KEY: Final = ""
"""The key under which `list_failures` reports that the stacks could not be listed."""

_TIMED_OUT: Final = "It was not read within the time limit of an ownership check. Try again."


_cache: Final[dict[tuple[str, str], IndexContent]] = {}
"""Reused by warm Lambda invocations, by location and storage bucket.

Scanners can write the stored index, so a revert must not trust it. The bucket in the key keeps its content
away from an index without storage.
"""


class DeclarationSource(Protocol):
    """The stacks at one location. Failed requests raise StateError."""

    max_concurrency: int

    @property
    def location(self) -> str:
        """Identifies the stacks' bucket and prefix, or their account and region."""

    def list_stacks(self) -> Mapping[str, StackDeclarations]:
        """Return the stacks by the S3 URI of their state, or by their ARN, without any resources.

        `ref` may be provisional, and `revision` is empty while the stack changes.
        """

    def list_deploying(self) -> list[StackRef]:
        """Return the stacks that are being deployed."""

    def load(self, key: str, type_names: Collection[str]) -> StackDeclarations:
        """Summarize a listed stack, with at least the resources of the given types."""


class StackIndex:
    """A thread-safe view of a source as of the first query. Create a new index to check again.

    Args:
        source: Lists and loads the stacks.
        storage: Shares the summaries with other processes.
        timeout: Seconds that all loads together may take. The remaining stacks count as unreadable.

    Attributes:
        is_denied: Whether the listing was refused, which a retry would not change.
    """

    def __init__(
        self, source: DeclarationSource, storage: IndexStorage | None = None, timeout: float = math.inf
    ) -> None:
        self.source = source
        self._storage = storage
        self._remaining_seconds = timeout
        self._lock = threading.RLock()
        self._listed: Mapping[str, StackDeclarations] | None = None
        self._listing_failure = ""
        self.is_denied = False
        self._content = IndexContent()
        self._failures: dict[str, str] = {}
        self._checked: set[tuple[str, StackRef]] = set()
        self._by_type: dict[str, list[ForeignResource]] = {}

    def list_resources(self, type_names: Collection[str], excluded: StackRef) -> list[ForeignResource]:
        """Return the resources of the given types in all readable stacks except `excluded`."""
        with self._lock:
            if not self.has_loaded(type_names, excluded):
                self._update(type_names, excluded)
                self._checked |= {(name, excluded) for name in type_names}

            resources = []
            for name in type_names:
                resources += self._decode_resources(name)
            return [resource for resource in resources if resource.stack != excluded]

    def _decode_resources(self, type_name: str) -> list[ForeignResource]:
        if type_name not in self._by_type:
            resources = []
            for stack in self._get_stacks().values():
                resources += stack.list_resources(type_name)
            self._by_type[type_name] = resources
        return self._by_type[type_name]

    def has_loaded(self, type_names: Collection[str], excluded: StackRef) -> bool:
        """Return whether `list_resources` needs no request for these arguments."""
        return all((name, excluded) in self._checked for name in type_names)

    def list_failures(self, excluded: StackRef) -> dict[str, str]:
        """Return why stacks could not be checked so far, by key. See also `LISTING_KEY`."""
        with self._lock:
            self._update((), excluded)
            if self._listing_failure:
                return {LISTING_KEY: self._listing_failure}
            stacks = self._get_stacks()
            failures = {key: stack.failure for key, stack in stacks.items()} | self._failures
            return {
                key: failures[key]
                for key, listed in self._list().items()
                if failures.get(key) and stacks.get(key, listed).ref != excluded
            }

    def list_deploying(self) -> list[StackRef]:
        """Return the stacks that are being deployed. A failed listing is reported by `list_failures`."""
        with self._lock:
            self._list()
            if self._listing_failure:
                return []
            return self.source.list_deploying()

    def is_empty(self) -> bool:
        """Return whether the listing has no stack, or failed."""
        with self._lock:
            return not self._list()

    def _list(self) -> Mapping[str, StackDeclarations]:
        if self._listed is None:
            try:
                self._listed = self.source.list_stacks()
            except StateError as error:
                self._listed = {}
                self._listing_failure = str(error)
                self.is_denied = get_error_code(error.__cause__) in NO_REGION_ACCESS_CODES
            if self._listed:
                self._merge(_cache.get(self._cache_key, IndexContent()))
        return self._listed

    @property
    def _cache_key(self) -> tuple[str, str]:
        if self._storage is None:
            return self.source.location, ""
        return self.source.location, self._storage.bucket_name

    def _get_stacks(self) -> dict[str, StackDeclarations]:
        """Return the summary of each listed stack that has one, by key."""
        listed = self._list()
        stacks = self._content.stacks
        # In cdkd's bucket, a regional key takes precedence over a leftover legacy key.
        regional = [item.ref for item in listed.values() if item.ref.region]
        superseded = {*regional, *(StackRef(ref.name, "") for ref in regional)}

        current = {}
        for key, entry in listed.items():
            if key not in stacks:
                continue
            is_leftover = not entry.ref.region and stacks[key].ref in superseded
            if not is_leftover:
                current[key] = stacks[key]
        return current

    def _merge(self, cached: IndexContent) -> None:
        """Take the cached summaries that are current and cover all types that ours have loaded."""
        stacks = self._content.stacks
        now = time.time()
        self._by_type.clear()
        self._content.requested_types |= cached.requested_types
        for key, listed in self._list().items():
            stack = cached.stacks.get(key)
            if stack is None or not stack.revision:
                continue
            if stack.revision != listed.revision or stack.expires_at <= now:
                continue

            loaded_types = []
            if key in stacks:
                loaded_types = [name for name, rows in stacks[key].by_type.items() if rows]
            if stack.covers(loaded_types):
                stacks[key] = stack

    def _find_outdated(self, type_names: Collection[str], excluded: StackRef) -> list[str]:
        stacks = self._content.stacks
        outdated = []
        for key, listed in self._list().items():
            if key in self._failures or stacks.get(key, listed).ref == excluded:
                continue
            if key not in stacks or not stacks[key].covers(type_names):
                outdated.append(key)
        return outdated

    def _update(self, type_names: Collection[str], excluded: StackRef) -> None:
        """Get the summaries that are missing or lack these types, and share them with later queries."""
        content = self._content
        outdated = self._find_outdated(type_names, excluded)
        if outdated and self._storage:
            self._merge(self._storage.load(self.source.location))
            outdated = self._find_outdated(type_names, excluded)

        new_types = set(type_names) - content.requested_types
        content.requested_types |= new_types
        has_new_stacks = False
        if outdated:
            has_new_stacks = self._load_stacks(outdated)
        has_new_types = any(new_types.intersection(stack.by_type) for stack in content.stacks.values())

        if content.stacks:
            _cache[self._cache_key] = content
        if self._storage and (has_new_stacks or has_new_types):
            self._storage.save(self.source.location, content, self._merge)

    def _load_stacks(self, keys: list[str]) -> bool:
        """Load stacks concurrently, and return whether a later check can reuse any of them."""
        # Concurrent scanners that run out of time then store different stacks.
        random.shuffle(keys)
        deadline = time.monotonic() + self._remaining_seconds
        load = partial(self._load_stack, frozenset(self._content.requested_types), deadline)
        reusable = map_concurrently(load, keys, self.source.max_concurrency)
        self._remaining_seconds = deadline - time.monotonic()
        self._by_type.clear()
        return any(reusable)

    def _load_stack(self, type_names: Collection[str], deadline: float, key: str) -> bool:
        """Load a stack or record its failure. Return whether a later check can reuse the result."""
        if time.monotonic() >= deadline:
            self._failures[key] = _TIMED_OUT
            return False
        try:
            stack = self.source.load(key, type_names)
        except StateError as error:
            self._failures[key] = str(error)
            return False
        self._content.stacks[key] = stack
        return bool(stack.revision)
