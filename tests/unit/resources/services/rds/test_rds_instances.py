"""RDS database instances."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses

ARN = "arn:aws:rds:eu-central-1:111122223333:db:orders"


@pytest.fixture
def instance(responses: StubResponses) -> Any:
    responses["rds:DescribeDBInstances"] = {
        "DBInstances": [{"DBInstanceIdentifier": "orders", "DBInstanceArn": ARN, "Engine": "postgres"}]
    }
    responses["rds:ListTagsForResource"] = {"TagList": [{"Key": "team", "Value": "a"}]}
    return responses


def test_nested_fields_become_properties(instance: Any, read: ResourceReader) -> None:
    instance["rds:DescribeDBInstances"]["DBInstances"][0].update(
        DBSubnetGroup={"DBSubnetGroupName": "private"},
        Endpoint={"Address": "orders.example", "Port": 5432},
        IAMDatabaseAuthenticationEnabled=True,
        MasterUserSecret={"KmsKeyId": "key-1", "SecretArn": "arn:aws:secretsmanager:::secret:s"},
        VpcSecurityGroups=[{"VpcSecurityGroupId": "sg-1", "Status": "active"}],
        PubliclyAccessible=False,
    )
    assert read("AWS::RDS::DBInstance", "orders") == LiveResource(
        {
            "DBInstanceIdentifier": "orders",
            "Engine": "postgres",
            "DBSubnetGroupName": "private",
            "Port": 5432,
            "EnableIAMDatabaseAuthentication": True,
            "ManageMasterUserPassword": True,
            "MasterUserSecret": {"KmsKeyId": "key-1"},
            "VPCSecurityGroups": ["sg-1"],
            "PubliclyAccessible": False,
            "Tags": [{"Key": "team", "Value": "a"}],
        }
    )
    assert instance.get_requests("rds:ListTagsForResource") == [{"ResourceName": ARN}]


def test_renamed_fields_are_mapped(instance: Any, read: ResourceReader) -> None:
    copies = [{"DBInstanceAutomatedBackupsArn": "arn:aws:rds:eu-west-1:111122223333:auto-backup:ab-1"}]
    instance["rds:DescribeDBInstances"]["DBInstances"][0].update(
        AssociatedRoles=[{"RoleArn": "arn:r", "FeatureName": "s3Import", "Status": "ACTIVE"}],
        BackupRetentionPeriod=1,
        CustomIamInstanceProfile="profile",
        DBInstanceAutomatedBackupsReplications=copies,
        DBParameterGroups=[{"DBParameterGroupName": "tuned", "ParameterApplyStatus": "in-sync"}],
        DomainMemberships=[{"Domain": "d-1", "FQDN": "ad.example", "OU": "OU=a", "DnsIps": []}],
        EnabledCloudwatchLogsExports=["postgresql"],
        OptionGroupMemberships=[{"OptionGroupName": "options", "Status": "in-sync"}],
        PerformanceInsightsEnabled=True,
    )
    assert read("AWS::RDS::DBInstance", "orders") == LiveResource(
        {
            "AssociatedRoles": [{"RoleArn": "arn:r", "FeatureName": "s3Import"}],
            "AutomaticBackupReplicationRegion": "eu-west-1",
            "BackupRetentionPeriod": 1,
            "CustomIAMInstanceProfile": "profile",
            "DBInstanceIdentifier": "orders",
            "DBParameterGroupName": "tuned",
            "Domain": "d-1",
            "DomainFqdn": "ad.example",
            "DomainOu": "OU=a",
            "EnableCloudwatchLogsExports": ["postgresql"],
            "EnablePerformanceInsights": True,
            "Engine": "postgres",
            "OptionGroupName": "options",
            "Tags": [{"Key": "team", "Value": "a"}],
        }
    )


def test_missing_fields_are_omitted(instance: Any, read: ResourceReader) -> None:
    instance["rds:DescribeDBInstances"]["DBInstances"][0].update(MasterUserSecret={}, VpcSecurityGroups=[])
    instance["rds:ListTagsForResource"] = {}

    assert read("AWS::RDS::DBInstance", "orders") == LiveResource(
        {"DBInstanceIdentifier": "orders", "Engine": "postgres", "Tags": []}
    )


def test_without_arn_tags_are_not_requested(instance: Any, read: ResourceReader) -> None:
    instance["rds:DescribeDBInstances"] = {"DBInstances": [{"DBInstanceIdentifier": "orders"}]}

    assert read("AWS::RDS::DBInstance", "orders") == LiveResource({"DBInstanceIdentifier": "orders"})
    assert instance.get_requests("rds:ListTagsForResource") == []


def test_only_instance_not_found_code_means_deleted(instance: Any, read: ResourceReader) -> None:
    instance.add_error("rds:DescribeDBInstances", "DBInstanceNotFound", status=404)
    assert read("AWS::RDS::DBInstance", "orders") == DeletedResource()

    instance.add_error("rds:DescribeDBInstances", "DBSubnetGroupNotFoundFault", status=404)
    assert isinstance(read("AWS::RDS::DBInstance", "orders"), ReadFailure)


@pytest.mark.parametrize(
    ("code", "action"), [("AccessDenied", "rds:ListTagsForResource"), ("Throttling", "")]
)
def test_tags_that_cannot_be_read_make_instance_unreadable(
    instance: Any, read: ResourceReader, code: str, action: str
) -> None:
    instance.add_error("rds:ListTagsForResource", code)

    result = read("AWS::RDS::DBInstance", "orders")

    assert isinstance(result, ReadFailure)
    assert (result.code, result.action) == (code, action)
