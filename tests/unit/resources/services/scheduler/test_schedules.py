"""EventBridge Scheduler schedules."""

from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

SCHEDULE = "AWS::Scheduler::Schedule"


@pytest.mark.parametrize(("template", "group"), [({}, "default"), ({"GroupName": "nightly"}, "nightly")])
def test_group_comes_from_template(
    responses: StubResponses, read: ResourceReader, template: dict[str, Any], group: str
) -> None:
    responses["scheduler:GetSchedule"] = {"Name": "backup"}
    read(SCHEDULE, "backup", template)
    assert responses.get_requests("scheduler:GetSchedule") == [{"Name": "backup", "GroupName": group}]


def test_default_group_is_omitted_unless_declared(responses: StubResponses, read: ResourceReader) -> None:
    responses["scheduler:GetSchedule"] = {"Name": "backup", "GroupName": "default"}
    assert assert_live(read(SCHEDULE, "backup")) == {"Name": "backup"}
    assert assert_live(read(SCHEDULE, "backup", {"GroupName": "default"}))["GroupName"] == "default"


def test_times_and_ecs_targets_have_cloudformation_spelling(
    responses: StubResponses, read: ResourceReader
) -> None:
    ecs = {
        "TaskDefinitionArn": "task",
        "NetworkConfiguration": {"awsvpcConfiguration": {"Subnets": ["subnet-1"]}},
        "PlacementStrategy": [{"type": "spread", "field": "host"}],
        "PlacementConstraints": [{"type": "distinctInstance"}],
        "CapacityProviderStrategy": [{"capacityProvider": "spot", "base": 0}],
        "Tags": [{"team": "web"}],
    }
    responses["scheduler:GetSchedule"] = {
        "Name": "backup",
        "StartDate": datetime(2024, 1, 2, 3, 4, 5, tzinfo=UTC),
        "Target": {"Arn": "cluster", "RoleArn": "role", "EcsParameters": ecs},
    }

    result = assert_live(read(SCHEDULE, "backup"))

    assert result["StartDate"] == "2024-01-02T03:04:05.000Z"
    assert result["Target"] == {
        "Arn": "cluster",
        "RoleArn": "role",
        "EcsParameters": {
            "TaskDefinitionArn": "task",
            "NetworkConfiguration": {"AwsvpcConfiguration": {"Subnets": ["subnet-1"]}},
            "PlacementStrategy": [{"Type": "spread", "Field": "host"}],
            "PlacementConstraints": [{"Type": "distinctInstance"}],
            "CapacityProviderStrategy": [{"CapacityProvider": "spot", "Base": 0}],
            "Tags": [{"team": "web"}],
        },
    }
