"""Reverts of RDS instances, clusters, subnet groups and proxies."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.resources.registry import list_types
from driftwarden.resources.services.rds.instance import DB_INSTANCE
from driftwarden.resources.spec.warnings import RevertWarning
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
EDITED = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
INSTANCE = {"DBInstanceIdentifier": "orders"}
CLUSTER = {"DBClusterIdentifier": "orders"}


class DatabaseFixture:
    """An instance, a cluster and a subnet group."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.rds = sandbox.client("rds")
        ec2 = sandbox.client("ec2")
        vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
        blocks = [f"10.0.{number}.0/24" for number in range(3)]
        created = [ec2.create_subnet(VpcId=vpc, CidrBlock=block) for block in blocks]
        self.subnets = [subnet["Subnet"]["SubnetId"] for subnet in created]
        self.groups = [
            ec2.create_security_group(GroupName=name, Description="x", VpcId=vpc)["GroupId"]
            for name in ("db", "other")
        ]

    def create_instance(self) -> str:
        created = self.rds.create_db_instance(
            **INSTANCE,
            Engine="postgres",
            EngineVersion="16.3",
            DBInstanceClass="db.t3.small",
            AllocatedStorage=20,
            MasterUsername="root",
            MasterUserPassword="correct-horse",
            VpcSecurityGroupIds=self.groups[:1],
            Tags=TAGS,
        )
        self.sandbox.record(
            "Orders", "AWS::RDS::DBInstance", "orders", {"Tags": TAGS, "MasterUserPassword": ""}
        )
        return str(created["DBInstance"]["DBInstanceArn"])

    def create_cluster(self) -> str:
        created = self.rds.create_db_cluster(
            **CLUSTER,
            Engine="aurora-postgresql",
            EngineVersion="16.3",
            MasterUsername="root",
            MasterUserPassword="correct-horse",
            BackupRetentionPeriod=7,
            VpcSecurityGroupIds=self.groups[:1],
            Tags=TAGS,
        )
        self.sandbox.record("Orders", "AWS::RDS::DBCluster", "orders", {"Tags": TAGS})
        return str(created["DBCluster"]["DBClusterArn"])

    def create_subnet_group(self) -> str:
        created = self.rds.create_db_subnet_group(
            DBSubnetGroupName="orders",
            DBSubnetGroupDescription="for orders",
            SubnetIds=self.subnets[:2],
            Tags=TAGS,
        )
        self.sandbox.record("Orders", "AWS::RDS::DBSubnetGroup", "orders", {"Tags": TAGS})
        return str(created["DBSubnetGroup"]["DBSubnetGroupArn"])


@pytest.fixture
def databases(sandbox: Sandbox) -> DatabaseFixture:
    return DatabaseFixture(sandbox)


FACTORIES: dict[str, Callable[[DatabaseFixture], str]] = {
    "instance": DatabaseFixture.create_instance,
    "cluster": DatabaseFixture.create_cluster,
    "subnet group": DatabaseFixture.create_subnet_group,
}


@pytest.mark.parametrize("kind", FACTORIES)
def test_tag_drift_leads_to_tag_requests_only(databases: DatabaseFixture, kind: str) -> None:
    """An unnecessary Modify request could apply pending changes and restart the database."""
    arn = FACTORIES[kind](databases)

    def edit() -> None:
        databases.rds.add_tags_to_resource(ResourceName=arn, Tags=EDITED)
        databases.rds.remove_tags_from_resource(ResourceName=arn, TagKeys=["Team"])

    calls = databases.sandbox.assert_round_trip("Orders", edit, expect=["Tags"])
    assert calls == [
        ("RemoveTagsFromResource", {"ResourceName": arn, "TagKeys": ["Owner"]}),
        ("AddTagsToResource", {"ResourceName": arn, "Tags": TAGS}),
    ]


def test_instance_class_uses_apply_immediately(databases: DatabaseFixture) -> None:
    databases.create_instance()

    def edit() -> None:
        databases.rds.modify_db_instance(**INSTANCE, DBInstanceClass="db.t3.large", ApplyImmediately=True)

    calls = databases.sandbox.assert_round_trip("Orders", edit, expect=["DBInstanceClass"])
    request = {**INSTANCE, "ApplyImmediately": True, "DBInstanceClass": "db.t3.small"}
    assert calls == [("ModifyDBInstance", request)]


def test_deletion_protection_omits_apply_immediately(databases: DatabaseFixture) -> None:
    databases.create_instance()

    def edit() -> None:
        databases.rds.modify_db_instance(**INSTANCE, DeletionProtection=True)

    calls = databases.sandbox.assert_round_trip("Orders", edit, expect=["DeletionProtection"])
    assert calls == [("ModifyDBInstance", {**INSTANCE, "DeletionProtection": False})]


