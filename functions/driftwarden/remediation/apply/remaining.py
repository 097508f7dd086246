"""The drift that a rescan finds after a revert."""

from __future__ import annotations

from collections.abc import Iterable

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import format_excerpt_pair, shorten
from driftwarden.core.json_model import LenientModel
from driftwarden.core.model import ABSENT, SeverityLevel


class RemainingDrift(LenientModel):
    """A finding that is still open. `path` is empty for a deleted resource; `live` is a redacted excerpt."""

    logical_id: str
    path: str
    severity: SeverityLevel
    reason: str
    live: str
    id: str = ""

    @property
    def description(self) -> str:
        """One line of bounded length, with control characters escaped."""
        location = shorten(f"{self.logical_id} {self.path}".rstrip(), 400)
        return shorten(f"[{self.severity.upper()}] {location}: {self.reason} (live: {self.live})", 1000)


def list_remaining_drift(findings: Iterable[Finding]) -> list[RemainingDrift]:
    """Return the findings that are not suppressed, most severe first."""
    entries = [_build_entry(finding) for finding in findings if not finding.suppression]
    return sorted(entries, key=lambda entry: (entry.severity.rank, entry.logical_id, entry.path))


def _build_entry(finding: Finding) -> RemainingDrift:
    return RemainingDrift(
        id=finding.id,
        logical_id=finding.logical_id,
        path=format_path(finding.path),
        severity=finding.severity.level,
        reason=finding.severity.reason,
        live=_format_live_value(finding),
    )


def _format_live_value(finding: Finding) -> str:
    if finding.live is ABSENT:
        if finding.path:
            return "not set"
        return "deleted"

    expected = None if finding.expected is ABSENT else finding.expected
    _, live_excerpt = format_excerpt_pair(expected, finding.live)
    return live_excerpt
