"""Reverts of DocumentDB and Neptune instances and clusters."""

from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

INSTANCE = {"DBInstanceIdentifier": "graph"}
CLUSTER = {"DBClusterIdentifier": "graph"}
ARNS = {
    "DBInstance": "arn:aws:rds:us-east-1:123456789012:db:graph",
    "DBCluster": "arn:aws:rds:us-east-1:123456789012:cluster:graph",
}
TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
EDITED = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
each_service = pytest.mark.parametrize("service", ["DocDB", "Neptune"])


def stub_instance(service: str, **fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {**INSTANCE, "DBInstanceArn": ARNS["DBInstance"], "DBInstanceStatus": "available", **fields}
    record = make_record(f"{service}::DBInstance", physical_id="graph")
    return record, {"DescribeDBInstances": {"DBInstances": [result]}}


def stub_cluster(service: str, **fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {**CLUSTER, "DBClusterArn": ARNS["DBCluster"], "Status": "available", **fields}
    record = make_record(f"{service}::DBCluster", physical_id="graph")
    return record, {"DescribeDBClusters": {"DBClusters": [result]}}


def test_tag_drift_leads_to_tag_requests_only(sandbox: Sandbox) -> None:
    client = sandbox.client("neptune")
    result = client.create_db_cluster(**CLUSTER, Engine="neptune", Tags=TAGS)
    arn = result["DBCluster"]["DBClusterArn"]
    sandbox.record("Graph", "AWS::Neptune::DBCluster", "graph", {"Tags": TAGS})

    def edit() -> None:
        client.add_tags_to_resource(ResourceName=arn, Tags=EDITED)
        client.remove_tags_from_resource(ResourceName=arn, TagKeys=["Team"])

    calls = sandbox.assert_round_trip("Graph", edit, expect=["Tags"])
    assert calls == [
        ("RemoveTagsFromResource", {"ResourceName": arn, "TagKeys": ["Owner"]}),
        ("AddTagsToResource", {"ResourceName": arn, "Tags": TAGS}),
    ]


@each_service
@pytest.mark.parametrize("kind", ["DBInstance", "DBCluster"])
def test_tags_alone_never_modify_a_database(service: str, kind: str) -> None:
    record, responses = (stub_instance if kind == "DBInstance" else stub_cluster)(service)
    requests = capture_writes(record, responses, {"Tags": TAGS})
    assert requests == [("AddTagsToResource", {"ResourceName": ARNS[kind], "Tags": TAGS})]


@each_service
def test_a_cluster_is_modified_without_apply_immediately(service: str) -> None:
    record, responses = stub_cluster(service, BackupRetentionPeriod=30)
    desired = {"BackupRetentionPeriod": 7, "VpcSecurityGroupIds": ["sg-1"], "DeletionProtection": False}
    assert capture_writes(record, responses, desired) == [("ModifyDBCluster", {**CLUSTER, **desired})]


@each_service
def test_instance_class_applies_immediately_unless_changes_are_pending(service: str) -> None:
    record, responses = stub_instance(service)
    desired = {"DBInstanceClass": "db.r5.large"}
    assert capture_writes(record, responses, desired) == [
        ("ModifyDBInstance", {**INSTANCE, "ApplyImmediately": True, **desired})
    ]
    record, responses = stub_instance(service, PendingModifiedValues={"EngineVersion": "5.0"})
    with pytest.raises(UpdateFailed, match="pending maintenance"):
        capture_writes(record, responses, desired)


@each_service
def test_reverts_only_maintenance_window(service: str) -> None:
    record, responses = stub_instance(service)
    desired = {"PreferredMaintenanceWindow": "sun:05:00-sun:06:00"}
    assert capture_writes(record, responses, desired) == [("ModifyDBInstance", {**INSTANCE, **desired})]


def test_port_aliases_are_sent_once() -> None:
    record, responses = stub_cluster("Neptune", Port=8183)
    assert capture_writes(record, responses, {"Port": 8182, "DBPort": 8182, "IamAuthEnabled": ""}) == [
        ("ModifyDBCluster", {**CLUSTER, "Port": 8182, "EnableIAMDatabaseAuthentication": False})
    ]
