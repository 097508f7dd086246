"""Group settings that schedules, scaling policies, ECS and CodeDeploy change."""

from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import product
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.controllers import ControlledValue, Controller, accept_if, get_setting
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import (
    MatchByField,
    ScalingRange,
    SiblingLookup,
    collect_identifiers,
    list_or_empty,
    refers_to,
)
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.versions import is_later_version

_CODEDEPLOY_HOOK_PREFIX: Final = "CodeDeploy-managed-automatic-"
_ECS_DRAINING_HOOK: Final = "ecs-managed-draining-termination-hook"


def _find_attached(record: ResourceState, stack: SiblingLookup, kind: str) -> list[ResourceState]:
    name = "AutoScalingGroupName"
    return [
        other
        for other in stack.find_by_type(f"AWS::AutoScaling::{kind}")
        if refers_to(other.properties.get(name), record, name)
    ]


def _has_capacity_provider(record: ResourceState, stack: SiblingLookup, feature: str) -> bool:
    """Return whether an ECS capacity provider uses the group without disabling the feature at this path."""
    for other in stack.find_by_type("AWS::ECS::CapacityProvider"):
        provider = other.properties.get("AutoScalingGroupProvider")
        uses_group = refers_to(get_path(provider, "AutoScalingGroupArn"), record, "AutoScalingGroupName")
        if uses_group and get_path(provider, feature) != "DISABLED":
            return True
    return False


def find_managed_hooks(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Match the hooks that the stack declares, or that its capacity providers and deployment groups add."""
    for hook in _find_attached(record, stack, "LifecycleHook"):
        for name in collect_identifiers(hook, "LifecycleHookName"):
            yield MatchByField("LifecycleHookName", name.rpartition("|")[2])
    if _has_capacity_provider(record, stack, "ManagedDraining"):
        yield MatchByField("LifecycleHookName", _ECS_DRAINING_HOOK)

    for group in stack.find_by_type("AWS::CodeDeploy::DeploymentGroup"):
        names = list_or_empty(group.properties.get("AutoScalingGroups"))
        if any(refers_to(name, record, "AutoScalingGroupName") for name in names):
            yield lambda hook: str(get_path(hook, "LifecycleHookName")).startswith(_CODEDEPLOY_HOOK_PREFIX)


def find_declared_traffic_sources(record: ResourceState, _: SiblingLookup) -> Iterator[Any]:
    """Match the traffic sources that mirror the declared target groups and load balancers."""
    for name in ("TargetGroupARNs", "LoadBalancerNames"):
        yield from (MatchByField("Identifier", item) for item in list_or_empty(record.properties.get(name)))


def find_traffic_source_ids(record: ResourceState, _: SiblingLookup) -> Iterator[Any]:
    """Yield the target groups and load balancers that are declared as traffic sources."""
    return (get_path(item, "Identifier") for item in list_or_empty(record.properties.get("TrafficSources")))


def _list_scheduled(record: ResourceState, stack: SiblingLookup, name: str) -> list[Any]:
    actions = _find_attached(record, stack, "ScheduledAction")
    return [action.properties[name] for action in actions if name in action.properties]


def accept_scheduled_size(name: str) -> Controller:
    """Build a rule that accepts the values to which any stack's scheduled actions set a size property."""

    def is_scheduled(value: ControlledValue) -> bool:
        if str(value.actual) == str(value.expected):
            return False
        for stack in (value.stack, value.other_stacks):
            sizes = _list_scheduled(value.record, stack, name)
            if str(value.actual) in map(str, sizes):
                return True
        return False

    return accept_if(is_scheduled)


def find_capacity_ranges(record: ResourceState, stack: SiblingLookup) -> Iterator[ScalingRange]:
    """Yield the desired capacities that schedules set, and the group's bounds if it scales dynamically.

    Schedules can move either bound, so every combination is allowed.
    """
    lows = _list_scheduled(record, stack, "MinSize")
    highs = _list_scheduled(record, stack, "MaxSize")
    desired = _list_scheduled(record, stack, "DesiredCapacity")
    # A schedule that moves a bound past the capacity also moves the capacity to that bound.
    for size in (*lows, *highs, *desired):
        yield ScalingRange(size, size)

    if _scales_dynamically(record, stack):
        for low, high in product(
            [get_setting(record, "MinSize"), *lows], [get_setting(record, "MaxSize"), *highs]
        ):
            yield ScalingRange(low, high)


def _scales_dynamically(record: ResourceState, stack: SiblingLookup) -> bool:
    if _find_attached(record, stack, "ScalingPolicy"):
        return True
    if _has_capacity_provider(record, stack, "ManagedScaling.Status"):
        return True
    tags = list_or_empty(record.properties.get("Tags"))
    return any(get_path(tag, "Key") == "k8s.io/cluster-autoscaler/enabled" for tag in tags)


def _is_next_occurrence(value: ControlledValue) -> bool:
    """Match a later start time of a recurring action, for which AWS reports the next run.

    Times have the form `2026-01-31T08:00:00Z`, so they can be compared number by number, like versions.
    """
    # A cron expression recurs within a year, so a more distant start is an edit.
    expected_year = str(value.expected)[:4]
    next_year = str(datetime.now(UTC).year + 1)
    start_time = str(value.actual)
    if not start_time.endswith("Z") or start_time[:4] > max(expected_year, next_year):
        return False

    is_recurring = "Recurrence" in value.record.properties
    return is_recurring and is_later_version(value.expected, value.actual, fixed_parts=0)


SCHEDULED_ACTION = ResourceType(
    name="AWS::AutoScaling::ScheduledAction",
    properties={
        "StartTime": Prop(
            controlled_by=accept_if(_is_next_occurrence), survives_deploy=True, evidence=RECORDED
        )
    },
)
