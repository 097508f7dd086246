"""Group settings that schedules, scaling policies, ECS and CodeDeploy change."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import product
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.controllers import (
    ControlledValue,
    Controller,
    accept_if,
    get_setting,
    is_later_version,
)
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import (
    MatchByField,
    ScalingRange,
    SiblingLookup,
    collect_identifiers,
    list_or_empty,
    refers_to,
)
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.types import Prop, ResourceType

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
    providers = (
        other.properties.get("AutoScalingGroupProvider")
        for other in stack.find_by_type("AWS::ECS::CapacityProvider")
    )
    return any(
        refers_to(get_path(provider, "AutoScalingGroupArn"), record, "AutoScalingGroupName")
        and get_path(provider, feature) != "DISABLED"
        for provider in providers
    )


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
    return accept_if(
        lambda value: (
            str(value.actual) != str(value.expected)
            and any(
                str(value.actual) in map(str, _list_scheduled(value.record, stack, name))
                for stack in (value.stack, value.other_stacks)
            )
        )
    )


def find_capacity_ranges(record: ResourceState, stack: SiblingLookup) -> Iterator[ScalingRange]:
    """Yield the desired capacities that schedules set, and the group's bounds if it scales dynamically."""
    lows, highs, desired = (
        _list_scheduled(record, stack, name) for name in ("MinSize", "MaxSize", "DesiredCapacity")
    )
    # A schedule that moves a bound past the capacity also moves the capacity to that bound.
    yield from ((size, size) for size in (*lows, *highs, *desired))
    tags = list_or_empty(record.properties.get("Tags"))
    if (
        _find_attached(record, stack, "ScalingPolicy")
        or _has_capacity_provider(record, stack, "ManagedScaling.Status")
        or any(map(MatchByField("Key", "k8s.io/cluster-autoscaler/enabled"), tags))
    ):
        yield from product([get_setting(record, "MinSize"), *lows], [get_setting(record, "MaxSize"), *highs])


def _is_next_occurrence(value: ControlledValue) -> bool:
    """Match a later start time of a recurring action, for which AWS reports the next run."""
    # A cron expression recurs within a year.
    years = {str(value.expected)[:4], str(datetime.now(UTC).year + 1)}
    is_time = str(value.actual).endswith("Z") and str(value.actual)[:4] <= max(years)
    return (
        is_time
        and "Recurrence" in value.record.properties
        and is_later_version(value.expected, value.actual, fixed_parts=0)
    )


SCHEDULED_ACTION = ResourceType(
    name="AWS::AutoScaling::ScheduledAction",
    properties={"StartTime": Prop(controlled_by=accept_if(_is_next_occurrence), evidence=RECORDED)},
)
