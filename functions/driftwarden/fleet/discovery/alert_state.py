"""The problems of a fleet, and what its sender remembers between deliveries."""

from typing import Literal, Self

from pydantic import Field

from driftwarden.findings.model.facts import Facts
from driftwarden.findings.storage.store import StoredFacts, locate_facts
from driftwarden.fleet.discovery.inventory import StackInventory
from driftwarden.storage.keys import build_fleet_key, build_stack_path
from driftwarden.storage.s3 import ReportBucket


class AlertState(Facts):
    """The object `fleets/{name}/alerts.json`. Stacks are given as `build_stack_path` formats them.

    Raise its version whenever an upgrade replaces the finding histories. Its incidents name their findings,
    and would otherwise end while the edits are still live.

    Attributes:
        accounts: Every account that the fleet has listed. One that leaves and returns is not new.
        initial_stacks: The stacks that a new account had, until their first results have been sent.
        unsent_stacks: The stacks whose alerts could not be sent. They may have left the fleet.
        waiting_stacks: The stacks whose alerts wait a few minutes, because their cause was just sent.
    """

    schema_version: Literal[3] = 3
    accounts: list[str] = Field(default=[])
    initial_stacks: list[str] = Field(default=[])
    unsent_stacks: list[str] = Field(default=[])
    waiting_stacks: list[str] = Field(default=[])

    def add_accounts(self, inventory: StackInventory, *, is_first_run: bool) -> Self:
        """Return the state with the accounts that are listed for the first time, and their stacks.

        The stacks of a new account become `initial_stacks`. Earlier ones stay there while they are in the
        fleet.
        """
        # A fleet that has lost its state must not take its accounts for new ones.
        knows_accounts = is_first_run or "accounts" in self.model_fields_set
        accounts = {member.account for member in inventory.members}
        accounts.update(inventory.listed_accounts)
        new_accounts = accounts - set(self.accounts)

        unsent = set(self.initial_stacks)
        initial = []
        for member in inventory.members:
            path = build_stack_path(member.stack_id)
            if path in unsent or (knows_accounts and member.account in new_accounts):
                initial.append(path)
        return self.model_copy(
            update={"accounts": sorted(accounts.union(self.accounts)), "initial_stacks": initial}
        )


def locate_alert_state(bucket: ReportBucket, fleet: str) -> StoredFacts[AlertState]:
    """Return a fleet's empty state, without a request."""
    return locate_facts(
        bucket, build_fleet_key(fleet, "alerts.json"), AlertState(), build_fleet_key(fleet, "replaced/")
    )
