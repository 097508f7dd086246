"""Amazon EC2 Auto Scaling."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.resources.caution import Caution, becomes, loses, lower
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import each, non_empty, pick, sorted_by, tag_list
from driftwarden.resources.siblings import Stack, With, listed, names_of, refers
from driftwarden.resources.sources import DEPLOY_TOOL, DESCRIBED, RECORDED, TERRAFORM
from driftwarden.resources.spec import By, Call, Items, Prop, ResourceType, Write
from driftwarden.resources.together import NAMES, Batch

_GONE = ("ValidationError: AutoScalingGroup name not found",)

_LOAD_BALANCERS = frozenset({"elb", "elbv2"})
"""Traffic sources that also show under LoadBalancerNames and TargetGroupARNs."""


def _subnets(text: str) -> list[str]:
    return [subnet.strip() for subnet in text.split(",") if subnet.strip()]


def _grouped(items: Iterable[Mapping[str, Any]], by: str, member: str) -> dict[str, list[str]]:
    groups: dict[str, set[str]] = {}
    for item in items:
        if item.get(by) is not None and item.get(member) is not None:
            groups.setdefault(item[by], set()).add(item[member])
    return {key: sorted(groups[key]) for key in sorted(groups)}


def _metrics(enabled: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    grouped = _grouped(enabled, "Granularity", "Metric")
    return [{"Granularity": granularity, "Metrics": metrics} for granularity, metrics in grouped.items()]


def _notifications(configurations: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    grouped = _grouped(configurations, "TopicARN", "NotificationType")
    return [{"TopicARN": topic, "NotificationTypes": kinds} for topic, kinds in grouped.items()]


def _only_notification(configurations: list[Mapping[str, Any]]) -> Any:
    """Convert to the legacy property, which holds only one topic."""
    found = _notifications(configurations)
    return found[0] if len(found) == 1 else ABSENT


def _traffic_sources(sources: list[Mapping[str, Any]]) -> Any:
    kept = [s for s in sources if s.get("Identifier") and s.get("Type") not in _LOAD_BALANCERS]
    return sorted_by("Identifier")(each(pick("Identifier", "Type"))(kept))


def _hooks(hooks: list[Mapping[str, Any]]) -> Any:
    members = pick(
        "DefaultResult",
        "HeartbeatTimeout",
        "LifecycleHookName",
        "LifecycleTransition",
        "NotificationMetadata",
        "NotificationTargetARN",
        "RoleARN",
    )
    return sorted_by("LifecycleHookName")(each(members)(hooks))


_TEMPLATES: Final = ("LaunchTemplate", "MixedInstancesPolicy")


def _keep_capacity(update: Update) -> None:
    if update.differs("DesiredCapacity") and _is_scaled(update):
        raise UpdateFailed("scaling sets its DesiredCapacity, which a revert would undo")


def _is_scaled(update: Update) -> bool:
    group = {"AutoScalingGroupName": update.id}
    policies = update.ask("DescribePolicies", group).get("ScalingPolicies")
    return bool(policies or update.ask("DescribeScheduledActions", group).get("ScheduledUpdateGroupActions"))


def _one_of_each(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Drop mutually exclusive fields.

    Subnets imply Availability Zones. A launch template and a mixed instances policy replace each other.
    """
    if update.desired.get("VPCZoneIdentifier"):
        request.pop("AvailabilityZones", None)
    drifted = {name: request.pop(name) for name in _TEMPLATES if name in request}
    named = [name for name in drifted if not update.unset(name)]
    declared = [name for name in named if name in update.record.properties] or named
    if drifted and not declared:
        raise UpdateFailed("the baseline has no launch template or mixed instances policy")
    request |= {name: _one_name(drifted[name]) for name in declared[:1]}
    return request if len(request) > 1 else {}


def _one_name(value: Any) -> Any:
    """Keep only the id of a launch template; the API rejects id and name together."""
    if isinstance(value, Mapping):
        both = {"LaunchTemplateId", "LaunchTemplateName"} <= value.keys()
        kept = (k for k in value if not (both and k == "LaunchTemplateName"))
        return {k: _one_name(value[k]) for k in kept}
    return [_one_name(item) for item in value] if isinstance(value, list) else value


