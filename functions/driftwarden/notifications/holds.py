"""Decides whether the news about a finding, problem or notice waits, or never gets a message of its own.

Both keep one change in many stacks from causing many alerts. For example, a script opens a port in 200
stacks. Change events report them one at a time. All share one `Cause`, so the first alerts, and the others
share a message every five minutes.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.findings.model.sent import SentLog
from driftwarden.notifications.causes import Hold, Route, Silence, Update, compute_id
from driftwarden.notifications.situation import Situation

CAUSE_INTERVAL: Final = timedelta(minutes=5)
"""Between runs, a fleet sends at most one message per cause in this time."""
NOTICE_WINDOW: Final = timedelta(hours=1)
_NOTICE_MESSAGES: Final = 10
"""Messages about one rule file within `NOTICE_WINDOW`."""
_HOLDS_SKIPPED_BY_EVERY_SCAN: Final = (Hold.DEPLOY, Hold.OTHER_DEPLOY)


class HoldRules:
    """The reasons not to send an update."""

    def __init__(self, sent: SentLog, situation: Situation) -> None:
        self._sent = sent
        self._situation = situation
        recent = [at for at in sent.notice_times if not has_elapsed(at, situation.now, NOTICE_WINDOW)]
        self._has_too_many_notices = len(recent) >= _NOTICE_MESSAGES

    def find_silence(self, update: Update) -> Silence | None:
        """Return why an update never gets a message of its own. The first reason that applies is used."""
        if update.needs_no_message:
            return Silence.OTHER_ALERT
        situation = self._situation
        # With `every_scan`, each scanner alerts about its own failure. The pager still gets one message.
        is_released = situation.alerts_every_scan(update) and update.route is not Route.URGENT
        if update.is_in_outage and update.stack in situation.outage_stacks and not is_released:
            return Silence.ACCOUNT_PROBLEM
        return None

    def find_hold(self, update: Update) -> Hold | None:
        """Return why an update must wait."""
        situation = self._situation
        is_released = update.hold in _HOLDS_SKIPPED_BY_EVERY_SCAN and situation.alerts_every_scan(update)
        if update.hold and not is_released:
            return update.hold
        if update.change == "ended" and not situation.is_saved:
            # The stored object still has it as open and sent, so its return would not alert.
            return Hold.UNSAVED
        is_shared_notice = update.change == "notice" and update.stack is None
        if is_shared_notice and self._has_too_many_notices and update.route is not Route.URGENT:
            return Hold.TOO_MANY
        if situation.is_between_runs:
            return self._find_hold_between_runs(update)
        return None

    def _find_hold_between_runs(self, update: Update) -> Hold | None:
        """Return why an update waits so that it can share a message with those of other stacks."""
        if update.is_from_first_scan or update.cause.kind == "destroyed":
            return Hold.NEXT_RUN
        last_sent = self._sent.recent_causes.get(compute_id(*update.cause))
        is_recent = last_sent and not has_elapsed(last_sent, self._situation.now, CAUSE_INTERVAL)
        if not is_recent:
            return None
        return Hold.SAME_CAUSE