def test_security_groups_of_instance_are_reverted(databases: DatabaseFixture) -> None:
    databases.create_instance()

    def edit() -> None:
        databases.rds.modify_db_instance(**INSTANCE, VpcSecurityGroupIds=databases.groups)

    calls = databases.sandbox.assert_round_trip("Orders", edit, expect=["VPCSecurityGroups"])
    assert calls == [("ModifyDBInstance", {**INSTANCE, "VpcSecurityGroupIds": databases.groups[:1]})]


def test_storage_is_not_shrunk(databases: DatabaseFixture) -> None:
    databases.create_instance()
    databases.rds.modify_db_instance(**INSTANCE, AllocatedStorage=200, ApplyImmediately=True)
    (refused,) = databases.sandbox.plan().refused
    assert refused.kind is RefusalKind.REFUSED
    shrinks = DB_INSTANCE.properties["AllocatedStorage"].refuse
    assert isinstance(shrinks, RevertWarning)
    assert shrinks.when(20, 200)
    assert not shrinks.when(200, 20)


@pytest.mark.parametrize("kind", ["instance", "cluster"])
def test_engine_is_not_downgraded(databases: DatabaseFixture, kind: str) -> None:
    FACTORIES[kind](databases)
    if kind == "instance":
        databases.rds.modify_db_instance(**INSTANCE, EngineVersion="17.2", ApplyImmediately=True)
    else:
        databases.rds.modify_db_cluster(**CLUSTER, EngineVersion="17.2", ApplyImmediately=True)
    (refused,) = databases.sandbox.plan().refused
    assert "older version" in refused.reason


def test_backup_retention_is_reverted(databases: DatabaseFixture) -> None:
    databases.create_cluster()
    calls = databases.sandbox.assert_round_trip(
        "Orders",
        lambda: databases.rds.modify_db_cluster(**CLUSTER, BackupRetentionPeriod=1),
        expect=["BackupRetentionPeriod"],
    )
    request = {**CLUSTER, "ApplyImmediately": True, "BackupRetentionPeriod": 7}
    assert calls == [("ModifyDBCluster", request)]


def test_shorter_backup_retention_warns(databases: DatabaseFixture) -> None:
    databases.create_cluster()
    databases.rds.modify_db_cluster(**CLUSTER, BackupRetentionPeriod=30)
    assert "backups are deleted" in " ".join(databases.sandbox.list_warnings())


def test_cluster_deletion_protection_is_reverted(databases: DatabaseFixture) -> None:
    databases.create_cluster()
    calls = databases.sandbox.assert_round_trip(
        "Orders",
        lambda: databases.rds.modify_db_cluster(**CLUSTER, DeletionProtection=True),
        expect=["DeletionProtection"],
    )
    assert calls == [("ModifyDBCluster", {**CLUSTER, "DeletionProtection": False})]


def test_subnet_group_is_sent_whole() -> None:
    record = make_record("RDS::DBSubnetGroup", physical_id="orders")
    result = {
        "DBSubnetGroupName": "orders",
        "DBSubnetGroupDescription": "for orders",
        "Subnets": [{"SubnetIdentifier": "subnet-1"}, {"SubnetIdentifier": "subnet-3"}],
    }
    responses = {"DescribeDBSubnetGroups": {"DBSubnetGroups": [result]}}
    desired = {"SubnetIds": ["subnet-1", "subnet-2"]}
    assert capture_writes(record, responses, desired) == [
        (
            "ModifyDBSubnetGroup",
            {"DBSubnetGroupName": "orders", "DBSubnetGroupDescription": "for orders", **desired},
        )
    ]


def test_subnet_group_is_never_emptied(databases: DatabaseFixture) -> None:
    databases.create_subnet_group()
    baseline: dict[str, Any] = databases.sandbox.read("Orders") | {"SubnetIds": []}
    template: dict[str, Any] = {"SubnetIds": []}
    databases.sandbox.record(
        "Orders", "AWS::RDS::DBSubnetGroup", "orders", template, observedProperties=baseline
    )
    (refused,) = databases.sandbox.plan().refused
    assert "without any subnet" in refused.reason


