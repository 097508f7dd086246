"""What a fleet remembers between runs about its inventories and reminders."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import timedelta
from typing import Final, Literal, Self

from pydantic import Field

from driftwarden.core.formatting.timestamps import has_elapsed
from driftwarden.core.json_model import Timestamp
from driftwarden.core.versioned import VersionedModel
from driftwarden.fleet.inventory import StackInventory
from driftwarden.reports.history.alert_policy import ReminderPeriod
from driftwarden.reports.storage.keys import build_stack_path

_INTERVALS: Final[dict[ReminderPeriod, timedelta]] = {"weekly": timedelta(days=7), "daily": timedelta(days=1)}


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
        self, owner: str, alerted: Iterable[tuple[ReminderPeriod, str]], now: str, tolerance: timedelta
    ) -> ReminderPeriod | None:
        """Return the reminder that is due for an owner, who gets at most one a day.

        Args:
            owner: The owner.
            alerted: The period and the time of the last alert of each open finding.
            now: Current time (ISO 8601).
            tolerance: How early a reminder may follow the previous one. Runs do not start at exact times.
        """

        def is_free(period: ReminderPeriod) -> bool:
            last = self.reminded_at.get(period, {}).get(owner)
            return not last or has_elapsed(last, now, _INTERVALS[period] - tolerance)

        times = list(alerted)
        for period, interval in _INTERVALS.items() if is_free("daily") else ():
            if is_free(period) and any(
                has_elapsed(at, now, interval) for own, at in times if period in (own, "weekly")
            ):
                return period
        return None

    def mark_reminded(self, owner: str, period: ReminderPeriod, now: str) -> Self:
        """Return the state with a reminder recorded. Times that no longer delay one are dropped."""
        reminded = {
            name: {
                o: at
                for o, at in self.reminded_at.get(name, {}).items()
                if not has_elapsed(at, now, interval)
            }
            | ({owner: now} if name in (period, "daily") else {})
            for name, interval in _INTERVALS.items()
        }
        return self.model_copy(update={"reminded_at": reminded})