def _passed_on(tags: Any) -> dict[str, bool]:
    named = [tag for tag in listed(tags) if isinstance(tag, Mapping) and "PropagateAtLaunch" in tag]
    return {str(tag.get("Key")): tag["PropagateAtLaunch"] in (True, "true") for tag in named}


def _turned(held: Any, declared: Any) -> dict[str, bool]:
    wanted = _passed_on(declared)
    return {key: on for key, on in _passed_on(held).items() if wanted.get(key, on) != on}


def _tags(reading: Reading) -> Any:
    """Read tags. cdkd does not capture PropagateAtLaunch, so with a capture add it only where declared."""
    held = reading.get("main.Tags")
    if held is ABSENT:
        return ABSENT
    if reading.record.observed is None:
        return each(pick("Key", "Value", "PropagateAtLaunch"))(held)
    now, declared = _passed_on(held), _passed_on(reading.get("props.Tags", []))
    said = {key: {"PropagateAtLaunch": now[key]} for key in now.keys() & declared.keys()}
    return [{**tag, **said.get(tag["Key"], {})} for tag in tag_list(held)]


def _tag(update: Update) -> None:
    """Update tags, taking the required PropagateAtLaunch from the template or the live tag."""
    wrong, extra = update.tag_changes()
    group = {"ResourceId": update.id, "ResourceType": "auto-scaling-group"}
    if extra:
        update.call("DeleteTags", {"Tags": [{**group, "Key": key} for key in extra]})
    held, declared = update.get("main.Tags", []), update.record.properties.get("Tags")
    turned = _turned(held, declared).keys() - set(extra)
    wrong = {tag["Key"]: tag.get("Value", "") for tag in held if tag["Key"] in turned} | wrong
    if wrong:
        passed_on = _passed_on(held) | _passed_on(declared)
        tags = [
            {**group, "Key": key, "Value": value, "PropagateAtLaunch": passed_on.get(key, False)}
            for key, value in sorted(wrong.items())
        ]
        update.call("CreateOrUpdateTags", {"Tags": tags})


_ATTACHED: Final = {
    "LoadBalancerNames": ("LoadBalancers", "LoadBalancerNames"),
    "TargetGroupARNs": ("LoadBalancerTargetGroups", "TargetGroupARNs"),
    "TrafficSources": ("TrafficSources", "TrafficSources"),
}


def _attach(update: Update) -> None:
    """Attach before detaching, so that traffic is not interrupted."""
    for verb, ours, theirs in (
        ("Attach", update.desired, update.live),
        ("Detach", update.live, update.desired),
    ):
        for name, (what, member) in _ATTACHED.items():
            items = [item for item in ours.get(name) or () if item not in (theirs.get(name) or ())]
            if items and update.differs(name):
                update.call(f"{verb}{what}", {"AutoScalingGroupName": update.id, member: items})


def _collect(update: Update) -> None:
    """Enable and disable metrics. An entry without `Metrics` means all metrics."""
    wanted, live = (_metrics_of(bag.get("MetricsCollection")) for bag in (update.desired, update.live))
    group = {"AutoScalingGroupName": update.id}
    for granularity in sorted({granularity for granularity, _ in wanted - live}):
        metrics = sorted(metric for each, metric in wanted - live if each == granularity and metric != _ALL)
        named = {"Metrics": metrics} if metrics else {}
        update.call("EnableMetricsCollection", {**group, "Granularity": granularity, **named})
    extra = sorted(metric for _, metric in live - wanted)
    if extra and not any(metric == _ALL for _, metric in wanted):
        update.call("DisableMetricsCollection", {**group, "Metrics": extra})


_ALL: Final = "all metrics"


def _metrics_of(entries: Any) -> set[tuple[str, str]]:
    return {
        (entry.get("Granularity", "1Minute"), metric)
        for entry in entries or ()
        for metric in entry.get("Metrics") or [_ALL]
    }


