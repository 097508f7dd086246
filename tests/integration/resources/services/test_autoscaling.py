"""Reverts of Auto Scaling groups."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

ID_PARAMS = {"AutoScalingGroupName": "web"}
TYPE = "AWS::AutoScaling::AutoScalingGroup"
TAGS = [
    {"Key": "Stage", "Value": "prod", "PropagateAtLaunch": True},
    {"Key": "Team", "Value": "shop", "PropagateAtLaunch": False},
]
TOPIC, OTHER_TOPIC = (f"arn:aws:sns:us-east-1:{ACCOUNT}:{name}" for name in ("scaling", "other"))
BLUE, GREEN = (
    f"arn:aws:elasticloadbalancing:us-east-1:{ACCOUNT}:targetgroup/{name}/1" for name in ("blue", "green")
)


def build_group_tags(tags: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [{"ResourceId": "web", "ResourceType": "auto-scaling-group", **tag} for tag in tags]


class Group:
    """A recorded group without instances."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.client = sandbox.client("autoscaling")
        ec2 = sandbox.client("ec2")
        image = ec2.register_image(Name="ours")["ImageId"]
        for name in ("web", "other"):
            data = {"ImageId": image, "InstanceType": "t3.micro"}
            ec2.create_launch_template(LaunchTemplateName=name, LaunchTemplateData=data)
        self.client.create_auto_scaling_group(
            **ID_PARAMS,
            MinSize=0,
            MaxSize=4,
            DesiredCapacity=1,
            AvailabilityZones=["us-east-1a"],
            LaunchTemplate={"LaunchTemplateName": "web", "Version": "1"},
            Tags=TAGS,
        )
        sandbox.record("Web", TYPE, "web", {"Tags": TAGS})

    def edit(self, **fields: Any) -> None:
        self.client.update_auto_scaling_group(**ID_PARAMS, **fields)


@pytest.fixture
def group(sandbox: Sandbox) -> Group:
    return Group(sandbox)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"MaxSize": 9}, {"MaxSize": 4}),
        ({"HealthCheckType": "ELB"}, {"HealthCheckType": "EC2"}),
        ({"NewInstancesProtectedFromScaleIn": True}, {"NewInstancesProtectedFromScaleIn": False}),
    ],
)
def test_sends_only_drifted_fields(group: Group, fields: dict[str, Any], expected: dict[str, Any]) -> None:
    calls = group.sandbox.assert_round_trip("Web", lambda: group.edit(**fields), expect=list(fields))
    assert calls == [("UpdateAutoScalingGroup", {**ID_PARAMS, **expected})]


def test_reverts_unscaled_capacity(group: Group) -> None:
    calls = group.sandbox.assert_round_trip(
        "Web",
        lambda: group.client.set_desired_capacity(**ID_PARAMS, DesiredCapacity=3),
        expect=["DesiredCapacity"],
    )
    assert calls == [("UpdateAutoScalingGroup", {**ID_PARAMS, "DesiredCapacity": 1})]


def test_capacity_decrease_warns(group: Group) -> None:
    group.client.set_desired_capacity(**ID_PARAMS, DesiredCapacity=3)
    assert "instances are terminated" in " ".join(group.sandbox.list_warnings())


def add_scaling_policy(client: Any) -> None:
    client.put_scaling_policy(
        **ID_PARAMS, PolicyName="up", AdjustmentType="ChangeInCapacity", ScalingAdjustment=1
    )


def add_scheduled_action(client: Any) -> None:
    client.put_scheduled_update_group_action(
        **ID_PARAMS, ScheduledActionName="mornings", Recurrence="0 7 * * *", DesiredCapacity=2
    )


@pytest.mark.parametrize("scale", [add_scaling_policy, add_scheduled_action])
def test_scaled_capacity_is_never_sent(group: Group, scale: Callable[[Any], None]) -> None:
    scale(group.client)
    group.client.set_desired_capacity(**ID_PARAMS, DesiredCapacity=3)
    group.sandbox.clear_calls()

    assert group.sandbox.revert() == []

    assert "sets the group's DesiredCapacity" in group.sandbox.list_refusal_reasons()[0]
    assert group.sandbox.calls == []


