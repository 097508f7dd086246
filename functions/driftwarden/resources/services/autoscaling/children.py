"""Scaling policies and scheduled actions of an Auto Scaling group."""

from collections.abc import Iterator
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.children import (
    AccountListing,
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    list_call,
)
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.writes import Write

_GROUP: Final = {"AutoScalingGroupName": "{id}"}
_ARNS: Final = (build_arn_template("autoscaling", "autoScalingGroup:*:autoScalingGroupName/{id}"),)
_LIST_ACTIONS = list_call("DescribeScheduledActions", _GROUP, "ScheduledUpdateGroupActions")


def _is_capacity_provider_policy(policy: Child, _: ChildRead) -> bool:
    """Recognize the policy that ECS creates for a capacity provider with managed scaling."""
    namespace = get_path(policy, "TargetTrackingConfiguration.CustomizedMetricSpecification.Namespace")
    return bool(
        policy["PolicyName"].startswith("ECSManagedAutoScalingPolicy-")
        and namespace == "AWS/ECS/ManagedScaling"
    )


def _is_scaling_plan_policy(plan: ResourceState, policy: Child) -> bool:
    """Match a policy that a scaling plan creates for the group (DescribeScalingPlanResources reference)."""
    targets = [
        get_path(item, "ResourceId") for item in list_or_empty(plan.properties.get("ScalingInstructions"))
    ]
    return (
        f"autoScalingGroup/{policy['AutoScalingGroupName']}" in targets
        and policy["PolicyName"].startswith("AutoScaling-")
        and policy.get("PolicyType") == "TargetTrackingScaling"
    )


def _list_scheduled_actions(read: ChildRead) -> Iterator[Child]:
    for action in read.fetch(_LIST_ACTIONS):
        # The start time of a recurring action is its next run.
        fields = dict(action)
        if action.get("Recurrence"):
            fields.pop("StartTime", None)
        yield fields


def _declare_actions(group: ResourceState, actions: list[Child]) -> Iterator[ResourceState]:
    """Present each added recurring action as a resource, so that the sizes it sets are not drift too."""
    for action in actions:
        if action.get("Recurrence"):
            yield ResourceState(
                logical_id=f"{group.logical_id}/{action['ScheduledActionName']}",
                resource_type="AWS::AutoScaling::ScheduledAction",
                physical_id="",
                properties=action,
            )


GROUP_CHILDREN = (
    ChildCollection(
        name="ScalingPolicies",
        calls=(list_call("DescribePolicies", _GROUP, "ScalingPolicies"),),
        identity="PolicyName",
        omit=("Alarms",),
        account_listing=AccountListing("AutoScalingGroupName", lambda policy: policy["AutoScalingGroupName"]),
        declared_by=(
            DeclaredBy(
                "AWS::AutoScaling::ScalingPolicy",
                parent="AutoScalingGroupName",
                keys=lambda record: [record.physical_id.rpartition(":policyName/")[2]],
            ),
            DeclaredBy(
                "AWS::AutoScalingPlans::ScalingPlan", creates=_is_scaling_plan_policy, is_side_effect=True
            ),
        ),
        is_presumed=_is_capacity_provider_policy,
        created_by="PutScalingPolicy",
        level=SeverityLevel.MEDIUM,
        effect="An added policy changes the group's capacity",
        removal=Removal(
            Write("DeletePolicy", {**_GROUP, "PolicyName": "{child.PolicyName}"}),
            resources=_ARNS,
            warning="the group no longer scales on this policy",
            allows_bulk_revert=True,
        ),
    ),
    ChildCollection(
        name="ScheduledActions",
        calls=(_LIST_ACTIONS,),
        list_children=_list_scheduled_actions,
        identity="ScheduledActionName",
        omit=("Time",),
        account_listing=AccountListing("AutoScalingGroupName", lambda action: action["AutoScalingGroupName"]),
        declared_by=(
            DeclaredBy(
                "AWS::AutoScaling::ScheduledAction",
                parent="AutoScalingGroupName",
                keys=lambda record: record.physical_id.split("|"),
            ),
        ),
        as_declared=_declare_actions,
        created_by="PutScheduledUpdateGroupAction",
        level=SeverityLevel.MEDIUM,
        effect="An added schedule changes the group's capacity",
        removal=Removal(
            Write("DeleteScheduledAction", {**_GROUP, "ScheduledActionName": "{child.ScheduledActionName}"}),
            resources=_ARNS,
            warning="the group no longer scales on this schedule",
            allows_bulk_revert=True,
        ),
    ),
)
