"""Reverts of AppSync APIs and schemas."""

from io import BytesIO
from typing import Any

from tests.support.reverts.requests import capture_failed_update, capture_writes
from tests.support.scanners import make_record

API = make_record("AppSync::GraphQLApi", physical_id="a1b2")
ARN = "arn:aws:appsync:us-east-1:123456789012:apis/abcdefghijklmnopqrstuvwxyz"
LOGS = {"fieldLogLevel": "ALL", "cloudWatchLogsRoleArn": "arn:of:a:role"}


def build_api_responses(**fields: Any) -> dict[str, Any]:
    known = {
        "apiId": "a1b2",
        "arn": ARN,
        "name": "edited",
        "authenticationType": "API_KEY",
        "logConfig": LOGS,
    }
    return {
        "GetGraphqlApi": {"graphqlApi": {**known, "xrayEnabled": True, **fields}},
        "GetGraphqlApiEnvironmentVariables": {"environmentVariables": {"STAGE": "test"}},
    }


def test_resends_undrifted_fields() -> None:
    ((name, params),) = capture_writes(API, build_api_responses(), {"Name": "shop", "XrayEnabled": False})
    assert (name, params) == (
        "UpdateGraphqlApi",
        {
            "apiId": "a1b2",
            "name": "shop",
            "authenticationType": "API_KEY",
            "xrayEnabled": False,
            "logConfig": LOGS,
        },
    )


def test_environment_variables_use_separate_request() -> None:
    assert capture_writes(API, build_api_responses(), {"EnvironmentVariables": {"STAGE": "prod"}}) == [
        ("PutGraphqlApiEnvironmentVariables", {"apiId": "a1b2", "environmentVariables": {"STAGE": "prod"}})
    ]


def test_sends_only_tag_difference() -> None:
    assert capture_writes(
        API, build_api_responses(tags={"by": "hand"}), {"Tags": [{"Key": "team", "Value": "shop"}]}
    ) == [
        ("UntagResource", {"resourceArn": ARN, "tagKeys": ["by"]}),
        ("TagResource", {"resourceArn": ARN, "tags": {"team": "shop"}}),
    ]


def test_omits_unconfigured_block() -> None:
    ((_, params),) = capture_writes(API, build_api_responses(logConfig={}), {"Name": "shop"})
    assert "logConfig" not in params


def test_removes_undeclared_log_config_by_omission() -> None:
    ((_, params),) = capture_writes(API, build_api_responses(), {"LogConfig": {}})
    assert "logConfig" not in params


SCHEMA = make_record("AppSync::GraphQLSchema", physical_id="a1b2")
DEFINITION = "type Query {\n  item: String\n}"


def build_schema_responses(status: str) -> dict[str, Any]:
    return {
        "GetIntrospectionSchema": {"schema": BytesIO(b"type Query { edited: String }")},
        "GetSchemaCreationStatus": {"status": status, "details": "Unknown type: Item"},
    }


def test_uploads_baseline_schema_verbatim() -> None:
    (request,) = capture_writes(SCHEMA, build_schema_responses("SUCCESS"), {"Definition": DEFINITION})
    assert request == ("StartSchemaCreation", {"apiId": "a1b2", "definition": DEFINITION.encode()})


def test_rejected_schema_fails_revert() -> None:
    desired = {"Definition": DEFINITION}
    assert capture_failed_update(
        SCHEMA, build_schema_responses("FAILED"), desired, because="rejected the schema: Unknown type: Item"
    )
