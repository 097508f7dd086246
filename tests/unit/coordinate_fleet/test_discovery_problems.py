"""Which problem a fleet opens for a place that its discovery cannot read."""

from coordinate_fleet.problems import track_discovery
from driftwarden.fleet.discovery.alert_state import AlertState
from driftwarden.fleet.discovery.comparison import InventoryChanges
from driftwarden.fleet.discovery.inventory import DiscoveryFailure, StackInventory
from tests.support.notifications.builders import NOW
from tests.support.tables import table

ACCOUNT = "account 111122223333"


@table(
    "is_new, stacks, expected",
    {
        "with stacks": (False, 3, [("high", "watched stacks can no longer be listed")]),
        "without stacks": (False, 0, [("medium", "a location cannot be read")]),
        "new account": (True, 0, []),
    },
)
def test_severity_depends_on_the_lost_stacks(is_new: bool, stacks: int, expected: list[object]) -> None:
    gap = DiscoveryFailure(location=ACCOUNT, reason="AccessDenied.", stacks=stacks, is_new_account=is_new)
    inventory = StackInventory(fleet="all", gaps=[gap])
    changes = InventoryChanges(inventory=inventory, discovered=(), new=(), unselected=())

    state = track_discovery(AlertState(), changes, "", "run-1", NOW)

    assert [(problem.severity, problem.summary) for problem in state.problems] == expected
