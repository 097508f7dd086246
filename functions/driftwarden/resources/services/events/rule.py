"""Amazon EventBridge rules."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.batch import BatchRead
from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import (
    capitalize_keys,
    chain,
    convert_fields,
    json_document,
    map_items,
    rename_fields,
    tag_list,
)
from driftwarden.resources.spec.identity import DeployedResource, id_after
from driftwarden.resources.spec.logged_values import LoggedValue
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import CARRIES_TRAFFIC, RevertWarning, removes_keyed_elements
from driftwarden.resources.spec.writes import ListWrite, RequestBody, TagWrite, Write

NOT_FOUND_CODES = ("ResourceNotFoundException",)
_DEFAULT_BUS = "default"

_ecs_names = rename_fields({"Tags": "TagList", "PlacementStrategy": "PlacementStrategies"})
_ecs_fields = convert_fields(
    NetworkConfiguration=rename_fields({"awsvpcConfiguration": "AwsVpcConfiguration"}),
    PlacementStrategy=capitalize_keys(),
    PlacementConstraints=capitalize_keys(),
    CapacityProviderStrategy=capitalize_keys(),
)


def _get_rule_name(context: ResourceRead) -> str:
    return context.id.rsplit("/", 1)[-1]


def _get_bus_name(context: ResourceRead) -> str:
    """Extract the bus from `...:rule/BUS/NAME`. Partner bus names contain slashes."""
    _, _, path = context.id.partition(":rule/")
    return path.rpartition("/")[0] or _DEFAULT_BUS


def _get_rule_arn(context: ResourceRead) -> Any:
    """Return the ARN for tag calls. The physical id may be only the rule name."""
    if context.id.startswith("arn:"):
        return context.id
    return context.get("main.Arn", context.id)


def _build_rule_arn(context: ResourceRead) -> Any:
    """Return the ARN for the batch read of tags, without a response to take it from."""
    if context.id.startswith("arn:"):
        return context.id
    return context.fill(build_arn_template("events", "rule/{id}"))


def _omit_default_bus(name: str) -> Any:
    if name == _DEFAULT_BUS:
        return ABSENT
    return name


def _normalize_bus(rule: Mapping[str, Any]) -> Any:
    """Return the bus of a rule, with the default bus by name instead of by ARN."""
    bus = rule.get("EventBusName")
    if str(bus).endswith(f":event-bus/{_DEFAULT_BUS}"):
        return _DEFAULT_BUS
    return bus


_ecs_parameters = chain(_ecs_fields, _ecs_names)
"""Converts an ECS target between EventBridge's ECS-style field names and CloudFormation's."""

_target = convert_fields(EcsParameters=_ecs_parameters)


def _check_not_service_managed(update: CheckedUpdate) -> None:
    """Fail for rules managed by an AWS service, which only a forced request can change."""
    owner = update.get("main.ManagedBy")
    if owner is not ABSENT:
        raise UpdateFailed(f"the EventBridge rule is managed by {owner}")


def _lacks_trigger(update: CheckedUpdate) -> bool:
    return update.is_unset("EventPattern") and update.is_unset("ScheduleExpression")


def _validate_rule(update: CheckedUpdate) -> None:
    """Require an event pattern or a schedule, because PutRule replaces the whole rule."""
    _check_not_service_managed(update)
    if _lacks_trigger(update):
        raise UpdateFailed(
            "an EventBridge rule needs an event pattern or a schedule, and the revert would leave neither"
        )


def _needs_only_toggle(update: CheckedUpdate) -> bool:
    """Match a rule with a role that was only enabled or disabled. PutRule would need `iam:PassRole`.

    Such a rule is reverted with EnableRule or DisableRule instead. Tags and targets have their own writes.
    """
    states = {update.live.get("State"), update.desired.get("State")}
    is_only_change = update.drifted - {"Tags", "Targets"} == {"State"}
    return is_only_change and states == {"ENABLED", "DISABLED"} and not update.is_unset("RoleArn")


_RULE_ID = {"Name": _get_rule_name, "EventBusName": _get_bus_name}
_RULE = Write(
    "PutRule",
    _RULE_ID,
    body=RequestBody.ALL_PROPERTIES,
    when=lambda update: not _needs_only_toggle(update),
    check=_validate_rule,
)


def _build_toggle(operation: str, state: str) -> Write:
    def applies(update: CheckedUpdate) -> bool:
        return _needs_only_toggle(update) and update.desired["State"] == state

    return Write(operation, _RULE_ID, body=RequestBody.CUSTOM, when=applies, check=_check_not_service_managed)


_TOGGLES = (_build_toggle("EnableRule", "ENABLED"), _build_toggle("DisableRule", "DISABLED"))
_TARGETS = ListWrite(
    "PutTargets",
    "RemoveTargets",
    {"Rule": _get_rule_name, "EventBusName": _get_bus_name},
    key="Id",
    add_path="Targets",
    remove_path="Ids",
    batched=10,
    limit_exceeded_code="LimitExceededException",
    check=_check_not_service_managed,
)
_RULE_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceARN": _get_rule_arn})


def _translate_rule_id(rule: DeployedResource) -> str:
    """Build the ARN from CloudFormation's id, which is `name`, or `bus|name` on a custom bus."""
    if rule.id.startswith("arn:") and "|" not in rule.id:
        return rule.id
    bus, _, name = rule.id.rpartition("|")
    if not bus:
        bus = rule.fill("{props.EventBusName=}")  # Empty if the template omits it.
    _, _, bus_name = bus.rpartition(":event-bus/")
    prefix = rule.fill(build_arn_template("events", "rule/"))
    if bus_name in ("", _DEFAULT_BUS):
        return prefix + name
    return f"{prefix}{bus_name}/{name}"


