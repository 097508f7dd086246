"""The status of one resource's revert, as stored in results and shown in reports.

For example, a queue's revert is `reverted` once a read returns the expected value, and `changedSincePlanned`
if it was skipped because someone edited the queue again after the plan was made.
"""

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
        """Whether AWS accepted all changes and showed no value that contradicts them."""
        return self in (RevertStatus.REVERTED, RevertStatus.UNCONFIRMED)
