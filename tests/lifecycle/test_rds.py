"""Reverts of RDS instances, clusters, subnet groups and proxies."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.remedy.steps import Refusal
from driftwarden.resources.caution import Caution
from driftwarden.resources.rds.instance import DB_INSTANCE
from driftwarden.resources.registry import all_types
from tests.lifecycle.conftest import ACCOUNT, Life
from tests.lifecycle.requests import a_record, sent

TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
EDITED = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
INSTANCE = {"DBInstanceIdentifier": "orders"}
CLUSTER = {"DBClusterIdentifier": "orders"}


class Databases:
    """An instance, a cluster and a subnet group."""

    def __init__(self, life: Life) -> None:
        self.life = life
        self.rds = life.client("rds")
        ec2 = life.client("ec2")
        vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
        blocks = [f"10.0.{number}.0/24" for number in range(3)]
        made = [ec2.create_subnet(VpcId=vpc, CidrBlock=block) for block in blocks]
        self.subnets = [one["Subnet"]["SubnetId"] for one in made]
        self.groups = [
            ec2.create_security_group(GroupName=name, Description="x", VpcId=vpc)["GroupId"]
            for name in ("db", "other")
        ]

    def instance(self) -> str:
        made = self.rds.create_db_instance(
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
        self.life.record("Orders", "AWS::RDS::DBInstance", "orders", {"Tags": TAGS, "MasterUserPassword": ""})
        return str(made["DBInstance"]["DBInstanceArn"])

    def cluster(self) -> str:
        made = self.rds.create_db_cluster(
            **CLUSTER,
            Engine="aurora-postgresql",
            EngineVersion="16.3",
            MasterUsername="root",
            MasterUserPassword="correct-horse",
            BackupRetentionPeriod=7,
            VpcSecurityGroupIds=self.groups[:1],
            Tags=TAGS,
        )
        self.life.record("Orders", "AWS::RDS::DBCluster", "orders", {"Tags": TAGS})
        return str(made["DBCluster"]["DBClusterArn"])

    def subnet_group(self) -> str:
        made = self.rds.create_db_subnet_group(
            DBSubnetGroupName="orders",
            DBSubnetGroupDescription="for orders",
            SubnetIds=self.subnets[:2],
            Tags=TAGS,
        )
        self.life.record("Orders", "AWS::RDS::DBSubnetGroup", "orders", {"Tags": TAGS})
        return str(made["DBSubnetGroup"]["DBSubnetGroupArn"])


@pytest.fixture
def databases(life: Life) -> Databases:
    return Databases(life)


MAKE: dict[str, Callable[[Databases], str]] = {
    "instance": Databases.instance,
    "cluster": Databases.cluster,
    "subnet group": Databases.subnet_group,
}


@pytest.mark.parametrize("kind", MAKE)
def test_tag_drift_leads_to_tag_requests_only(databases: Databases, kind: str) -> None:
    """An unnecessary Modify request could apply pending changes and restart the database."""
    arn = MAKE[kind](databases)

    def edit() -> None:
        databases.rds.add_tags_to_resource(ResourceName=arn, Tags=EDITED)
        databases.rds.remove_tags_from_resource(ResourceName=arn, TagKeys=["Team"])

    calls = databases.life.goes_round("Orders", edit, expect=["Tags"])
    assert calls == [
        ("RemoveTagsFromResource", {"ResourceName": arn, "TagKeys": ["Owner"]}),
        ("AddTagsToResource", {"ResourceName": arn, "Tags": TAGS}),
    ]


def test_instance_class_uses_apply_immediately(databases: Databases) -> None:
    databases.instance()

    def edit() -> None:
        databases.rds.modify_db_instance(**INSTANCE, DBInstanceClass="db.t3.large", ApplyImmediately=True)

    calls = databases.life.goes_round("Orders", edit, expect=["DBInstanceClass"])
    request = {**INSTANCE, "ApplyImmediately": True, "DBInstanceClass": "db.t3.small"}
    assert calls == [("ModifyDBInstance", request)]


def test_deletion_protection_omits_apply_immediately(databases: Databases) -> None:
    databases.instance()

    def edit() -> None:
        databases.rds.modify_db_instance(**INSTANCE, DeletionProtection=True)

    calls = databases.life.goes_round("Orders", edit, expect=["DeletionProtection"])
    assert calls == [("ModifyDBInstance", {**INSTANCE, "DeletionProtection": False})]


def test_security_groups_of_instance_are_reverted(databases: Databases) -> None:
    databases.instance()

    def edit() -> None:
        databases.rds.modify_db_instance(**INSTANCE, VpcSecurityGroupIds=databases.groups)

    calls = databases.life.goes_round("Orders", edit, expect=["VPCSecurityGroups"])
    assert calls == [("ModifyDBInstance", {**INSTANCE, "VpcSecurityGroupIds": databases.groups[:1]})]


def test_storage_is_not_shrunk(databases: Databases) -> None:
    databases.instance()
    databases.rds.modify_db_instance(**INSTANCE, AllocatedStorage=200, ApplyImmediately=True)
    (refused,) = databases.life.plan().refused
    assert refused.kind is Refusal.REFUSED
    shrinks = DB_INSTANCE.properties["AllocatedStorage"].refuse
    assert isinstance(shrinks, Caution)
    assert shrinks.when(20, 200)
    assert not shrinks.when(200, 20)


@pytest.mark.parametrize("kind", ["instance", "cluster"])
def test_engine_is_not_downgraded(databases: Databases, kind: str) -> None:
    MAKE[kind](databases)
    if kind == "instance":
        databases.rds.modify_db_instance(**INSTANCE, EngineVersion="17.2", ApplyImmediately=True)
    else:
        databases.rds.modify_db_cluster(**CLUSTER, EngineVersion="17.2", ApplyImmediately=True)
    (refused,) = databases.life.plan().refused
    assert "older version" in refused.reason


def test_backup_retention_is_reverted(databases: Databases) -> None:
    databases.cluster()
    calls = databases.life.goes_round(
        "Orders",
        lambda: databases.rds.modify_db_cluster(**CLUSTER, BackupRetentionPeriod=1),
        expect=["BackupRetentionPeriod"],
    )
    request = {**CLUSTER, "ApplyImmediately": True, "BackupRetentionPeriod": 7}
    assert calls == [("ModifyDBCluster", request)]


def test_shorter_backup_retention_warns(databases: Databases) -> None:
    databases.cluster()
    databases.rds.modify_db_cluster(**CLUSTER, BackupRetentionPeriod=30)
    (step,) = databases.life.plan().resources
    assert "backups are deleted" in " ".join(step.warnings)


def test_cluster_deletion_protection_is_reverted(databases: Databases) -> None:
    databases.cluster()
    calls = databases.life.goes_round(
        "Orders",
        lambda: databases.rds.modify_db_cluster(**CLUSTER, DeletionProtection=True),
        expect=["DeletionProtection"],
    )
    assert calls == [("ModifyDBCluster", {**CLUSTER, "DeletionProtection": False})]


def test_subnet_group_is_sent_whole() -> None:
    record = a_record("AWS::RDS::DBSubnetGroup", "orders")
    found = {
        "DBSubnetGroupName": "orders",
        "DBSubnetGroupDescription": "for orders",
        "Subnets": [{"SubnetIdentifier": "subnet-1"}, {"SubnetIdentifier": "subnet-3"}],
    }
    answers = {"DescribeDBSubnetGroups": {"DBSubnetGroups": [found]}}
    wanted = {"SubnetIds": ["subnet-1", "subnet-2"]}
    assert sent(record, answers, wanted) == [
        (
            "ModifyDBSubnetGroup",
            {"DBSubnetGroupName": "orders", "DBSubnetGroupDescription": "for orders", **wanted},
        )
    ]


def test_subnet_group_is_never_emptied(databases: Databases) -> None:
    databases.subnet_group()
    baseline = databases.life.read("Orders") | {"SubnetIds": []}
    template: dict[str, Any] = {"SubnetIds": []}
    databases.life.record(
        "Orders", "AWS::RDS::DBSubnetGroup", "orders", template, observedProperties=baseline
    )
    (refused,) = databases.life.plan().refused
    assert "without any subnet" in refused.reason


def instance(**members: Any) -> tuple[Record, dict[str, Any]]:
    found = {**INSTANCE, "DBInstanceStatus": "available", "DBInstanceArn": "arn:of:it", **members}
    record = a_record("AWS::RDS::DBInstance", "orders")
    return record, {"DescribeDBInstances": {"DBInstances": [found]}}


def test_pending_changes_block_apply_immediately() -> None:
    record, answers = instance(PendingModifiedValues={"EngineVersion": "17.1"}, Endpoint={"Port": 5432})
    with pytest.raises(UpdateFailed, match="applied immediately: EngineVersion"):
        sent(record, answers, {"Port": 5433, "DeletionProtection": True})


def test_port_change_warns(databases: Databases) -> None:
    databases.instance()
    baseline = databases.life.read("Orders") | {"Port": 5433}
    databases.life.record("Orders", "AWS::RDS::DBInstance", "orders", baseline, observedProperties=baseline)
    (step,) = databases.life.plan().resources
    assert "the database restarts" in " ".join(step.warnings)


def test_port_is_sent_as_db_port_number() -> None:
    record, answers = instance(Endpoint={"Port": 5432})
    assert sent(record, answers, {"Port": 5433}) == [
        ("ModifyDBInstance", {**INSTANCE, "ApplyImmediately": True, "DBPortNumber": 5433})
    ]


@pytest.mark.parametrize("wanted", [{"MonitoringInterval": 30}, {"MonitoringRoleArn": "arn:of:a:role"}])
def test_monitoring_interval_and_role_are_sent_together(wanted: dict[str, Any]) -> None:
    live = {"MonitoringInterval": 30, "MonitoringRoleArn": "arn:of:a:role"} | dict.fromkeys(wanted, ABSENT)
    record, answers = instance(**{name: value for name, value in live.items() if value is not ABSENT})
    assert sent(record, answers, wanted) == [
        ("ModifyDBInstance", {**INSTANCE, "MonitoringInterval": 30, "MonitoringRoleArn": "arn:of:a:role"})
    ]


def test_zero_interval_disables_monitoring() -> None:
    record, answers = instance(MonitoringInterval=60, MonitoringRoleArn="arn:of:a:role")
    assert sent(record, answers, {"MonitoringInterval": "", "MonitoringRoleArn": ""}) == [
        ("ModifyDBInstance", {**INSTANCE, "MonitoringInterval": 0})
    ]


@pytest.mark.parametrize("name", ["VPCSecurityGroups", "Port", "AllocatedStorage"])
def test_cluster_managed_settings_are_refused(name: str) -> None:
    record, answers = instance(DBClusterIdentifier="orders-cluster")
    with pytest.raises(UpdateFailed, match="revert the cluster"):
        sent(record, answers, {name: ["sg-1"] if name.startswith("VPC") else 100})


def test_managed_password_is_not_updated(databases: Databases) -> None:
    """Changing its key would rotate the password, and removing it would require sending one."""
    databases.instance()
    key = f"arn:aws:kms:us-east-1:{ACCOUNT}:key/1"
    baseline = databases.life.read("Orders") | {"MasterUserSecret": {"KmsKeyId": key}}
    databases.life.record("Orders", "AWS::RDS::DBInstance", "orders", baseline, observedProperties=baseline)
    (refused,) = databases.life.plan().refused
    assert refused.kind is Refusal.UPDATE_NOT_SUPPORTED


def test_passwords_are_never_written() -> None:
    family = [s for s in all_types() if s.name.startswith(("AWS::RDS::", "AWS::DocDB::", "AWS::Neptune::"))]
    for spec in family:
        written = [f"{path} {prop.to}" for path, prop in spec.properties.items() if prop.writes]
        assert not any("Password" in named for named in written), spec.name


def test_proxy_sends_only_drifted_fields() -> None:
    record = a_record("AWS::RDS::DBProxy", "orders")
    found = {"DBProxyName": "orders", "DBProxyArn": "arn:of:it", "Status": "available"}
    answers = {"DescribeDBProxies": {"DBProxies": [found]}}
    wanted = {"RequireTLS": True, "VpcSecurityGroupIds": ["sg-1"], "IdleClientTimeout": ""}
    request = {"RequireTLS": True, "SecurityGroups": ["sg-1"], "IdleClientTimeout": 1800}
    assert sent(record, answers, wanted) == [("ModifyDBProxy", {"DBProxyName": "orders", **request})]


def test_security_groups_of_proxy_endpoint_are_reverted() -> None:
    record = a_record("AWS::RDS::DBProxyEndpoint", "readers")
    found = {"DBProxyEndpointName": "readers", "DBProxyEndpointArn": "arn:of:it", "Status": "available"}
    answers = {"DescribeDBProxyEndpoints": {"DBProxyEndpoints": [found]}}
    wanted = {"VpcSecurityGroupIds": ["sg-1"]}
    assert sent(record, answers, wanted) == [
        ("ModifyDBProxyEndpoint", {"DBProxyEndpointName": "readers", **wanted})
    ]
