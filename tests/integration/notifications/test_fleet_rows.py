"""How the summary reuses and replaces the rows of its previous report."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.support.memory.memory_fleet import MemoryFleet
from tests.support.memory.tool_estate import MemoryAccount, build_queue

REPORT = "fleets/all/latest.json"


def test_rebuilt_row_has_all_findings_and_keeps_their_unknown_fields(monkeypatch: pytest.MonkeyPatch) -> None:
    def list_findings(report: Any) -> list[tuple[str, str, int | None]]:
        return [(f["logicalId"], f["state"], f.get("later")) for f in report["stacks"][0]["findings"]]

    account = MemoryAccount(monkeypatch)
    fleet = MemoryFleet(account, monkeypatch)
    account.deploy("Shop", Orders=build_queue("orders"), Returns=build_queue("returns"))
    for name in ("Orders", "Returns"):
        account.get("Shop", name)["VisibilityTimeout"] = 60
    fleet.run()
    report = json.loads(account.objects[REPORT])
    report["stacks"][0]["findings"][0]["later"] = 1
    account.objects[REPORT] = json.dumps(report).encode()
    fleet.run()
    assert list_findings(json.loads(account.objects[REPORT])) == [
        ("Orders", "persisting", 1),
        ("Returns", "persisting", None),
    ]
