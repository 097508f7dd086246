"""Reverts of CloudWatch alarms."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.errors import UpdateFailed
from driftwarden.remedy.writes import written_by
from driftwarden.resources.cloudwatch import ALARM
from driftwarden.scan import ScanSettings
from tests.lifecycle.conftest import ACCOUNT, REGION, Life
from tests.lifecycle.requests import a_record, sent
from tests.registry.service_models import operation_model

TOPIC = f"arn:aws:sns:{REGION}:{ACCOUNT}:pages"
ONE_METRIC: dict[str, Any] = {
    "MetricName": "Errors",
    "Namespace": "AWS/Lambda",
    "Statistic": "Sum",
    "Period": 60,
    "Dimensions": [{"Name": "FunctionName", "Value": "orders"}],
}
REST: dict[str, Any] = {
    "AlarmName": "errors",
    "AlarmDescription": "orders fail",
    "ActionsEnabled": True,
    "AlarmActions": [TOPIC],
    "EvaluationPeriods": 2,
    "DatapointsToAlarm": 1,
    "Threshold": 1.0,
    "ComparisonOperator": "GreaterThanThreshold",
    "TreatMissingData": "ignore",
}
MEMBERS = {**ONE_METRIC, **REST}
METRICS = [{"Id": "m1", "Expression": "1 + 1", "Label": "two", "ReturnData": True, "Period": 60}]


class Alarm:
    """The alarm under test."""

    def __init__(self, life: Life, **members: Any) -> None:
        self.life = life
        self.cloudwatch = life.client("cloudwatch")
        self.members = {**MEMBERS, **members}
        self.cloudwatch.put_metric_alarm(
            **self.members, Tags=[{"Key": "team", "Value": "shop"}, {"Key": "cost", "Value": "7"}]
        )
        described = self.cloudwatch.describe_alarms(AlarmNames=["errors"])["MetricAlarms"]
        self.arn = str(described[0]["AlarmArn"])
        life.record("Alarm", "AWS::CloudWatch::Alarm", "errors", {"AlarmName": "errors"})

    def put(self, **members: Any) -> None:
        stated = {**self.members, **members}
        self.cloudwatch.put_metric_alarm(**{k: v for k, v in stated.items() if v not in ("", [], None)})

    def goes_round(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.life.goes_round("Alarm", edit, expect=expect)


@pytest.fixture
def alarm(life: Life) -> Alarm:
    life.settings = ScanSettings(undeclared="drift")
    return Alarm(life)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"Threshold": 5.0}, "Threshold"),
        ({"AlarmDescription": "x"}, "AlarmDescription"),
        ({"AlarmDescription": ""}, "AlarmDescription"),
        ({"AlarmActions": [TOPIC, f"{TOPIC}-x"]}, "AlarmActions"),
        ({"AlarmActions": []}, "AlarmActions"),
        ({"OKActions": [TOPIC]}, "OKActions"),
        ({"Statistic": "Average"}, "Statistic"),
        ({"TreatMissingData": ""}, "TreatMissingData"),
    ],
)
def test_revert_puts_whole_alarm(alarm: Alarm, edited: dict[str, Any], expect: str) -> None:
    ((operation, params),) = alarm.goes_round(lambda: alarm.put(**edited), expect)
    assert operation == "PutMetricAlarm"
    assert params == MEMBERS


def test_disabled_actions_stay_disabled(life: Life) -> None:
    alarm = Alarm(life, ActionsEnabled=False)
    ((_, params),) = alarm.goes_round(lambda: alarm.put(Threshold=5.0), "Threshold")
    assert params["ActionsEnabled"] is False


def test_enabling_actions_warns(alarm: Alarm) -> None:
    ((_, params),) = alarm.goes_round(lambda: alarm.put(ActionsEnabled=False), "ActionsEnabled")
    assert params["ActionsEnabled"] is True
    alarm.put(ActionsEnabled=False)
    (step,) = alarm.life.plan().resources
    assert any("actions are enabled again" in text for text in step.warnings)


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (
            lambda a: a.cloudwatch.tag_resource(ResourceARN=a.arn, Tags=[{"Key": "x", "Value": "1"}]),
            "UntagResource",
        ),
        (
            lambda a: a.cloudwatch.tag_resource(ResourceARN=a.arn, Tags=[{"Key": "team", "Value": "x"}]),
            "TagResource",
        ),
        (lambda a: a.cloudwatch.untag_resource(ResourceARN=a.arn, TagKeys=["cost"]), "TagResource"),
    ],
    ids=["added", "changed", "removed"],
)
def test_sends_only_tag_difference(alarm: Alarm, edit: Callable[[Alarm], object], written: str) -> None:
    assert [name for name, _ in alarm.goes_round(lambda: edit(alarm), "Tags")] == [written]


RECORD = a_record("AWS::CloudWatch::Alarm", "errors")
ARN = f"arn:aws:cloudwatch:{REGION}:{ACCOUNT}:alarm:errors"


def described(**members: Any) -> dict[str, Any]:
    return {"DescribeAlarms": {"MetricAlarms": [{"AlarmArn": ARN, **members}]}}


def test_an_expression_excludes_a_metric() -> None:
    wanted = {"Metrics": METRICS, **dict.fromkeys(ONE_METRIC, "")}
    ((_, params),) = sent(RECORD, described(**MEMBERS), wanted)
    assert params == {**REST, "Metrics": METRICS}


def test_baseline_metric_replaces_live_expression() -> None:
    now = described(**REST, Metrics=METRICS, ThresholdMetricId="m1")
    ((_, params),) = sent(RECORD, now, ONE_METRIC)
    assert params == MEMBERS


def test_baseline_statistic_replaces_live_percentile() -> None:
    now = described(**{**MEMBERS, "Statistic": None, "ExtendedStatistic": "p99"})
    ((_, params),) = sent(RECORD, now, {"Statistic": "Sum"})
    assert params == MEMBERS


def test_a_recorded_percentile_excludes_a_statistic() -> None:
    ((_, params),) = sent(RECORD, described(**MEMBERS), {"ExtendedStatistic": "p99", "Statistic": ""})
    assert params == {**{k: v for k, v in MEMBERS.items() if k != "Statistic"}, "ExtendedStatistic": "p99"}


def test_resends_every_readable_field() -> None:
    put = operation_model("cloudwatch", "PutMetricAlarm").input_shape
    read = operation_model("cloudwatch", "DescribeAlarms").output_shape.members["MetricAlarms"].member
    written = written_by(ALARM, ALARM.writes[0])
    assert {*written, "AlarmName"} == put.members.keys() & read.members.keys()
    ((_, params),) = sent(RECORD, described(**MEMBERS, EvaluationInterval=60), {"Threshold": 2})
    assert params == {**MEMBERS, "Threshold": 2, "EvaluationInterval": 60}


def test_refuses_target_tracking_alarm() -> None:
    name = "TargetTracking-service/shop-AlarmHigh-1"
    with pytest.raises(UpdateFailed, match="target tracking"):
        sent(a_record("AWS::CloudWatch::Alarm", name), described(**MEMBERS), {"Threshold": 2})
