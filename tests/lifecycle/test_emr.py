"""Reverts of running EMR clusters."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import ABSENT
from tests.lifecycle.conftest import Life
from tests.lifecycle.requests import Requests, a_record, sent, stopped

CLUSTER = a_record("AWS::EMR::Cluster", "j-1")
GROUPS = [
    {"Id": "ig-1", "InstanceGroupType": "MASTER", "InstanceType": "m5.xlarge", "RequestedInstanceCount": 1},
    {"Id": "ig-2", "InstanceGroupType": "CORE", "InstanceType": "m5.xlarge", "RequestedInstanceCount": 4},
    {"Id": "ig-3", "InstanceGroupType": "TASK", "InstanceType": "m5.large", "RequestedInstanceCount": 9},
]
FLEET = {"Id": "if-1", "InstanceFleetType": "TASK", "Name": "t", "TargetSpotCapacity": 8}
MANAGED = {"ManagedScalingPolicy": {"ComputeLimits": {"UnitType": "VCPU"}}}


def answers(kind: str = "INSTANCE_GROUP", **more: Any) -> dict[str, Any]:
    cluster = {"Id": "j-1", "InstanceCollectionType": kind, "TerminationProtected": False}
    return {
        "DescribeCluster": {"Cluster": cluster},
        "ListInstanceGroups": {"InstanceGroups": GROUPS},
        "ListInstanceFleets": {"InstanceFleets": [FLEET]},
        **more,
    }


def machines(**changes: Any) -> dict[str, Any]:
    """Return the live Instances property with `changes` applied."""
    known = {
        "MasterInstanceGroup": {"InstanceType": "m5.xlarge", "InstanceCount": 1},
        "CoreInstanceGroup": {"InstanceType": "m5.xlarge", "InstanceCount": 4},
        "TaskInstanceGroups": [{"InstanceType": "m5.large", "InstanceCount": 9}],
        "TerminationProtected": False,
    }
    return {"Instances": {**known, **changes}}


@pytest.mark.parametrize(
    ("wanted", "request_"),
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
            machines(TerminationProtected=True),
            ("SetTerminationProtection", {"JobFlowIds": ["j-1"], "TerminationProtected": True}),
        ),
        (
            machines(UnhealthyNodeReplacement=True),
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
def test_only_drifted_fields_are_sent(wanted: dict[str, Any], request_: tuple[str, dict[str, Any]]) -> None:
    assert sent(CLUSTER, answers(), wanted) == [request_]


def test_only_drifted_groups_are_resized() -> None:
    wanted = machines(
        CoreInstanceGroup={"InstanceType": "m5.xlarge", "InstanceCount": 6},
    )
    groups = [{"InstanceGroupId": "ig-2", "InstanceCount": 6}]
    assert sent(CLUSTER, answers(), wanted) == [
        ("ModifyInstanceGroups", {"ClusterId": "j-1", "InstanceGroups": groups})
    ]


def test_fleet_capacity_is_reverted() -> None:
    wanted = {"Instances": {"TaskInstanceFleets": [{"Name": "t", "TargetSpotCapacity": 2}]}}
    fleet = {"InstanceFleetId": "if-1", "TargetSpotCapacity": 2}
    assert sent(CLUSTER, answers("INSTANCE_FLEET"), wanted) == [
        ("ModifyInstanceFleet", {"ClusterId": "j-1", "InstanceFleet": fleet})
    ]


def test_managed_scaling_blocks_resize() -> None:
    wanted = machines(TaskInstanceGroups=[{"InstanceType": "m5.large", "InstanceCount": 1}])
    requests: Requests = stopped(
        CLUSTER, answers(GetManagedScalingPolicy=MANAGED), wanted, because="controls the node count"
    )
    assert requests == []


def _started(life: Life) -> str:
    instances = {
        "MasterInstanceType": "m5.xlarge",
        "SlaveInstanceType": "m5.xlarge",
        "InstanceCount": 3,
        "KeepJobFlowAliveWhenNoSteps": True,
    }
    started = life.client("emr").run_job_flow(
        Name="spark", ReleaseLabel="emr-7.1.0", Instances=instances, Tags=[{"Key": "team", "Value": "data"}]
    )
    return str(started["JobFlowId"])


def test_cluster_settings_round_trip(life: Life) -> None:
    emr, cluster = life.client("emr"), _started(life)
    life.record("Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark"})

    def edit() -> None:
        emr.set_termination_protection(JobFlowIds=[cluster], TerminationProtected=True)
        emr.modify_cluster(ClusterId=cluster, StepConcurrencyLevel=7)
        emr.add_tags(ResourceId=cluster, Tags=[{"Key": "team", "Value": "other"}])

    expected = ["Instances.TerminationProtected", "StepConcurrencyLevel", "Tags"]
    calls = life.goes_round("Spark", edit, expect=expected)
    assert [operation for operation, _ in calls] == ["SetTerminationProtection", "ModifyCluster", "AddTags"]


def test_instance_type_change_is_refused(life: Life) -> None:
    cluster = _started(life)
    life.record("Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark"})
    recorded = life.read("Spark")
    recorded["Instances"]["CoreInstanceGroup"]["InstanceType"] = "r5.xlarge"
    life.record("Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark"}, observedProperties=recorded)

    assert life.withheld() == ["Instances: the instances of a running cluster can change only in number"]


def test_protection_is_reverted_without_observed_properties(life: Life) -> None:
    cluster = _started(life)
    one = {"InstanceType": "m5.xlarge", "InstanceCount": 1}
    instances = {"MasterInstanceGroup": one, "HadoopVersion": "3.3.6", "TerminationProtected": True}
    life.record(
        "Spark", "AWS::EMR::Cluster", cluster, {"Name": "spark", "Instances": instances}, observed=False
    )

    assert life.withheld() == []
    life.forget_calls()
    life.revert()
    protected = {"JobFlowIds": [cluster], "TerminationProtected": True}
    assert life.calls == [("SetTerminationProtection", protected)]
