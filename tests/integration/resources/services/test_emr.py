"""Reverts of running EMR clusters."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from tests.support.reverts.requests import Requests, capture_failed_update, capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

CLUSTER = make_record("EMR::Cluster", physical_id="j-1")
GROUPS = [
    {"Id": "ig-1", "InstanceGroupType": "MASTER", "InstanceType": "m5.xlarge", "RequestedInstanceCount": 1},
    {"Id": "ig-2", "InstanceGroupType": "CORE", "InstanceType": "m5.xlarge", "RequestedInstanceCount": 4},
    {"Id": "ig-3", "InstanceGroupType": "TASK", "InstanceType": "m5.large", "RequestedInstanceCount": 9},
]
FLEET = {"Id": "if-1", "InstanceFleetType": "TASK", "Name": "t", "TargetSpotCapacity": 8}
MANAGED = {"ManagedScalingPolicy": {"ComputeLimits": {"UnitType": "VCPU"}}}


def build_responses(kind: str = "INSTANCE_GROUP", **extra: Any) -> dict[str, Any]:
    cluster = {"Id": "j-1", "InstanceCollectionType": kind, "TerminationProtected": False}
    return {
        "DescribeCluster": {"Cluster": cluster},
        "ListInstanceGroups": {"InstanceGroups": GROUPS},
        "ListInstanceFleets": {"InstanceFleets": [FLEET]},
        **extra,
    }


def build_instances(**changes: Any) -> dict[str, Any]:
    """Return the live Instances property with `changes` applied."""
    known = {
        "MasterInstanceGroup": {"InstanceType": "m5.xlarge", "InstanceCount": 1},
        "CoreInstanceGroup": {"InstanceType": "m5.xlarge", "InstanceCount": 4},
        "TaskInstanceGroups": [{"InstanceType": "m5.large", "InstanceCount": 9}],
        "TerminationProtected": False,
    }
    return {"Instances": {**known, **changes}}


@pytest.mark.parametrize(
    ("desired", "request_"),
    [
        ({"StepConcurrencyLevel": 4}, ("ModifyCluster", {"ClusterId": "j-1", "StepConcurrencyLevel": 4})),
        (
            {"StepConcurrencyLevel": ABSENT},
            ("ModifyCluster", {"ClusterId": "j-1", "StepConcurrencyLevel": 1}),
        ),
        (
            {"VisibleToAllUsers": True},
            ("SetVisibleToAllUsers", {"JobFlowIds": ["j-1"], "VisibleToAllUsers": True}),
        ),
        (
            build_instances(TerminationProtected=True),
            ("SetTerminationProtection", {"JobFlowIds": ["j-1"], "TerminationProtected": True}),
        ),
        (
            build_instances(UnhealthyNodeReplacement=True),
            ("SetUnhealthyNodeReplacement", {"JobFlowIds": ["j-1"], "UnhealthyNodeReplacement": True}),
        ),
        (
            {"AutoTerminationPolicy": {"IdleTimeout": 600}},
            (
                "PutAutoTerminationPolicy",
                {"ClusterId": "j-1", "AutoTerminationPolicy": {"IdleTimeout": 600}},
            ),
        ),
        ({"AutoTerminationPolicy": ABSENT}, ("RemoveAutoTerminationPolicy", {"ClusterId": "j-1"})),
        ({"ManagedScalingPolicy": ABSENT}, ("RemoveManagedScalingPolicy", {"ClusterId": "j-1"})),
        (
            {"Tags": [{"Key": "team", "Value": "data"}]},
            ("AddTags", {"ResourceId": "j-1", "Tags": [{"Key": "team", "Value": "data"}]}),
        ),
    ],
)
def test_only_drifted_fields_are_sent(desired: dict[str, Any], request_: tuple[str, dict[str, Any]]) -> None:
    assert capture_writes(CLUSTER, build_responses(), desired) == [request_]


def test_only_drifted_groups_are_resized() -> None:
    desired = build_instances(
        CoreInstanceGroup={"InstanceType": "m5.xlarge", "InstanceCount": 6},
    )
    groups = [{"InstanceGroupId": "ig-2", "InstanceCount": 6}]
    assert capture_writes(CLUSTER, build_responses(), desired) == [
        ("ModifyInstanceGroups", {"ClusterId": "j-1", "InstanceGroups": groups})
    ]


def test_fleet_capacity_is_reverted() -> None:
    desired = {"Instances": {"TaskInstanceFleets": [{"Name": "t", "TargetSpotCapacity": 2}]}}
    fleet = {"InstanceFleetId": "if-1", "TargetOnDemandCapacity": 0, "TargetSpotCapacity": 2}
    assert capture_writes(CLUSTER, build_responses("INSTANCE_FLEET"), desired) == [
        ("ModifyInstanceFleet", {"ClusterId": "j-1", "InstanceFleet": fleet})
    ]


def test_managed_scaling_blocks_resize() -> None:
    desired = build_instances(TaskInstanceGroups=[{"InstanceType": "m5.large", "InstanceCount": 1}])
    requests: Requests = capture_failed_update(
        CLUSTER, build_responses(GetManagedScalingPolicy=MANAGED), desired, because="controls the node count"
    )
    assert requests == []


def _start_cluster(sandbox: Sandbox) -> str:
    instances = {
        "MasterInstanceType": "m5.xlarge",
        "SlaveInstanceType": "m5.xlarge",
        "InstanceCount": 3,
        "KeepJobFlowAliveWhenNoSteps": True,
    }
    started = sandbox.client("emr").run_job_flow(
        Name="spark", ReleaseLabel="emr-7.1.0", Instances=instances, Tags=[{"Key": "team", "Value": "data"}]
    )
    return str(started["JobFlowId"])


def test_cluster_settings_round_trip(sandbox: Sandbox) -> None:
    emr, cluster = sandbox.client("emr"), _start_cluster(sandbox)
    sandbox.record("Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark"})

    def edit() -> None:
        emr.set_termination_protection(JobFlowIds=[cluster], TerminationProtected=True)
        emr.modify_cluster(ClusterId=cluster, StepConcurrencyLevel=7)
        emr.add_tags(ResourceId=cluster, Tags=[{"Key": "team", "Value": "other"}])

    expected = ["Instances.TerminationProtected", "StepConcurrencyLevel", "Tags"]
    calls = sandbox.assert_round_trip("Spark", edit, expect=expected)
    assert [operation for operation, _ in calls] == ["SetTerminationProtection", "ModifyCluster", "AddTags"]


def test_instance_type_change_is_refused(sandbox: Sandbox) -> None:
    cluster = _start_cluster(sandbox)
    sandbox.record("Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark"})
    recorded = sandbox.read("Spark")
    recorded["Instances"]["CoreInstanceGroup"]["InstanceType"] = "r5.xlarge"
    sandbox.record("Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark"}, observedProperties=recorded)

    assert sandbox.list_refusal_reasons() == [
        "Instances: only the number of instances can change in a running cluster"
    ]


def test_protection_is_reverted_without_captured_properties(sandbox: Sandbox) -> None:
    cluster = _start_cluster(sandbox)
    group = {"InstanceType": "m5.xlarge", "InstanceCount": 1}
    instances = {"MasterInstanceGroup": group, "HadoopVersion": "3.3.6", "TerminationProtected": True}
    sandbox.record(
        "Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark", "Instances": instances}, observed=False
    )

    assert sandbox.list_refusal_reasons() == []
    sandbox.clear_calls()
    sandbox.revert()
    protected = {"JobFlowIds": [cluster], "TerminationProtected": True}
    assert sandbox.calls == [("SetTerminationProtection", protected)]
