"""Detects changes to live values that the cdkd state does not record, by comparing with a snapshot."""

from __future__ import annotations

from driftwarden.memory.keeper import SnapshotStore

__all__ = ["SnapshotStore"]
