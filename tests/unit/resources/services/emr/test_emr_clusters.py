"""EMR clusters."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

CLUSTER = "AWS::EMR::Cluster"


@pytest.fixture(autouse=True)
def no_policies(responses: StubResponses) -> None:
    responses["emr:GetAutoTerminationPolicy"] = {}
    responses["emr:GetManagedScalingPolicy"] = {}


@pytest.fixture
def cluster(responses: StubResponses) -> Any:
    responses["emr:DescribeCluster"] = {
        "Cluster": {
            "Name": "spark",
            "InstanceCollectionType": "INSTANCE_GROUP",
            "Ec2InstanceAttributes": {
                "Ec2KeyName": "key",
                "IamInstanceProfile": "profile",
                "RequestedEc2SubnetIds": ["subnet-1"],
            },
            "TerminationProtected": False,
            "Status": {"State": "WAITING"},
        }
    }
    responses["emr:ListInstanceGroups"] = {
        "InstanceGroups": [
            {"InstanceGroupType": "MASTER", "InstanceType": "m5.xlarge", "RequestedInstanceCount": 1},
            {"InstanceGroupType": "TASK", "Name": "t1", "RunningInstanceCount": 4},
            {"InstanceGroupType": "TASK", "Name": "t2", "Market": "SPOT"},
        ]
    }
    responses["emr:ListInstanceFleets"] = {
        "InstanceFleets": [
            {"InstanceFleetType": "CORE", "TargetSpotCapacity": 2, "ProvisionedSpotCapacity": 1},
            {"InstanceFleetType": "TASK", "Name": "t"},
        ]
    }
    return responses


def test_groups_use_requested_instance_count(cluster: Any, read: ResourceReader) -> None:
    assert read(CLUSTER, "j-1") == LiveResource(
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


def test_cluster_of_fleets_has_target_capacities(cluster: Any, read: ResourceReader) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}

    result = assert_live(read(CLUSTER, "j-1"))["Instances"]
    assert result["CoreInstanceFleet"] == {"TargetSpotCapacity": 2}
    assert result["TaskInstanceFleets"] == [{"Name": "t"}]
    assert cluster.get_requests("emr:ListInstanceGroups") == []


@pytest.mark.parametrize("code", ["InvalidRequestException", "AccessDeniedException"])
def test_failed_group_listing_is_not_deletion(cluster: Any, read: ResourceReader, code: str) -> None:
    cluster.add_error("emr:ListInstanceGroups", code)

    result = read(CLUSTER, "j-1")
    assert isinstance(result, ReadFailure)
    assert result.operation == "emr:ListInstanceGroups"


def test_denied_fleets_name_permission(cluster: Any, read: ResourceReader) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}
    cluster.add_error("emr:ListInstanceFleets", "AccessDeniedException")

    result = read(CLUSTER, "j-1")
    assert isinstance(result, ReadFailure)
    assert result.action == "elasticmapreduce:ListInstanceFleets"


def test_declared_properties_trigger_extra_calls(responses: StubResponses, read: ResourceReader) -> None:
    inner = {"Classification": "export", "Properties": {"A": "1"}}
    responses["emr:DescribeCluster"] = {
        "Cluster": {
            "Id": "j-1",
            "Configurations": [{"Classification": "hadoop-env", "Configurations": [inner]}],
            "PlacementGroups": [{"InstanceRole": "MASTER", "PlacementStrategy": "SPREAD"}],
        }
    }
    responses["emr:ListInstanceGroups"] = {"InstanceGroups": []}
    responses["emr:ListBootstrapActions"] = {"BootstrapActions": [{"Name": "a", "ScriptPath": "s3://b/a.sh"}]}
    responses["emr:ListSteps"] = {
        "Steps": [
            {"Name": "second", "Config": {"Jar": "b.jar", "Properties": {"k": "v"}}},
            {"Name": "first", "Config": {"Jar": "a.jar"}, "ActionOnFailure": "CONTINUE"},
        ]
    }
    responses["emr:GetAutoTerminationPolicy"] = {"AutoTerminationPolicy": {"IdleTimeout": 60}}
    declared = {"BootstrapActions": [{}], "Steps": [{}], "AutoTerminationPolicy": {"IdleTimeout": 60}}

    properties = assert_live(read("AWS::EMR::Cluster", "j-1", declared))
    assert properties["AutoTerminationPolicy"] == {"IdleTimeout": 60}
    assert properties["BootstrapActions"] == [{"Name": "a", "ScriptBootstrapAction": {"Path": "s3://b/a.sh"}}]
    assert properties["Steps"] == [
        {"Name": "first", "ActionOnFailure": "CONTINUE", "HadoopJarStep": {"Jar": "a.jar"}},
        {"Name": "second", "HadoopJarStep": {"Jar": "b.jar", "StepProperties": [{"Key": "k", "Value": "v"}]}},
    ]
    assert properties["Configurations"] == [
        {
            "Classification": "hadoop-env",
            "Configurations": [{"Classification": "export", "ConfigurationProperties": {"A": "1"}}],
        }
    ]
    assert properties["PlacementGroupConfigs"] == [{"InstanceRole": "MASTER", "PlacementStrategy": "SPREAD"}]


def get_instances(result: Any) -> Any:
    assert isinstance(result, LiveResource), result
    return result.properties["Instances"]


def test_declared_group_scaling_and_configuration_are_read(cluster: Any, read: ResourceReader) -> None:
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

    result = get_instances(read(CLUSTER, "j-1", {"Instances": declared}))

    configurations = [{"Classification": "spark", "ConfigurationProperties": {"a": "b"}}]
    assert result["MasterInstanceGroup"]["Configurations"] == configurations
    assert "AutoScalingPolicy" not in result["MasterInstanceGroup"]
    first, second = result["TaskInstanceGroups"]
    assert "AutoScalingPolicy" not in first
    assert second["AutoScalingPolicy"] == scaling("${emr.clusterId}")


def test_declared_fleet_settings_are_read(cluster: Any, read: ResourceReader) -> None:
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

    result = get_instances(read(CLUSTER, "j-1", {"Instances": {"CoreInstanceFleet": declared}}))

    assert result["CoreInstanceFleet"] == {
        "TargetSpotCapacity": 2,
        "InstanceTypeConfigs": [{"InstanceType": "m5.xlarge"}],
        "LaunchSpecifications": spot,
        "ResizeSpecifications": None,
    }


@pytest.mark.parametrize("auto_terminate", [True, False])
def test_declared_keep_alive_is_read(cluster: Any, read: ResourceReader, auto_terminate: bool) -> None:
    cluster["emr:DescribeCluster"]["Cluster"]["AutoTerminate"] = auto_terminate
    declared = {"KeepJobFlowAliveWhenNoSteps": True}
    assert (
        get_instances(read(CLUSTER, "j-1", {"Instances": declared}))["KeepJobFlowAliveWhenNoSteps"]
        is not auto_terminate
    )


def build_api_volumes(size: int, count: int) -> list[dict[str, Any]]:
    kind = {"VolumeType": "gp3", "SizeInGB": size}
    return [{"VolumeSpecification": kind, "Device": f"/dev/sd{size}{n}"} for n in range(count)]


def build_template_volumes(size: int, count: int) -> dict[str, Any]:
    return {"VolumeSpecification": {"VolumeType": "gp3", "SizeInGB": size}, "VolumesPerInstance": count}


def test_declared_volumes_are_grouped(cluster: Any, read: ResourceReader) -> None:
    for group in cluster["emr:ListInstanceGroups"]["InstanceGroups"]:
        group |= {
            "EbsBlockDevices": [*build_api_volumes(100, 2), *build_api_volumes(32, 1)],
            "EbsOptimized": True,
        }
    declared: dict[str, Any] = {"MasterInstanceGroup": {"EbsConfiguration": {"EbsBlockDeviceConfigs": []}}}

    result = get_instances(read(CLUSTER, "j-1", {"Instances": declared}))

    configured = {"EbsBlockDeviceConfigs": [build_template_volumes(100, 2), build_template_volumes(32, 1)]}
    assert result["MasterInstanceGroup"]["EbsConfiguration"] == configured
    assert not any("EbsConfiguration" in group for group in result["TaskInstanceGroups"])


def test_fleet_volumes_are_read_per_instance_type(cluster: Any, read: ResourceReader) -> None:
    cluster["emr:DescribeCluster"]["Cluster"] |= {"InstanceCollectionType": "INSTANCE_FLEET"}
    cluster["emr:ListInstanceFleets"]["InstanceFleets"][0]["InstanceTypeSpecifications"] = [
        {"InstanceType": "m5.xlarge", "EbsBlockDevices": build_api_volumes(100, 2), "EbsOptimized": True},
        {"InstanceType": "m6g.xlarge", "EbsBlockDevices": build_api_volumes(32, 4)},
    ]
    kinds = [
        {
            "InstanceType": "m5.xlarge",
            "EbsConfiguration": {"EbsOptimized": True, "EbsBlockDeviceConfigs": []},
        },
        {"InstanceType": "m6g.xlarge"},
    ]
    declared = {"CoreInstanceFleet": {"InstanceTypeConfigs": kinds}}

    first, other = get_instances(read(CLUSTER, "j-1", {"Instances": declared}))["CoreInstanceFleet"][
        "InstanceTypeConfigs"
    ]

    assert first["EbsConfiguration"] == {
        "EbsBlockDeviceConfigs": [build_template_volumes(100, 2)],
        "EbsOptimized": True,
    }
    assert "EbsConfiguration" not in other
