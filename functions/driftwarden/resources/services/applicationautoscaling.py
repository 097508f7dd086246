"""Application Auto Scaling.

A scalable target lets AWS change a number of another resource, such as the task count of an ECS service. A
live number within one of the ranges that `scaled_by` finds is not drift.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import product
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    Removal,
    list_call,
)
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.controllers import ControlledValue, Controller, accept_if
from driftwarden.resources.spec.dependencies import only_with
from driftwarden.resources.spec.identity import DeployedResource
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import (
    MatchByField,
    ScalingRange,
    ScalingRangesFinder,
    SiblingLookup,
    collect_identifiers,
    list_or_empty,
)
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import becomes
from driftwarden.resources.spec.writes import Write


def scaled_by(dimension: str, owns: Callable[[ResourceState, str], bool]) -> ScalingRangesFinder:
    """Declare that scalable targets in the stack scale a number.

    Args:
        dimension: The `ScalableDimension`, such as `ecs:service:DesiredCount`.
        owns: Returns whether a target's `ResourceId` refers to the resource.
    """

    def find_ranges(record: ResourceState, stack: SiblingLookup) -> Iterator[ScalingRange]:
        for target in stack.find_by_type("AWS::ApplicationAutoScaling::ScalableTarget"):
            resource, target_dimension = _identify_target(target)
            if target_dimension != dimension or not owns(record, resource):
                continue

            index_name = resource.partition("/index/")[2]
            for low, high in _list_ranges(target):
                # The range of a DynamoDB index applies only to that element of the table's index list.
                if index_name:
                    yield ScalingRange(low, high, MatchByField("IndexName", index_name))
                else:
                    yield ScalingRange(low, high)

    return find_ranges


def _identify_target(target: ResourceState) -> tuple[str, Any]:
    """Return a target's resource id and dimension. Its physical id is `resource|dimension|namespace`."""
    resource, _, rest = target.physical_id.partition("|")
    dimension = rest.partition("|")[0]
    declared = target.properties
    return str(declared.get("ResourceId", resource)), declared.get("ScalableDimension", dimension)


def _list_ranges(target: ResourceState) -> list[tuple[Any, Any]]:
    """Return a target's ranges. While dynamic scaling is suspended, capacity can only move to a bound."""
    lows = _list_bounds(target, "MinCapacity")
    highs = _list_bounds(target, "MaxCapacity")
    flags = (
        get_path(target.properties, f"SuspendedState.DynamicScaling{way}Suspended") for way in ("In", "Out")
    )
    if all(str(flag).lower() == "true" for flag in flags):
        return [(bound, bound) for bound in (*lows, *highs)]
    return list(product(lows, highs))


def match_resource_id(kind: str, name: str) -> Callable[[ResourceState, str], bool]:
    """Build a matcher for resource ids `{kind}/{identifier}`. `name` is the resource's name property."""

    def owns(record: ResourceState, resource: str) -> bool:
        prefix, _, rest = resource.partition("/")
        return prefix == kind and rest in collect_identifiers(record, name)

    return owns


def _is_declared_action(action: Child, read: ChildRead) -> bool:
    known = [
        item
        for properties in (read.properties, read.record.baseline)
        for item in list_or_empty(properties.get("ScheduledActions"))
    ]
    return any(item.get("ScheduledActionName") == action["ScheduledActionName"] for item in known)


def _declare_actions(target: ResourceState, actions: list[Child]) -> Iterator[ResourceState]:
    """Yield the target as if it declared the added recurring actions. An `at(...)` action runs only once."""
    recurring = [action for action in actions if not action.get("Schedule", "at(").startswith("at(")]
    declared = [*list_or_empty(target.properties.get("ScheduledActions")), *recurring]
    yield replace(target, properties={**target.properties, "ScheduledActions": declared})


