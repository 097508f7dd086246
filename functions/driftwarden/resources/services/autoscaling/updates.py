"""Revert the load balancers and metrics of an Auto Scaling group, and protect its scaled capacity."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import Properties
from driftwarden.resources.spec.protocols import ResourceUpdate


def check_not_scaled(update: ResourceUpdate) -> None:
    """Fail if the revert changes the desired capacity of a group with scaling policies or schedules."""
    if update.differs("DesiredCapacity") and _is_scaled(update):
        raise UpdateFailed("scaling sets its DesiredCapacity, which a revert would undo")


def _is_scaled(update: ResourceUpdate) -> bool:
    group = {"AutoScalingGroupName": update.id}
    policies = update.call_read("DescribePolicies", group).get("ScalingPolicies")
    return bool(
        policies or update.call_read("DescribeScheduledActions", group).get("ScheduledUpdateGroupActions")
    )


ATTACHMENT_SUFFIXES: Final = {
    "LoadBalancerNames": "LoadBalancers",
    "TargetGroupARNs": "LoadBalancerTargetGroups",
    "TrafficSources": "TrafficSources",
}
"""By property, the suffix of its Attach and Detach operations."""


def update_attachments(update: ResourceUpdate) -> None:
    """Attach before detaching, so that traffic is not interrupted."""
    _send_attachments(update, "Attach", listed_in=update.desired, missing_from=update.live)
    _send_attachments(update, "Detach", listed_in=update.live, missing_from=update.desired)


def _send_attachments(
    update: ResourceUpdate, verb: str, *, listed_in: Properties, missing_from: Properties
) -> None:
    for name, suffix in ATTACHMENT_SUFFIXES.items():
        items = [item for item in listed_in.get(name) or () if item not in (missing_from.get(name) or ())]
        if items and update.differs(name):
            update.call(f"{verb}{suffix}", {"AutoScalingGroupName": update.id, name: items})


def update_metrics(update: ResourceUpdate) -> None:
    """Enable and disable metrics. An entry without `Metrics` means all metrics."""
    desired, live = map(_flatten_metrics, update.get_values("MetricsCollection"))
    group = {"AutoScalingGroupName": update.id}

    missing = sorted(desired - live)
    for granularity in sorted({granularity for granularity, _ in missing}):
        request: dict[str, Any] = {**group, "Granularity": granularity}
        metrics = [metric for period, metric in missing if period == granularity and metric != _ALL_METRICS]
        if metrics:
            request["Metrics"] = metrics
        update.call("EnableMetricsCollection", request)

    extra = sorted(metric for _, metric in live - desired)
    if extra and not any(metric == _ALL_METRICS for _, metric in desired):
        update.call("DisableMetricsCollection", {**group, "Metrics": extra})


_ALL_METRICS: Final = "all metrics"


def _flatten_metrics(entries: Any) -> set[tuple[str, str]]:
    return {
        (entry.get("Granularity", "1Minute"), metric)
        for entry in entries or ()
        for metric in entry.get("Metrics") or [_ALL_METRICS]
    }
