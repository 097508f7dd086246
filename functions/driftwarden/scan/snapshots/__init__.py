"""Detects changes to live values that the cdkd state does not record, by comparing with a snapshot."""

from __future__ import annotations

from driftwarden.scan.snapshots.store import SnapshotStore

__all__ = ["SnapshotStore"]
