"""A deletion status in the main response ends the read."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses


@pytest.mark.parametrize(
    ("resource_type", "operation", "response"),
    [
        (
            "SecretsManager::Secret",
            "secretsmanager:DescribeSecret",
            {"DeletedDate": datetime(2026, 1, 1, tzinfo=UTC)},
        ),
        ("EMR::Cluster", "emr:DescribeCluster", {"Cluster": {"Status": {"State": "TERMINATED_WITH_ERRORS"}}}),
        ("KMS::Key", "kms:DescribeKey", {"KeyMetadata": {"KeyState": "PendingDeletion"}}),
        ("RDS::DBInstance", "rds:DescribeDBInstances", {"DBInstances": [{"DBInstanceStatus": "deleting"}]}),
        ("DynamoDB::GlobalTable", "dynamodb:DescribeTable", {"Table": {"TableStatus": "DELETING"}}),
        (
            "AutoScaling::AutoScalingGroup",
            "autoscaling:DescribeAutoScalingGroups",
            {"AutoScalingGroups": [{"Status": "Delete in progress"}]},
        ),
        (
            "ECS::Cluster",
            "ecs:DescribeClusters",
            {"clusters": [{"clusterName": "a", "status": "DEPROVISIONING"}]},
        ),
        ("ECS::Service", "ecs:DescribeServices", {"services": [{"serviceName": "a", "status": "DRAINING"}]}),
    ],
)
def test_resource_with_deletion_status_is_deleted(
    read: ResourceReader,
    responses: StubResponses,
    resource_type: str,
    operation: str,
    response: dict[str, Any],
) -> None:
    responses[operation] = response
    assert read(f"AWS::{resource_type}", "resource") == DeletedResource()


@pytest.mark.parametrize(
    ("resource_type", "live", "is_deleted"),
    [
        ("AppRunner::Service", {"Status": "DELETED"}, True),
        ("EC2::SecurityGroupVpcAssociation", {"State": "disassociated"}, True),
        ("FSx::S3AccessPointAttachment", {"Lifecycle": "DELETING"}, True),
        ("HealthLake::FHIRDatastore", {"DatastoreStatus": "DELETED"}, True),
        ("IoTTwinMaker::Entity", {"Status": {"State": "DELETING"}}, True),
        ("Pipes::Pipe", {"CurrentState": "DELETING"}, True),
        ("RedshiftServerless::Namespace", {"Namespace": {"Status": "DELETING"}}, True),
        ("SES::MailManagerArchive", {"ArchiveState": "PENDING_DELETION"}, True),
        ("SageMaker::Project", {"ProjectStatus": "DeleteCompleted"}, True),
        ("MediaLive::Input", {"State": "DETACHED"}, False),
        ("MediaLive::SignalMap", {"MonitorDeployment": {"Status": "DELETE_COMPLETE"}}, False),
    ],
)
def test_only_its_own_status_marks_a_cloud_control_resource_as_deleted(
    read: ResourceReader, responses: StubResponses, resource_type: str, live: dict[str, Any], is_deleted: bool
) -> None:
    responses["cloudcontrol:GetResource"] = {"ResourceDescription": {"Properties": json.dumps(live)}}
    assert read(f"AWS::{resource_type}", "resource") == (
        DeletedResource() if is_deleted else LiveResource(live)
    )


@pytest.mark.parametrize(
    ("resource_type", "operation", "response", "is_scheduled"),
    [
        ("KMS::Key", "kms:DescribeKey", {"KeyMetadata": {"KeyState": "PendingDeletion"}}, True),
        (
            "SecretsManager::Secret",
            "secretsmanager:DescribeSecret",
            {"DeletedDate": datetime(2026, 1, 1, tzinfo=UTC)},
            True,
        ),
        ("DynamoDB::Table", "dynamodb:DescribeTable", {"Table": {"TableStatus": "DELETING"}}, False),
        *(
            (name, "cloudcontrol:GetResource", {"ResourceDescription": {"Properties": live}}, is_scheduled)
            for name, live, is_scheduled in (
                ("SES::MailManagerArchive", '{"ArchiveState": "PENDING_DELETION"}', True),
                ("AppRunner::Service", '{"Status": "DELETED"}', False),
            )
        ),
    ],
)
def test_scheduled_deletion_is_told_from_one_that_has_started(
    read: ResourceReader,
    responses: StubResponses,
    resource_type: str,
    operation: str,
    response: dict[str, Any],
    is_scheduled: bool,
) -> None:
    responses[operation] = response
    result = read(f"AWS::{resource_type}", "resource")
    assert isinstance(result, DeletedResource)
    assert result.is_scheduled is is_scheduled
