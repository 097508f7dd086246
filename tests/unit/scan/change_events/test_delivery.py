"""Which trails let a fleet rely on change events."""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

import pytest
from botocore.exceptions import ClientError

from driftwarden.scan.change_events.delivery import find_delivery_problems

TRAIL = {"Name": "all", "TrailARN": "arn", "IsOrganizationTrail": True, "HasCustomEventSelectors": False}
UNREADABLE = TRAIL | {"HasCustomEventSelectors": True}


@pytest.mark.parametrize(
    ("trails", "problem"),
    [
        ([TRAIL], ""),
        ([UNREADABLE, TRAIL], ""),
        ([UNREADABLE], "could not be checked"),
        (
            [TRAIL | {"IncludeGlobalServiceEvents": False}],
            "No trail logs write management events in us-east-1",
        ),
    ],
)
def test_region_needs_a_trail_that_is_known_to_log_writes(trails: list[dict[str, Any]], problem: str) -> None:
    bus = "arn:aws:events:eu-west-1:999999999999:event-bus/changes"
    clients = Mock(list_known_regions=lambda _: ["eu-west-1", "us-east-1"])
    client = clients.retrying_client.return_value
    client.describe_trails.return_value = {"trailList": trails}
    client.get_trail_status.return_value = {"IsLogging": True}
    client.get_event_selectors.side_effect = ClientError({"Error": {"Code": "TrailNotFoundException"}}, "Get")
    client.describe_rule.return_value = {"State": "ENABLED"}
    client.list_targets_by_rule.return_value = {"Targets": [{"Arn": bus}]}
    found = find_delivery_problems(clients, ["eu-west-1"], bus)["eu-west-1"]
    assert problem in found if problem else not found
