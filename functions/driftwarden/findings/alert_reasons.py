"""Puts the decisions of the alert policy into words."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.findings.alert_policy import (
    FLEET_INTERVALS,
    REMINDER_INTERVALS,
    ReminderIntervals,
    ReminderPeriod,
    find_unsent_changes,
    get_fleet_interval,
    iter_reminders,
)
from driftwarden.findings.model import FindingHistory, FindingState, TrackedFinding

_NOT_DRIFT: Final = 'Not alerted: the template does not declare the value, and `undeclared` is not "drift".'
_UNDELIVERED: Final = "publishing failed, or the topic has no confirmed subscriber"


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertSender:
    """What sends a stack's alerts.

    Attributes:
        fleet: The name of its fleet; empty for the scanner of a listed stack.
        has_failed: The fleet's last run could not send them.
        reminders: The intervals of the rule file; None if they are unknown.
    """

    fleet: str = ""
    has_failed: bool = False
    reminders: ReminderIntervals | None = None


def explain_alerts(history: FindingHistory, sender: AlertSender) -> list[tuple[TrackedFinding, str]]:
    """Return the open, suppressed and recently ended findings, each with why it did or did not alert."""
    changes = find_unsent_changes(history)
    waiting = {
        **{f.key: _explain_due(f, sender) for f in (*changes.unnotified, *changes.closed)},
        **{f.key: _explain_deferred(f) for f in changes.deferred},
        **{f.key: "Its alert waits until the stack can be scanned again." for f in changes.unscanned},
    }
    reminded = {f.key: _explain_reminder(f, period, at, sender) for f, period, at in iter_reminders(history)}
    reasons: dict[str, tuple[TrackedFinding, str]] = {}
    for finding in (*history.open_findings, *history.suppressed, *history.findings):
        key = finding.key
        sentences = (*_explain_state(finding, key in waiting), waiting.get(key) or reminded.get(key))
        reasons.setdefault(key, (finding, " ".join(filter(None, sentences))))
    return list(reasons.values())


def _explain_state(finding: TrackedFinding, is_waiting: bool) -> list[str]:
    if finding.suppression:
        return [f"Suppressed: {finding.end_reason}."]
    if not finding.is_drift or not (finding.is_open or finding.end_reason):
        return [_NOT_DRIFT]
    sentences = [] if finding.is_open else [f"Ended at {finding.since}: {finding.end_reason}."]
    if finding.state is FindingState.UNKNOWN:
        sentences.append("The last scan could not check it.")
    if finding.alerted:
        grouping = "in the fleet's inventory" if finding.is_in_inventory else "with other findings"
        sentences.append(f"Alerted at {finding.last_alerted}{finding.alerted.grouping and f', {grouping}'}.")
        if finding.alerted.flapping and finding.is_flapping and not is_waiting:
            sentences.append("It keeps changing, so its further changes are not alerted.")
    elif not (is_waiting or finding.is_open):
        is_announced = (finding.last_alerted or "") >= finding.since
        sentences.append(
            f"That was announced at {finding.last_alerted}." if is_announced else "It ended before an alert."
        )
    return sentences


def _explain_due(finding: TrackedFinding, sender: AlertSender) -> str:
    subject = "The update" if finding.alerted else "The alert"
    when = f"the next run of fleet {sender.fleet}" if sender.fleet else "the next scan"
    # A sender marks a finding before it publishes, and removes the mark afterwards. So does a revert.
    if not finding.unconfirmed_by or finding.state is FindingState.REVERTED:
        return f"{subject} waits for {when}."
    if sender.fleet and not sender.has_failed:
        return f"{subject} was held to group it with others, or was not delivered. It waits for {when}."
    return f"{subject} was not delivered: {_UNDELIVERED}. It is retried by {when}."


def _explain_deferred(finding: TrackedFinding) -> str:
    stack = "another stack" if finding.awaits_deployment and not finding.alerted else "this stack"
    return f"The alert is held for up to an hour, because a deploy of {stack} may explain the change."


def _explain_reminder(
    finding: TrackedFinding, period: ReminderPeriod, alerted_at: str, sender: AlertSender
) -> str:
    if sender.fleet:
        interval = get_fleet_interval(finding.level, period, sender.reminders or {})
        if interval == FLEET_INTERVALS[period]:
            return f"It is in the fleet's {period} reminder."
        return f"The rule file sets its reminder to every {interval / timedelta(hours=1):,g} hour(s)."
    due = parse_timestamp(alerted_at) + {**REMINDER_INTERVALS, **(sender.reminders or {})}[finding.level]
    condition = ", unless the rule file changes that" if sender.reminders is None else ""
    return f"Next reminder: the first scan after {format_timestamp(due)}{condition}."