RULE = ResourceType(
    name="AWS::Events::Rule",
    logged_id_fields=("eventBusName", "name"),
    logged_values=(
        LoggedValue("EnableRule", "State", constant="ENABLED"),
        LoggedValue("DisableRule", "State", constant="DISABLED"),
    ),
    reader_id=_translate_rule_id,
    attributes={"Arn": _translate_rule_id, "RuleName": id_after("|")},
    not_found_codes=NOT_FOUND_CODES,
    calls=(
        Call("DescribeRule", {"Name": _get_rule_name, "EventBusName": _get_bus_name}),
        Call(
            "ListTargetsByRule",
            {"Rule": _get_rule_name, "EventBusName": _get_bus_name},
            result_path="Targets",
            result_key="targets",
            paginate=True,
            not_configured_codes=NOT_FOUND_CODES,
        ),
        build_tags_call("ListTagsForResource", {"ResourceARN": _get_rule_arn}, "Tags", NOT_FOUND_CODES),
    ),
    batches=(
        BatchRead(
            "ListRules",
            {"EventBusName": _get_bus_name},
            items_path="Rules",
            item_name="Name",
            name=_get_rule_name,
            response_builders={"DescribeRule": lambda item, _: item},
            paginate=True,
        ),
        build_tag_batch("ListTagsForResource", _build_rule_arn),
    ),
    properties={
        "Description": Prop(empty="", write=_RULE, unset=ABSENT),
        "EventBusName": Prop(
            _omit_default_bus, normalize=_normalize_bus, default="default", evidence="PutRule reference"
        ),
        "EventPattern": Prop(json_document, write=_RULE, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Name": Prop(),
        "RoleArn": Prop(write=_RULE, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "ScheduleExpression": Prop(write=_RULE, never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "State": Prop(
            default="ENABLED",
            write=(_RULE, *_TOGGLES),
            unset=ABSENT,
            warn=RevertWarning(
                "the revert enables the EventBridge rule, so a rule that was paused invokes its targets "
                "again",
                lambda desired, _: desired != "DISABLED",
                restates=("B-SCHED",),
            ),
            evidence="PutRule reference",
        ),
        "Tags": Prop(tag_list, response_path="tags", write=_RULE_TAGS),
        "Targets": Prop(
            map_items(_target),
            response_path="targets",
            kind=KeyedList(("Id",)),
            write=_TARGETS,
            target_keys=("Id", "Arn"),
            serialize=map_items(_target),
            warn=RevertWarning(
                "each target that the revert removes stops receiving events",
                removes_keyed_elements("Id"),
                safeguard=CARRIES_TRAFFIC,
            ),
            evidence="PutTargets reference",
        ),
        "Targets.*.DeadLetterConfig": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Targets.*.EcsParameters.PlacementConstraints": TERRAFORM_SET,
        "Targets.*.EcsParameters.PlatformVersion": Prop(
            kind=ComparisonKind.CHOSEN, evidence="Amazon ECS, RunTask: LATEST if omitted"
        ),
        "Targets.*.Input": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Targets.*.InputPath": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Targets.*.InputTransformer": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
    },
    # A rule needs one of them, so one can replace the other (PutRule reference).
    reverted_together=(("EventPattern", "ScheduleExpression"),),
    writes=(_RULE, *_TOGGLES, _TARGETS, _RULE_TAGS),
    is_stateless=True,
)
