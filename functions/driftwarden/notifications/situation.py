"""The circumstances of a delivery: who is sending, when, and with which settings.

The same change is handled differently depending on them. For example, a job changes a queue's timeout again.
After a scheduled scan that goes to the digest, but if Alice started the scan manually, it alerts at once. The
caller collects such inputs in a `Situation`, so that `decide` in `policy.py` needs no I/O.

A *listed stack* is named in the configuration, and sends its own alerts. A *fleet* is a set of stacks that
Driftwarden discovers, and sends for all of them, mainly after each *run* (a scheduled pass over its stacks).
"""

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
    """Whose findings, problems and notices a delivery sends. That decides where it records what it sent."""

    LISTED_STACK = auto()
    """One stack that the configuration names, or a fleet's stack whose history could not be stored."""
    FLEET = auto()
    """All discovered stacks of a fleet, and the fleet's own problems and notices."""
    SHARED_FACTS = auto()
    """The problems and notices of a rule file or an account, which many scanners share."""


class LoadedFacts(NamedTuple):
    """Says whose findings, problems and notices a delivery has read from S3 in full.

    A pager incident closes when none of its findings is listed as urgent any more. A finding that was not
    read is not listed either, so only what was read may close an incident.

    Attributes:
        stacks: The stacks whose finding histories were read.
        has_own: The problems and notices that belong to no stack were read, such as a fleet's denied region.
    """

    stacks: Collection[StackId] = ()
    has_own: bool = False

    def includes(self, update: Update) -> bool:
        """Return whether the stack of an update was read in full, or `has_own` if it has no stack."""
        if update.stack is None:
            return self.has_own
        return update.stack in self.stacks


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """The time, settings and scan context with which `decide` judges the updates of one delivery.

    Create it with one of the three class methods.

    Attributes:
        now: Current time.
        fleet: The fleet's name, if a fleet is sending.
        is_run: True after a fleet's scheduled run, or a full scan of a listed stack. False after a scan of
            only some stacks or resources, as for a change event.
        routes: The destinations that are configured.
        settings: The alert settings in the rule file.
        initial_stacks: The stacks whose first findings go into the one summary of a fleet's first scans (the
            inventory), instead of separate alerts.
        watched_stacks: All stacks of the fleet, which that summary counts.
        short_lived: The stacks that appeared after the fleet's first run, and were deleted for the first time
            within a week, such as previews of pull requests. Their deletion normally goes to the digest.
        manual_stacks: The stacks whose scan a person started. Their changes are sent at once.
        outage_stacks: The stacks that the alert about their account's outage covers, so that they need no
            separate alert about the same fault.
        scan_result: A fallback for `every_scan`, sent if the alerts topic gets no other message (see
            `describe_scan_result`).
        is_saved: False if the findings could not be stored in S3. Closures then wait, and other changes skip
            the digest.
        run_started: When a fleet's run started, if that is earlier than `now`.
        retries_urgent: An earlier pager message reached nobody, and the pager's SNS topic now has a confirmed
            subscriber.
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
        """Return the `Situation` for a stack that sends its own alerts, instead of leaving that to a fleet.

        `is_run` is False if the scan read only some of the stack's resources.
        """
        return cls(sender=SenderKind.LISTED_STACK, now=now, is_run=is_run, loaded=LoadedFacts({stack}))

    @classmethod
    def for_fleet(cls, name: str, now: datetime, *, is_run: bool) -> Self:
        """Return the `Situation` for a fleet (a set of discovered stacks) that sends its stacks' alerts.

        `loaded` is empty, so no pager incident closes until the caller says there what it has read from S3.
        """
        return cls(sender=SenderKind.FLEET, now=now, is_run=is_run, fleet=name)

    @classmethod
    def for_shared_facts(cls, now: datetime, *, is_run: bool) -> Self:
        """Return the situation for sending the problems and notices of a rule file or an account."""
        return cls(sender=SenderKind.SHARED_FACTS, now=now, is_run=is_run, loaded=LoadedFacts(has_own=True))

    @property
    def is_between_runs(self) -> bool:
        """Whether a fleet sends alerts before the end of a run over all stacks, as after a change event.

        Alerts are then rate limited, and no reminders are sent.
        """
        return self.sender is SenderKind.FLEET and not self.is_run

    def alerts_every_scan(self, update: Update) -> bool:
        """Return whether the `every_scan` setting, which alerts after each scan, applies to an update.

        It never covers findings below critical about resources that no stack declares.
        """
        return self.settings.every_scan and not update.is_minor_unmanaged

    def is_repeated(self, update: Update) -> bool:
        """Return whether `every_scan` sends a reminder about an unchanged update.

        Findings that were only listed in the summary of a fleet's first scans get no reminders.
        """
        return self.alerts_every_scan(update) and update.sent_alert.grouping != "inventory"

    def is_in_inventory(self, update: Update) -> bool:
        """Return whether an update goes into the inventory, the one summary of a fleet's first scans."""
        is_first_result = update.is_from_first_scan or update.change == "notice"
        return update.stack in self.initial_stacks and is_first_result and update.cause.kind != "destroyed"
