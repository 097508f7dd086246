"""The time and the settings with which a delivery decides which alerts are due."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field

from driftwarden.core.model import StackId
from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.notifications.causes import Route, Update


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """What `decide` needs besides the updates. A listed stack is a fleet of one, without a name.

    Attributes:
        now: Current time (ISO 8601).
        is_run: All stacks were considered. False after an event, which concerns only some.
        routes: The routes that exist.
        settings: Those of the rule file.
        initial_stacks: The stacks whose first findings belong in an inventory.
        watched_stacks: All stacks of the fleet, which an inventory counts.
        short_lived: The deleted stacks that appeared after the first run, and lived under a week.
        manual_stacks: The stacks whose scan a person started. Their changes are sent at once.
        outage_stacks: The stacks whose shared faults a stored outage announces, so that they need no alert.
        scan_result: Is sent if the topic gets nothing else (see `describe_scan_result`).
        is_saved: False if the facts could not be stored.
        loaded_stacks: The stacks whose stored facts are all among the updates. None stands for the facts
            of the fleet or account. An incident can end only for these.
        run_started: When a fleet's run started, if that is earlier than `now`.
        retries_urgent: An urgent message is pending, and the urgent topic now has a confirmed subscriber.
    """

    now: str
    fleet: str = ""
    is_run: bool = True
    routes: Collection[Route] = (Route.TOPIC,)
    settings: AlertSettings = field(default_factory=AlertSettings)
    initial_stacks: Collection[StackId] = ()
    watched_stacks: Collection[StackId] = ()
    short_lived: Collection[StackId] = ()
    manual_stacks: Collection[StackId] = ()
    outage_stacks: Collection[StackId] = ()
    scan_result: Update | None = None
    is_saved: bool = True
    loaded_stacks: Collection[StackId | None] = ()
    run_started: str = ""
    retries_urgent: bool = False

    def alerts_every_scan(self, update: Update) -> bool:
        """Return whether the rule file sets `every_scan`, and that applies to an update."""
        return self.settings.every_scan and not update.is_minor_unmanaged

    def is_repeated(self, update: Update) -> bool:
        """Return whether `every_scan` repeats an unchanged update."""
        return self.alerts_every_scan(update) and update.sent_alert.grouping != "inventory"

    def is_in_inventory(self, update: Update) -> bool:
        """Return whether an update belongs in the one message about a fleet's first scans."""
        is_first_result = update.is_from_first_scan or update.change == "notice"
        return update.stack in self.initial_stacks and is_first_result and update.cause.kind != "destroyed"
