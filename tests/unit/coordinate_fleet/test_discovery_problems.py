"""Which problem a fleet opens for a place that its discovery cannot read."""

from __future__ import annotations

from coordinate_fleet.problems import track_discovery
from driftwarden.fleet.discovery.alert_state import AlertState
from driftwarden.fleet.discovery.comparison import InventoryChanges
from driftwarden.fleet.discovery.inventory import NEW_ACCOUNT_SUFFIX, DiscoveryFailure, StackInventory
from tests.support.notifications.builders import NOW
from tests.support.tables import table

ACCOUNT = "account 111122223333"


@table(
    "source, stacks, expected",
    {
        "with stacks": (ACCOUNT, 3, [("high", "watched stacks can no longer be listed")]),
        "without stacks": (ACCOUNT, 0, [("medium", "a location cannot be read")]),
        "new account": (ACCOUNT + NEW_ACCOUNT_SUFFIX, 0, []),
    },
)
def test_severity_depends_on_the_lost_stacks(source: str, stacks: int, expected: list[object]) -> None:
    gap = DiscoveryFailure(source=source, reason="AccessDenied.", stacks=stacks)
    inventory = StackInventory(fleet="all", gaps=[gap])
    changes = InventoryChanges(inventory=inventory, discovered=(), new=(), unselected=())

    state = track_discovery(AlertState(), changes, "", "run-1", NOW)

    assert [(problem.severity, problem.summary) for problem in state.problems] == expected
