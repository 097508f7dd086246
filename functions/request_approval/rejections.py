"""Records a rejection in the finding history, so that on-call hears of it and later offers quote it.

An outcome goes only to the approvers. The history queues a notice for the alerts topic, and keeps one
sentence on each finding of the plan until that finding's value changes.
"""

from datetime import datetime
from typing import Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.timestamps import format_time
from driftwarden.core.formatting.truncate import quote_text, shorten_middle
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.unknown_values import has_masked
from driftwarden.findings.lifecycle import mark_rejected
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.gate.audit_store import has_planned_value
from driftwarden.gate.documents import Decision, shorten_id
from driftwarden.gate.messages.fields import list_plan_edits
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.text.edits import format_plan_title
from driftwarden.reports.document import Notice
from driftwarden.wording.description import shorten_callers

_MAX_NAMES: Final = 2
_NAME_LENGTH: Final = 60
_CALLER_LENGTH: Final = 160
"""Fits the longest names of a session and its role, and an account id."""
_REASON_LENGTH: Final = 200


def describe_rejection(plan: PlanContent, decision: Decision, caller: str | None) -> str:
    """Return `A request to revert Role was rejected 2027-01-04 09:30 UTC by "lee" (self-reported): "why"`.

    Args:
        plan: The rejected plan.
        decision: Its name and reason are untrusted. Recognizable credentials in them are already masked.
        caller: The ARN that CloudTrail shows for the decision. It usually takes minutes to appear.
    """
    names = dict.fromkeys(
        shorten_middle(edit.resource.name, _NAME_LENGTH) for edit in list_plan_edits(plan, {})
    )
    who = "someone who gave no name"
    if caller:
        who = f"{_quote(shorten_callers(caller, plan.account), _CALLER_LENGTH)} (from CloudTrail)"
    elif decision.decided_by:
        who = f"{_quote(shorten_callers(decision.decided_by, plan.account), _CALLER_LENGTH)} (self-reported)"
    why = ", without a reason"
    if decision.reason:
        why = f": {_quote(decision.reason, _REASON_LENGTH)}"
    time = format_time(decision.decided_at)
    return f"A request to revert {join_names([*names], _MAX_NAMES)} was rejected {time} by {who}{why}"


def _quote(text: str, max_length: int) -> str:
    """Count escapes too. Otherwise a message might shorten the text again, and cut off its closing quote."""
    start = text[:max_length]
    while len(quote_text(start)) > max_length:
        start = start[:-1]
    return quote_text(start + "..." * (start != text))


def add_rejection(
    history: FindingHistory, plan: PlanContent, rejection: str, *, has_reason: bool, requested_at: datetime
) -> FindingHistory:
    """Return the history with a result of `describe_rejection` on each finding that has the plan's value."""
    items = {(name, str(item.path)): item for name, item in plan.list_items()}

    def applies_to(finding: TrackedFinding) -> bool:
        item = items.get((finding.logical_id, finding.path))
        if item is None or not has_planned_value(finding, item):
            return False
        if has_masked(item.live) and finding.timeline.since > requested_at:
            return False  # A scan has since found another secret.
        # Whoever rejects a second request need not repeat the reason that its warning quotes.
        return has_reason or not finding.attribution.rejection

    return mark_rejected(history, rejection, applies_to)


def build_rejection_notice(plan: PlanContent, rejection: str, deployment: str) -> Notice:
    """Return the notice that tells the readers of alerts about a result of `describe_rejection`."""
    command = format_cli_command(deployment, "revert", "show", shorten_id(plan.id))
    return Notice(
        kind="revertIneffective",
        is_rejection=True,
        message=f"{rejection}. The plan was: {format_plan_title(list_plan_edits(plan, {}))}. Nothing was "
        "changed. If an edit should stay, accept it or add it to the template. Otherwise check with your "
        f"team, and request the revert again. Details: {command}",
        severity=plan.severity or SeverityLevel.LOW,
    )
