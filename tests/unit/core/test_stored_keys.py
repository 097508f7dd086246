"""Stored keys that differ from the fields in the code."""

import json
from typing import Any

import pytest
from pydantic import ValidationError

from driftwarden.core.findings import DriftPolicy
from driftwarden.fleet.discovery.inventory import MemberAccounts
from driftwarden.reports.document import ScanReport
from driftwarden.status.document import FleetReport, UnwatchedItem

SHOP = {"account": "111122223333", "region": "eu-west-1", "stack": "Shop", "source": "cdkd"}
NOW = "2026-01-01T00:00:00Z"
TOOL = {"name": "driftwarden", "version": "0.10.0"}

COUNTS = ("resources", "checked", "drifted", "deleted", "notCompared", "notSupported", "skipped", "masked")
REPORT = {
    "schemaVersion": 4,
    **SHOP,
    "scanId": "1",
    "tool": TOOL,
    "startedAt": NOW,
    "finishedAt": NOW,
    "exitStatus": 0,
    "summary": {**dict.fromkeys(COUNTS, 0), "findingsBySeverity": {}},
    "policy": {"undeclared": "drift"},
    "findings": [],
    "resources": [],
}
FLEET = {
    "schemaVersion": 2,
    "tool": TOOL,
    "generatedAt": NOW,
    "totals": {
        **dict.fromkeys(("stacks", "notScanned", "unowned", "resources", "checked"), 0),
        "byLevel": {},
        "oldestFinding": "",
        "oldestScan": "",
    },
    "stacks": [SHOP],
    "destroyed": [SHOP],
    "unreadable": [],
    "unwatched": [],
}


def encode(content: dict[str, Any]) -> bytes:
    return json.dumps(content).encode()


def test_unwatched_stack_needs_its_source() -> None:
    with pytest.raises(ValidationError, match="needs its source"):
        UnwatchedItem(kind="stack", account="111122223333", name="Blog")


def test_unreadable_location_is_stored_under_the_key_source() -> None:
    stored = {"source": "the accounts of o-1", "reason": "Denied."}
    accounts = MemberAccounts.model_validate({"failures": [stored]})
    assert accounts.failures[0].location == "the accounts of o-1"
    assert json.loads(accounts.model_dump_json())["failures"][0]["source"] == "the accounts of o-1"

    report = FleetReport.parse(encode(FLEET | {"unreadable": [stored]}))
    assert json.loads(report.to_json_bytes())["unreadable"] == [stored]


def test_stored_policy_without_strict_is_not_strict() -> None:
    report = ScanReport.parse(encode(REPORT))
    assert report.policy == DriftPolicy(strict=False, undeclared="drift")
    assert json.loads(report.to_json_bytes())["policy"] == {"undeclared": "drift"}
