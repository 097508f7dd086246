"""`Cause`, the key by which updates are grouped and rate limited.

For example, a script makes the same change to the policies of queues in 200 stacks. That yields 200 updates
for each route. A cause names neither the stack nor the value, so all 200 have the same one and can be sent as
one message.
"""

import hashlib
from datetime import timedelta
from functools import lru_cache, partial
from typing import Final, NamedTuple

from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.model.finding import SUPPRESSED_STATES, FindingState, TrackedFinding

CAUSE_INTERVAL: Final = timedelta(minutes=5)
"""Rate limit: between full runs, a fleet waits this long before it alerts about the same cause again."""

RELEASE_INTERVAL: Final = timedelta(hours=1)
"""The rate limit for lost edits. It is longer, because a release often updates one stack after another."""


class Cause(NamedTuple):
    """The key by which updates are grouped and rate limited. Updates with equal causes share a heading.

    It omits the stack and the live value, so that one script's changes match even where the values differ.

    Attributes:
        kind: The `kind` of an alert about it, such as `drift` or `ended`.
        category: What it is about: the resource type and top-level property, a tag's key, a
            notice's kind or a problem's summary.
        severity_rule: The `Severity.rule` of an open or transient finding, such as `C-TEXT`.
        closed_state: The state of a closed finding.
        closure_note: Why it closed, for an all-clear. It is in the key because a heading shows one reason.
        is_cleared_problem: It is a problem that has cleared, whether or not it was ever announced.
        is_all_clear: It is the all-clear for something announced earlier, so `level` no longer sets the
            message's severity. False if the value may still be live, as for an accepted finding.
        is_lost_edit: See `TrackedFinding.is_lost_edit`. That is no all-clear, because an outage may return.
    """

    level: SeverityLevel
    kind: str
    category: str
    severity_rule: str = ""
    closed_state: FindingState | None = None
    closure_note: str = ""
    is_cleared_problem: bool = False
    is_all_clear: bool = False
    is_lost_edit: bool = False

    @property
    def rate_limit_id(self) -> str:
        """The key in `SentLog.recent_causes`. All lost edits share it, because one release can undo many."""
        if self.is_lost_edit:
            return "lostEdit"
        return compute_id(*self)

    @property
    def rate_limit(self) -> timedelta:
        """How long a fleet waits between alerts with this `rate_limit_id`, unless a run ends sooner."""
        if self.is_lost_edit:
            return RELEASE_INTERVAL
        return CAUSE_INTERVAL

    @property
    def rank(self) -> tuple[bool, int]:
        """A sort key that puts the most severe cause first, and all-clears last."""
        return self.is_all_clear, self.level.rank

    @property
    def is_critical(self) -> bool:
        """Whether a message about this cause is critical. The all-clear for a critical finding is not."""
        return self.level is SeverityLevel.CRITICAL and not self.is_all_clear

    @property
    def is_rejection(self) -> bool:
        """Whether a revert was rejected. Each rejection has its own reason, so it is not a repeat."""
        return self.category == "revertRejected"


def get_cause(finding: TrackedFinding, *, is_transient: bool = False) -> Cause:
    """Return the grouping key of a finding in its present state.

    Pass `is_transient` for a value that was gone before it could be sent. That message is the first that
    subscribers hear of the value, so it keeps its severity instead of counting as an all-clear.
    """
    problem = finding.scan_problem
    category = finding.logical_id if problem else format_category(finding.type, finding.path)
    create = partial(Cause, level=finding.level, category=category)

    if is_transient:
        cause = create(kind="ended", severity_rule=finding.severity.rule)
    elif finding.is_open:
        kind = problem.name if problem else "drift"
        cause = create(kind=kind, severity_rule=finding.severity.rule)
    elif finding.state in SUPPRESSED_STATES:
        cause = create(kind="accepted", closed_state=finding.state)
    elif finding.is_lost_edit:
        cause = create(kind="ended", closed_state=finding.state, is_lost_edit=True)
    elif finding.closure.remains_live:
        cause = create(kind="ended", closed_state=finding.state)
    else:
        cause = create(
            kind="ended", closed_state=finding.state, closure_note=finding.closure.end_note, is_all_clear=True
        )
    return _share(cause)


@lru_cache(maxsize=1024)
def format_category(resource_type: str, printed_path: str) -> str:
    """Return the `Cause.category` of a finding, such as `AWS::SQS::Queue Policy` or `Tags.Team`."""
    path = parse_path(printed_path)
    if path[1:] and str(path[0]).endswith("Tags"):
        # Omit the resource type, so that one job's tag changes are grouped across all types.
        return format_path(("Tags", path[1]))
    return f"{resource_type} {format_path(path[:1]) or 'deleted'}"


@lru_cache(maxsize=1024)
def compute_id(*parts: object) -> str:
    """Return a stable hash of the parts in 16 hex digits, for use as a key in `SentLog`."""
    return hashlib.sha256(ascii([*map(str, parts)]).encode()).hexdigest()[:16]


@lru_cache(maxsize=1024)
def _share(cause: Cause) -> Cause:
    """Return a cached `Cause` that equals this one, so that thousands of updates can share one object."""
    return cause
