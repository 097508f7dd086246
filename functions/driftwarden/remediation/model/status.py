"""The status of one resource's revert."""

from __future__ import annotations

from enum import StrEnum


class RevertStatus(StrEnum):
    """The status of one resource's revert. All but `started` are final, and ordered from best to worst."""

    STARTED = "started"
    REVERTED = "reverted"
    UNCONFIRMED = "appliedNotConfirmed"
    NOT_CONVERGED = "didNotConverge"
    UPDATE_NOT_SUPPORTED = "updateNotSupported"
    UNRESOLVABLE = "unresolvable"
    CHANGED = "changedSincePlanned"
    FAILED = "failed"

    @property
    def is_applied(self) -> bool:
        """Whether AWS accepted all changes and showed nothing that contradicts them."""
        return self in (RevertStatus.REVERTED, RevertStatus.UNCONFIRMED)
