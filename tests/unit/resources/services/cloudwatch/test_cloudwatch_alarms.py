"""CloudWatch metric alarms."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAME = "errors"
ALARM = "AWS::CloudWatch::Alarm"


@pytest.fixture
def alarm(responses: StubResponses) -> Any:
    responses["cloudwatch:DescribeAlarms"] = {
        "MetricAlarms": [
            {"AlarmName": NAME, "AlarmArn": "arn:alarm", "Threshold": 1.5, "StateValue": "ALARM"}
        ]
    }
    responses["cloudwatch:ListTagsForResource"] = {"Tags": [{"Key": "team", "Value": "web"}]}
    return responses


def test_a_plain_alarm_has_placeholders_and_no_state(alarm: Any, read: ResourceReader) -> None:
    assert assert_live(read(ALARM, NAME)) == {
        "AlarmName": NAME,
        "AlarmDescription": "",
        "ActionsEnabled": True,
        "AlarmActions": [],
        "OKActions": [],
        "InsufficientDataActions": [],
        "MetricName": "",
        "Namespace": "",
        "Statistic": "",
        "Dimensions": [],
        "Metrics": [],
        "Unit": "",
        "TreatMissingData": "",
        "Threshold": 1.5,
        "Tags": [{"Key": "team", "Value": "web"}],
    }


def test_requests_only_metric_alarms(alarm: Any, read: ResourceReader) -> None:
    read(ALARM, NAME)
    assert alarm.get_requests("cloudwatch:DescribeAlarms") == [
        {"AlarmNames": [NAME], "AlarmTypes": ["MetricAlarm"]}
    ]


def test_unlisted_alarm_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["cloudwatch:DescribeAlarms"] = {"MetricAlarms": []}
    assert read(ALARM, NAME) == DeletedResource()


def test_response_without_list_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses["cloudwatch:DescribeAlarms"] = {}
    assert isinstance(read(ALARM, NAME), ReadFailure)


@pytest.mark.parametrize("code", ["ResourceNotFoundException", "ResourceNotFound"])
def test_tags_that_are_not_found_are_left_out(alarm: Any, read: ResourceReader, code: str) -> None:
    alarm.add_error("cloudwatch:ListTagsForResource", code)
    assert "Tags" not in assert_live(read(ALARM, NAME))


def test_throttled_tag_call_is_unreadable(alarm: Any, read: ResourceReader) -> None:
    alarm.add_error("cloudwatch:ListTagsForResource", "Throttling")
    assert isinstance(read(ALARM, NAME), ReadFailure)
