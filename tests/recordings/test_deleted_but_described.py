"""A deletion status in the main response ends the read."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource
from tests.recordings.conftest import ResourceReader, StubResponses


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
            "AppRunner::Service",
            "cloudcontrol:GetResource",
            {"ResourceDescription": {"Properties": json.dumps({"Status": "DELETED"})}},
        ),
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