_TARGET = {name: f"{{props.{name}}}" for name in ("ServiceNamespace", "ResourceId", "ScalableDimension")}
_TARGET_ARNS = (build_arn_template("application-autoscaling", "scalable-target/*"),)
_TARGET_CHILDREN = (
    ChildCollection(
        name="ScalingPolicies",
        calls=(list_call("DescribeScalingPolicies", _TARGET, "ScalingPolicies"),),
        identity="PolicyName",
        omit=("Alarms", "CreationTime"),
        declared_by=(
            DeclaredBy(
                "AWS::ApplicationAutoScaling::ScalingPolicy", parent="ScalingTargetId", keys="PolicyName"
            ),
            DeclaredBy(
                "AWS::ApplicationAutoScaling::ScalingPolicy",
                keys=lambda record: record.physical_id.split("|"),
                child_key="PolicyARN",
            ),
        ),
        created_by="PutScalingPolicy",
        level=SeverityLevel.MEDIUM,
        effect="An added policy changes the target's capacity",
        removal=Removal(
            Write("DeleteScalingPolicy", {**_TARGET, "PolicyName": "{child.PolicyName}"}),
            resources=_TARGET_ARNS,
            warning="the target no longer scales on this policy",
            allows_bulk_revert=True,
        ),
    ),
    ChildCollection(
        name="Schedules",
        calls=(list_call("DescribeScheduledActions", _TARGET, "ScheduledActions"),),
        identity="ScheduledActionName",
        omit=("CreationTime",),
        is_implicit=_is_declared_action,
        unless_reported="ScheduledActions",
        as_declared=_declare_actions,
        created_by="PutScheduledAction",
        level=SeverityLevel.MEDIUM,
        effect="An added schedule changes the target's capacity",
        removal=Removal(
            Write("DeleteScheduledAction", {**_TARGET, "ScheduledActionName": "{child.ScheduledActionName}"}),
            resources=_TARGET_ARNS,
            warning="the target no longer scales on this schedule",
            allows_bulk_revert=True,
        ),
    ),
)


def _list_bounds(target: ResourceState, name: str) -> list[Any]:
    """Return the declared value of a capacity bound, then the values that scheduled actions set."""
    return [target.properties.get(name), *_list_scheduled_bounds(target, name)]


def _list_scheduled_bounds(target: ResourceState, name: str) -> list[Any]:
    actions = list_or_empty(target.properties.get("ScheduledActions"))
    return [get_path(action, f"ScalableTargetAction.{name}") for action in actions]


def _accept_scheduled(name: str) -> Controller:
    def is_scheduled(value: ControlledValue) -> bool:
        # The stack's copy of the target also has the actions that someone added.
        bounds = _list_scheduled_bounds(value.record, name)
        for target in value.stack.find_by_type(value.record.resource_type):
            if target.logical_id == value.record.logical_id:
                bounds += _list_scheduled_bounds(target, name)
        return str(value.actual) in map(str, bounds)

    return accept_if(is_scheduled)


SCALABLE_TARGET = ParentType(
    name="AWS::ApplicationAutoScaling::ScalableTarget",
    service="application-autoscaling",
    children=_TARGET_CHILDREN,
    properties={
        "MaxCapacity": Prop(
            titles=(("the target is scaled to zero", becomes(0, "0")),),
            controlled_by=_accept_scheduled("MaxCapacity"),
            evidence="ScalableTargetAction reference",
        ),
        "MinCapacity": Prop(
            controlled_by=_accept_scheduled("MinCapacity"), evidence="ScalableTargetAction reference"
        ),
        "RoleARN": Prop(kind=ComparisonKind.SERVICE_ROLE, evidence="RegisterScalableTarget reference"),
        "ScheduledActions": Prop(
            kind=KeyedList(("ScheduledActionName",)), evidence="PutScheduledAction reference"
        ),
    },
)


def _build_policy_id(policy: DeployedResource) -> str:
    """Build `ARN|dimension`. A `ScalingTargetId` is `resource|dimension|namespace`."""
    dimension = policy.fill("{props.ScalingTargetId=}").partition("|")[2].partition("|")[0]
    return f"{policy.id}|{dimension or policy.fill('{props.ScalableDimension}')}"


_METRIC = "TargetTrackingScalingPolicyConfiguration.PredefinedMetricSpecification"

SCALING_POLICY = ResourceType(
    name="AWS::ApplicationAutoScaling::ScalingPolicy",
    reader_id=_build_policy_id,
    attributes={"Arn": "{id}"},
    properties={
        "PredictiveScalingPolicyConfiguration.SchedulingBufferTime": Prop(
            default=300, evidence="PredictiveScalingPolicyConfiguration reference"
        ),
        "StepScalingPolicyConfiguration.Cooldown": Prop(
            default=300, evidence="StepScalingPolicyConfiguration reference"
        ),
    },
    dependencies=(
        only_with(
            f"{_METRIC}.PredefinedMetricType",
            "ALBRequestCountPerTarget",
            paths=(f"{_METRIC}.ResourceLabel",),
            evidence="PredefinedMetricSpecification reference",
        ),
    ),
)
