"""What people are told about a region whose event history exceeds the budget."""

from typing import Any

import pytest

from tests.support.memory.commands import run
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.shops import Shops, fleet, new_fleet
from tests.support.notifications.digests import write_status_page

__all__ = ["fleet", "new_fleet"]


def test_status_names_the_region_until_a_run_reads_it(fleet: Shops, monkeypatch: pytest.MonkeyPatch) -> None:
    call, warning = (
        fleet.account.call,
        f"us-east-1 logs for account {ACCOUNT}. CloudTrail has more than 200",
    )

    def add_page(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        return call(operation, request) | ({"NextToken": "0"} if operation == "LookupEvents" else {})

    with monkeypatch.context() as patch:
        patch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
        patch.setattr(fleet.account, "call", add_page)
        fleet.run()
    assert warning in run("status").out
    assert warning in write_status_page(fleet.account)
    fleet.run()
    assert warning not in run("status").out