_NAMED: Final = {"AutoScalingGroupName": "{id}"}
_GROUP = Write("UpdateAutoScalingGroup", _NAMED, check=_keep_capacity, complete=_one_of_each)
_ATTACH = By(
    _attach,
    (
        "AttachLoadBalancers",
        "DetachLoadBalancers",
        "AttachLoadBalancerTargetGroups",
        "DetachLoadBalancerTargetGroups",
        "AttachTrafficSources",
        "DetachTrafficSources",
    ),
)
_COLLECT = By(_collect, ("EnableMetricsCollection", "DisableMetricsCollection"))
_HOOKS = Items("PutLifecycleHook", "DeleteLifecycleHook", _NAMED, key="LifecycleHookName")
# A put replaces the notification types of one topic.
_NOTIFICATIONS = Items(
    "PutNotificationConfiguration", "DeleteNotificationConfiguration", _NAMED, key="TopicARN"
)
_TAG = By(_tag, ("CreateOrUpdateTags", "DeleteTags"))


def _lifecycle_hooks(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("AWS::AutoScaling::LifecycleHook"):
        if refers(other.properties.get("AutoScalingGroupName"), record, "AutoScalingGroupName"):
            for name in names_of(other, "LifecycleHookName"):
                yield With("LifecycleHookName", name)


def _between_bounds(record: Record, stack: Stack) -> Iterator[tuple[Any, Any]]:
    """Yield (MinSize, MaxSize) if another resource in the stack scales the group."""
    scalers = stack.of_type("AWS::AutoScaling::ScalingPolicy", "AWS::AutoScaling::ScheduledAction")
    scaled = any(
        refers(other.properties.get("AutoScalingGroupName"), record, "AutoScalingGroupName")
        for other in scalers
    )
    for provider in stack.of_type("AWS::ECS::CapacityProvider"):
        settings = provider.properties.get("AutoScalingGroupProvider")
        arn = settings.get("AutoScalingGroupArn") if isinstance(settings, Mapping) else None
        scaled = scaled or refers(arn, record, "AutoScalingGroupName")
    if scaled:
        yield record.baseline.get("MinSize"), record.baseline.get("MaxSize")


_RESERVED: Final = "CapacityReservationSpecification.CapacityReservationTarget"

AUTO_SCALING_GROUP = ResourceType(
    name="AWS::AutoScaling::AutoScalingGroup",
    service="autoscaling",
    gone=_GONE,
    batches=(
        Batch(
            "DescribeAutoScalingGroups",
            {"AutoScalingGroupNames": NAMES},
            "AutoScalingGroups",
            "AutoScalingGroupName",
            most=50,
        ),
    ),
    calls=(
        Call("DescribeAutoScalingGroups", {"AutoScalingGroupNames": ["{id}"]}, at="AutoScalingGroups.0"),
        Call(
            "DescribeLifecycleHooks",
            {"AutoScalingGroupName": "{id}"},
            at="LifecycleHooks",
            into="hooks",
            absent=_GONE,
        ),
        Call(
            "DescribeTrafficSources",
            {"AutoScalingGroupName": "{id}"},
            at="TrafficSources",
            into="traffic",
            pages=("NextToken", "NextToken"),
            absent=_GONE,
        ),
        Call(
            "DescribeNotificationConfigurations",
            {"AutoScalingGroupNames": ["{id}"]},
            at="NotificationConfigurations",
            into="notifications",
            pages=True,
            absent=_GONE,
        ),
    ),
    evidence="UpdateAutoScalingGroup reference",
    asks=(Call("DescribePolicies"), Call("DescribeScheduledActions")),
    properties={
        "AutoScalingGroupName": Prop(),
        "AvailabilityZoneDistribution": Prop(write=_GROUP),
        "AvailabilityZoneIds": Prop(non_empty()),
        "AvailabilityZoneImpairmentPolicy": Prop(write=_GROUP),
        "AvailabilityZones": Prop(empty=[], write=_GROUP, unset=ABSENT, evidence=DEPLOY_TOOL),
        "CapacityRebalance": Prop(empty=False, write=_GROUP),
        "CapacityReservationSpecification": Prop(write=_GROUP),
        "Context": Prop(write=_GROUP),
        "Cooldown": Prop(at="DefaultCooldown", write=_GROUP, to="DefaultCooldown", unset=300),
        "DefaultInstanceWarmup": Prop(write=_GROUP, unset=-1),
        "DeletionProtection": Prop(
            empty="none",
            write=_GROUP,
            warn=Caution("deletion protection is disabled", becomes("none")),
        ),
        "DesiredCapacity": Prop(
            write=_GROUP,
            warn=Caution("instances are terminated", lower),
            moved_by=_between_bounds,
            evidence=DESCRIBED,
        ),
        "DesiredCapacityType": Prop(write=_GROUP, unset="units"),
        "HealthCheckGracePeriod": Prop(write=_GROUP, unset=0),
        "HealthCheckType": Prop(write=_GROUP, unset="EC2"),
        "InstanceLifecyclePolicy": Prop(
            write=_GROUP, unset={"RetentionTriggers": {"TerminateHookAbandon": "terminate"}}
        ),
        "InstanceLifecyclePolicy.RetentionTriggers.TerminateHookAbandon": Prop(default="terminate"),
        "InstanceMaintenancePolicy": Prop(
            write=_GROUP, unset={"MinHealthyPercentage": -1, "MaxHealthyPercentage": -1}
        ),
        "LaunchConfigurationName": Prop(),
        "LaunchTemplate": Prop(
            pick("LaunchTemplateId", "LaunchTemplateName", "Version"),
            write=_GROUP,
            unset={},
            warn="new instances are launched from another version",
        ),
        "LifecycleHookSpecificationList": Prop(
            _hooks, at="hooks", empty=[], write=_HOOKS, owned_by=_lifecycle_hooks
        ),
        "LoadBalancerNames": Prop(empty=[], write=_ATTACH),
        "MaxInstanceLifetime": Prop(write=_GROUP, unset=0),
        "MaxSize": Prop(
            empty=0, write=_GROUP, unset=ABSENT, warn=Caution("instances above it are terminated", lower)
        ),
        "MetricsCollection": Prop(
            _metrics, at="EnabledMetrics", empty=[], write=_COLLECT, kind=Kind.SET, evidence=TERRAFORM
        ),
        "MinSize": Prop(empty=0, write=_GROUP, unset=ABSENT, evidence=DEPLOY_TOOL),
        "MixedInstancesPolicy": Prop(
            write=_GROUP, unset={}, warn="new instances are launched from another version"
        ),
        "NewInstancesProtectedFromScaleIn": Prop(empty=False, write=_GROUP),
        "NotificationConfiguration": Prop(_only_notification, at="notifications"),
        "NotificationConfigurations": Prop(
            _notifications,
            at="notifications",
            empty=[],
            write=_NOTIFICATIONS,
            send=each(lambda one: {"NotificationTypes": [], **one}),
            kind=Kind.SET,
            evidence=RECORDED,
        ),
        "PlacementGroup": Prop(non_empty(), write=_GROUP, unset=""),
        "ServiceLinkedRoleARN": Prop(write=_GROUP),
        "Tags": Prop(read=_tags, empty=[], write=_TAG),
        "TargetGroupARNs": Prop(
            empty=[],
            write=_ATTACH,
            warn=Caution("instances are detached from target groups not in the baseline", loses),
        ),
        "TerminationPolicies": Prop(empty=[], write=_GROUP, unset=["Default"]),
        "TrafficSources": Prop(_traffic_sources, at="traffic", empty=[], write=_ATTACH),
        "VPCZoneIdentifier": Prop(_subnets, empty=[], write=_GROUP, send=",".join, unset=ABSENT),
    },
    writes=(_GROUP, _ATTACH, _COLLECT, _HOOKS, _NOTIFICATIONS, _TAG),
)

WARM_POOL = ResourceType(
    name="AWS::AutoScaling::WarmPool",
    evidence="PutWarmPool reference",
    properties={"MinSize": Prop(default=0), "PoolState": Prop(default="Stopped")},
)


TYPES = (AUTO_SCALING_GROUP, WARM_POOL)
