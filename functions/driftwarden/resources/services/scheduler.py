"""Amazon EventBridge Scheduler."""

from datetime import UTC, datetime
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.citations import ERROR_MESSAGE, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import capitalize_keys, convert_fields, iso_time, rename_fields
from driftwarden.resources.spec.dependencies import Dependency, only_with, required_by
from driftwarden.resources.spec.iam_actions import KEY_USE
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import RequestBody, Write

_DEFAULT_GROUP = "default"

_target = convert_fields(
    EcsParameters=convert_fields(
        NetworkConfiguration=rename_fields({"awsvpcConfiguration": "AwsvpcConfiguration"}),
        PlacementStrategy=capitalize_keys(),
        PlacementConstraints=capitalize_keys(),
        CapacityProviderStrategy=capitalize_keys(),
    )
)


def _get_declared_group(context: ResourceRead) -> Any:
    return context.get("props.GroupName", _DEFAULT_GROUP)


def _read_group(context: ResourceRead) -> Any:
    """Return the group name, omitting the default group unless the template declares it."""
    group = context.get("main.GroupName")
    if group == _DEFAULT_GROUP and "GroupName" not in context.properties:
        return ABSENT
    return group


def _build_update_params(context: ResourceRead) -> Any:
    """Identify the schedule and resend ActionAfterCompletion, which UpdateSchedule would reset."""
    schedule = {"Name": context.id, "GroupName": context.get("main.GroupName", _DEFAULT_GROUP)}
    after = context.get("main.ActionAfterCompletion")
    if after is ABSENT:
        return schedule
    return {**schedule, "ActionAfterCompletion": after}


def _is_past(date: Any) -> bool:
    time = iso_time(date)
    return isinstance(time, str) and "" < time < iso_time(datetime.now(UTC))


def _check_end_date(update: CheckedUpdate) -> None:
    """Every request has the end date, even if it is unchanged."""
    if _is_past(update.desired.get("EndDate")):
        raise UpdateFailed(
            "the schedule's EndDate would be in the past, which Scheduler rejects. To stop the schedule, "
            "disable it. To keep it, change EndDate in the template, then deploy"
        )


_SCHEDULE = Write(
    "UpdateSchedule", _build_update_params, body=RequestBody.ALL_PROPERTIES, check=_check_end_date
)

SCHEDULE = ResourceType(
    name="AWS::Scheduler::Schedule",
    located_by=("GroupName",),
    attributes={"Arn": build_arn_template("scheduler", "schedule/{props.GroupName=default}/{id}")},
    not_found_codes=("ResourceNotFoundException",),
    calls=(Call("GetSchedule", {"Name": "{id}", "GroupName": _get_declared_group}),),
    creation_marker="CreationDate",
    non_schema_fields={
        "ActionAfterCompletion": WatchedField("ActionAfterCompletion", empty="NONE", safe=("NONE",)),
    },
    properties={
        "Description": Prop(write=_SCHEDULE),
        "EndDate": Prop(iso_time, write=_SCHEDULE, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "FlexibleTimeWindow": Prop(
            write=_SCHEDULE,
            refuse=RevertWarning(
                "the revert would unset the value, but a schedule requires FlexibleTimeWindow", becomes_empty
            ),
        ),
        "GroupName": Prop(read=_read_group),
        "KmsKeyArn": Prop(
            dependent_actions=KEY_USE, write=_SCHEDULE, never_defaulted=True, evidence=SCHEMA_DESCRIPTION
        ),
        "Name": Prop(),
        "ScheduleExpression": Prop(
            write=_SCHEDULE,
            refuse=RevertWarning(
                "the revert would unset the value, but a schedule requires an expression", becomes_empty
            ),
        ),
        "ScheduleExpressionTimezone": Prop(write=_SCHEDULE, initial_value="UTC", evidence=RECORDED),
        "StartDate": Prop(iso_time, write=_SCHEDULE),
        "State": Prop(
            default="ENABLED",
            write=_SCHEDULE,
            unset=ABSENT,
            warn=RevertWarning(
                "a schedule that was paused runs again",
                lambda desired, _: desired != "DISABLED",
                restates=("B-SCHED",),
            ),
            evidence="Terraform's aws_scheduler_schedule: state",
        ),
        "Target": Prop(
            _target,
            write=_SCHEDULE,
            refuse=RevertWarning(
                "the revert would unset the value, but a schedule requires a target", becomes_empty
            ),
        ),
        "Target.EcsParameters.PlatformVersion": Prop(
            kind=ComparisonKind.CHOSEN, evidence="Amazon ECS, RunTask: LATEST if omitted"
        ),
        "Target.EcsParameters.TaskCount": Prop(default=1, evidence="EcsParameters reference"),
        "Target.Input": Prop(never_defaulted=True, evidence=RECORDED),
        "Target.RetryPolicy.MaximumEventAgeInSeconds": Prop(initial_value=86400, evidence=RECORDED),
        "Target.RetryPolicy.MaximumRetryAttempts": Prop(initial_value=185, evidence=RECORDED),
    },
    # The expression is evaluated in that zone (UpdateSchedule reference).
    reverted_together=(("ScheduleExpression", "ScheduleExpressionTimezone"),),
    dependencies=(
        only_with(
            "FlexibleTimeWindow.Mode",
            "FLEXIBLE",
            paths=("FlexibleTimeWindow.MaximumWindowInMinutes",),
            evidence=ERROR_MESSAGE,
        ),
        required_by(
            "FlexibleTimeWindow.Mode",
            "FLEXIBLE",
            path="FlexibleTimeWindow.MaximumWindowInMinutes",
            evidence="FlexibleTimeWindow reference",
        ),
        Dependency(
            ("StartDate",),
            on=(),
            when=lambda schedule: _is_past(schedule.get("StartDate")),
            reason="Scheduler rejects an update with a start date in the past. Without a start date, a rate "
            "counts from the time of the update",
            evidence=ERROR_MESSAGE,
        ),
    ),
)
