"""A request expires when its findings end, so that a late approval cannot undo the same edit made again.

Only the finding history shows an end. Scanners write it, so it can prevent a write but never cause one.
"""

from __future__ import annotations

from dataclasses import dataclass

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.timestamps import format_optional_timestamp
from driftwarden.findings.model.history import FindingHistory
from driftwarden.remediation.model.plan import PlanContent


@dataclass(frozen=True, slots=True)
class EndedFindings:
    """The findings of a plan that ended after it was made.

    Attributes:
        times: When each last ended, by logical id and path.
        is_expired: Whether these are all of the plan's findings.
    """

    times: dict[tuple[str, str], str]
    is_expired: bool

    @classmethod
    def from_history(cls, plan: PlanContent, history: FindingHistory) -> EndedFindings:
        """Select the plan's findings that ended after the latest end which the planner saw.

        That is `plan.last_ended_at`. The time of the request is not used, because a scan can be behind it.
        Times are ISO 8601 texts, so "" (never ended) sorts first.
        """
        planned: set[tuple[str, str]] = {(name, item.path) for name, item in plan.list_items()}
        ends = {(f.logical_id, f.path): history.destroyed_at or f.last_closed_at for f in history.findings}
        times = {}
        for place in sorted(planned):
            dropped_end = history.dropped_ends.get(compute_finding_key(history.stack_id, *place))
            time = format_optional_timestamp(ends.get(place) or dropped_end)
            if time > plan.last_ended_at:
                times[place] = time
        return cls(times, is_expired=bool(times) and times.keys() == planned)

    @property
    def latest(self) -> str:
        """The time of the last end, or ""."""
        return max(self.times.values(), default="")
