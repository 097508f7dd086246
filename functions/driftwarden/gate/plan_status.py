"""The state of a request, which `revert show`, the UI and the request's stored page all display."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from typing import Any, Self

from pydantic import Field

from driftwarden.core.errors import DriftwardenError, PublishError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.json_model import LenientModel
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import Decision, PlanDocument, RunOutcome, RunStatus
from driftwarden.gate.messages.review import get_scope
from driftwarden.wording.description import FindingView


class RequestSummary(LenientModel):
    """A request as its run's input has it.

    `status` is `open`, `decided` or how the run ended. It is `unknown` for a running request whose decision
    cannot be read, and `unreadable` for an ended request whose outcome cannot be read.
    """

    plan_id: str
    number: int
    account: str = ""
    stack: str
    region: str
    source: SourceKind
    scope: dict[str, Any] | None
    requested_by: str | None
    reason: str
    requested_at: str
    expires_at: str
    status: str
    delivery_warning: str = ""
    """The result of `get_delivery_warning`, while the request may be open."""
    early_end: str = Field(default="", exclude=True)
    """The result of `describe_early_end`, which people read in place of the status `expired`."""

    @classmethod
    def from_run_input(cls, given: Mapping[str, Any], started_at: datetime, status: str) -> Self:
        """Summarize the input of a run. Raises KeyError, ValueError or the like if it is not a request."""
        started_at = started_at.astimezone(UTC)
        expires_at = ""
        if seconds := given.get("review", {}).get("timeoutSeconds"):
            expires_at = format_timestamp(started_at + timedelta(seconds=seconds))
        names = ("planId", "number", "stack", "region", "source", "requestedBy", "reason")
        return cls(
            **{name: given[name] for name in names},
            account=given.get("account", ""),
            scope=get_scope(given),
            requested_at=format_timestamp(started_at),
            expires_at=expires_at,
            status=status,
        )

    @property
    def ref(self) -> StackRef:
        return StackRef(self.stack, self.region, self.source)

    @property
    def may_be_open(self) -> bool:
        return self.status in ("open", "unknown")


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanStatus:
    """A plan and one of its runs. If it has none, `number` is 0 and `status` is empty."""

    plan: PlanDocument
    number: int
    execution: str
    status: str
    has_later_run: bool = False
    failure: str = ""
    """The cause that Step Functions reports for a failed or stopped run."""
    decision: Decision | None
    outcome: RunOutcome | None
    request: RequestSummary | None = None
    open_findings: Mapping[str, FindingView] = field(default_factory=dict)
    changed_values: Sequence[str] = ()
    """For an open request, the result of `AuditStore.list_changed_values`."""
    closed_findings: Mapping[str, str] = field(default_factory=dict)
    """For an open request, a sentence about each of its findings that has closed since, by id."""
    expiry: str = ""
    """For a request that expired while its run still waits, the result of `describe_expiry`."""
    required_approvals: int | None = None
    """The setting `approvals` at the time of the request. None if it is unknown."""
    missing_approvals: int | None = None
    """The approvals that the run still waits for: 0 once it is decided or has ended, None if unknown."""


def load_running_status(store: AuditStore, summary: RequestSummary) -> str:
    """Return the `RequestSummary.status` of a request whose run has not ended."""
    try:
        if store.get_decision(summary.plan_id, summary.number):
            return "decided"
    except DriftwardenError:
        return "unknown"
    # An unreadable plan or history must not hide the other requests. `revert show` reports it.
    with suppress(DriftwardenError):
        plan = store.get_plan(summary.ref, summary.plan_id).plan
        if store.get_ended_findings(plan).is_expired:
            return RunStatus.EXPIRED.value
    return "open"


def add_early_end(summary: RequestSummary, store: AuditStore) -> RequestSummary:
    """Add what ended a request whose status is `expired` although nobody has missed its deadline."""
    if summary.status == RunStatus.EXPIRED:
        with suppress(DriftwardenError):  # An unreadable plan or history must not hide the request.
            ended = store.get_ended_findings(store.get_plan(summary.ref, summary.plan_id).plan)
            return summary.model_copy(update={"early_end": ended.describe_early_end(summary.expires_at)})
    return summary


def add_later_events(status: PlanStatus, store: AuditStore) -> PlanStatus:
    """Add what the finding history says has happened to a waiting request's findings since it was made."""
    request = status.request
    plan = status.plan.plan
    if request and request.status == RunStatus.EXPIRED and status.status == "RUNNING":
        return replace(status, expiry=store.get_ended_findings(plan).describe_expiry())
    if request is None or request.status != "open":
        return status
    ends = {}
    with suppress(PublishError):  # As for the authors, the history must not hold up a decision.
        ends = store.get_ended_findings(plan).describe_ends()
    return replace(
        status,
        changed_values=store.list_changed_values(plan, request.requested_at),
        closed_findings={plan.get_finding_id(*place): text for place, text in ends.items()},
    )
