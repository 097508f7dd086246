"""EventBridge rules and event buses."""

from typing import Any

import pytest

from driftwarden.core.model import ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

PREFIX = "arn:aws:events:eu-central-1:111122223333:rule"
RULE = "AWS::Events::Rule"
BUS = "AWS::Events::EventBus"


@pytest.fixture
def rule(responses: StubResponses) -> Any:
    responses["events:DescribeRule"] = {"Name": "nightly", "EventBusName": "default", "State": "ENABLED"}
    responses["events:ListTargetsByRule"] = {"Targets": []}
    responses["events:ListTagsForResource"] = {"Tags": []}
    return responses


def test_default_bus_is_omitted(rule: Any, read: ResourceReader) -> None:
    assert assert_live(read(RULE, f"{PREFIX}/nightly")) == {
        "Name": "nightly",
        "Description": "",
        "State": "ENABLED",
        "Targets": [],
        "Tags": [],
    }


@pytest.mark.parametrize(
    ("physical_id", "bus"),
    [
        (f"{PREFIX}/nightly", "default"),
        ("nightly", "default"),
        (f"{PREFIX}/app-bus/nightly", "app-bus"),
        (f"{PREFIX}/aws.partner/acme.com/shop/nightly", "aws.partner/acme.com/shop"),
    ],
)
def test_bus_is_taken_from_arn_slashes_included(
    rule: Any, read: ResourceReader, physical_id: str, bus: str
) -> None:
    read(RULE, physical_id)
    assert rule.get_requests("events:DescribeRule") == [{"Name": "nightly", "EventBusName": bus}]
    assert rule.get_requests("events:ListTargetsByRule") == [{"Rule": "nightly", "EventBusName": bus}]


def test_rule_tags_are_read_by_arn(rule: Any, read: ResourceReader) -> None:
    rule["events:DescribeRule"]["Arn"] = f"{PREFIX}/nightly"
    read(RULE, "nightly")
    assert rule.get_requests("events:ListTagsForResource") == [{"ResourceARN": f"{PREFIX}/nightly"}]


def test_pattern_is_parsed_where_it_is_json(rule: Any, read: ResourceReader) -> None:
    rule["events:DescribeRule"].update(EventPattern='{"source": ["app"]}', EventBusName="app-bus")
    result = assert_live(read(RULE, f"{PREFIX}/app-bus/nightly"))
    assert result["EventPattern"] == {"source": ["app"]}
    assert result["EventBusName"] == "app-bus"


def test_ecs_targets_have_cloudformation_spelling(rule: Any, read: ResourceReader) -> None:
    ecs = {
        "TaskDefinitionArn": "task",
        "Tags": [{"Key": "team", "Value": "web"}],
        "NetworkConfiguration": {"awsvpcConfiguration": {"Subnets": ["subnet-1"]}},
        "PlacementStrategy": [{"type": "spread", "field": "host"}],
        "PlacementConstraints": [{"type": "memberOf", "expression": "x"}],
        "CapacityProviderStrategy": [{"capacityProvider": "spot", "weight": 1, "base": 0}],
    }
    rule["events:ListTargetsByRule"] = {"Targets": [{"Id": "1", "Arn": "cluster", "EcsParameters": ecs}]}

    assert assert_live(read(RULE, "nightly"))["Targets"][0]["EcsParameters"] == {
        "TaskDefinitionArn": "task",
        "TagList": [{"Key": "team", "Value": "web"}],
        "NetworkConfiguration": {"AwsVpcConfiguration": {"Subnets": ["subnet-1"]}},
        "PlacementStrategies": [{"Type": "spread", "Field": "host"}],
        "PlacementConstraints": [{"Type": "memberOf", "Expression": "x"}],
        "CapacityProviderStrategy": [{"CapacityProvider": "spot", "Weight": 1, "Base": 0}],
    }


def test_targets_are_paginated(rule: Any, read: ResourceReader) -> None:
    rule["events:ListTargetsByRule"] = [
        {"Targets": [{"Id": "1", "Arn": "a"}], "NextToken": "more"},
        {"Targets": [{"Id": "2", "Arn": "b"}]},
    ]
    assert [target["Id"] for target in assert_live(read(RULE, "nightly"))["Targets"]] == ["1", "2"]


@pytest.mark.parametrize(
    ("operation", "lost"), [("ListTargetsByRule", "Targets"), ("ListTagsForResource", "Tags")]
)
def test_not_found_in_sub_call_omits_property(
    rule: Any, read: ResourceReader, operation: str, lost: str
) -> None:
    rule.add_error(f"events:{operation}", "ResourceNotFoundException")
    assert lost not in assert_live(read(RULE, "nightly"))


@pytest.fixture
def bus(responses: StubResponses) -> Any:
    responses["events:DescribeEventBus"] = {"Name": "app-bus", "Arn": "arn:bus"}
    responses["events:ListTagsForResource"] = {"Tags": [{"Key": "team", "Value": "web"}]}
    return responses


def test_minimal_bus_is_read(bus: Any, read: ResourceReader) -> None:
    assert assert_live(read(BUS, "app-bus")) == {
        "Name": "app-bus",
        "Description": "",
        "KmsKeyIdentifier": "",
        "DeadLetterConfig": {"Arn": ""},
        "Tags": [{"Key": "team", "Value": "web"}],
    }


def test_configured_bus_is_read(bus: Any, read: ResourceReader) -> None:
    bus["events:DescribeEventBus"].update(
        DeadLetterConfig={"Arn": "arn:queue"},
        LogConfig={"Level": "ERROR", "IncludeDetail": "NONE"},
        Policy='{"Statement": []}',
    )
    result = assert_live(read(BUS, "app-bus"))
    assert result["DeadLetterConfig"] == {"Arn": "arn:queue"}
    assert result["LogConfig"] == {"Level": "ERROR", "IncludeDetail": "NONE"}
    assert result["Policy"] == {"Statement": []}


def test_not_found_in_sub_call_is_not_bus_deletion(bus: Any, read: ResourceReader) -> None:
    bus.add_error("events:ListTagsForResource", "ResourceNotFoundException")
    result = read(BUS, "app-bus")
    assert isinstance(result, ReadFailure)
    assert result.operation == "events:ListTagsForResource"


@pytest.mark.parametrize("operation", ["DescribeEventBus", "ListTagsForResource"])
@pytest.mark.parametrize("code", ["AccessDeniedException", "ThrottlingException"])
def test_bus_that_cannot_be_read_is_unreadable(
    bus: Any, read: ResourceReader, operation: str, code: str
) -> None:
    bus.add_error(f"events:{operation}", code)
    assert isinstance(read(BUS, "app-bus"), ReadFailure)
