"""Asks a stack's source whether a deploy overlapped the reads of a scan.

Only a deploy's own state says which of its new values are correct, and which are secret. So the stack must be
scanned again with that state or, if there is none yet, its new texts must be masked.
"""

from dataclasses import dataclass, field
from typing import Final

from driftwarden.core.errors import StateError
from driftwarden.core.model import StackState
from driftwarden.core.stacks import SourceKind
from driftwarden.state.lock import LockStatus
from driftwarden.state.source import StackSource

_DEPLOYED_REPEATEDLY: Final = LockStatus(activity="the stack was updated during every scan attempt")


@dataclass(frozen=True, slots=True, kw_only=True)
class DeployCheck:
    """What the source said after a stack's resources were read. The defaults mean that nothing happened.

    Attributes:
        lock: What was changing the stack.
        new_state: Set if a deploy has replaced the state that was compared.
        needs_masks: Whether a deploy may have written secrets that no state marks yet.
        error: Why it is unknown whether the state was current. The results must then not be shown.
    """

    lock: LockStatus = field(default_factory=LockStatus)
    new_state: StackState | None = None
    needs_masks: bool = False
    error: StateError | None = None


def check_for_deploy(source: StackSource, state: StackState, *, can_rescan: bool) -> DeployCheck:
    """Decide whether the reads of `state` can be shown as they are, must be repeated, or need masks."""
    lock = LockStatus()
    new_state = error = None
    try:
        # Check the lock first: a deploy writes its state before it releases the lock.
        lock = source.get_lock_status(state.ref)
        if lock.revision != state.origin.etag and source.is_stale(state):
            new_state = source.load(state.ref)
    except StateError as failure:
        error = failure

    # cdkd writes its state after each resource, so while it deploys, another comparison would be stale too.
    may_be_deploying = lock.is_deploy or (bool(lock.error) and not new_state)
    needs_masks = source.kind is SourceKind.CDKD and may_be_deploying
    if new_state and not (needs_masks or can_rescan):
        return DeployCheck(lock=_DEPLOYED_REPEATEDLY, new_state=new_state, needs_masks=True)
    return DeployCheck(lock=lock, new_state=new_state, needs_masks=needs_masks, error=error)
