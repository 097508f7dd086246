"""Cloud Control reverts of types that are read through their service API."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.errors import UpdateFailed, UpdateNotSupported
from driftwarden.model import ABSENT
from driftwarden.resources.cloud_control import PATCHED
from driftwarden.resources.registry import all_types
from driftwarden.schema import schema_of
from tests.lifecycle.requests import Requests, a_record, failure, sent

SOURCE = a_record("AWS::AppSync::DataSource", "a1b2|orders")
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
SERVICE = a_record("AWS::ServiceDiscovery::Service", "srv-1")
DONE = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}


def shown(**properties: Any) -> dict[str, Any]:
    return {"ResourceDescription": {"Properties": json.dumps(properties)}}


def answers(stored: Any, **more: Any) -> dict[str, Any]:
    return {
        "GetDataSource": {"dataSource": LIVE_SOURCE},
        "GetService": {"Service": {"Id": "srv-1", "Name": "orders"}},
        "GetResource": stored,
        "UpdateResource": DONE,
        **more,
    }


def patch(requests: Requests) -> list[dict[str, Any]]:
    ((name, params),) = requests
    assert name == "UpdateResource"
    found: list[dict[str, Any]] = json.loads(params["PatchDocument"])
    return found


def test_uses_primary_identifier_instead_of_physical_id() -> None:
    ((_, params),) = sent(SOURCE, answers(shown(Description="edited")), {"Description": "orders"})
    assert (params["TypeName"], params["Identifier"]) == ("AWS::AppSync::DataSource", SOURCE_ARN)


def test_joins_composite_identifier_in_schema_order() -> None:
    record = a_record("AWS::Glue::Table", "sales|orders", DatabaseName="sales")
    table = {"Name": "orders", "DatabaseName": "sales", "CatalogId": "123456789012", "Description": "edited"}
    now = {"GetTable": {"Table": table}, "UpdateResource": DONE}
    now["GetResource"] = shown(TableInput={"Name": "orders", "Description": "edited"})
    ((_, params),) = sent(record, now, {"TableInput": {"Name": "orders", "Description": "all orders"}})
    assert params["Identifier"] == "123456789012|sales|orders"


def test_patch_preserves_undrifted_fields() -> None:
    stored = shown(
        Description="x", HttpConfig={"Endpoint": "https://edited.example", "Unheard": True}, Type="HTTP"
    )
    authorization = {"AuthorizationType": "AWS_IAM"}
    wanted = {"HttpConfig": {"Endpoint": "https://orders.example", "AuthorizationConfig": authorization}}
    assert patch(sent(SOURCE, answers(stored), wanted)) == [
        {"op": "add", "path": "/HttpConfig/Endpoint", "value": "https://orders.example"}
    ]


def test_skips_removal_of_missing_field() -> None:
    assert sent(SOURCE, answers(shown(Description="edited")), {"HttpConfig": ABSENT}) == []


def test_missing_parent_object_fails() -> None:
    with pytest.raises(UpdateFailed, match="cannot patch HttpConfig"):
        sent(SOURCE, answers(shown(Name="orders")), {"HttpConfig": {"Endpoint": "https://orders.example"}})


def test_replaced_tag_list_keeps_aws_tags() -> None:
    system = {"Key": "aws:cloudformation:stack-name", "Value": "x"}
    mine = {"Key": "team", "Value": "shop"}
    stored = shown(Tags=[system, {"Key": "team", "Value": "other"}])
    assert patch(sent(SERVICE, answers(stored), {"Tags": [mine]})) == [
        {"op": "add", "path": "/Tags", "value": [system, mine]}
    ]


@pytest.mark.parametrize(
    "code", ["ResourceNotFoundException", "AccessDeniedException", "GeneralServiceException"]
)
def test_failed_read_writes_nothing(code: str) -> None:
    requests: Requests = []
    with pytest.raises(Exception, match=code):
        requests = sent(SOURCE, answers(failure(code, "GetResource")), {"Description": "orders"})
    assert requests == []


def test_unsupported_action_raises_not_supported() -> None:
    now = answers(
        shown(Name="edited"), UpdateResource=failure("UnsupportedActionException", "UpdateResource")
    )
    with pytest.raises(UpdateNotSupported):
        sent(SOURCE, now, {"Description": "orders"})


def test_refuses_update_that_loses_write_only_input() -> None:
    record = a_record(
        "AWS::Glue::Connection",
        "db",
        CatalogId="123456789012",
        ConnectionInput={
            "Name": "db",
            "AuthenticationConfiguration": {"AuthenticationType": "BASIC"},
        },
    )
    now = {"GetConnection": {"Connection": {"Name": "db", "Description": "edited"}}, "UpdateResource": DONE}
    with pytest.raises(UpdateNotSupported, match="would lose ConnectionInput"):
        sent(record, now, {"ConnectionInput": {"Name": "db", "Description": "orders"}})


def test_unknown_identifier_raises_not_supported() -> None:
    record = a_record("AWS::Glue::Table", "sales|orders")
    now = {"GetTable": {"Table": {"Name": "orders"}}, "UpdateResource": DONE}
    with pytest.raises(UpdateNotSupported, match="CatalogId"):
        sent(record, now, {"TableInput": {"Name": "orders", "Description": "all"}})


@pytest.mark.parametrize("name", sorted(spec.name for spec in all_types() if PATCHED in spec.writes))
def test_type_has_identifier_and_mutable_properties(name: str) -> None:
    schema = schema_of(name)
    assert schema is not None
    fixed = {path[0] for path in (*schema.create_only, *schema.read_only) if len(path) == 1}
    assert schema.identifier
    assert schema.root.properties.keys() - fixed