def test_sends_only_tag_difference(group: Group) -> None:
    def edit() -> None:
        other = [
            {"Key": "Stage", "Value": "test", "PropagateAtLaunch": True},
            {"Key": "Owner", "Value": "me", "PropagateAtLaunch": True},
        ]
        group.client.create_or_update_tags(Tags=build_group_tags(other))
        group.client.delete_tags(Tags=build_group_tags([{"Key": "Team", "Value": "shop"}]))

    calls = group.sandbox.assert_round_trip("Web", edit, expect=["Tags"])
    assert calls == [
        ("DeleteTags", {"Tags": build_group_tags([{"Key": "Owner"}])}),
        ("CreateOrUpdateTags", {"Tags": build_group_tags(TAGS)}),
    ]


def test_restores_propagate_at_launch(group: Group) -> None:
    def edit() -> None:
        group.client.create_or_update_tags(Tags=build_group_tags([{**TAGS[0], "PropagateAtLaunch": False}]))

    calls = group.sandbox.assert_round_trip("Web", edit, expect=["Tags"])
    assert calls == [("CreateOrUpdateTags", {"Tags": build_group_tags(TAGS[:1])})]


def test_keeps_ecs_managed_tag(group: Group) -> None:
    """ECS finds the groups that it scales by this tag."""
    managed = {"Key": "AmazonECSManaged", "Value": "", "PropagateAtLaunch": True}
    other = {"Key": "Owner", "Value": "me", "PropagateAtLaunch": True}
    group.client.create_or_update_tags(Tags=build_group_tags([managed, other]))
    group.sandbox.clear_calls()
    group.sandbox.revert()
    assert group.sandbox.calls == [("DeleteTags", {"Tags": build_group_tags([{"Key": "Owner"}])})]


def test_sends_only_metrics_difference(group: Group) -> None:
    def edit() -> None:
        group.client.enable_metrics_collection(**ID_PARAMS, Granularity="1Minute", Metrics=["GroupMinSize"])

    group.client.enable_metrics_collection(**ID_PARAMS, Granularity="1Minute", Metrics=["GroupMaxSize"])
    template = {"Tags": TAGS, "MetricsCollection": [{"Granularity": "1Minute", "Metrics": ["GroupMaxSize"]}]}
    group.sandbox.record("Web", TYPE, "web", template)
    edit()
    group.sandbox.clear_calls()
    group.sandbox.revert()
    switched = [(operation, params.get("Metrics")) for operation, params in group.sandbox.calls]
    assert ("EnableMetricsCollection", ["GroupMinSize"]) not in switched
    assert switched[-1] in [
        ("DisableMetricsCollection", ["GroupMinSize"]),
        ("EnableMetricsCollection", ["GroupMaxSize"]),
    ]


def build_hook(timeout: int) -> dict[str, Any]:
    return {
        "LifecycleHookName": "drain",
        "LifecycleTransition": "autoscaling:EC2_INSTANCE_TERMINATING",
        "HeartbeatTimeout": timeout,
        "DefaultResult": "CONTINUE",
    }


HOOK_EDITS: dict[str, tuple[Callable[[Any], object], list[str]]] = {
    "changed": (lambda c: c.put_lifecycle_hook(**ID_PARAMS, **build_hook(1)), ["PutLifecycleHook"]),
    "removed": (
        lambda c: c.delete_lifecycle_hook(**ID_PARAMS, LifecycleHookName="drain"),
        ["PutLifecycleHook"],
    ),
    "added": (
        lambda c: c.put_lifecycle_hook(**ID_PARAMS, **build_hook(1) | {"LifecycleHookName": "other"}),
        ["DeleteLifecycleHook"],
    ),
}


@pytest.mark.parametrize("kind", HOOK_EDITS)
def test_sends_only_hook_difference(group: Group, kind: str) -> None:
    group.client.put_lifecycle_hook(**ID_PARAMS, **build_hook(300))
    template = {"Tags": TAGS, "LifecycleHookSpecificationList": [build_hook(300)]}
    group.sandbox.record("Web", TYPE, "web", template)
    edit, operations = HOOK_EDITS[kind]
    calls = group.sandbox.assert_round_trip(
        "Web", lambda: edit(group.client), expect=["LifecycleHookSpecificationList"]
    )
    assert [operation for operation, _ in calls] == operations


