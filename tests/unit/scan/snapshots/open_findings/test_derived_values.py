"""When a template that declares an edit also closes the findings of the values that AWS derived from it."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.scan.snapshots.open_findings.proofs import iter_derived_findings
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

pytestmark = pytest.mark.parametrize("source", SOURCES)

DATABASE = {"Engine": "postgres", "AllocatedStorage": 500}
KEY = "arn:aws:kms:us-east-1:111122223333:key/1"
MANAGED = DATABASE | {"ManageMasterUserPassword": True}
REPLICA = DATABASE | {"SourceDBInstanceIdentifier": "main"}
PROMOTED = DATABASE | {"BackupRetentionPeriod": 1}
SECRET = {"MasterUserSecret": {"KmsKeyId": KEY}}


def watch(source: str, kind: str, declared: dict[str, Any], live: dict[str, Any]) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, declared), live)
    assert resource.scan() == []
    return resource


@pytest.mark.parametrize(
    ("kind", "secret"),
    [
        ("RDS::DBInstance", SECRET),
        ("RDS::DBCluster", SECRET),
        ("DocDB::DBCluster", {"MasterUserSecretKmsKeyId": KEY}),
    ],
)
def test_declaring_a_managed_password_closes_the_finding_of_its_secret(
    source: str, kind: str, secret: dict[str, Any]
) -> None:
    database = watch(source, kind, {}, {"Port": 5432})
    live = {"Port": 5432, "ManageMasterUserPassword": True, **secret}
    assert database.scan(live) == ["ManageMasterUserPassword", *secret]
    database.deploy({"ManageMasterUserPassword": True}, live)
    assert (database.scan(), database.scan()) == ([], [])


def test_secret_is_still_watched_after_its_finding_closed(source: str) -> None:
    database = watch(source, "RDS::DBInstance", DATABASE, DATABASE)
    database.scan(MANAGED | SECRET)
    database.deploy(MANAGED, MANAGED | SECRET)
    database.scan()
    assert database.scan(MANAGED | {"MasterUserSecret": {"KmsKeyId": KEY + "2"}}) == [
        "MasterUserSecret.KmsKeyId"
    ]


def promote_replica(source: str) -> WatchedResource:
    replica = WatchedResource(
        source, make_record("RDS::DBInstance", REPLICA), DATABASE | {"BackupRetentionPeriod": 0}
    )
    replica.responses = {"main": {"ReadReplicaSourceDBInstanceIdentifier": "main"}}
    assert replica.scan() == []
    replica.responses = {"main": {}}
    assert replica.scan(PROMOTED) == ["BackupRetentionPeriod", "ReadReplicaSource"]
    return replica


def test_declaring_a_promotion_closes_its_findings(source: str) -> None:
    replica = promote_replica(source)
    replica.deploy(DATABASE, PROMOTED)
    assert (replica.scan(), replica.scan()) == ([], [])


def test_unrelated_update_just_after_the_upgrade_from_0_14_closes_nothing(source: str) -> None:
    replica = promote_replica(source)
    for index, finding in enumerate(replica._findings):
        assert finding.evidence.expectation
        stored = replace(finding.evidence.expectation, declared="")
        replica._findings[index] = replace(finding, evidence=replace(finding.evidence, expectation=stored))
    replica.deploy(REPLICA | {"Port": 5432}, PROMOTED | {"Port": 5432})
    assert list(iter_derived_findings(replica.record, replica._findings)) == []
    assert replica.scan() == ["BackupRetentionPeriod", "ReadReplicaSource"]


def test_unrelated_update_closes_neither_finding(source: str) -> None:
    database = watch(source, "RDS::DBInstance", DATABASE, DATABASE)
    database.scan(MANAGED | SECRET)
    database.deploy(DATABASE | {"Port": 5432}, MANAGED | SECRET | {"Port": 5432})
    assert database.scan() == ["ManageMasterUserPassword", "MasterUserSecret"]


def test_edit_stays_open_if_the_update_changes_an_input_that_nobody_edited(source: str) -> None:
    database = watch(source, "RDS::DBInstance", DATABASE | {"Port": 1}, DATABASE | {"Port": 1, "Iops": 3000})
    assert database.scan(DATABASE | {"Port": 2, "Iops": 2000}) == ["Iops", "Port"]
    larger = DATABASE | {"AllocatedStorage": 600, "Port": 2}
    database.deploy(larger, larger | {"Iops": 2000})
    assert database.scan() == ["Iops"]


def test_value_that_another_scan_found_stays_open(source: str) -> None:
    database = watch(source, "RDS::DBInstance", DATABASE, DATABASE)
    database.scan(MANAGED | SECRET)
    finding = database._findings[0]
    earlier = replace(finding.timeline, since=finding.timeline.since - timedelta(days=1))
    database._findings[0] = replace(finding, timeline=earlier)
    database.deploy(MANAGED, MANAGED | SECRET)
    assert database.scan() == ["MasterUserSecret"]


def test_declared_value_stays_open_if_the_template_hides_it(source: str) -> None:
    declared = DATABASE | {"Iops": 3000}
    database = watch(source, "RDS::DBInstance", declared, declared)
    live = DATABASE | {"AllocatedStorage": 600, "Iops": 2000}
    assert database.scan(live) == ["AllocatedStorage", "Iops"]
    database.deploy(live | {"Iops": "***"}, live)
    assert database.scan() == ["Iops"]


def test_declaring_one_field_of_a_replica_does_not_explain_another_setting(source: str) -> None:
    def build_table(units: int) -> dict[str, Any]:
        limit = {"MaxReadRequestUnits": units}
        return {"Replicas": [{"Region": "us-east-1", "ReadOnDemandThroughputSettings": limit}]}

    table = watch(
        source, "DynamoDB::GlobalTable", build_table(5), build_table(5) | {"TableClass": "STANDARD"}
    )
    live = build_table(9) | {"TableClass": "STANDARD_INFREQUENT_ACCESS"}
    assert len(table.scan(live)) == 2
    table.deploy(build_table(9), live)
    assert table.scan() == ["TableClass"]


def test_edit_stays_open_while_the_template_lacks_the_edit_of_its_input(source: str) -> None:
    declared = DATABASE | {"StorageType": "gp3"}
    database = watch(source, "RDS::DBInstance", declared, declared | {"Iops": 3000})
    edits = {"StorageType": "io2", "Iops": 2000}
    assert database.scan(declared | edits) == ["Iops", "StorageType"]
    larger = declared | {"AllocatedStorage": 600}
    database.deploy(larger, larger | edits)
    assert database.scan() == ["Iops", "StorageType"]
