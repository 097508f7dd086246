"""How the summary reuses and replaces the rows of its previous report."""

import json

import pytest

from tests.support.memory.memory_fleet import MemoryFleet
from tests.support.memory.tool_estate import MemoryAccount, build_queue

REPORT = "fleets/all/latest.json"


def test_rebuilt_row_has_all_findings(monkeypatch: pytest.MonkeyPatch) -> None:
    account = MemoryAccount(monkeypatch)
    fleet = MemoryFleet(account, monkeypatch)
    account.deploy("Shop", Orders=build_queue("orders"), Returns=build_queue("returns"))
    for name in ("Orders", "Returns"):
        account.get("Shop", name)["VisibilityTimeout"] = 60
    fleet.run()
    fleet.run()
    (row,) = json.loads(account.objects[REPORT])["stacks"]
    states = [(finding["logicalId"], finding["state"]) for finding in row["findings"]]
    assert states == [("Orders", "persisting"), ("Returns", "persisting")]
