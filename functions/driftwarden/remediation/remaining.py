"""The drift that a rescan finds after a revert."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import format_excerpt_pair, shorten
from driftwarden.core.json_model import StoredModel
from driftwarden.core.model import ABSENT, Change, Finding, Outcome, Severity, SeverityLevel


class RemainingDrift(StoredModel):
    """A finding that is still open. `path` is empty for a deleted resource; `live` is a redacted excerpt."""

    logical_id: str
    path: str
    severity: SeverityLevel
    reason: str
    live: str

    @property
    def description(self) -> str:
        """One line of bounded length, with control characters escaped."""
        location = shorten(f"{self.logical_id} {self.path}".rstrip(), 400)
        return shorten(f"[{self.severity.upper()}] {location}: {self.reason} (live: {self.live})", 1000)


def list_remaining_drift(findings: Iterable[Finding]) -> list[RemainingDrift]:
    """Return all differences in classified, redacted findings, most severe first. Skips ignored ones."""
    entries = (entry for finding in findings for entry in _iter_entries(finding))
    return sorted(entries, key=lambda entry: (entry.severity.rank, entry.logical_id, entry.path))


def _iter_entries(finding: Finding) -> Iterator[RemainingDrift]:
    def build(path: str, severity: Severity | None, live: str) -> RemainingDrift:
        return RemainingDrift(
            logical_id=finding.logical_id,
            path=path,
            severity=severity.level if severity else SeverityLevel.MEDIUM,
            reason=severity.reason if severity else "not classified",
            live=live,
        )

    if finding.outcome is Outcome.DELETED:
        yield build("", finding.deletion, "deleted")
    for change in (*finding.changes, *finding.appeared, *finding.mismatches):
        yield build(format_path(change.path), change.severity, _format_live_value(change))


def _format_live_value(change: Change) -> str:
    if change.aws is ABSENT:
        return "not set"
    return format_excerpt_pair(None if change.state is ABSENT else change.state, change.aws)[1]
