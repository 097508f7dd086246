"""Get a current summary (`StackDeclarations`) of each listed stack, with as few requests as possible.

A summary comes from this process's cache, or else from the index that scanners share in S3, as long as the
stack was not deployed since. Only the remaining stacks are loaded from AWS.
"""

import math
import random
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final, Protocol

from driftwarden.aws.errors import is_aws_unavailable, is_internal_failure
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import StateError
from driftwarden.core.stacks import StackRef
from driftwarden.state.ownership.declarations import StackDeclarations
from driftwarden.state.ownership.index_format import IndexContent
from driftwarden.state.ownership.storage import IndexStorage

_MANY_STACKS: Final = 10
"""Fewer stacks are read in about a second, which is worth neither a search for the index nor a note."""
TIMED_OUT: Final = "It was not read within the time limit of an ownership check. Try again."


_cache: Final[dict[tuple[str, str], IndexContent]] = {}
"""Reused by warm Lambda invocations, by location and storage bucket.

Scanners can write the stored index, so a revert must not trust it. The bucket in the key keeps its content
away from an index without storage.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class IndexOptions:
    """Where summaries are stored, and how the remaining stacks are loaded.

    Attributes:
        storage: Shares the summaries with other processes.
        find_storage: Replaces `storage` if the listing has many stacks. It may send requests.
        timeout: Seconds that all loads at one location may take. The remaining stacks count as unreadable.
        notify: Gets a message before many stacks are loaded.
    """

    storage: IndexStorage | None = None
    find_storage: Callable[[], IndexStorage | None] | None = None
    timeout: float = math.inf
    notify: Callable[[str], None] | None = None


class DeclarationLoader(Protocol):
    """The stacks at one location. Failed requests raise StateError."""

    max_concurrency: int

    @property
    def location(self) -> str:
        """Identifies the stacks' bucket and prefix, or their account and region."""

    @property
    def description(self) -> str:
        """Names the bucket or the region in a message."""

    def list_stacks(self) -> Mapping[str, StackDeclarations]:
        """Return the stacks by the S3 URI of their state, or by their ARN, without any resources.

        `ref` may be provisional, and `revision` is empty while the stack changes.
        """

    def list_deploying(self) -> list[StackRef]:
        """Return the stacks that are being deployed."""

    def load(self, key: str, type_names: Collection[str]) -> StackDeclarations:
        """Summarize a listed stack, with at least the resources of the given types."""


