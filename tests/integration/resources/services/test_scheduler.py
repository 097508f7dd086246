"""Reverts of EventBridge Scheduler schedules."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

TARGET = {
    "Arn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:orders",
    "RoleArn": f"arn:aws:iam::{ACCOUNT}:role/scheduler",
    "Input": '{"a":1}',
    "RetryPolicy": {"MaximumEventAgeInSeconds": 3600, "MaximumRetryAttempts": 3},
}
FIELDS: dict[str, Any] = {
    "Name": "nightly",
    "GroupName": "shop",
    "Description": "every night",
    "ScheduleExpression": "rate(1 day)",
    "ScheduleExpressionTimezone": "Europe/Paris",
    "FlexibleTimeWindow": {"Mode": "OFF"},
    "State": "ENABLED",
    "Target": TARGET,
}


class ScheduleFixture:
    """The schedule under test."""

    def __init__(self, sandbox: Sandbox, **fields: Any) -> None:
        self.sandbox = sandbox
        self.scheduler = sandbox.client("scheduler")
        self.scheduler.create_schedule_group(Name="shop")
        self.fields = {**FIELDS, **fields}
        self.scheduler.create_schedule(**self.fields)
        declared = {"GroupName": "shop"} | (
            {"State": "DISABLED"} if fields.get("State") == "DISABLED" else {}
        )
        sandbox.record("Nightly", "AWS::Scheduler::Schedule", "nightly", declared)

    def put(self, **fields: Any) -> None:
        params = {**self.fields, **fields}
        self.scheduler.update_schedule(**{name: value for name, value in params.items() if value})

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Nightly", edit, expect=expect)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"Description": "x"}, "Description"),
        ({"ScheduleExpression": "rate(2 days)"}, "ScheduleExpression"),
        ({"ScheduleExpressionTimezone": "UTC"}, "ScheduleExpressionTimezone"),
        ({"Target": {**TARGET, "Input": "{}"}}, "Target.Input"),
        (
            {"FlexibleTimeWindow": {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 5}},
            "FlexibleTimeWindow.Mode",
        ),
    ],
)
@pytest.mark.parametrize("state", ["ENABLED", "DISABLED"])
def test_revert_sends_whole_schedule(
    sandbox: Sandbox, state: str, edited: dict[str, Any], expect: str
) -> None:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    schedule = ScheduleFixture(sandbox, State=state)
    extra = ["FlexibleTimeWindow.MaximumWindowInMinutes"] if "FlexibleTimeWindow" in edited else []
    ((operation, params),) = schedule.assert_round_trip(lambda: schedule.put(**edited), expect, *extra)
    assert operation == "UpdateSchedule"
    assert {name: params.get(name) for name in FIELDS} == schedule.fields


def test_reenabling_schedule_warns(sandbox: Sandbox) -> None:
    schedule = ScheduleFixture(sandbox)
    ((_, params),) = schedule.assert_round_trip(lambda: schedule.put(State="DISABLED"), "State")
    assert params["State"] == "ENABLED"
    schedule.put(State="DISABLED")
    assert any("runs again" in text for text in sandbox.list_warnings())


RECORD = make_record("Scheduler::Schedule", {"GroupName": "shop"}, physical_id="nightly")


def test_action_after_completion_is_preserved() -> None:
    live_responses = {"GetSchedule": {**FIELDS, "ActionAfterCompletion": "DELETE"}}
    ((_, params),) = capture_writes(RECORD, live_responses, {"Description": "x"})
    assert params == {**FIELDS, "Description": "x", "ActionAfterCompletion": "DELETE"}


def test_unset_fields_are_omitted() -> None:
    live_responses = {"GetSchedule": {**FIELDS, "KmsKeyArn": "arn:x", "EndDate": "2030-01-01T00:00:00Z"}}
    ((_, params),) = capture_writes(
        RECORD, live_responses, {"KmsKeyArn": "", "EndDate": "", "Description": ""}
    )
    assert params == {name: value for name, value in FIELDS.items() if name != "Description"}


@pytest.mark.parametrize("field", ["Target", "ScheduleExpression", "FlexibleTimeWindow"])
def test_removing_required_field_is_refused(sandbox: Sandbox, field: str) -> None:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    schedule = ScheduleFixture(sandbox, FlexibleTimeWindow={"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 5})
    observed = {**sandbox.read("Nightly"), field: {}}
    sandbox.record(
        "Nightly", "AWS::Scheduler::Schedule", "nightly", {"GroupName": "shop"}, observedProperties=observed
    )
    assert schedule.sandbox.find_drift() != {}
    sandbox.clear_calls()
    (reason,) = sandbox.list_refusal_reasons()
    assert "a schedule requires" in reason
    sandbox.revert()
    assert sandbox.calls == []
