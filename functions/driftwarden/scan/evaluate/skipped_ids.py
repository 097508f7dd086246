"""Finds the ids that a command with several of them skips.

An alert's command names a whole edit, and must still work after a part of it was set back or accepted.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import NamedTuple

from driftwarden.core.finding_ids import require_full_id
from driftwarden.core.findings import StackReport, Suppression
from driftwarden.core.formatting.names import find_similar
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.wording.description import describe_suppression
from driftwarden.wording.display import format_location


class SkippedId(NamedTuple):
    """A finding that a command leaves alone. `location` can be empty, and `reason` follows "because"."""

    id: str
    location: str
    reason: str

    @classmethod
    def from_suppression(cls, finding_id: str, location: str, suppression: Suppression) -> SkippedId:
        return cls(finding_id, location, f"it is {describe_suppression(suppression)}")

    @classmethod
    def from_history(cls, finding_id: str, tracked: TrackedFinding) -> SkippedId:
        """Convert a finding that is closed, or that a new scan did not find."""
        location = f"{tracked.logical_id}:{tracked.path}".removesuffix(":")
        if tracked.suppression:
            return cls.from_suppression(finding_id, location, tracked.suppression)
        if tracked.end_reason:
            time = format_time(tracked.timeline.since)
            return cls(finding_id, location, f"it has ended: {tracked.end_reason} (seen {time})")
        return cls(finding_id, location, "it has ended: a new scan no longer finds it")

    def __str__(self) -> str:
        name = f"{self.id} ({self.location})" if self.location else self.id
        return escape_controls(f"The finding {name} is skipped, because {self.reason}.")


def list_skipped_ids(
    ids: Collection[str],
    report: StackReport,
    load_history: Callable[[], FindingHistory | None],
    *,
    skips_suppressed: bool,
) -> list[SkippedId]:
    """Return the requested findings that have ended, or none if that would leave no id.

    An id that may be mistyped, or whose value could not be read, is left for `select_findings` to refuse.

    Args:
        ids: The requested ids.
        report: A new scan of their whole stack.
        load_history: Returns the stack's history, or None if no scanner keeps one. Its errors are not caught.
        skips_suppressed: Also return the accepted and ignored findings. An id overrides a rule with `by`.

    Raises:
        UsageError: An id is cut off.
    """
    requested = sorted(set(ids))
    if len(requested) <= 1:
        return []
    for finding_id in requested:
        require_full_id(finding_id)

    skipped = []
    for finding in report.findings:
        suppression = finding.suppression
        is_tolerated = suppression and suppression.is_exception and not suppression.author
        if skips_suppressed and suppression and is_tolerated and finding.id in requested:
            skipped.append(SkippedId.from_suppression(finding.id, format_location(finding), suppression))
    found = {finding.id for finding in report.findings}
    if missing := [finding_id for finding_id in requested if finding_id not in found]:
        skipped += list_ended_ids(missing, report, load_history())
    if {item.id for item in skipped}.issuperset(requested):
        return []
    return skipped


def list_ended_ids(
    missing: Iterable[str], report: StackReport, history: FindingHistory | None
) -> list[SkippedId]:
    """Return those of the ids that a new scan lacks whose findings have ended."""
    if history is not None:
        tracked = history.findings_by_id
        return [
            SkippedId.from_history(finding_id, tracked[finding_id])
            for finding_id in missing
            if finding_id in tracked and _has_ended(tracked[finding_id], report)
        ]

    # Without a history, an id does not show its resource, or whether a finding ever had it.
    if any(resource.cause for resource in report.resources):
        return []
    keys = [finding.id.partition("-")[2] for finding in report.findings]
    return [
        SkippedId(finding_id, "", "it has ended, or its id is wrong: a new scan does not find it")
        for finding_id in missing
        if not find_similar(finding_id.partition("-")[2], keys)
    ]


def _has_ended(tracked: TrackedFinding, report: StackReport) -> bool:
    """Return whether a finding that the report lacks is closed, or was compared."""
    if not tracked.is_open:
        return True
    return not any(
        resource.cause or any(gap.hides(tracked.printed_path) for gap in resource.gaps)
        for resource in report.resources
        if resource.logical_id == tracked.logical_id
    )