class StackSummaries:
    """The summaries of the stacks in one listing. Not thread-safe.

    Args:
        loader: Loads the stacks.
        listed: The result of `loader.list_stacks`.
        options: The storage and the time limit.

    Attributes:
        postponed: Why stacks were skipped that a retry may read, as after throttling or the time limit.
    """

    def __init__(
        self,
        loader: DeclarationLoader,
        listed: Mapping[str, StackDeclarations],
        options: IndexOptions,
    ) -> None:
        self.listed = listed
        self.postponed: list[str] = []
        self._loader = loader
        self._storage = options.storage
        if options.find_storage and len(listed) >= _MANY_STACKS:
            self._storage = options.find_storage()
        self._notify = options.notify
        self._remaining_seconds = options.timeout
        self._content = IndexContent()
        self._failures: dict[str, str] = {}
        if listed:
            self._reuse_current(_cache.get(self._cache_key, IndexContent()))

    def load_missing(self, type_names: Collection[str], excluded: StackRef) -> bool:
        """Load these types for all stacks except `excluded`. Return whether a summary may have changed."""
        content = self._content
        was_incomplete = bool(self._list_missing(type_names, excluded))
        if was_incomplete and self._storage:
            self._reuse_current(self._storage.load(self._loader.location))

        new_types = set(type_names) - content.requested_types
        content.requested_types |= new_types
        has_new_stacks = False
        if missing := self._list_missing(type_names, excluded):
            has_new_stacks = self._load_stacks(missing, type_names)
        has_new_types = any(new_types.intersection(stack.by_type) for stack in content.stacks.values())

        if content.stacks:
            _cache[self._cache_key] = content
        if self._storage and (has_new_stacks or has_new_types):
            self._storage.save(self._loader.location, content, self._reuse_current)
            return True  # A concurrent scanner's summaries may have been merged.
        return was_incomplete

    def load_holders(self, type_names: Collection[str], physical_id: str, excluded: StackRef) -> bool:
        """Like `load_missing`, for only the stacks whose resource lists may have this id."""
        if self._storage:  # It has no resource lists, but later scans share what is loaded for all stacks.
            return self.load_missing(type_names, excluded)
        may_have_changed = self.load_missing((), excluded)
        holders = [
            key
            for key in self._list_missing(type_names, excluded)
            if any(self._content.stacks[key].may_have(name, physical_id) for name in type_names)
        ]
        if holders:
            self._load_stacks(holders, type_names)
        return may_have_changed or bool(holders)

    def list_unchecked(
        self, type_names: Collection[str], wanted_id: str, excluded: StackRef
    ) -> Iterator[StackRef]:
        """Yield the unreadable stacks, except those whose resource lists rule out such a resource."""
        for key in self.list_failures(excluded, type_names):
            stack = self._content.stacks.get(key)
            if stack is None or stack.failure:
                yield (stack or self.listed[key]).ref
            elif any(
                not stack.has_loaded([name]) and (not wanted_id or stack.may_have(name, wanted_id))
                for name in type_names
            ):
                yield stack.ref

    def list_failures(self, excluded: StackRef, type_names: Collection[str]) -> dict[str, str]:
        """Return why stacks other than `excluded` are unreadable, by key, unless they lack these types."""
        if not (self._failures or any(stack.failure for stack in self._content.stacks.values())):
            return {}  # A plan asks for each of its resources.
        stacks = self.get_loaded()
        failures = {key: stack.failure for key, stack in stacks.items() if stack.may_hide(type_names)}
        failures |= self._failures
        return {
            key: failures[key]
            for key, listed in self.listed.items()
            if failures.get(key) and stacks.get(key, listed).ref != excluded
        }

    @property
    def _cache_key(self) -> tuple[str, str]:
        if self._storage is None:
            return self._loader.location, ""
        return self._loader.location, self._storage.bucket_name

    def get_loaded(self) -> dict[str, StackDeclarations]:
        """Return the summary of each listed stack that has one, by key."""
        listed = self.listed
        stacks = self._content.stacks
        # In cdkd's bucket, a regional key takes precedence over a leftover legacy key.
        regional = [item.ref for item in listed.values() if item.ref.region]
        superseded = {*regional, *(StackRef(ref.name, "", ref.source) for ref in regional)}

        current = {}
        for key, entry in listed.items():
            if key not in stacks:
                continue
            is_leftover = not entry.ref.region and stacks[key].ref in superseded
            if not is_leftover:
                current[key] = stacks[key]
        return current

    def _reuse_current(self, cached: IndexContent) -> None:
        """Take the cached summaries that are current and have all types that ours have loaded."""
        stacks = self._content.stacks
        now = time.time()
        self._content.requested_types |= cached.requested_types
        for key, listed in self.listed.items():
            stack = cached.stacks.get(key)
            if stack is None or not stack.revision:
                continue
            if stack.revision != listed.revision or stack.expires_at <= now:
                continue
            if stack.has_loaded(stacks.get(key, listed).loaded_types):
                stacks[key] = stack

    def _list_missing(self, type_names: Collection[str], excluded: StackRef) -> list[str]:
        stacks = self._content.stacks
        outdated = []
        for key, listed in self.listed.items():
            if key in self._failures or stacks.get(key, listed).ref == excluded:
                continue
            if key not in stacks or not stacks[key].has_loaded(type_names):
                outdated.append(key)
        return outdated

    def _load_stacks(self, keys: list[str], type_names: Collection[str]) -> bool:
        """Load stacks concurrently, and return whether a later check can reuse any of them."""
        if self._notify and len(keys) >= _MANY_STACKS:
            self._notify(
                f"Reading {len(keys):,} other stacks in {self._loader.description}, to check whether they "
                "declare what was found."
            )
        # Concurrent scanners that run out of time then store different stacks.
        random.shuffle(keys)
        deadline = time.monotonic() + self._remaining_seconds
        load = partial(self._load_stack, self._content.requested_types.union(type_names), deadline)
        reusable = map_concurrently(load, keys, self._loader.max_concurrency)
        self._remaining_seconds = deadline - time.monotonic()
        return any(reusable)

    def _load_stack(self, type_names: Collection[str], deadline: float, key: str) -> bool:
        """Load a stack or record its failure. Return whether a later check can reuse the result."""
        if time.monotonic() >= deadline:
            self._failures[key] = TIMED_OUT
            self.postponed.append(TIMED_OUT)
            return False
        loaded_types = self._content.stacks.get(key, self.listed[key]).loaded_types
        try:
            stack = self._loader.load(key, {*type_names, *loaded_types})
        except StateError as error:
            self._failures[key] = str(error)
            # A server error that outlasts the retries can concern this stack alone, and last for days.
            if is_aws_unavailable(error) and not is_internal_failure(error):
                self.postponed.append(str(error))
            return False
        self._content.stacks[key] = stack
        return bool(stack.revision)
