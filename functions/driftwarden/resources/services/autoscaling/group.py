"""Auto Scaling groups."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.autoscaling.children import GROUP_CHILDREN
from driftwarden.resources.services.autoscaling.controllers import (
    accept_scheduled_size,
    find_capacity_ranges,
    find_declared_traffic_sources,
    find_managed_hooks,
    find_traffic_source_ids,
)
from driftwarden.resources.services.autoscaling.dependencies import (
    GROUP_DEPENDENCIES,
    drop_conflicting_fields,
)
from driftwarden.resources.services.autoscaling.tags import (
    read_tags,
    update_tags,
)
from driftwarden.resources.services.autoscaling.updates import (
    ATTACHMENT_SUFFIXES,
    check_not_scaled,
    update_attachments,
    update_metrics,
)
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import map_items, non_empty, pick
from driftwarden.resources.spec.follow_ups import FollowUp
from driftwarden.resources.spec.iam_actions import INSTANCE_LAUNCH
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.sorting import sort_by
from driftwarden.resources.spec.sources import CDKD_READER, RECORDED, SCHEMA_DESCRIPTION, TERRAFORM
from driftwarden.resources.spec.warnings import (
    CARRIES_TRAFFIC,
    RevertWarning,
    becomes,
    decreases,
    removes_elements,
)
from driftwarden.resources.spec.watched import WatchedField, select_fields, watch_additions
from driftwarden.resources.spec.writes import CustomWrite, ListWrite, Write

_NOT_FOUND_CODES = ("ValidationError: AutoScalingGroup name not found",)

_LOAD_BALANCERS = frozenset({"elb", "elbv2"})
"""Traffic sources that also show under LoadBalancerNames and TargetGroupARNs."""


def _split_subnets(text: str) -> list[str]:
    return [subnet.strip() for subnet in text.split(",") if subnet.strip()]


def _group_values(items: Iterable[Mapping[str, Any]], by: str, field: str) -> dict[str, list[str]]:
    groups: dict[str, set[str]] = {}
    for item in items:
        if item.get(by) is not None and item.get(field) is not None:
            groups.setdefault(item[by], set()).add(item[field])
    return {key: sorted(groups[key]) for key in sorted(groups)}


def _convert_metrics(enabled: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    grouped = _group_values(enabled, "Granularity", "Metric")
    return [{"Granularity": granularity, "Metrics": metrics} for granularity, metrics in grouped.items()]


def _convert_notifications(configurations: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    grouped = _group_values(configurations, "TopicARN", "NotificationType")
    return [{"TopicARN": topic, "NotificationTypes": kinds} for topic, kinds in grouped.items()]


def _convert_single_notification(configurations: list[Mapping[str, Any]]) -> Any:
    """Convert to the legacy property, which holds only one topic."""
    found = _convert_notifications(configurations)
    if len(found) != 1:
        return ABSENT
    return found[0]


def _convert_traffic_sources(sources: list[Mapping[str, Any]]) -> Any:
    kept = [
        source for source in sources if source.get("Identifier") and source.get("Type") not in _LOAD_BALANCERS
    ]
    return sort_by("Identifier")(map_items(pick("Identifier", "Type"))(kept))


def _convert_hooks(hooks: list[Mapping[str, Any]]) -> Any:
    fields = pick(
        "DefaultResult",
        "HeartbeatTimeout",
        "LifecycleHookName",
        "LifecycleTransition",
        "NotificationMetadata",
        "NotificationTargetARN",
        "RoleARN",
    )
    return sort_by("LifecycleHookName")(map_items(fields)(hooks))


_ID_PARAMS: Final = {"AutoScalingGroupName": "{id}"}
_GROUP = Write(
    "UpdateAutoScalingGroup", _ID_PARAMS, check=check_not_scaled, finalize_request=drop_conflicting_fields
)
_DETACH_WARNING = RevertWarning(
    "instances are detached from a removed target group or load balancer",
    removes_elements,
    safeguard=CARRIES_TRAFFIC,
)
_ATTACH = CustomWrite(
    update_attachments,
    tuple(verb + suffix for suffix in ATTACHMENT_SUFFIXES.values() for verb in ("Attach", "Detach")),
)
_METRICS = CustomWrite(update_metrics, ("EnableMetricsCollection", "DisableMetricsCollection"))
_HOOKS = ListWrite("PutLifecycleHook", "DeleteLifecycleHook", _ID_PARAMS, key="LifecycleHookName")
# A put replaces the notification types of one topic.
_NOTIFICATIONS = ListWrite(
    "PutNotificationConfiguration", "DeleteNotificationConfiguration", _ID_PARAMS, key="TopicARN"
)
_TAG = CustomWrite(update_tags, ("CreateOrUpdateTags", "DeleteTags"))


_ATTACHED_IDS = Prop(empty=[], write=_ATTACH, warn=_DETACH_WARNING, owned_by=find_traffic_source_ids)


def _read_warm_pool(context: ResourceRead) -> Any:
    pool = context.get("WarmPoolConfiguration", {})
    if pool.get("Status") == "PendingDelete":
        return ABSENT
    return select_fields(pool, "InstanceReusePolicy", "MaxGroupPreparedCapacity", "MinSize", "PoolState")


AUTO_SCALING_GROUP = ParentType(
    name="AWS::AutoScaling::AutoScalingGroup",
    deploy_inputs=("InstanceId", "SkipZonalShiftValidation"),
    attributes={"AutoScalingGroupARN": LiveAttribute("AutoScalingGroupARN")},
    not_found_codes=_NOT_FOUND_CODES,
    batches=(
        BatchRead(
            "DescribeAutoScalingGroups",
            {"AutoScalingGroupNames": RESOURCE_NAMES},
            items_path="AutoScalingGroups",
            item_name="AutoScalingGroupName",
            max_names=50,
        ),
    ),
    calls=(
        Call(
            "DescribeAutoScalingGroups",
            {"AutoScalingGroupNames": ["{id}"]},
            result_path="AutoScalingGroups.0",
            status_path="Status",
        ),
        Call(
            "DescribeLifecycleHooks",
            {"AutoScalingGroupName": "{id}"},
            result_path="LifecycleHooks",
            result_key="hooks",
            not_configured_codes=_NOT_FOUND_CODES,
        ),
        Call(
            "DescribeTrafficSources",
            {"AutoScalingGroupName": "{id}"},
            result_path="TrafficSources",
            result_key="traffic",
            paginate=("NextToken", "NextToken"),
            not_configured_codes=_NOT_FOUND_CODES,
        ),
        Call(
            "DescribeNotificationConfigurations",
            {"AutoScalingGroupNames": ["{id}"]},
            result_path="NotificationConfigurations",
            result_key="notifications",
            paginate=True,
            not_configured_codes=_NOT_FOUND_CODES,
        ),
    ),
    evidence="UpdateAutoScalingGroup reference",
    update_read_calls=(Call("DescribePolicies"), Call("DescribeScheduledActions")),
    children=GROUP_CHILDREN,
    derived_from={"AvailabilityZones": ("VPCZoneIdentifier",), "DesiredCapacity": ("MinSize", "MaxSize")},
    uncaptured=("LaunchConfigurationName", "NotificationConfiguration", "PlacementGroup"),
    creation_marker="CreatedTime",
    non_schema_fields={
        # A rolling update suspends the processes that its `UpdatePolicy` lists.
        "SuspendedProcesses": watch_additions("SuspendedProcesses", "ProcessName", is_used_by_deploys=True),
        "WarmPool": WatchedField(
            _read_warm_pool,
            empty={},
            owned_by=attached_by("AWS::AutoScaling::WarmPool", "AutoScalingGroupName"),
            set_by=("PutWarmPool",),
        ),
    },
    properties={
        "AutoScalingGroupName": Prop(),
        "AvailabilityZoneDistribution": Prop(write=_GROUP),
        "AvailabilityZoneIds": Prop(non_empty()),
        "AvailabilityZoneImpairmentPolicy": Prop(write=_GROUP),
        "AvailabilityZones": Prop(empty=[], write=_GROUP, unset=ABSENT, evidence=CDKD_READER),
        "CapacityRebalance": Prop(empty=False, write=_GROUP),
        "CapacityReservationSpecification": Prop(write=_GROUP),
        "Context": Prop(write=_GROUP),
        "Cooldown": Prop(
            response_path="DefaultCooldown", write=_GROUP, request_path="DefaultCooldown", unset=300
        ),
        "DefaultInstanceWarmup": Prop(write=_GROUP, unset=-1),
        "DeletionProtection": Prop(
            empty="none",
            write=_GROUP,
            warn=RevertWarning("deletion protection is disabled", becomes("none")),
        ),
        "DesiredCapacity": Prop(
            write=_GROUP,
            warn=RevertWarning("instances are terminated", decreases),
            autoscaled_by=find_capacity_ranges,
            evidence=SCHEMA_DESCRIPTION,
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
            dependent_actions=INSTANCE_LAUNCH,
            write=_GROUP,
            unset={},
            warn="new instances are launched from another version",
        ),
        "LifecycleHookSpecificationList": Prop(
            _convert_hooks, response_path="hooks", empty=[], write=_HOOKS, owned_by=find_managed_hooks
        ),
        "LoadBalancerNames": _ATTACHED_IDS,
        "MaxInstanceLifetime": Prop(write=_GROUP, unset=0),
        "MaxSize": Prop(
            empty=0,
            write=_GROUP,
            unset=ABSENT,
            warn=RevertWarning("instances above the maximum size are terminated", decreases),
            controlled_by=accept_scheduled_size("MaxSize"),
            evidence=SCHEMA_DESCRIPTION,
        ),
        "MetricsCollection": Prop(
            _convert_metrics,
            response_path="EnabledMetrics",
            empty=[],
            write=_METRICS,
            kind=ComparisonKind.SET,
            evidence=TERRAFORM,
        ),
        "MinSize": Prop(
            empty=0,
            write=_GROUP,
            unset=ABSENT,
            evidence=CDKD_READER,
            controlled_by=accept_scheduled_size("MinSize"),
        ),
        "MixedInstancesPolicy": Prop(
            dependent_actions=INSTANCE_LAUNCH,
            write=_GROUP,
            unset={},
            warn="new instances are launched from another version",
        ),
        "MixedInstancesPolicy.InstancesDistribution.OnDemandPercentageAboveBaseCapacity": Prop(
            default=100, evidence="InstancesDistribution reference"
        ),
        "NewInstancesProtectedFromScaleIn": Prop(empty=False, write=_GROUP),
        "NotificationConfiguration": Prop(_convert_single_notification, response_path="notifications"),
        "NotificationConfigurations": Prop(
            _convert_notifications,
            response_path="notifications",
            empty=[],
            write=_NOTIFICATIONS,
            serialize=map_items(lambda notification: {"NotificationTypes": [], **notification}),
            kind=ComparisonKind.SET,
            evidence=RECORDED,
        ),
        "PlacementGroup": Prop(non_empty(), write=_GROUP, unset=""),
        "ServiceLinkedRoleARN": Prop(write=_GROUP),
        "Tags": Prop(read=read_tags, empty=[], write=_TAG),
        "TargetGroupARNs": _ATTACHED_IDS,
        "TerminationPolicies": Prop(
            empty=[], write=_GROUP, unset=["Default"], initial_value=["Default"], evidence=RECORDED
        ),
        "TrafficSources": Prop(
            _convert_traffic_sources,
            response_path="traffic",
            empty=[],
            write=_ATTACH,
            warn=_DETACH_WARNING,
            owned_by=find_declared_traffic_sources,
        ),
        "VPCZoneIdentifier": Prop(_split_subnets, empty=[], write=_GROUP, serialize=",".join, unset=ABSENT),
    },
    dependencies=GROUP_DEPENDENCIES,
    writes=(_GROUP, _ATTACH, _METRICS, _HOOKS, _NOTIFICATIONS, _TAG),
    alternatives=(tuple(ATTACHMENT_SUFFIXES),),
    follow_up=FollowUp(
        "running instances keep the configuration that they were launched with until they are replaced",
        lambda group, _: [
            ("autoscaling", "start-instance-refresh", "--auto-scaling-group-name", group.physical_id)
        ],
        needed_for=("LaunchConfigurationName", "LaunchTemplate", "MixedInstancesPolicy", "PlacementGroup"),
    ),
)