def stub_group(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    return make_record(TYPE, physical_id="web"), {
        "DescribeAutoScalingGroups": {"AutoScalingGroups": [{**ID_PARAMS, **fields}]}
    }


def test_target_groups_are_attached_before_others_are_detached() -> None:
    record, responses = stub_group(TargetGroupARNs=[GREEN])
    assert capture_writes(record, responses, {"TargetGroupARNs": [BLUE]}) == [
        ("AttachLoadBalancerTargetGroups", {**ID_PARAMS, "TargetGroupARNs": [BLUE]}),
        ("DetachLoadBalancerTargetGroups", {**ID_PARAMS, "TargetGroupARNs": [GREEN]}),
    ]


def test_traffic_sources_are_attached_and_detached() -> None:
    record, responses = stub_group()
    lattice = {"Identifier": "arn:of:lattice", "Type": "vpc-lattice"}
    responses["DescribeTrafficSources"] = {"TrafficSources": []}
    assert capture_writes(record, responses, {"TrafficSources": [lattice]}) == [
        ("AttachTrafficSources", {**ID_PARAMS, "TrafficSources": [lattice]})
    ]


def test_notifications_are_put_and_deleted_by_topic() -> None:
    record, responses = stub_group()
    responses["DescribeNotificationConfigurations"] = {
        "NotificationConfigurations": [{"TopicARN": OTHER_TOPIC, "NotificationType": "autoscaling:TEST"}]
    }
    baseline = {"TopicARN": TOPIC, "NotificationTypes": ["autoscaling:TEST"]}
    assert capture_writes(record, responses, {"NotificationConfigurations": [baseline]}) == [
        ("PutNotificationConfiguration", {**ID_PARAMS, **baseline}),
        ("DeleteNotificationConfiguration", {**ID_PARAMS, "TopicARN": OTHER_TOPIC}),
    ]


def test_sends_joined_subnets_without_zones() -> None:
    record, responses = stub_group(VPCZoneIdentifier="subnet-9", AvailabilityZones=["us-east-1c"])
    desired = {
        "VPCZoneIdentifier": ["subnet-1", "subnet-2"],
        "AvailabilityZones": ["us-east-1a", "us-east-1b"],
    }
    assert capture_writes(record, responses, desired) == [
        ("UpdateAutoScalingGroup", {**ID_PARAMS, "VPCZoneIdentifier": "subnet-1,subnet-2"})
    ]


TEMPLATE = {"LaunchTemplateId": "lt-1", "LaunchTemplateName": "web", "Version": "1"}
BY_ID = {"LaunchTemplateId": "lt-1", "Version": "1"}


def test_sends_launch_template_id_without_name() -> None:
    record, responses = stub_group(LaunchTemplate=TEMPLATE | {"Version": "2"})
    assert capture_writes(record, responses, {"LaunchTemplate": TEMPLATE}) == [
        ("UpdateAutoScalingGroup", {**ID_PARAMS, "LaunchTemplate": BY_ID})
    ]


def test_launch_template_replaces_mixed_policy() -> None:
    mixed = {"LaunchTemplate": {"LaunchTemplateSpecification": TEMPLATE}}
    record, responses = stub_group(MixedInstancesPolicy=mixed)
    assert capture_writes(record, responses, {"LaunchTemplate": TEMPLATE, "MixedInstancesPolicy": {}}) == [
        ("UpdateAutoScalingGroup", {**ID_PARAMS, "LaunchTemplate": BY_ID})
    ]


def test_refuses_to_remove_only_launch_template() -> None:
    record, responses = stub_group(LaunchTemplate=TEMPLATE)
    with pytest.raises(UpdateFailed, match="no launch template"):
        capture_writes(record, responses, {"LaunchTemplate": {}, "MaxSize": 3})


def test_unset_properties_send_reset_values() -> None:
    record, responses = stub_group(MaxInstanceLifetime=86400, DefaultInstanceWarmup=60)
    desired: dict[str, Any] = {
        "Cooldown": "",
        "DefaultInstanceWarmup": "",
        "InstanceMaintenancePolicy": {},
        "MaxInstanceLifetime": "",
        "TerminationPolicies": [],
    }
    assert capture_writes(record, responses, desired) == [
        (
            "UpdateAutoScalingGroup",
            {
                **ID_PARAMS,
                "DefaultCooldown": 300,
                "TerminationPolicies": ["Default"],
                "MaxInstanceLifetime": 0,
                "DefaultInstanceWarmup": -1,
                "InstanceMaintenancePolicy": {"MinHealthyPercentage": -1, "MaxHealthyPercentage": -1},
            },
        )
    ]
