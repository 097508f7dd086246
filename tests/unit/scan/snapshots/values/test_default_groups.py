"""The default parameter groups and option groups to which AWS moves a database in a major upgrade."""

from typing import Any

import pytest

from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

pytestmark = pytest.mark.parametrize("source", SOURCES)

OLD = {"EngineVersion": "14.12"}
NEW = {"EngineVersion": "17.4"}
MEMBER = {"DBClusterIdentifier": "orders"}


def watch(source: str, kind: str, template: dict[str, Any], **live: str) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, template), template | live)
    assert resource.scan() == []
    return resource


@pytest.mark.parametrize(
    ("kind", "name", "old", "new"),
    [
        ("RDS::DBInstance", "OptionGroupName", "default:postgres-14", "default:postgres-17"),
        ("RDS::DBInstance", "DBParameterGroupName", "default.postgres14", "default.postgres17"),
        ("RDS::DBCluster", "DBClusterParameterGroupName", "default.aurora5.6", "default.aurora-mysql8.0"),
        ("DocDB::DBCluster", "DBClusterParameterGroupName", "default.docdb4.0", "default.docdb5.0"),
        ("Neptune::DBCluster", "DBClusterParameterGroupName", "default.neptune1", "default.neptune1.3"),
        ("ElastiCache::CacheCluster", "CacheParameterGroupName", "default.redis6.x", "default.redis7"),
        ("MemoryDB::Cluster", "ParameterGroupName", "default.memorydb-redis6", "default.memorydb-redis7"),
    ],
)
def test_upgrade_is_one_finding_that_the_template_can_close(
    source: str, kind: str, name: str, old: str, new: str
) -> None:
    database = watch(source, kind, OLD, **{name: old})
    assert database.scan(NEW | {name: new}) == ["EngineVersion"]
    database.deploy(NEW, database.live)
    assert database.scan() == database.scan() == []
    assert database.scan(NEW | {name: "custom"}) == [name]


@pytest.mark.parametrize(
    ("kind", "template"),
    [
        ("RDS::DBInstance", MEMBER),
        ("RDS::DBInstance", {"SourceDBInstanceIdentifier": "orders"}),
        ("Neptune::DBInstance", MEMBER),
    ],
)
def test_instance_follows_the_upgrade_of_its_cluster_or_source(source: str, kind: str, template: Any) -> None:
    database = watch(source, kind, template, DBParameterGroupName="default.engine1")
    assert database.scan(template | {"DBParameterGroupName": "default.engine2"}) == []


@pytest.mark.parametrize(
    ("kind", "template", "name", "old", "new"),
    [
        ("RDS::DBInstance", OLD, "OptionGroupName", "default:postgres-14", "custom-14"),
        (
            "RDS::DBInstance",
            OLD | {"DBSnapshotIdentifier": "s"},
            "OptionGroupName",
            "audit-8",
            "default:mysql-8",
        ),
        (
            "RDS::DBInstance",
            OLD | {"OptionGroupName": "default:a-1"},
            "OptionGroupName",
            "default:a-1",
            "default:a-2",
        ),
        ("RDS::DBInstance", {}, "DBParameterGroupName", "default.postgres14", "default.postgres17"),
        ("MemoryDB::Cluster", OLD, "ParameterGroupName", "default.redis7", "default.redis7.search"),
        (
            "Redshift::Cluster",
            {},
            "ClusterParameterGroupName",
            "default.redshift-2.0",
            "default.redshift-1.0",
        ),
    ],
    ids=["to-custom", "from-custom", "declared", "no-declared-version", "variant", "not-versioned"],
)
def test_other_move_is_found(source: str, kind: str, template: Any, name: str, old: str, new: str) -> None:
    database = watch(source, kind, template, **{name: old})
    assert database.scan(template | {name: new}) == [name]
