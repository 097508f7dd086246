"""Amazon EventBridge rules and event buses."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import (
    Converter,
    back,
    capitalised,
    each,
    inside,
    json_document,
    non_empty,
    pick,
    renamed,
    tag_list,
)
from driftwarden.resources.sources import DEPLOY_TOOL, RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Items, Prop, ResourceType, Tags, Write
from driftwarden.resources.tagged import arn_of, tags_by
from driftwarden.resources.together import Batch

_GONE = ("ResourceNotFoundException",)
_DEFAULT_BUS = "default"

_ecs_names = renamed({"Tags": "TagList", "PlacementStrategy": "PlacementStrategies"})
_ecs_members = inside(
    NetworkConfiguration=renamed({"awsvpcConfiguration": "AwsVpcConfiguration"}),
    PlacementStrategy=capitalised(),
    PlacementConstraints=capitalised(),
    CapacityProviderStrategy=capitalised(),
)


def _rule_name(reading: Reading) -> str:
    return reading.id.rsplit("/", 1)[-1]


def _bus_name(reading: Reading) -> str:
    """Extract the bus from `...:rule/BUS/NAME`. Partner bus names contain slashes."""
    _, _, path = reading.id.partition(":rule/")
    return path.rpartition("/")[0] or _DEFAULT_BUS


def _rule_arn(reading: Reading) -> Any:
    """Return the ARN for tag calls. The physical id may be only the rule name."""
    arn = reading.get("main.Arn", reading.id)
    return reading.id if reading.id.startswith("arn:") else arn


def _own_arn(reading: Reading) -> Any:
    return reading.id if reading.id.startswith("arn:") else reading.fill(arn_of("events", "rule/{id}"))


def _other_bus(name: str) -> Any:
    return ABSENT if name == _DEFAULT_BUS else name


_ecs_parameters = Converter(
    read=lambda answer: _ecs_names(_ecs_members(answer)),
    write=lambda value: back(_ecs_members, _ecs_names.write(value)),
)
"""Converts an ECS target between EventBridge's ECS-style field names and CloudFormation's."""

_target = inside(EcsParameters=_ecs_parameters)


def _dead_letters(arn: str) -> dict[str, str]:
    return {"Arn": arn}


def _named(queue: Mapping[str, Any]) -> Any:
    return queue if queue.get("Arn") else ABSENT


def _leave_to_its_service(update: Update) -> None:
    """Fail for rules managed by an AWS service, which only a forced request can change."""
    owner = update.get("main.ManagedBy")
    if owner is not ABSENT:
        raise UpdateFailed(f"the rule is managed by {owner}")


def _loses_targets(desired: Any, live: Any) -> bool:
    recorded, now = (_ids(side) for side in (desired, live))
    return bool(now - recorded)


def _ids(targets: Any) -> set[Any]:
    listed: Iterable[Mapping[str, Any]] = targets if isinstance(targets, list) else ()
    return {target.get("Id") for target in listed}


def _lacks_trigger(update: Update) -> bool:
    return update.unset("EventPattern") and update.unset("ScheduleExpression")


def _is_a_rule(update: Update) -> None:
    """Require an event pattern or a schedule, because PutRule replaces the whole rule."""
    _leave_to_its_service(update)
    if _lacks_trigger(update):
        raise UpdateFailed("a rule needs an event pattern or a schedule")


_RULE = Write("PutRule", {"Name": _rule_name, "EventBusName": _bus_name}, style="whole", check=_is_a_rule)
_TARGETS = Items(
    "PutTargets",
    "RemoveTargets",
    {"Rule": _rule_name, "EventBusName": _bus_name},
    key="Id",
    at="Targets",
    remove_at="Ids",
    many=10,
    check=_leave_to_its_service,
)
_RULE_TAGS = Tags("TagResource", "UntagResource", {"ResourceARN": _rule_arn})

RULE = ResourceType(
    name="AWS::Events::Rule",
    service="events",
    gone=_GONE,
    calls=(
        Call("DescribeRule", {"Name": _rule_name, "EventBusName": _bus_name}),
        Call(
            "ListTargetsByRule",
            {"Rule": _rule_name, "EventBusName": _bus_name},
            at="Targets",
            into="targets",
            pages=True,
            absent=_GONE,
        ),
        Call("ListTagsForResource", {"ResourceARN": _rule_arn}, at="Tags", into="tags", absent=_GONE),
    ),
    batches=(
        Batch(
            "ListRules",
            {"EventBusName": _bus_name},
            "Rules",
            "Name",
            name=_rule_name,
            answers={"DescribeRule": lambda item, _: item},
            pages=True,
        ),
        tags_by("ListTagsForResource", _own_arn),
    ),
    properties={
        "Description": Prop(empty="", write=_RULE, unset=ABSENT),
        "EventBusName": Prop(_other_bus, default="default", evidence="PutRule reference"),
        "EventPattern": Prop(json_document, write=_RULE),
        "Name": Prop(),
        "RoleArn": Prop(write=_RULE),
        "ScheduleExpression": Prop(write=_RULE),
        "State": Prop(
            default="ENABLED",
            write=_RULE,
            unset=ABSENT,
            warn=Caution("a rule that was paused fires again", lambda desired, _: desired != "DISABLED"),
            evidence="PutRule reference",
        ),
        "Tags": Prop(tag_list, at="tags", write=_RULE_TAGS),
        "Targets": Prop(
            each(_target),
            at="targets",
            kind=Keyed(("Id",)),
            write=_TARGETS,
            send=each(_target),
            warn=Caution("targets that are not in the baseline stop receiving events", _loses_targets),
            evidence="PutTargets reference",
        ),
        "Targets.*.EcsParameters.PlacementConstraints": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "Targets.*.EcsParameters.PlatformVersion": Prop(
            kind=Kind.CHOSEN, evidence="Amazon ECS, RunTask: LATEST where none is given"
        ),
    },
    writes=(_RULE, _TARGETS, _RULE_TAGS),
)


# UpdateEventBus resets omitted fields to their defaults.
_BUS = Write("UpdateEventBus", {"Name": "{id}"}, style="whole")
_PERMISSION = Write("PutPermission", {"EventBusName": "{id}"})
_REMOVE_PERMISSION = Write(
    "RemovePermission",
    {"EventBusName": "{id}", "RemoveAllPermissions": True},
    done=("ResourceNotFoundException",),
)
_EVENT_BUS_TAGS = Tags("TagResource", "UntagResource", {"ResourceARN": "{main.Arn}"})

EVENT_BUS = ResourceType(
    name="AWS::Events::EventBus",
    service="events",
    gone=_GONE,
    calls=(
        Call("DescribeEventBus", {"Name": "{id}"}),
        Call("ListTagsForResource", {"ResourceARN": "{main.Arn}"}, at="Tags", into="tags"),
    ),
    properties={
        "DeadLetterConfig": Prop(
            _dead_letters,
            at="DeadLetterConfig.Arn",
            empty={"Arn": ""},
            write=_BUS,
            send=_named,
            unset=ABSENT,
            evidence=DEPLOY_TOOL,
        ),
        "Description": Prop(empty="", write=_BUS, unset=ABSENT),
        "KmsKeyIdentifier": Prop(
            empty="", write=_BUS, unset=ABSENT, warn="senders and archives without access to that key fail"
        ),
        "LogConfig": Prop(non_empty(pick("IncludeDetail", "Level")), write=_BUS),
        "Name": Prop(),
        "Policy": Prop(
            non_empty(json_document),
            users_own=True,
            write=_PERMISSION,
            remove=_REMOVE_PERMISSION,
            warn="the set of accounts that can send events changes",
            evidence=RECORDED,
        ),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_EVENT_BUS_TAGS),
    },
    writes=(_BUS, _PERMISSION, _REMOVE_PERMISSION, _EVENT_BUS_TAGS),
)


TYPES = (RULE, EVENT_BUS)
