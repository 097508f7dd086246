"""Edits of the fields that a template omits inside a declared property, and what AWS does to them."""

import json
from dataclasses import replace
from typing import Any

import pytest

from tests.support.resources.responses import REGION, StubResponses
from tests.support.scan.captures import SOURCES
from tests.support.scan.stubbed_resource import ACCOUNT, StubbedResource
from tests.support.scanners import make_record

both_sources = pytest.mark.parametrize("source", SOURCES)


def watch(responses: StubResponses, source: str, kind: str, declared: Any, name: str) -> StubbedResource:
    """Return a resource after its first scan."""
    resource = StubbedResource(responses, source, make_record(kind, declared, physical_id=name))
    assert resource.scan() == {}
    return resource


def model(**properties: Any) -> dict[str, Any]:
    return {"ResourceDescription": {"Properties": json.dumps(properties)}}


class TestGlobalTable:
    KEY = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/1"
    FOREIGN_KEY = KEY.replace(ACCOUNT, "999988887777")
    RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}  # noqa: RUF012

    @pytest.fixture
    def table(self, responses: StubResponses) -> dict[str, Any]:
        encryption = {"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": self.KEY}
        described = {"TableName": "orders", "SSEDescription": encryption, "DeletionProtectionEnabled": True}
        responses["dynamodb:DescribeTable"] = {"Table": described}
        self.set_recovery(responses, 35)
        return described

    def set_recovery(self, responses: StubResponses, days: int) -> None:
        recovery = {"PointInTimeRecoveryStatus": "ENABLED", "RecoveryPeriodInDays": days}
        description = {"PointInTimeRecoveryDescription": recovery}
        responses["dynamodb:DescribeContinuousBackups"] = {"ContinuousBackupsDescription": description}

    def watch(self, responses: StubResponses, source: str, *others: str, **replica: Any) -> StubbedResource:
        replicas = [{"Region": region, **self.RECOVERY, **replica} for region in (REGION, *others)]
        declared = {"SSESpecification": {"SSEEnabled": True, "SSEType": "KMS"}, "Replicas": replicas}
        return watch(responses, source, "DynamoDB::GlobalTable", declared, "orders")

    @both_sources
    def test_key_of_another_account(self, responses: StubResponses, table: Any, source: str) -> None:
        resource = self.watch(responses, source)
        table["SSEDescription"]["KMSMasterKeyArn"] = self.FOREIGN_KEY
        assert resource.scan() == {"LocalKmsKeyId": "critical"}

    @both_sources
    def test_key_of_another_replica(self, responses: StubResponses, table: Any, source: str) -> None:
        table["Replicas"] = [{"RegionName": REGION}, {"RegionName": "us-west-2"}]
        resource = self.watch(responses, source, "us-west-2")
        table["Replicas"][1]["KMSMasterKeyId"] = self.FOREIGN_KEY
        assert list(resource.scan().values()) == ["critical"]

    def test_declared_key_is_one_finding(self, responses: StubResponses, table: Any) -> None:
        resource = self.watch(responses, "cloudformation", SSESpecification={"KMSMasterKeyId": self.KEY})
        table["SSEDescription"]["KMSMasterKeyArn"] = self.FOREIGN_KEY
        assert list(resource.scan().values()) == ["critical"]

    @both_sources
    def test_shorter_recovery(self, responses: StubResponses, table: Any, source: str) -> None:
        resource = self.watch(responses, source)
        self.set_recovery(responses, 1)
        assert resource.scan() == {"RecoveryPeriodInDays": "high"}

    def test_declared_recovery_period_is_one_finding(self, responses: StubResponses, table: Any) -> None:
        recovery = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 35}
        resource = self.watch(responses, "cloudformation", PointInTimeRecoverySpecification=recovery)
        self.set_recovery(responses, 1)
        assert len(resource.scan()) == 1

    @both_sources
    def test_lost_protection_is_one_finding(self, responses: StubResponses, table: Any, source: str) -> None:
        resource = self.watch(responses, source)
        table["DeletionProtectionEnabled"] = False
        assert list(resource.scan().values()) == ["high"]


