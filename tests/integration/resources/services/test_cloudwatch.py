"""Reverts of CloudWatch alarms."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.write.declarations import get_written_properties
from driftwarden.resources.services.cloudwatch import ALARM
from driftwarden.scan.settings import ScanSettings
from scripts.generate.service_models import get_operation_model
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

TOPIC = f"arn:aws:sns:{REGION}:{ACCOUNT}:pages"
ONE_METRIC: dict[str, Any] = {
    "MetricName": "Errors",
    "Namespace": "AWS/Lambda",
    "Statistic": "Sum",
    "Period": 60,
    "Dimensions": [{"Name": "FunctionName", "Value": "orders"}],
}
COMMON_FIELDS: dict[str, Any] = {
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
ALARM_FIELDS = {**ONE_METRIC, **COMMON_FIELDS}
METRICS = [{"Id": "m1", "Expression": "1 + 1", "Label": "two", "ReturnData": True, "Period": 60}]


class Alarm:
    """The alarm under test."""

    def __init__(self, sandbox: Sandbox, **fields: Any) -> None:
        self.sandbox = sandbox
        self.cloudwatch = sandbox.client("cloudwatch")
        self.members = {**ALARM_FIELDS, **fields}
        self.cloudwatch.put_metric_alarm(
            **self.members, Tags=[{"Key": "team", "Value": "shop"}, {"Key": "cost", "Value": "7"}]
        )
        described = self.cloudwatch.describe_alarms(AlarmNames=["errors"])["MetricAlarms"]
        self.arn = str(described[0]["AlarmArn"])
        sandbox.record("Alarm", "AWS::CloudWatch::Alarm", "errors", {"AlarmName": "errors"})

    def put(self, **fields: Any) -> None:
        merged = {**self.members, **fields}
        self.cloudwatch.put_metric_alarm(**{k: v for k, v in merged.items() if v not in ("", [], None)})

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Alarm", edit, expect=expect)


@pytest.fixture
def alarm(sandbox: Sandbox) -> Alarm:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return Alarm(sandbox)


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
    ((operation, params),) = alarm.assert_round_trip(lambda: alarm.put(**edited), expect)
    assert operation == "PutMetricAlarm"
    assert params == ALARM_FIELDS


def test_disabled_actions_stay_disabled(sandbox: Sandbox) -> None:
    alarm = Alarm(sandbox, ActionsEnabled=False)
    ((_, params),) = alarm.assert_round_trip(lambda: alarm.put(Threshold=5.0), "Threshold")
    assert params["ActionsEnabled"] is False


def test_enabling_actions_needs_no_warning(alarm: Alarm) -> None:
    ((_, params),) = alarm.assert_round_trip(lambda: alarm.put(ActionsEnabled=False), "ActionsEnabled")
    assert params["ActionsEnabled"] is True
    alarm.put(ActionsEnabled=False)
    assert not alarm.sandbox.list_warnings()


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
    assert [name for name, _ in alarm.assert_round_trip(lambda: edit(alarm), "Tags")] == [written]


RECORD = make_record("CloudWatch::Alarm", physical_id="errors")
ARN = f"arn:aws:cloudwatch:{REGION}:{ACCOUNT}:alarm:errors"


def build_alarm_responses(**fields: Any) -> dict[str, Any]:
    return {"DescribeAlarms": {"MetricAlarms": [{"AlarmArn": ARN, **fields}]}}


def test_an_expression_excludes_a_metric() -> None:
    desired = {"Metrics": METRICS, **dict.fromkeys(ONE_METRIC, "")}
    ((_, params),) = capture_writes(RECORD, build_alarm_responses(**ALARM_FIELDS), desired)
    assert params == {**COMMON_FIELDS, "Metrics": METRICS}


def test_baseline_metric_replaces_live_expression() -> None:
    live_responses = build_alarm_responses(**COMMON_FIELDS, Metrics=METRICS, ThresholdMetricId="m1")
    ((_, params),) = capture_writes(RECORD, live_responses, ONE_METRIC)
    assert params == ALARM_FIELDS


def test_baseline_statistic_replaces_live_percentile() -> None:
    live_responses = build_alarm_responses(**{**ALARM_FIELDS, "Statistic": None, "ExtendedStatistic": "p99"})
    ((_, params),) = capture_writes(RECORD, live_responses, {"Statistic": "Sum"})
    assert params == ALARM_FIELDS


def test_a_recorded_percentile_excludes_a_statistic() -> None:
    ((_, params),) = capture_writes(
        RECORD, build_alarm_responses(**ALARM_FIELDS), {"ExtendedStatistic": "p99", "Statistic": ""}
    )
    assert params == {
        **{k: v for k, v in ALARM_FIELDS.items() if k != "Statistic"},
        "ExtendedStatistic": "p99",
    }


def test_resends_every_readable_field() -> None:
    put = get_operation_model("cloudwatch", "PutMetricAlarm").input_shape
    read = get_operation_model("cloudwatch", "DescribeAlarms").output_shape.members["MetricAlarms"].member
    written = get_written_properties(ALARM, ALARM.writes[0])
    assert {*written, "AlarmName"} == put.members.keys() & read.members.keys()
    ((_, params),) = capture_writes(
        RECORD, build_alarm_responses(**ALARM_FIELDS, EvaluationInterval=60), {"Threshold": 2}
    )
    assert params == {**ALARM_FIELDS, "Threshold": 2, "EvaluationInterval": 60}


def test_refuses_target_tracking_alarm() -> None:
    name = "TargetTracking-service/shop-AlarmHigh-1"
    with pytest.raises(UpdateFailed, match="target tracking"):
        capture_writes(
            make_record("CloudWatch::Alarm", physical_id=name),
            build_alarm_responses(**ALARM_FIELDS),
            {"Threshold": 2},
        )


def test_added_datapoints_are_removed_with_the_periods_that_held_them(sandbox: Sandbox) -> None:
    alarm = Alarm(sandbox)
    alarm.put(DatapointsToAlarm=None)
    sandbox.record("Alarm", "AWS::CloudWatch::Alarm", "errors", {"AlarmName": "errors"})
    alarm.put(EvaluationPeriods=5, DatapointsToAlarm=3)
    plan = sandbox.plan()
    assert not plan.removals
    sandbox.clear_calls()
    (result,) = sandbox.revert(plan)
    assert (result.status, result.reason) == (RevertStatus.REVERTED, "")
    ((_, request),) = sandbox.calls
    assert "DatapointsToAlarm" not in request


def test_one_of_two_dependent_changes_is_not_sent(alarm: Alarm) -> None:
    alarm.put(EvaluationPeriods=5, DatapointsToAlarm=3)
    plan = alarm.sandbox.plan()
    alarm.sandbox.clear_calls()
    only = ResourceSelector.parse(["Alarm:EvaluationPeriods"])
    (result,) = alarm.sandbox.create_reverter().revert(plan, only=only)
    assert result.status is RevertStatus.FAILED
    assert "would also change DatapointsToAlarm" in result.reason
    assert alarm.sandbox.calls == []
