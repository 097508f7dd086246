"""EMR clusters."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import Live, Unreadable

CLUSTER = "AWS::EMR::Cluster"


@pytest.fixture
def cluster(answers: Any) -> Any:
    answers["emr:DescribeCluster"] = {
        "Cluster": {
            "Name": "spark",
            "InstanceCollectionType": "INSTANCE_GROUP",
            "Ec2InstanceAttributes": {
                "Ec2KeyName": "key",
                "IamInstanceProfile": "profile",
                "RequestedEc2SubnetIds": ["subnet-1"],
            },
            "TerminationProtected": False,
            "Status": {"State": "TERMINATED"},
        }
    }
    answers["emr:ListInstanceGroups"] = {
        "InstanceGroups": [
            {"InstanceGroupType": "MASTER", "InstanceType": "m5.xlarge", "RequestedInstanceCount": 1},
            {"InstanceGroupType": "TASK", "Name": "t1", "RunningInstanceCount": 4},
            {"InstanceGroupType": "TASK", "Name": "t2", "Market": "SPOT"},
        ]
    }
    answers["emr:ListInstanceFleets"] = {
        "InstanceFleets": [
            {"InstanceFleetType": "CORE", "TargetSpotCapacity": 2, "ProvisionedSpotCapacity": 1},
            {"InstanceFleetType": "TASK", "Name": "t"},
        ]
    }
    return answers


def test_groups_use_requested_instance_count(cluster: Any, read: Any) -> None:
    assert read(CLUSTER, "j-1") == Live(
        {
            "Name": "spark",
            "ReleaseLabel": "",
            "ServiceRole": "",
            "LogUri": "",
            "LogEncryptionKmsKeyId": "",
            "AutoScalingRole": "",
            "ScaleDownBehavior": "",
            "CustomAmiId": "",
            "OSReleaseLabel": "",
            "SecurityConfiguration": "",
            "VisibleToAllUsers": False,
            "Applications": [],
            "JobFlowRole": "profile",
            "Instances": {
                "MasterInstanceGroup": {"InstanceType": "m5.xlarge", "InstanceCount": 1},
                "TaskInstanceGroups": [
                    {"Name": "t1", "InstanceType": "", "InstanceCount": 0},
                    {"Name": "t2", "InstanceType": "", "InstanceCount": 0, "Market": "SPOT"},
                ],
                "Ec2KeyName": "key",
                "Ec2SubnetIds": ["subnet-1"],
                "TerminationProtected": False,
            },
            "Tags": [],
        }
    )


def test_cluster_of_fleets_has_target_capacities(cluster: Any, read: Any) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}

    found = read(CLUSTER, "j-1").properties["Instances"]
    assert found["CoreInstanceFleet"] == {"TargetSpotCapacity": 2}
    assert found["TaskInstanceFleets"] == [{"Name": "t"}]
    assert cluster.asked("emr:ListInstanceGroups") == []


@pytest.mark.parametrize("code", ["InvalidRequestException", "AccessDeniedException"])
def test_failed_group_listing_is_not_deletion(cluster: Any, read: Any, code: str) -> None:
    cluster.fails("emr:ListInstanceGroups", code)

    found = read(CLUSTER, "j-1")
    assert isinstance(found, Unreadable)
    assert found.operation == "emr:ListInstanceGroups"


def test_denied_fleets_name_permission(cluster: Any, read: Any) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}
    cluster.fails("emr:ListInstanceFleets", "AccessDeniedException")

    found = read(CLUSTER, "j-1")
    assert isinstance(found, Unreadable)
    assert found.action == "elasticmapreduce:ListInstanceFleets"


def test_declared_properties_trigger_extra_calls(answers: Any, read: Any) -> None:
    inner = {"Classification": "export", "Properties": {"A": "1"}}
    answers["emr:DescribeCluster"] = {
        "Cluster": {
            "Id": "j-1",
            "Configurations": [{"Classification": "hadoop-env", "Configurations": [inner]}],
            "PlacementGroups": [{"InstanceRole": "MASTER", "PlacementStrategy": "SPREAD"}],
        }
    }
    answers["emr:ListInstanceGroups"] = {"InstanceGroups": []}
    answers["emr:ListBootstrapActions"] = {"BootstrapActions": [{"Name": "a", "ScriptPath": "s3://b/a.sh"}]}
    answers["emr:ListSteps"] = {
        "Steps": [
            {"Name": "second", "Config": {"Jar": "b.jar", "Properties": {"k": "v"}}},
            {"Name": "first", "Config": {"Jar": "a.jar"}, "ActionOnFailure": "CONTINUE"},
        ]
    }
    answers["emr:GetAutoTerminationPolicy"] = {"AutoTerminationPolicy": {"IdleTimeout": 60}}
    declared = {"BootstrapActions": [{}], "Steps": [{}], "AutoTerminationPolicy": {"IdleTimeout": 60}}

    shown = read("AWS::EMR::Cluster", "j-1", declared).properties
    assert shown["AutoTerminationPolicy"] == {"IdleTimeout": 60}
    assert shown["BootstrapActions"] == [{"Name": "a", "ScriptBootstrapAction": {"Path": "s3://b/a.sh"}}]
    assert shown["Steps"] == [
        {"Name": "first", "ActionOnFailure": "CONTINUE", "HadoopJarStep": {"Jar": "a.jar"}},
        {"Name": "second", "HadoopJarStep": {"Jar": "b.jar", "StepProperties": [{"Key": "k", "Value": "v"}]}},
    ]
    assert shown["Configurations"] == [
        {
            "Classification": "hadoop-env",
            "Configurations": [{"Classification": "export", "ConfigurationProperties": {"A": "1"}}],
        }
    ]
    assert shown["PlacementGroupConfigs"] == [{"InstanceRole": "MASTER", "PlacementStrategy": "SPREAD"}]


def instances(result: Any) -> Any:
    assert isinstance(result, Live), result
    return result.properties["Instances"]


def test_declared_group_scaling_and_configuration_are_read(cluster: Any, read: Any) -> None:
    def scaling(identifier: str) -> dict[str, Any]:
        alarm = {"MetricName": "m", "Dimensions": [{"Key": "JobFlowId", "Value": identifier}]}
        rule = {"Name": "out", "Trigger": {"CloudWatchAlarmDefinition": alarm}}
        return {"Constraints": {"MinCapacity": 1, "MaxCapacity": 9}, "Rules": [rule]}

    for group in cluster["emr:ListInstanceGroups"]["InstanceGroups"]:
        group["Configurations"] = [{"Classification": "spark", "Properties": {"a": "b"}}]
        group["AutoScalingPolicy"] = {"Status": {"State": "ATTACHED"}, **scaling("j-1")}
    declared = {
        "MasterInstanceGroup": {"Configurations": []},
        "TaskInstanceGroups": [{"Name": "t2", "AutoScalingPolicy": {}}],
    }

    found = instances(read(CLUSTER, "j-1", {"Instances": declared}))

    configurations = [{"Classification": "spark", "ConfigurationProperties": {"a": "b"}}]
    assert found["MasterInstanceGroup"]["Configurations"] == configurations
    assert "AutoScalingPolicy" not in found["MasterInstanceGroup"]
    one, two = found["TaskInstanceGroups"]
    assert "AutoScalingPolicy" not in one
    assert two["AutoScalingPolicy"] == scaling("${emr.clusterId}")


def test_declared_fleet_settings_are_read(cluster: Any, read: Any) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}
    spot = {"SpotSpecification": {"TimeoutAction": "TERMINATE_CLUSTER", "TimeoutDurationMinutes": 5}}
    cluster["emr:ListInstanceFleets"]["InstanceFleets"][0] |= {
        "InstanceTypeSpecifications": [{"InstanceType": "m5.xlarge", "EbsOptimized": True}],
        "LaunchSpecifications": spot,
    }
    declared: dict[str, Any] = {
        "InstanceTypeConfigs": [],
        "LaunchSpecifications": {},
        "ResizeSpecifications": {},
    }

    found = instances(read(CLUSTER, "j-1", {"Instances": {"CoreInstanceFleet": declared}}))

    assert found["CoreInstanceFleet"] == {
        "TargetSpotCapacity": 2,
        "InstanceTypeConfigs": [{"InstanceType": "m5.xlarge"}],
        "LaunchSpecifications": spot,
        "ResizeSpecifications": None,
    }


@pytest.mark.parametrize("ends", [True, False])
def test_declared_keep_alive_is_read(cluster: Any, read: Any, ends: bool) -> None:
    cluster["emr:DescribeCluster"]["Cluster"]["AutoTerminate"] = ends
    declared = {"KeepJobFlowAliveWhenNoSteps": True}
    assert instances(read(CLUSTER, "j-1", {"Instances": declared}))["KeepJobFlowAliveWhenNoSteps"] is not ends


def volumes(size: int, count: int) -> list[dict[str, Any]]:
    kind = {"VolumeType": "gp3", "SizeInGB": size}
    return [{"VolumeSpecification": kind, "Device": f"/dev/sd{size}{n}"} for n in range(count)]


def disks(size: int, count: int) -> dict[str, Any]:
    return {"VolumeSpecification": {"VolumeType": "gp3", "SizeInGB": size}, "VolumesPerInstance": count}


def test_declared_volumes_are_grouped(cluster: Any, read: Any) -> None:
    for group in cluster["emr:ListInstanceGroups"]["InstanceGroups"]:
        group |= {"EbsBlockDevices": [*volumes(100, 2), *volumes(32, 1)], "EbsOptimized": True}
    declared: dict[str, Any] = {"MasterInstanceGroup": {"EbsConfiguration": {"EbsBlockDeviceConfigs": []}}}

    found = instances(read(CLUSTER, "j-1", {"Instances": declared}))

    configured = {"EbsBlockDeviceConfigs": [disks(100, 2), disks(32, 1)]}
    assert found["MasterInstanceGroup"]["EbsConfiguration"] == configured
    assert not any("EbsConfiguration" in group for group in found["TaskInstanceGroups"])


def test_fleet_volumes_are_read_per_instance_type(cluster: Any, read: Any) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}
    cluster["emr:ListInstanceFleets"]["InstanceFleets"][0]["InstanceTypeSpecifications"] = [
        {"InstanceType": "m5.xlarge", "EbsBlockDevices": volumes(100, 2), "EbsOptimized": True},
        {"InstanceType": "m6g.xlarge", "EbsBlockDevices": volumes(32, 4)},
    ]
    kinds = [
        {
            "InstanceType": "m5.xlarge",
            "EbsConfiguration": {"EbsOptimized": True, "EbsBlockDeviceConfigs": []},
        },
        {"InstanceType": "m6g.xlarge"},
    ]
    declared = {"CoreInstanceFleet": {"InstanceTypeConfigs": kinds}}

    one, other = instances(read(CLUSTER, "j-1", {"Instances": declared}))["CoreInstanceFleet"][
        "InstanceTypeConfigs"
    ]

    assert one["EbsConfiguration"] == {"EbsBlockDeviceConfigs": [disks(100, 2)], "EbsOptimized": True}
    assert "EbsConfiguration" not in other
