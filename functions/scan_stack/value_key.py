"""Gives a scan the deployment's key for hidden values, and remembers whether that failed.

One failure is usually a server error. The scan then alerts as usual, but leaves to the next scan what only
sealed evidence can decide. If that scan fails too, it decides without the evidence, and a problem alerts.
"""

from dataclasses import replace
from threading import Lock

from driftwarden.core.value_key import PinMemory, ValueKey
from driftwarden.findings.health.storage import KEY, has_failed
from driftwarden.findings.model.history import FindingHistory
from driftwarden.storage.s3 import ReportBucket
from driftwarden.storage.value_key import ensure_value_key


class ScanKey:
    """Loads the key at most once, and only if the scan needs it."""

    def __init__(self, bucket: ReportBucket) -> None:
        self._bucket = bucket
        self._key: ValueKey | None = None
        self._lock = Lock()
        self._pins = PinMemory()

    def get(self) -> ValueKey:
        """Return the key, or a temporary one. Thread-safe."""
        with self._lock:
            if self._key is None:
                self._key = ensure_value_key(self._bucket)
                if not self._key.is_temporary:
                    self._key = replace(self._key, pins=self._pins)
            return self._key

    def recall_pins(self, history: FindingHistory | None) -> None:
        """Let the scan use what earlier scans have checked against pins. This does not load the key."""
        if history:
            self._pins.earlier = history.pins

    def collect_pins(self, history: FindingHistory, *, is_full: bool) -> dict[str, str]:
        """Return the history's next `pins`. Only a full scan knows which entries are no longer needed."""
        kept = {} if is_full else history.pins
        return dict(sorted((kept | self._pins.used).items()))

    @property
    def error(self) -> str:
        """Why the key could not be used, or "" if it could or was not needed. Not redacted."""
        if self._key is None:
            return ""
        return self._key.error

    def list_postponed(self, history: FindingHistory | None) -> set[str]:
        """Return the keys of the findings that this scan must not close."""
        if history is None or not self.error or has_failed(history, KEY):
            return set()
        return {finding.key for finding in history.list_live_findings() if finding.evidence.sealed}
