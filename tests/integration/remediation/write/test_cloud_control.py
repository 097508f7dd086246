"""Cloud Control reverts of types that are read through their service API."""

import json
from typing import Any

import pytest

from driftwarden.core.errors import UpdateNotSupported
from driftwarden.core.model import ABSENT
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.registry import list_types
from driftwarden.resources.schema.store import get_schema
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.requests import Requests, capture_writes, stub_update
from tests.support.scanners import make_record

SOURCE = make_record("AppSync::DataSource", physical_id="a1b2|orders")
SOURCE_ARN = "arn:aws:appsync:us-east-1:123456789012:apis/a1b2/datasources/orders"
LIVE_SOURCE = {
    "dataSourceArn": SOURCE_ARN,
    "name": "orders",
    "type": "HTTP",
    "description": "edited",
    "httpConfig": {
        "endpoint": "https://edited.example",
        "authorizationConfig": {"authorizationType": "AWS_IAM"},
    },
}
SERVICE = make_record("ServiceDiscovery::Service", physical_id="srv-1")
DONE = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}


def build_resource_response(**properties: Any) -> dict[str, Any]:
    return {"ResourceDescription": {"Properties": json.dumps(properties)}}


def build_responses(stored: Any, **more: Any) -> dict[str, Any]:
    return {
        "GetDataSource": {"dataSource": LIVE_SOURCE},
        "GetService": {"Service": {"Id": "srv-1", "Name": "orders"}},
        "GetResource": stored,
        "UpdateResource": DONE,
        **more,
    }


def extract_patch(requests: Requests) -> list[dict[str, Any]]:
    ((name, params),) = requests
    assert name == "UpdateResource"
    result: list[dict[str, Any]] = json.loads(params["PatchDocument"])
    return result


def test_uses_primary_identifier_instead_of_physical_id() -> None:
    ((_, params),) = capture_writes(
        SOURCE, build_responses(build_resource_response(Description="edited")), {"Description": "orders"}
    )
    assert (params["TypeName"], params["Identifier"]) == ("AWS::AppSync::DataSource", SOURCE_ARN)


def test_joins_composite_identifier_in_schema_order() -> None:
    record = make_record("Glue::Table", {"DatabaseName": "sales"}, physical_id="sales|orders")
    table = {"Name": "orders", "DatabaseName": "sales", "CatalogId": "123456789012", "Description": "edited"}
    live_responses = {"GetTable": {"Table": table}, "UpdateResource": DONE}
    live_responses["GetResource"] = build_resource_response(
        TableInput={"Name": "orders", "Description": "edited"}
    )
    ((_, params),) = capture_writes(
        record, live_responses, {"TableInput": {"Name": "orders", "Description": "all orders"}}
    )
    assert params["Identifier"] == "123456789012|sales|orders"


def test_patch_preserves_undrifted_fields() -> None:
    stored = build_resource_response(
        Description="x", HttpConfig={"Endpoint": "https://edited.example", "Unheard": True}, Type="HTTP"
    )
    authorization = {"AuthorizationType": "AWS_IAM"}
    desired = {"HttpConfig": {"Endpoint": "https://orders.example", "AuthorizationConfig": authorization}}
    assert extract_patch(capture_writes(SOURCE, build_responses(stored), desired)) == [
        {"op": "add", "path": "/HttpConfig/Endpoint", "value": "https://orders.example"}
    ]


def test_removal_of_a_field_that_cloud_control_lacks_is_not_supported() -> None:
    responses = build_responses(build_resource_response(Description="edited"))
    with pytest.raises(UpdateNotSupported, match="cannot change this value"):
        capture_writes(SOURCE, responses, {"HttpConfig": ABSENT})


def test_object_that_cloud_control_lacks_is_sent_whole() -> None:
    desired = {"HttpConfig": {"Endpoint": "https://orders.example"}}
    requests = capture_writes(SOURCE, build_responses(build_resource_response(Name="orders")), desired)
    assert extract_patch(requests) == [{"op": "add", "path": "/HttpConfig", "value": desired["HttpConfig"]}]


def test_replaced_tag_list_keeps_aws_tags() -> None:
    system = {"Key": "aws:cloudformation:stack-name", "Value": "x"}
    user_tag = {"Key": "team", "Value": "shop"}
    stored = build_resource_response(Tags=[system, {"Key": "team", "Value": "other"}])
    assert extract_patch(capture_writes(SERVICE, build_responses(stored), {"Tags": [user_tag]})) == [
        {"op": "add", "path": "/Tags", "value": [system, user_tag]}
    ]


@pytest.mark.parametrize(
    "code", ["ResourceNotFoundException", "AccessDeniedException", "GeneralServiceException"]
)
def test_failed_read_writes_nothing(code: str) -> None:
    responses = build_responses(build_client_error(code, "GetResource"))
    with (
        stub_update(SOURCE, responses, {"Description": "orders"}) as (update, requests),
        pytest.raises(Exception, match=code),
    ):
        apply_update(update)
    assert requests == []


def test_unsupported_action_raises_not_supported() -> None:
    live_responses = build_responses(
        build_resource_response(Name="edited"),
        UpdateResource=build_client_error("UnsupportedActionException", "UpdateResource"),
    )
    with pytest.raises(UpdateNotSupported):
        capture_writes(SOURCE, live_responses, {"Description": "orders"})


def test_write_only_input_is_sent_again() -> None:
    record = make_record(
        "Glue::Connection",
        {
            "CatalogId": "123456789012",
            "ConnectionInput": {
                "Name": "db",
                "AuthenticationConfiguration": {"AuthenticationType": "BASIC"},
            },
        },
        physical_id="db",
    )
    live_responses = {
        "GetConnection": {"Connection": {"Name": "db", "Description": "edited"}},
        "UpdateResource": DONE,
    }
    live_responses["GetResource"] = build_resource_response(ConnectionInput={"Name": "db"})
    desired = {"ConnectionInput": {"Name": "db", "Description": "orders"}}
    assert extract_patch(capture_writes(record, live_responses, desired))[0] == {
        "op": "add",
        "path": "/ConnectionInput/AuthenticationConfiguration",
        "value": {"AuthenticationType": "BASIC"},
    }


def test_unknown_identifier_raises_not_supported() -> None:
    record = make_record("Glue::Table", physical_id="sales|orders")
    live_responses = {"GetTable": {"Table": {"Name": "orders"}}, "UpdateResource": DONE}
    with pytest.raises(UpdateNotSupported, match="CatalogId"):
        capture_writes(record, live_responses, {"TableInput": {"Name": "orders", "Description": "all"}})


@pytest.mark.parametrize(
    "name", sorted(spec.name for spec in list_types() if CLOUD_CONTROL_WRITE in spec.writes)
)
def test_type_has_identifier_and_mutable_properties(name: str) -> None:
    schema = get_schema(name)
    assert schema is not None
    immutable = {path[0] for path in (*schema.create_only, *schema.read_only) if len(path) == 1}
    assert schema.identifier
    assert schema.root.properties.keys() - immutable
