"""Access to the stack state and stack locks that cdkd stores in S3."""

from __future__ import annotations

from driftwarden.state.lock import LockOperation, StackLock
from driftwarden.state.store import StateStore

__all__ = ["LockOperation", "StackLock", "StateStore"]
