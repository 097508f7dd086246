"""The interface through which scans and remediation access the stacks of cdkd or CloudFormation."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from itertools import compress
from typing import Any, Final, Protocol, TypeAlias

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import LockHeld, StateConflict, StateError, StateNotFound
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import OtherStacks, ResourceState, StackState, UnknownValue
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.control import ControlStore
from driftwarden.state.lock import LockStatus, StackLock
from driftwarden.state.ownership.lookup import OwnershipLookup

DocumentEdit: TypeAlias = Callable[[Mapping[str, Any]], Mapping[str, Any]]
"""Returns an edited copy of a cdkd state document."""

_MISSING_CHILD: Final = {
    SourceKind.CDKD: "the nested stack's state record is missing, but its resources may still be live; "
    "restore the previous S3 version of its state file",
    SourceKind.CLOUDFORMATION: "the nested stack was deleted; remove it from this template and deploy",
}


class StackSource(Protocol):
    """Thread-safe access to one account's stacks. Failed requests raise StateError.

    Use `scan.sources.open_source` to create one for each command or invocation.
    """

    kind: SourceKind
    control: ControlStore
    _ownership: OwnershipLookup

    @property
    def warnings(self) -> tuple[str, ...]:
        """Warnings about the source as a whole."""

    def list_stacks(self) -> tuple[StackRef, ...]:
        """Return every deployed stack, including nested stacks, sorted by name and region."""
        return tuple(self.list_revisions())

    def list_revisions(self) -> dict[StackRef, str]:
        """Return the `StateOrigin.etag` of each stack of `list_stacks`; empty if the listing lacks it."""

    def list_nested(self, ref: StackRef) -> tuple[StackRef, ...]:
        """Return the stacks nested in `ref`, at any depth."""

    def list_relatives(self, ref: StackRef) -> dict[StackRef, Callable[[], StackState]]:
        """Return a loader for each other stack that has the same root stack as `ref`."""
        refs = (ref.root, *self.list_nested(ref.root))
        return {other: partial(self.load, other) for other in refs if other != ref}

    def select(self, name: str, region: str | None = None, *, nested: bool = False) -> tuple[StackRef, ...]:
        """Return the stacks that have this name or match this glob pattern, which may be none.

        Without `region`, all of the source's regions are searched. With `nested`, each stack is followed by
        its nested stacks.
        """

    def pin_stacks(self, regions: Iterable[str]) -> None:
        """Describe all stacks of the regions at once, if that saves a request for each stack.

        Lookups and `load` then use those descriptions. The first check for a stack update discards them, so
        the guards of a scan or a write never see them.
        """
        return

    def get_construct_paths(self, ref: StackRef) -> Mapping[str, str]:
        """Return the construct paths of a stack's resources by logical id; empty text where unknown."""

    def list_resources(self, ref: StackRef) -> list[ResourceState]:
        """Return a stack's resources, of which only the ids and types may be used. Raises StateError."""

    def load(self, ref: StackRef) -> StackState:
        """Load a stack's declared resources and their acceptances.

        Raises:
            StateNotFound: The stack does not exist. A denied request is never reported this way.
            StateUnreadable: The state file or the template is malformed.
        """

    def check_nested(self, ref: StackRef, record: ResourceState, /) -> None:
        """Raise StateNotFound if the nested stack `ref`, which its parent's `record` created, is missing."""

    def _complete_state(self, state: StackState) -> StackState:
        """Add the lookups of other stacks, the missing nested stacks and the acceptances."""
        relatives = partial(self.list_relatives, state.ref)
        state = replace(state, other_stacks=self.get_other_stacks(state.ref), list_relatives=relatives)
        return self.control.attach_acceptances(self._mark_missing_children(state))

    def _mark_missing_children(self, state: StackState) -> StackState:
        """Return the state with an `id_error` for each nested stack that it lists, but that does not exist.

        A listing omits such a stack, so only its parent can report it.
        """
        children = [
            name
            for name, record in state.records.items()
            if record.resource_type == NESTED_STACK_TYPE and not record.id_error
        ]
        answers = map_concurrently(partial(self._is_child_missing, state), children)
        error = UnknownValue(path=(), reason=_MISSING_CHILD[self.kind], fixable=True)
        missing = {name: replace(state.records[name], id_error=error) for name in compress(children, answers)}
        # A deploy removes a nested stack before it updates the parent.
        if not missing or self.get_lock_status(state.ref).activity:
            return state
        return replace(state, records={**state.records, **missing})

    def _is_child_missing(self, state: StackState, name: str) -> bool:
        try:
            self.check_nested(replace(state.ref, name=f"{state.ref.name}~{name}"), state.records[name])
        except StateError as error:
            return isinstance(error, StateNotFound)  # The nested stack's own scan reports any other error.
        return False

    def is_stale(self, state: StackState) -> bool:
        """Return whether the stack was deployed or deleted since `state` was loaded."""

    def get_lock_status(self, ref: StackRef) -> LockStatus:
        """Return whether a deploy, an accept or a revert of the stack is in progress."""
        return self.control.get_lock_status(ref)

    def get_other_stacks(self, ref: StackRef, *, refresh: bool = False) -> OtherStacks:
        """Return a lazy lookup of what the other stacks declare. `refresh` discards earlier listings."""
        if refresh:
            self._ownership = self._ownership.renew()
        return self._ownership.exclude(ref)

    def check_writable(self, ref: StackRef, revision: str = "") -> None:
        """Check that no deploy conflicts with a write. Call it under the lock, before each write.

        Raises:
            LockHeld: The stack is being deployed.
            StateConflict: The stack no longer has the given `revision`, or its status allows no writes.
        """

    def confirm_current(self, state: StackState) -> None:
        """Confirm that `state` still says which live values are secret.

        Raises:
            LockHeld: A deploy is running.
            StateConflict: A deploy has replaced the state.
            StateError: The check failed.
        """
        subject = f"Stack {format_stack_name(state.ref)}"
        # Check the lock first: cdkd changes a resource, writes its state, and then releases the lock.
        lock = self.get_lock_status(state.ref)
        if lock.is_deploy:
            advice = lock.details or "Try again when that has finished."
            raise LockHeld(f"{subject} is being deployed: {lock.activity}. {advice}")
        if self.is_stale(state):
            raise StateConflict(f"{subject} was deployed since it was scanned. Scan it again.")

    def confirm_no_deploy(self, state: StackState, lock: StackLock | None) -> None:
        """Confirm that no deploy has started since `state` was loaded under `lock`.

        Raises:
            LockHeld: A deploy is running, or may be.
            StateConflict: A deploy has run.
            StateError: The check failed.
        """
        self.check_writable(state.ref, state.origin.etag)

    def update_baselines(
        self, state: StackState, edit: DocumentEdit, lock: StackLock, redactor: Redactor
    ) -> bool:
        """Edit the deploy tool's own record, if it has a writable one, and return whether that changed.

        Raises like `StateStore.save`.
        """
        return False
