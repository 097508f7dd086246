"""Pass the reverts that could not be confirmed on to later scans."""

from __future__ import annotations

import threading
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.core.errors import StateError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import StackRef
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.remediation.model.jobs import RevertJob, RevertResult
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.state.control import ControlStore

_PROPAGATION_TIME: Final = timedelta(minutes=20)
"""The longest that the Terraform AWS provider waits for a KMS change to become visible."""
_UPDATE_TIME: Final = timedelta(hours=2)
"""For an update that AWS reports as running. That provider waits 80 to 120 minutes for a database."""


class ConfirmationRecorder:
    """Records one stack's unconfirmed reverts while its lock is held. Thread-safe."""

    def __init__(self, control: ControlStore, ref: StackRef) -> None:
        self._control = control
        self._ref = ref
        self._lock = threading.Lock()

    def record(self, job: RevertJob, result: RevertResult) -> RevertResult:
        """Record an unconfirmed result, and add to its reason who will confirm it. Others are unchanged."""
        if result.status is not RevertStatus.UNCONFIRMED:
            return result
        now = datetime.now(UTC)
        wait = _UPDATE_TIME if result.is_in_progress else _PROPAGATION_TIME
        due_at = format_timestamp(now + wait)
        reverts = [
            UnconfirmedRevert(
                logical_id=job.logical_id, path=path, applied_at=format_timestamp(now), due_at=due_at
            )
            for path in sorted(job.paths, key=str)
        ]
        advice = f"a later scan confirms it, or reports that it did not take effect by {due_at}"
        if problem := self._save(reverts):
            advice = f"check it with a scan after {due_at}, because it could not be recorded: {problem}"
        return result.add_note(result.status, advice)

    def _save(self, reverts: list[UnconfirmedRevert]) -> str:
        """Store the reverts. Return why that failed, or ""."""
        if not self._control.has_bucket:
            return "no control bucket was found"
        try:
            with self._lock:
                self._control.add_unconfirmed(self._ref, reverts)
        except StateError as error:
            return str(error)
        return ""
