"""Amazon EventBridge Scheduler."""

from __future__ import annotations

from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import capitalised, inside, iso_time, renamed
from driftwarden.resources.spec import Call, Prop, ResourceType, Write

_DEFAULT_GROUP = "default"

_target = inside(
    EcsParameters=inside(
        NetworkConfiguration=renamed({"awsvpcConfiguration": "AwsvpcConfiguration"}),
        PlacementStrategy=capitalised(),
        PlacementConstraints=capitalised(),
        CapacityProviderStrategy=capitalised(),
    )
)


def _declared_group(reading: Reading) -> Any:
    return reading.get("props.GroupName", _DEFAULT_GROUP)


def _group(reading: Reading) -> Any:
    """Return the group name, omitting the default group unless the template declares it."""
    group = reading.get("main.GroupName")
    return ABSENT if group == _DEFAULT_GROUP and "GroupName" not in reading.properties else group


def _what_is_not_a_property(reading: Reading) -> Any:
    """Identify the schedule and resend ActionAfterCompletion, which UpdateSchedule would reset."""
    schedule = {"Name": reading.id, "GroupName": reading.get("main.GroupName", _DEFAULT_GROUP)}
    after = reading.get("main.ActionAfterCompletion")
    return schedule if after is ABSENT else {**schedule, "ActionAfterCompletion": after}


def _emptied(desired: Any, live: Any) -> bool:
    return desired is ABSENT or not desired


_SCHEDULE = Write("UpdateSchedule", _what_is_not_a_property, style="whole")

SCHEDULE = ResourceType(
    name="AWS::Scheduler::Schedule",
    service="scheduler",
    gone=("ResourceNotFoundException",),
    calls=(Call("GetSchedule", {"Name": "{id}", "GroupName": _declared_group}),),
    properties={
        "Description": Prop(write=_SCHEDULE),
        "EndDate": Prop(iso_time, write=_SCHEDULE),
        "FlexibleTimeWindow": Prop(
            write=_SCHEDULE, refuse=Caution("a schedule requires FlexibleTimeWindow", _emptied)
        ),
        "GroupName": Prop(read=_group),
        "KmsKeyArn": Prop(write=_SCHEDULE),
        "Name": Prop(),
        "ScheduleExpression": Prop(
            write=_SCHEDULE, refuse=Caution("a schedule requires an expression", _emptied)
        ),
        "ScheduleExpressionTimezone": Prop(write=_SCHEDULE),
        "StartDate": Prop(iso_time, write=_SCHEDULE),
        "State": Prop(
            default="ENABLED",
            write=_SCHEDULE,
            unset=ABSENT,
            warn=Caution("a schedule that was paused runs again", lambda desired, _: desired != "DISABLED"),
            evidence="Terraform's aws_scheduler_schedule: state",
        ),
        "Target": Prop(_target, write=_SCHEDULE, refuse=Caution("a schedule requires a target", _emptied)),
        "Target.EcsParameters.PlatformVersion": Prop(
            kind=Kind.CHOSEN, evidence="Amazon ECS, RunTask: LATEST where none is given"
        ),
    },
    writes=(_SCHEDULE,),
)

TYPES = (SCHEDULE,)
