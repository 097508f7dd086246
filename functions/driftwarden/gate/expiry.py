"""A request expires when its findings end, so that a late approval cannot undo the same edit made again.

Only the finding history shows an end. Scanners write it, so it can prevent a write but never cause one.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.names import format_untrusted, truncate_list
from driftwarden.core.formatting.timestamps import format_optional_timestamp, format_time
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.wording.description import to_sentence

_MAX_CAUSES = 3
_ENDED_BY = {FindingState.ACCEPTED: "ended by an acceptance", FindingState.IGNORED: "ended by a rule"}


@dataclass(frozen=True, slots=True)
class EndedFindings:
    """The findings of a plan that ended after it was made.

    Attributes:
        times: When each last ended, by logical id and path.
        is_expired: Whether these are all of the plan's findings.
        causes: Why each closed, as far as the history still has that.
        states: The states that they have now, also as far as the history has them.
    """

    times: dict[tuple[str, str], str]
    is_expired: bool
    causes: Mapping[tuple[str, str], str] = field(default_factory=dict)
    states: frozenset[FindingState] = frozenset()

    @classmethod
    def from_history(cls, plan: PlanContent, history: FindingHistory) -> EndedFindings:
        """Select the plan's findings that ended after the latest end which the planner saw.

        That is `plan.last_ended_at`. The time of the request is not used, because a scan can be behind it.
        Times are ISO 8601 texts, so "" (never ended) sorts first.
        """
        planned: set[tuple[str, str]] = {(name, item.path) for name, item in plan.list_items()}
        ends = find_last_ends(history, sorted(planned))
        times = {place: time for place, time in ends.items() if time > plan.last_ended_at}
        findings = {(finding.logical_id, finding.path): finding for finding in history.findings}
        causes = {place: _describe_cause(findings[place]) for place in times if place in findings}
        states = frozenset(findings[place].state for place in causes)
        return cls(times, is_expired=bool(times) and times.keys() == planned, causes=causes, states=states)

    @property
    def latest(self) -> str:
        """The time of the last end, or ""."""
        return max(self.times.values(), default="")

    def describe_early_end(self, deadline: str) -> str:
        """Return a phrase such as `ended by a rule`, or "" unless all findings closed before the deadline."""
        if not (self.is_expired and self.latest < deadline):
            return ""
        phrases = {_ENDED_BY.get(state) for state in self.states}
        if len(phrases) == 1 and (phrase := phrases.pop()):
            return phrase
        return "ended with its edits"

    def describe_expiry(self) -> str:
        """Return sentences that say when and why the findings closed, or "" if some have not closed."""
        if not self.is_expired:
            return ""
        sentences = [
            f"All findings of this request had closed by {format_time(self.latest)}.",
            *map(to_sentence, truncate_list(sorted(set(self.causes.values())), _MAX_CAUSES)),
            "A request expires when its findings close, so that a late approval cannot undo a later edit.",
        ]
        return " ".join(sentences)

    def describe_ends(self) -> dict[tuple[str, str], str]:
        """Return a sentence for each finding, such as `Queue:DelaySeconds closed at TIME: CAUSE.`."""
        sentences = {}
        for place, time in self.times.items():
            text = f"{':'.join(filter(None, place))} closed at {format_time(time)}"
            if cause := self.causes.get(place):
                text += f": {cause}"
            sentences[place] = f"{text}."
        return sentences


def find_last_ends(history: FindingHistory, places: Iterable[tuple[str, str]]) -> dict[tuple[str, str], str]:
    """Return when the finding of each logical id and path last closed, or "" if it never did."""
    ends = {(f.logical_id, f.path): history.destroyed_at or f.last_closed_at for f in history.findings}
    times = {}
    for place in places:
        dropped_end = history.dropped_ends.get(compute_finding_key(history.stack_id, *place))
        times[place] = format_optional_timestamp(ends.get(place) or dropped_end)
    return times


def _describe_cause(finding: TrackedFinding) -> str:
    if finding.is_open:
        return "a finding has since opened again, and reverting it needs a new request"
    if finding.end_reason and not finding.suppression:
        return format_untrusted(finding.end_reason)
    return f"a finding was {finding.state}"
