"""Readers for Neptune and DocumentDB, whose properties differ from those of RDS."""

from driftwarden.core.model import LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses

CLUSTER = {
    "DBClusterIdentifier": "graph",
    "DBClusterParameterGroup": "params",
    "DBSubnetGroup": "private",
    "Engine": "neptune",
    "IAMDatabaseAuthenticationEnabled": True,
    "MasterUsername": "admin",
    "Port": 8182,
}


def test_neptune_cluster_has_its_port_twice_and_no_master_user(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["neptune:DescribeDBClusters"] = {"DBClusters": [CLUSTER]}

    assert read("AWS::Neptune::DBCluster", "graph") == LiveResource(
        {
            "DBClusterIdentifier": "graph",
            "DBClusterParameterGroupName": "params",
            "DBSubnetGroupName": "private",
            "DBPort": 8182,
            "Port": 8182,
            "IamAuthEnabled": True,
            "VpcSecurityGroupIds": [],
        }
    )


def test_neptune_instance_shows_its_first_parameter_group(
    responses: StubResponses, read: ResourceReader
) -> None:
    groups = [{"DBParameterGroupName": "first"}, {"DBParameterGroupName": "second"}]
    instance = {"DBInstanceIdentifier": "g", "Engine": "neptune", "DBParameterGroups": groups}
    responses["neptune:DescribeDBInstances"] = {"DBInstances": [instance]}

    assert read("AWS::Neptune::DBInstance", "g") == LiveResource(
        {"DBInstanceIdentifier": "g", "DBParameterGroupName": "first"}
    )


def test_docdb_cluster_has_its_master_user_and_no_engine(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["docdb:DescribeDBClusters"] = {
        "DBClusters": [{k: v for k, v in CLUSTER.items() if k[0] != "I"}]
    }

    assert read("AWS::DocDB::DBCluster", "graph") == LiveResource(
        {
            "DBClusterIdentifier": "graph",
            "DBClusterParameterGroupName": "params",
            "DBSubnetGroupName": "private",
            "MasterUsername": "admin",
            "Port": 8182,
            "VpcSecurityGroupIds": [],
        }
    )


def test_docdb_instance_shows_no_engine(responses: StubResponses, read: ResourceReader) -> None:
    instance = {"DBInstanceIdentifier": "d", "Engine": "docdb", "AutoMinorVersionUpgrade": False}
    responses["docdb:DescribeDBInstances"] = {"DBInstances": [instance]}

    assert read("AWS::DocDB::DBInstance", "d") == LiveResource(
        {"DBInstanceIdentifier": "d", "AutoMinorVersionUpgrade": False}
    )
