"""The time and the settings with which a delivery decides which alerts are due.

Terms:
    Update: A finding, problem or notice, compared with its last alert.
    Run: One scheduled pass over all stacks. Between runs, change events cause deliveries for single stacks.
    Listed stack: One that the configuration names. A fleet discovers its stacks instead.
    Inventory: The one message with all that a fleet's first scans found.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Final

from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.core.rules.rule_file import REMINDER_INTERVALS
from driftwarden.notifications.causes import Route, Update

DAY: Final = timedelta(days=1)
WEEK: Final = timedelta(days=7)
_LEVELS: Final = {level.value: level for level in SeverityLevel}


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """What `decide` needs besides the updates. A listed stack is a fleet of one, without a name.

    Attributes:
        now: Current time (ISO 8601).
        is_run: All stacks were considered. False after an event, which concerns only some.
        routes: The routes that exist.
        reminders: The intervals of the rule file. Zero alerts on every scan, also during a deployment.
        interval_minutes: The longest time between two runs.
        initial_stacks: The stacks whose first findings belong in an inventory.
        watched_stacks: All stacks of the fleet, which an inventory counts.
        short_lived: The deleted stacks that appeared after the first run, and lived under a week.
        open_metadata: The owner and topic of each open metadata finding that is not among the updates.
        has_account_record: A role that cannot be assumed is a problem there, and not in each stack.
        is_saved: False if the facts could not be stored.
        loaded_stacks: The stacks whose stored facts are all among the updates. None stands for the record
            of the fleet or account. An incident can end only for these.
        run_started: When a fleet's run started, if that is earlier than `now`.
        retries_pages: A page is pending, and the urgent topic now has a confirmed subscriber.
    """

    now: str
    fleet: str = ""
    is_run: bool = True
    routes: Collection[Route] = (Route.TOPIC,)
    reminders: Mapping[SeverityLevel, timedelta] = field(default_factory=dict)
    interval_minutes: int = 60
    initial_stacks: Collection[StackId] = ()
    watched_stacks: Collection[StackId] = ()
    short_lived: Collection[StackId] = ()
    open_metadata: Collection[tuple[str, str]] = ()
    has_account_record: bool = False
    is_saved: bool = True
    loaded_stacks: Collection[StackId | None] = ()
    run_started: str = ""
    retries_pages: bool = False

    def get_interval(self, period: str) -> timedelta:
        """Return the time between the reminders of an `Update.reminder_period`."""
        level = _LEVELS.get(period)
        if not level:
            return WEEK
        return self.reminders.get(level, REMINDER_INTERVALS[level])

    def alerts_every_scan(self, update: Update) -> bool:
        """Return whether the rule file sets `every-scan` for an update's severity."""
        return not self.get_interval(update.cause.level.value)
