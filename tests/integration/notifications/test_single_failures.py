"""A critical edit is delivered as critical, whichever request fails, even if it is undone at once."""

import pytest

from tests.support.memory.delivery_check import DeliveryCheck, Fault
from tests.support.memory.watched_fleet import RUN_STOPS, FleetStack
from tests.support.memory.watched_stack import WatchedStack

KINDS_OF_REQUEST = (
    "Publish",
    "ListSubscriptionsByTopic",
    "SendMessage",
    "PutObject",
    "PutObject findings/",
    "PutObject fleets/",
    "GetObject",
    "GetObject findings/",
    "GetObject fleets/",
    "GetObject reports/",
)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("create", "only"),
    [(WatchedStack, ""), (FleetStack, ""), (FleetStack, "Group")],
    ids=["listed", "run", "event"],
)
def test_undone_critical_edit_is_delivered_whichever_request_fails(
    create: type[WatchedStack], only: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = create(monkeypatch)
    stack.scan()
    objects, call = dict(stack.objects), stack.call

    def edit_briefly(fault: Fault) -> tuple[list[str], bool]:
        """Return the requests of the scan that fails, and whether the edit is never delivered."""
        stack.objects, stack.call = dict(objects), call  # type: ignore[method-assign]
        check = DeliveryCheck(stack, lambda logical_id, path: f"{logical_id}:{path}")
        stack.live["Ssh"] = 1
        check.scan(only, fault)
        requests, stack.live["Ssh"] = check.requests, 0
        if check.undelivered:
            stack.wait(1)
            check.scan()
        return requests, bool(check.undelivered)

    requests, is_lost = edit_briefly("")
    assert (is_lost, "Publish" in requests) == (False, True)
    faults: dict[Fault, str] = {number: f"{number}: {name}" for number, name in enumerate(requests, 1)}
    faults |= {kind: kind for kind in (*KINDS_OF_REQUEST, RUN_STOPS)}
    assert [name for fault, name in faults.items() if edit_briefly(fault)[1]] == []
