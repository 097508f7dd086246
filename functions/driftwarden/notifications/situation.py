"""The time and the settings with which a delivery decides which alerts are due."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, auto
from typing import NamedTuple, Self

from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.core.stacks import StackId
from driftwarden.notifications.causes import Route, Update


class SenderKind(Enum):
    """Whose facts a delivery sends, and where it stores what it has sent."""

    LISTED_STACK = auto()
    """One stack's history. A fleet's scanner also sends this way if it could not store the history."""
    FLEET = auto()
    """A fleet's own facts, and the histories of its stacks."""
    SHARED_FACTS = auto()
    """The facts of a rule file or an account, which many scanners share."""


class LoadedFacts(NamedTuple):
    """The stored objects whose facts are all among a delivery's updates. Only their incidents can end.

    Attributes:
        stacks: The stacks whose histories are among them.
        has_own: So are the sender's facts that belong to no stack, such as a fleet's denied region.
    """

    stacks: Collection[StackId] = ()
    has_own: bool = False

    def includes(self, update: Update) -> bool:
        """Return whether an update comes from one of these objects."""
        if update.stack is None:
            return self.has_own
        return update.stack in self.stacks


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """What `decide` needs besides the updates. Start with one of the three class methods.

    Attributes:
        now: Current time.
        fleet: The name of a fleet that sends.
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
        run_started: When a fleet's run started, if that is earlier than `now`.
        retries_urgent: An urgent message is pending, and the urgent topic now has a confirmed subscriber.
    """

    sender: SenderKind
    now: datetime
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
    loaded: LoadedFacts = field(default_factory=LoadedFacts)
    run_started: datetime | None = None
    retries_urgent: bool = False

    @classmethod
    def for_listed_stack(cls, stack: StackId, now: datetime, *, is_run: bool) -> Self:
        """Return the situation after a scan of a listed stack. `is_run` is False if it was partial."""
        return cls(sender=SenderKind.LISTED_STACK, now=now, is_run=is_run, loaded=LoadedFacts({stack}))

    @classmethod
    def for_fleet(cls, name: str, now: datetime, *, is_run: bool) -> Self:
        """Return the situation of a fleet that has not loaded any facts yet."""
        return cls(sender=SenderKind.FLEET, now=now, is_run=is_run, fleet=name)

    @classmethod
    def for_shared_facts(cls, now: datetime, *, is_run: bool) -> Self:
        """Return the situation for the facts of a rule file or an account."""
        return cls(sender=SenderKind.SHARED_FACTS, now=now, is_run=is_run, loaded=LoadedFacts(has_own=True))

    @property
    def is_between_runs(self) -> bool:
        """Whether a fleet sends after a scan of only some stacks, such as one for a change event."""
        return self.sender is SenderKind.FLEET and not self.is_run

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
