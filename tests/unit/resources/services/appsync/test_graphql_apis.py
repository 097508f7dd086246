"""AppSync APIs, data sources, resolvers and keys."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

API = "AWS::AppSync::GraphQLApi"
SOURCE = "AWS::AppSync::DataSource"
RESOLVER = "AWS::AppSync::Resolver"
KEY = "AWS::AppSync::ApiKey"


@pytest.fixture
def api(responses: StubResponses) -> Any:
    responses["appsync:GetGraphqlApi"] = {
        "graphqlApi": {
            "name": "shop",
            "authenticationType": "API_KEY",
            "openIDConnectConfig": {"issuer": "https://example.com", "iatTTL": 1},
            "tags": {"team": "web"},
        }
    }
    responses["appsync:GetGraphqlApiEnvironmentVariables"] = {"environmentVariables": {"stage": "prod"}}
    return responses


def test_preserves_environment_variable_names(api: Any, read: ResourceReader) -> None:
    assert read(API, "api-1") == LiveResource(
        {
            "Name": "shop",
            "AuthenticationType": "API_KEY",
            "XrayEnabled": False,
            "LogConfig": {},
            "OpenIDConnectConfig": {"Issuer": "https://example.com", "IatTTL": 1},
            "EnvironmentVariables": {"stage": "prod"},
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


def test_only_main_call_proves_deletion(api: Any, read: ResourceReader) -> None:
    api.add_error("appsync:GetGraphqlApiEnvironmentVariables", "NotFoundException", status=404)
    assert "EnvironmentVariables" not in assert_live(read(API, "api-1"))

    api.add_error("appsync:GetGraphqlApi", "NotFoundException", status=404)
    assert read(API, "api-1") == DeletedResource()


def test_data_source_has_string_ttls_and_no_empty_blocks(
    responses: StubResponses, read: ResourceReader
) -> None:
    dynamodb = {"tableName": "t", "deltaSyncConfig": {"baseTableTTL": 60, "deltaSyncTableName": "d"}}
    responses["appsync:GetDataSource"] = {
        "dataSource": {
            "name": "table",
            "type": "AMAZON_DYNAMODB",
            "serviceRoleArn": "",
            "dynamodbConfig": dynamodb,
            "httpConfig": {},
        }
    }
    assert read(SOURCE, "api-1|table") == LiveResource(
        {
            "ApiId": "api-1",
            "Name": "table",
            "Type": "AMAZON_DYNAMODB",
            "Description": "",
            "DynamoDBConfig": {
                "TableName": "t",
                "DeltaSyncConfig": {"BaseTableTTL": "60", "DeltaSyncTableName": "d"},
            },
        }
    )
    assert responses.get_requests("appsync:GetDataSource") == [{"apiId": "api-1", "name": "table"}]


def read_resolver(responses: StubResponses, read: ResourceReader, **fields: Any) -> Any:
    responses["appsync:GetResolver"] = {"resolver": {"typeName": "Query", "fieldName": "item", **fields}}
    result = dict(assert_live(read(RESOLVER, "api-1|Query|item")))
    assert [result.pop(name) for name in ("ApiId", "TypeName", "FieldName")] == ["api-1", "Query", "item"]
    return result


def test_a_resolver_has_mapping_templates_or_code(responses: StubResponses, read: ResourceReader) -> None:
    unit = {"kind": "UNIT", "dataSourceName": "table", "pipelineConfig": {"functions": ["f"]}}
    assert read_resolver(responses, read, requestMappingTemplate="{}", cachingConfig={}, **unit) == {
        "Kind": "UNIT",
        "DataSourceName": "table",
        "RequestMappingTemplate": "{}",
        "ResponseMappingTemplate": "",
    }

    runtime = {"name": "APPSYNC_JS", "runtimeVersion": "1.0.0"}
    assert read_resolver(responses, read, runtime=runtime, requestMappingTemplate="{}", **unit) == {
        "Kind": "UNIT",
        "DataSourceName": "table",
        "Runtime": {"Name": "APPSYNC_JS", "RuntimeVersion": "1.0.0"},
        "Code": "",
    }


def test_a_pipeline_resolver_has_functions_and_no_data_source(
    responses: StubResponses, read: ResourceReader
) -> None:
    result = read_resolver(responses, read, kind="PIPELINE", dataSourceName="table")
    assert result["PipelineConfig"] == {"Functions": []}
    assert "DataSourceName" not in result


def test_api_key_lookup_paginates(responses: StubResponses, read: ResourceReader) -> None:
    responses["appsync:ListApiKeys"] = [
        {"apiKeys": [{"id": "da2-other"}], "nextToken": "more"},
        {"apiKeys": [{"id": "da2-mine", "expires": 1700000000}]},
    ]
    assert read(KEY, "api-1|da2-mine") == LiveResource(
        {"ApiId": "api-1", "Description": "", "Expires": 1700000000}
    )


def test_unlisted_api_key_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["appsync:ListApiKeys"] = {"apiKeys": [{"id": "da2-other"}]}

    assert read(KEY, "api-1|da2-mine") == DeletedResource()


@pytest.mark.parametrize(
    ("kind", "physical_id", "operation"),
    [
        (SOURCE, "api-1|table", "GetDataSource"),
        (RESOLVER, "api-1|Query|item", "GetResolver"),
        (KEY, "api-1|da2-mine", "ListApiKeys"),
    ],
)
def test_not_found_is_deleted_and_denied_is_unreadable(
    responses: StubResponses, read: ResourceReader, kind: str, physical_id: str, operation: str
) -> None:
    responses.add_error(f"appsync:{operation}", "NotFoundException", status=404)
    assert read(kind, physical_id) == DeletedResource()

    responses.add_error(f"appsync:{operation}", "AccessDeniedException", status=403)
    result = read(kind, physical_id)
    assert isinstance(result, ReadFailure)
    assert result.action == f"appsync:{operation}"
