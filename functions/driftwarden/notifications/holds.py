"""Decides whether the news about a finding, problem or notice waits, or never gets a message of its own.

Both keep one change in many stacks from causing many alerts. For example, a script tags 200 stacks. Change
events report them one at a time between the fleet's scheduled runs. All share one `Cause`, so the first
alerts, and the others are left to the reminder.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.sent import SentRecord
from driftwarden.notifications.causes import Hold, Silence, Update, compute_id
from driftwarden.notifications.situation import Situation

CAUSE_INTERVAL: Final = timedelta(minutes=5)
"""Between runs, a fleet sends at most one message per cause in this time."""
NOTICE_WINDOW: Final = timedelta(hours=1)
_NOTICE_MESSAGES: Final = 10
"""Messages about one rule file within `NOTICE_WINDOW`."""
_HOLDS_SKIPPED_BY_EVERY_SCAN: Final = (Hold.DEPLOY, Hold.OTHER_DEPLOY, Hold.SWITCHING)


class HoldRules:
    """The reasons not to send an update."""

    def __init__(
        self, sent: SentRecord, situation: Situation, news: Sequence[Update], still_open: Sequence[Update]
    ) -> None:
        self._sent = sent
        self._situation = situation
        self._is_between_runs = bool(situation.fleet) and not situation.is_run
        self._only_counted_stacks = _find_only_counted_stacks(news, situation)

        self._open_metadata = set(situation.open_metadata)
        for update in (*news, *still_open):
            if update.cause.is_metadata and update.cause.kind == "drift":
                self._open_metadata.add((update.owner, update.cause.topic))

        recent = [at for at in sent.notice_times if not has_elapsed(at, situation.now, NOTICE_WINDOW)]
        self._has_too_many_notices = len(recent) >= _NOTICE_MESSAGES

    def find_silence(self, update: Update) -> Silence | None:
        """Return why an update never gets a message of its own. The first reason that applies is used."""
        if update.needs_no_message:
            return Silence.OTHER_ALERT
        if update.tool_edit_label and not self._situation.alerts_every_scan(update):
            return Silence.TOOL_EDIT
        if update.stack in self._only_counted_stacks:
            return Silence.SHORT_LIVED_STACK
        if self._situation.has_account_record and update.cause.is_role_failure:
            return Silence.ACCOUNT_PROBLEM
        if self._repeats_known_metadata(update):
            return Silence.KNOWN_METADATA
        return None

    def _repeats_known_metadata(self, update: Update) -> bool:
        """Return whether an announced change reached another stack, or ended while it is open elsewhere."""
        if not self._is_known_metadata(update) or update.hold or self._situation.alerts_every_scan(update):
            return False
        cause = update.cause
        has_spread = update.change == "new" and update.stack not in self._situation.initial_stacks
        has_partly_ended = cause.kind == "ended" and (update.owner, cause.topic) in self._open_metadata
        return has_spread or has_partly_ended

    def find_hold(self, update: Update) -> Hold | None:
        """Return why an update must wait."""
        situation = self._situation
        is_released = update.hold in _HOLDS_SKIPPED_BY_EVERY_SCAN and situation.alerts_every_scan(update)
        if update.hold and not is_released:
            return update.hold
        if update.change == "ended" and not situation.is_saved:
            # The stored record still has it as open and sent, so its return would not alert.
            return Hold.UNSAVED
        if update.change == "notice" and update.stack is None and self._has_too_many_notices:
            return Hold.TOO_MANY
        if self._is_between_runs:
            return self._find_hold_between_runs(update)
        return None

    def _find_hold_between_runs(self, update: Update) -> Hold | None:
        """Return why an update waits so that it can share a message with those of other stacks."""
        is_end_of_metadata = update.cause.kind == "ended" and self._is_known_metadata(update)
        if update.is_from_first_scan or is_end_of_metadata or update.cause.kind == "destroyed":
            return Hold.NEXT_RUN
        last_sent = self._sent.recent_causes.get(compute_id(*update.cause))
        is_recent = last_sent and not has_elapsed(last_sent, self._situation.now, CAUSE_INTERVAL)
        if not is_recent:
            return None
        return Hold.SAME_CAUSE

    def _is_known_metadata(self, update: Update) -> bool:
        """Return whether the owner had an alert about the same change of a tag or description."""
        key = compute_id(update.owner, update.cause.topic)
        return update.cause.is_metadata and key in self._sent.metadata_causes


def _find_only_counted_stacks(news: Sequence[Update], situation: Situation) -> set[StackId | None]:
    """Return the deleted short-lived stacks without news above low. The weekly reminder counts them."""
    deleted = set()
    noteworthy = set()
    for update in news:
        if update.cause.kind == "destroyed":
            deleted.add(update.stack)
        elif update.cause.level is not SeverityLevel.LOW:
            noteworthy.add(update.stack)
    return deleted.intersection(situation.short_lived) - noteworthy
