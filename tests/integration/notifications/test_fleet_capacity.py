"""A region with more stacks than a run can scan alerts, and the alert's advice ends that."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from tests.support import clock
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import STACKS, Shops, fleet, new_fleet

__all__ = ["fleet", "new_fleet"]


@pytest.mark.release
def test_second_fleet_scans_the_stacks_that_a_full_region_leaves_over(
    fleet: Shops, monkeypatch: pytest.MonkeyPatch
) -> None:
    scan = fleet.account.handlers.scan
    scanned = []

    def scan_slowly(request: dict[str, Any], context: Any) -> dict[str, Any]:
        response = scan(request, context)
        if "skipped" not in response:
            scanned.append(request["stack"])
            clock.advance(timedelta(minutes=46))
        return response

    def run_hours(hours: int, *tables: dict[str, Any]) -> list[Alert]:
        """Start the fleets at the same time in each hour, as their schedules do."""
        scanned.clear()
        for _ in range(hours):
            start = datetime.now(UTC)
            for position, table in enumerate(tables):
                clock.freeze(start)
                fleet.account.run_fleet(fleet=table, precedingFleets=tables[:position], **fleet.fields)
            clock.freeze(start + timedelta(hours=1))
        return fleet.receive_alerts()

    monkeypatch.setattr(fleet.account.handlers, "scan", scan_slowly)
    fleet.table["unmanaged_resources"] = False
    fleet.wait(1)
    (alert,) = run_hours(4, fleet.table)
    text = " ".join(alert["text"].split())
    assert "one at a time, for up to 45 minutes" in text
    assert ("to a second fleet" in text, "max_concurrency" in text) == (True, False)

    second = fleet.table | {"name": "second", "include": STACKS[:3]}
    (end,) = run_hours(6, second, fleet.table)
    assert (end["change"], sorted(scanned)) == ("resolved", sorted(STACKS * 2))
