"""The Glue data catalog, and jobs, crawlers, triggers and workflows."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

CALLER = {"Account": "111122223333", "Arn": "arn:aws-cn:iam::111122223333:user/dev"}


@pytest.fixture
def glue(responses: StubResponses) -> Any:
    responses["sts:GetCallerIdentity"] = CALLER
    responses["glue:GetTags"] = {"Tags": {"team": "web", "aws:cloudformation:stack-name": "s"}}
    return responses


def test_database_is_read_from_declared_catalog(glue: Any, read: ResourceReader) -> None:
    glue["glue:GetDatabase"] = {"Database": {"Name": "sales", "CatalogId": "111122223333"}}

    assert read("AWS::Glue::Database", "sales", {"CatalogId": 444455556666}) == LiveResource(
        {"DatabaseName": "sales", "DatabaseInput": {"Name": "sales", "Description": "", "Parameters": {}}}
    )
    assert glue.get_requests("glue:GetDatabase") == [{"Name": "sales", "CatalogId": "444455556666"}]


def test_table_is_known_by_database_and_name(glue: Any, read: ResourceReader) -> None:
    glue["glue:GetTable"] = {"Table": {"Name": "orders", "TableType": "EXTERNAL_TABLE", "CreatedBy": "arn"}}

    assert read("AWS::Glue::Table", "sales|orders") == LiveResource(
        {
            "DatabaseName": "sales",
            "Name": "orders",
            "TableInput": {
                "Name": "orders",
                "TableType": "EXTERNAL_TABLE",
                "Description": "",
                "PartitionKeys": [],
                "Parameters": {},
            },
        }
    )
    assert glue.get_requests("glue:GetTable") == [{"DatabaseName": "sales", "Name": "orders"}]


def test_connection_always_has_all_of_its_fields(glue: Any, read: ResourceReader) -> None:
    glue["glue:GetConnection"] = {"Connection": {"Name": "c", "ConnectionType": "JDBC", "Status": "READY"}}

    assert assert_live(read("AWS::Glue::Connection", "c"))["ConnectionInput"] == {
        "Name": "c",
        "Description": "",
        "ConnectionType": "JDBC",
        "ConnectionProperties": {},
        "AthenaProperties": {},
        "SparkProperties": {},
        "PythonProperties": {},
        "MatchCriteria": [],
        "PhysicalConnectionRequirements": {},
    }


def test_security_configuration_has_list_of_s3_encryptions(glue: Any, read: ResourceReader) -> None:
    encryption = {"S3Encryption": [{"S3EncryptionMode": "SSE-S3"}]}
    glue["glue:GetSecurityConfiguration"] = {
        "SecurityConfiguration": {"Name": "s", "EncryptionConfiguration": encryption}
    }
    assert assert_live(read("AWS::Glue::SecurityConfiguration", "s"))["EncryptionConfiguration"] == {
        "S3Encryptions": [{"S3EncryptionMode": "SSE-S3"}],
        "CloudWatchEncryption": {},
        "JobBookmarksEncryption": {},
    }


def test_jobs_tags_are_read_by_arn_in_callers_partition(glue: Any, read: ResourceReader) -> None:
    glue["glue:GetJob"] = {"Job": {"Name": "load", "Role": "arn:role", "Connections": {}}}

    result = assert_live(read("AWS::Glue::Job", "load"))
    assert result["Tags"] == [{"Key": "team", "Value": "web"}]
    assert result["Role"] == "arn:role"
    assert result["Connections"] == {"Connections": []}
    assert result["ExecutionProperty"] == {"MaxConcurrentRuns": 1}
    assert result["NotificationProperty"] == {"NotifyDelayAfter": 0}
    assert result["MaxRetries"] == 0
    arn = "arn:aws-cn:glue:eu-central-1:111122223333:job/load"
    assert glue.get_requests("glue:GetTags") == [{"ResourceArn": arn}]


def test_crawlers_dynamodb_targets_have_cloudformation_spelling(glue: Any, read: ResourceReader) -> None:
    targets = {"DynamoDBTargets": [{"Path": "t", "scanAll": True, "scanRate": 0.5}]}
    schedule = {"ScheduleExpression": "cron(0 1 * * ? *)", "State": "SCHEDULED"}
    glue["glue:GetCrawler"] = {"Crawler": {"Name": "c", "Targets": targets, "Schedule": schedule}}

    result = assert_live(read("AWS::Glue::Crawler", "c"))
    assert result["Targets"] == {"DynamoDBTargets": [{"Path": "t", "ScanAll": True, "ScanRate": 0.5}]}
    assert result["Schedule"] == {"ScheduleExpression": "cron(0 1 * * ? *)"}
    assert result["Configuration"] == ""


def test_triggers_predicate_is_complete_where_there_is_one(glue: Any, read: ResourceReader) -> None:
    glue["glue:GetTrigger"] = {
        "Trigger": {"Name": "t", "Type": "CONDITIONAL", "Predicate": {"Logical": "AND"}}
    }
    assert read("AWS::Glue::Trigger", "t") == LiveResource(
        {
            "Name": "t",
            "Type": "CONDITIONAL",
            "Schedule": "",
            "Description": "",
            "WorkflowName": "",
            "Actions": [],
            "Predicate": {"Logical": "AND", "Conditions": []},
            "EventBatchingCondition": {},
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


def test_workflow_is_read_without_its_graph(glue: Any, read: ResourceReader) -> None:
    glue["glue:GetWorkflow"] = {"Workflow": {"Name": "w", "MaxConcurrentRuns": 2}}

    result = assert_live(read("AWS::Glue::Workflow", "w"))
    assert (result["Name"], result["MaxConcurrentRuns"], result["DefaultRunProperties"]) == ("w", 2, {})
    assert glue.get_requests("glue:GetWorkflow") == [{"Name": "w", "IncludeGraph": False}]


@pytest.mark.parametrize(
    ("kind", "operation", "physical_id"),
    [
        ("Connection", "GetConnection", "x"),
        ("Crawler", "GetCrawler", "x"),
        ("Database", "GetDatabase", "x"),
        ("Job", "GetJob", "x"),
        ("SecurityConfiguration", "GetSecurityConfiguration", "x"),
        ("Table", "GetTable", "d|x"),
        ("Trigger", "GetTrigger", "x"),
        ("Workflow", "GetWorkflow", "x"),
    ],
)
def test_not_found_is_deleted_and_denied_is_unreadable(
    glue: Any, read: ResourceReader, kind: str, operation: str, physical_id: str
) -> None:
    glue.add_error(f"glue:{operation}", "EntityNotFoundException")
    assert read(f"AWS::Glue::{kind}", physical_id) == DeletedResource()

    glue.add_error(f"glue:{operation}", "AccessDeniedException")
    result = read(f"AWS::Glue::{kind}", physical_id)
    assert isinstance(result, ReadFailure)
    assert result.action == f"glue:{operation}"


@pytest.mark.parametrize("operation", ["glue:GetTags", "sts:GetCallerIdentity"])
def test_denied_tags_are_unreadable(glue: Any, read: ResourceReader, operation: str) -> None:
    glue["glue:GetWorkflow"] = {"Workflow": {"Name": "w"}}
    glue.add_error(operation, "AccessDeniedException")

    result = read("AWS::Glue::Workflow", "w")
    assert isinstance(result, ReadFailure)
    assert result.action == operation