def stub_instance(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {**INSTANCE, "DBInstanceStatus": "available", "DBInstanceArn": "arn:of:it", **fields}
    record = make_record("RDS::DBInstance", physical_id="orders")
    return record, {"DescribeDBInstances": {"DBInstances": [result]}}


def test_pending_changes_block_apply_immediately() -> None:
    record, responses = stub_instance(
        PendingModifiedValues={"EngineVersion": "17.1"}, Endpoint={"Port": 5432}
    )
    with pytest.raises(UpdateFailed, match="applied immediately: EngineVersion"):
        capture_writes(record, responses, {"Port": 5433, "DeletionProtection": True})


def test_port_change_warns(databases: DatabaseFixture) -> None:
    databases.create_instance()
    baseline = databases.sandbox.read("Orders") | {"Port": 5433}
    databases.sandbox.record(
        "Orders", "AWS::RDS::DBInstance", "orders", baseline, observedProperties=baseline
    )
    assert "the database restarts" in " ".join(databases.sandbox.list_warnings())


def test_port_is_sent_as_db_port_number() -> None:
    record, responses = stub_instance(Endpoint={"Port": 5432})
    assert capture_writes(record, responses, {"Port": 5433}) == [
        ("ModifyDBInstance", {**INSTANCE, "ApplyImmediately": True, "DBPortNumber": 5433})
    ]


@pytest.mark.parametrize("desired", [{"MonitoringInterval": 30}, {"MonitoringRoleArn": "arn:of:a:role"}])
def test_monitoring_interval_and_role_are_sent_together(desired: dict[str, Any]) -> None:
    live = {"MonitoringInterval": 30, "MonitoringRoleArn": "arn:of:a:role"} | dict.fromkeys(desired, ABSENT)
    record, responses = stub_instance(**{name: value for name, value in live.items() if value is not ABSENT})
    assert capture_writes(record, responses, desired) == [
        ("ModifyDBInstance", {**INSTANCE, "MonitoringInterval": 30, "MonitoringRoleArn": "arn:of:a:role"})
    ]


def test_zero_interval_disables_monitoring() -> None:
    record, responses = stub_instance(MonitoringInterval=60, MonitoringRoleArn="arn:of:a:role")
    assert capture_writes(record, responses, {"MonitoringInterval": "", "MonitoringRoleArn": ""}) == [
        ("ModifyDBInstance", {**INSTANCE, "MonitoringInterval": 0})
    ]


@pytest.mark.parametrize("name", ["VPCSecurityGroups", "Port", "AllocatedStorage"])
def test_cluster_managed_settings_are_refused(name: str) -> None:
    record, responses = stub_instance(DBClusterIdentifier="orders-cluster")
    with pytest.raises(UpdateFailed, match="Revert the cluster"):
        capture_writes(record, responses, {name: ["sg-1"] if name.startswith("VPC") else 100})


def test_managed_password_is_not_updated(databases: DatabaseFixture) -> None:
    """Changing its key would rotate the password, and removing it would require sending one."""
    databases.create_instance()
    key = f"arn:aws:kms:us-east-1:{ACCOUNT}:key/1"
    baseline = databases.sandbox.read("Orders") | {"MasterUserSecret": {"KmsKeyId": key}}
    databases.sandbox.record(
        "Orders", "AWS::RDS::DBInstance", "orders", baseline, observedProperties=baseline
    )
    (refused,) = databases.sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED


def test_passwords_are_never_written() -> None:
    family = [s for s in list_types() if s.name.startswith(("AWS::RDS::", "AWS::DocDB::", "AWS::Neptune::"))]
    for spec in family:
        written = [f"{path} {prop.request_path}" for path, prop in spec.properties.items() if prop.writes]
        assert not any("Password" in id_params for id_params in written), spec.name


def test_proxy_sends_only_drifted_fields() -> None:
    record = make_record("RDS::DBProxy", physical_id="orders")
    result = {"DBProxyName": "orders", "DBProxyArn": "arn:of:it", "Status": "available"}
    responses = {"DescribeDBProxies": {"DBProxies": [result]}}
    desired = {"RequireTLS": True, "VpcSecurityGroupIds": ["sg-1"], "IdleClientTimeout": ""}
    request = {"RequireTLS": True, "SecurityGroups": ["sg-1"], "IdleClientTimeout": 1800}
    assert capture_writes(record, responses, desired) == [
        ("ModifyDBProxy", {"DBProxyName": "orders", **request})
    ]


def test_security_groups_of_proxy_endpoint_are_reverted() -> None:
    record = make_record("RDS::DBProxyEndpoint", physical_id="readers")
    result = {"DBProxyEndpointName": "readers", "DBProxyEndpointArn": "arn:of:it", "Status": "available"}
    responses = {"DescribeDBProxyEndpoints": {"DBProxyEndpoints": [result]}}
    desired = {"VpcSecurityGroupIds": ["sg-1"]}
    assert capture_writes(record, responses, desired) == [
        ("ModifyDBProxyEndpoint", {"DBProxyEndpointName": "readers", **desired})
    ]


@pytest.mark.parametrize("kind", ["DBInstance", "DBCluster"])
@pytest.mark.parametrize("setting", [{"BackupRetentionPeriod": 7}, {"PreferredBackupWindow": "01:00-02:00"}])
def test_settings_that_aws_backup_manages_are_refused(kind: str, setting: dict[str, Any]) -> None:
    record = make_record(f"RDS::{kind}", {}, physical_id="orders")
    database = {"BackupRetentionPeriod": 35, "DBInstanceStatus": "available", "Status": "available"}
    assert len(capture_writes(record, {f"Describe{kind}s": {f"{kind}s": [database]}}, setting)) == 1

    point = f"arn:aws:backup:us-east-1:{ACCOUNT}:recovery-point:continuous:db-1"
    managed = {f"Describe{kind}s": {f"{kind}s": [database | {"AwsBackupRecoveryPointArn": point}]}}
    with pytest.raises(UpdateFailed, match="Change the backup plan"):
        capture_writes(record, managed, setting)
    assert len(capture_writes(record, managed, {"DeletionProtection": True})) == 1
