"""What a fleet remembers between runs about its inventories and reminders."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import timedelta
from typing import Literal, Self

from pydantic import Field

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.json_model import Timestamp
from driftwarden.core.versioned import VersionedModel
from driftwarden.findings.alert_policy import FLEET_INTERVALS, ReminderPeriod
from driftwarden.fleet.inventory import StackInventory
from driftwarden.reports.storage.keys import build_stack_path


class AlertState(VersionedModel):
    """The object `fleets/{name}/alerts.json`. Stacks are given as `build_stack_path` formats them.

    Attributes:
        accounts: Every account that the fleet has listed. One that leaves and returns is not new.
        initial_stacks: The stacks that a new account had, until their first results have been sent.
        unsent_stacks: The stacks whose alerts the last run could not send. They may have left the fleet.
        reminded_at: The time of the last reminder, by period and owner. A weekly one counts for both.
    """

    schema_version: Literal[1] = 1
    accounts: list[str] = Field(default=[])
    initial_stacks: list[str] = Field(default=[])
    unsent_stacks: list[str] = Field(default=[])
    reminded_at: dict[ReminderPeriod, dict[str, Timestamp]] = Field(default={})

    def add_accounts(self, inventory: StackInventory, *, starts_inventory: bool) -> Self:
        """Return the state with the accounts that are listed for the first time, and their stacks."""
        new = {*inventory.listed_accounts, *(m.account for m in inventory.members)} - set(self.accounts)
        known = set(self.initial_stacks)
        initial = [
            path
            for member in inventory.members
            if (path := build_stack_path(member.stack_id)) in known
            or (starts_inventory and member.account in new)
        ]
        return self.model_copy(update={"accounts": sorted({*self.accounts, *new}), "initial_stacks": initial})

    def find_due_reminder(
        self,
        owner: str,
        alerted: Iterable[tuple[ReminderPeriod, str, timedelta]],
        now: str,
        tolerance: timedelta,
    ) -> ReminderPeriod | None:
        """Return the reminder that is due for an owner, who gets at most one a day by default.

        Args:
            owner: The owner.
            alerted: The period, the time of the last alert and the interval of each open finding.
            now: Current time (ISO 8601).
            tolerance: How early a reminder may follow the previous one. Runs do not start at exact times.
        """

        def is_free(period: ReminderPeriod, interval: timedelta) -> bool:
            last = self.reminded_at.get(period, {}).get(owner)
            return not last or has_elapsed(last, now, interval - tolerance)

        def is_due(period: ReminderPeriod, alerted_at: str, interval: timedelta) -> bool:
            pause = min(interval, FLEET_INTERVALS["daily"])
            return (
                is_free("daily", pause)
                and is_free(period, interval)
                and has_elapsed(alerted_at, now, interval)
            )

        times, week = list(alerted), FLEET_INTERVALS["weekly"]
        # A finding of the daily reminder is in the weekly one too.
        if any(is_due("weekly", at, gap if own == "weekly" else max(gap, week)) for own, at, gap in times):
            return "weekly"
        return "daily" if any(is_due(own, at, gap) for own, at, gap in times if own == "daily") else None

    def mark_reminded(self, owner: str, period: ReminderPeriod, now: str, longest: timedelta) -> Self:
        """Return the state with a reminder recorded. Times older than the `longest` interval are dropped."""
        reminded = {
            name: {
                o: at for o, at in self.reminded_at.get(name, {}).items() if not has_elapsed(at, now, longest)
            }
            | ({owner: now} if name in (period, "daily") else {})
            for name in FLEET_INTERVALS
        }
        return self.model_copy(update={"reminded_at": reminded})