class TestInstance:
    @pytest.fixture
    def instance(self, responses: StubResponses) -> dict[str, Any]:
        described = {
            "State": {"Name": "running"},
            "RootDeviceName": "/dev/xvda",
            "BlockDeviceMappings": [{"DeviceName": "/dev/xvda", "Ebs": {"VolumeId": "vol-1"}}],
            "NetworkInterfaces": [self.build_interface(0, "")],
        }
        responses["ec2:DescribeInstances"] = {"Reservations": [{"Instances": [described]}]}
        responses["ec2:DescribeVolumes"] = {"Volumes": [{"VolumeId": "vol-1", "Size": 8}]}
        return described

    def build_interface(self, index: int, description: str) -> dict[str, Any]:
        return {
            "NetworkInterfaceId": f"eni-{index}",
            "Description": description,
            "Attachment": {"DeviceIndex": index},
            "PrivateIpAddresses": [{"Primary": True, "PrivateIpAddress": f"10.0.0.{index}"}],
        }

    def watch(self, responses: StubResponses, **declared: Any) -> StubbedResource:
        return watch(responses, "cloudformation", "EC2::Instance", declared, "i-1")

    @pytest.mark.parametrize(("description", "count"), [("aws-K8S-i-1", 0), ("mine", 1)])
    def test_only_an_interface_of_a_pod_is_quiet(
        self, responses: StubResponses, instance: Any, description: str, count: int
    ) -> None:
        resource = self.watch(responses, NetworkInterfaces=[{"DeviceIndex": "0"}])
        instance["NetworkInterfaces"].append(self.build_interface(1, description))
        assert len(resource.scan()) == count

    def test_declared_interface_is_read_whatever_its_description(
        self, responses: StubResponses, instance: Any
    ) -> None:
        instance["NetworkInterfaces"].append(self.build_interface(1, "aws-K8S-i-1"))
        self.watch(responses, NetworkInterfaces=[{"DeviceIndex": 0}, {"DeviceIndex": 1}])

    def test_address_of_a_pod_is_quiet(self, responses: StubResponses, instance: Any) -> None:
        resource = self.watch(responses, NetworkInterfaces=[{"DeviceIndex": "0"}])
        instance["NetworkInterfaces"][0]["PrivateIpAddresses"].append({"PrivateIpAddress": "10.0.0.9"})
        assert resource.scan() == {}

    @pytest.mark.parametrize(("tag", "is_reported"), [("CSIVolumeName", False), ("Name", True)])
    def test_only_a_volume_of_a_pod_is_quiet(
        self, responses: StubResponses, instance: Any, tag: str, is_reported: bool
    ) -> None:
        root = {"DeviceName": "/dev/xvda", "Ebs": {"VolumeSize": 8}}
        resource = self.watch(responses, BlockDeviceMappings=[root])
        instance["BlockDeviceMappings"].append({"DeviceName": "/dev/sdf", "Ebs": {"VolumeId": "vol-2"}})
        responses["ec2:DescribeVolumes"]["Volumes"].append({"VolumeId": "vol-2", "Tags": [{"Key": tag}]})
        assert bool(resource.scan()) is is_reported

    def test_declared_volume_is_read_whatever_its_tags(self, responses: StubResponses, instance: Any) -> None:
        responses["ec2:DescribeVolumes"]["Volumes"][0]["Tags"] = [{"Key": "CSIVolumeName"}]
        self.watch(responses, Volumes=[{"Device": "/dev/xvda", "VolumeId": "vol-1"}])


@pytest.mark.parametrize("service", ["RDS", "Neptune"])
@pytest.mark.parametrize("kind", ["DB", "DBCluster"])
@pytest.mark.parametrize("returned", [{}, {"Parameters": {"log": "ddl"}}])
@pytest.mark.parametrize(
    ("default", "is_reset"), [({"ParameterValue": "1"}, False), ({"ParameterValue": "0"}, True), ({}, True)]
)
def test_parameter_that_cloud_control_omits_is_compared_with_its_live_value(
    responses: StubResponses, service: str, kind: str, returned: Any, default: Any, is_reset: bool
) -> None:
    responses["cloudcontrol:GetResource"] = model(**returned)
    listed = [{"ParameterName": "ssl", **default}, {"ParameterName": "other", "ParameterValue": "1"}]
    responses[f"{service.lower()}:Describe{kind}Parameters"] = {"Parameters": listed}
    declared = {"Parameters": returned.get("Parameters", {}) | {"ssl": 1}}
    record = make_record(f"{service}::{kind}ParameterGroup", declared, physical_id="tuned")
    resource = StubbedResource(responses, "cloudformation", replace(record, provisioned_by="cc-api"))
    assert list(resource.scan()) == ["Parameters.ssl"] * is_reset
    assert resource.resource.gaps == ()


def test_parameters_are_not_listed_if_cloud_control_returns_them_all(responses: StubResponses) -> None:
    declared = {"Parameters": {"ssl": "1"}}
    responses["cloudcontrol:GetResource"] = model(**declared)
    watch(responses, "cloudformation", "RDS::DBParameterGroup", declared, "tuned")
    assert responses.get_requests("rds:DescribeDBParameters") == []


@both_sources
def test_last_run_of_a_monitoring_schedule_is_quiet(responses: StubResponses, source: str) -> None:
    responses["cloudcontrol:GetResource"] = model(MonitoringScheduleStatus="Scheduled")
    resource = watch(responses, source, "SageMaker::MonitoringSchedule", {}, "quality")
    run = {"FailureReason": "no data", "LastMonitoringExecutionSummary": {"ScheduledTime": "2026-06-22"}}
    responses["cloudcontrol:GetResource"] = model(MonitoringScheduleStatus="Stopped", **run)
    assert list(resource.scan()) == ["MonitoringScheduleStatus"]


@both_sources
def test_tls_verification_of_an_integration_is_skipped(responses: StubResponses, source: str) -> None:
    integration: dict[str, Any] = {"type": "HTTP"}
    responses["apigateway:GetMethod"] = {"methodIntegration": integration}
    resource = watch(responses, source, "ApiGateway::Method", {"Integration": {"Type": "HTTP"}}, "a|b|GET")
    integration["tlsConfig"] = {"insecureSkipVerification": False}
    assert resource.scan() == {}
    integration["tlsConfig"] = {"insecureSkipVerification": True}
    assert list(resource.scan().values()) == ["high"]


@pytest.mark.parametrize(("role", "is_watched"), [("CORE", True), ("TASK", False)])
def test_configuration_is_watched_only_for_a_group_of_the_cluster(
    responses: StubResponses, role: str, is_watched: bool
) -> None:
    group: dict[str, Any] = {"Id": "ig-1", "InstanceGroupType": role}
    responses["emr:DescribeCluster"] = {"Cluster": {"Id": "j-1"}}
    responses["emr:ListInstanceGroups"] = {"InstanceGroups": [group]}
    record = make_record("EMR::Cluster", {"Instances": {}}, physical_id="j-1")
    resource = StubbedResource(responses, "cloudformation", record)
    resource.scan()
    group["Configurations"] = [{"Classification": "hadoop-env"}]
    assert ("InstanceSettings" in resource.scan()) is is_watched
