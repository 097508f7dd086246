"""HTTP and WebSocket APIs."""

import pytest

from driftwarden.core.model import DeletedResource, ReadFailure, UnsupportedResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

API = "AWS::ApiGatewayV2::Api"
STAGE = "AWS::ApiGatewayV2::Stage"

ALL_PROTOCOL_FIELDS = {
    "Name": "shop",
    "CorsConfiguration": {"MaxAge": 1},
    "RouteSelectionExpression": "route",
    "ApiKeySelectionExpression": "key",
    "Tags": {"team": "web", "aws:x": "y"},
}


def test_an_http_api_has_no_selection_expressions(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetApi"] = {**ALL_PROTOCOL_FIELDS, "ProtocolType": "HTTP"}
    assert assert_live(read(API, "a1")) == {
        "Name": "shop",
        "Description": "",
        "ProtocolType": "HTTP",
        "CorsConfiguration": {"MaxAge": 1},
        "Tags": [{"Key": "team", "Value": "web"}],
    }


def test_a_websocket_api_has_no_cors(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetApi"] = {**ALL_PROTOCOL_FIELDS, "ProtocolType": "WEBSOCKET"}
    assert assert_live(read(API, "a1")) == {
        "Name": "shop",
        "Description": "",
        "ProtocolType": "WEBSOCKET",
        "RouteSelectionExpression": "route",
        "ApiKeySelectionExpression": "key",
        "Tags": [{"Key": "team", "Value": "web"}],
    }


def test_missing_cors_reads_as_empty(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetApi"] = {"ProtocolType": "HTTP"}
    assert assert_live(read(API, "a1"))["CorsConfiguration"] == {}


def test_a_stage_takes_its_api_from_the_template(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetStage"] = {"StageName": "prod", "DeploymentId": "d9"}
    assert assert_live(read(STAGE, "prod", {"ApiId": "a1"})) == {
        "ApiId": "a1",
        "StageName": "prod",
        "AutoDeploy": False,
        "Description": "",
    }
    assert responses.get_requests("apigatewayv2:GetStage") == [{"ApiId": "a1", "StageName": "prod"}]


def test_reads_deployment_id_only_if_declared(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetStage"] = {"StageName": "prod", "DeploymentId": "d9"}
    result = assert_live(read(STAGE, "prod", {"ApiId": "a1", "DeploymentId": "d1"}))
    assert result["DeploymentId"] == "d9"


def test_missing_api_id_skips_read(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read(STAGE, "prod", {}), UnsupportedResource)
    assert responses.calls == []


@pytest.mark.parametrize(("operation", "kind"), [("GetApi", API), ("GetStage", STAGE)])
def test_not_found_is_deleted(
    responses: StubResponses, read: ResourceReader, operation: str, kind: str
) -> None:
    responses.add_error(f"apigatewayv2:{operation}", "NotFoundException", status=404)
    assert read(kind, "x", {"ApiId": "a1"}) == DeletedResource()


@pytest.mark.parametrize(("operation", "kind"), [("GetApi", API), ("GetStage", STAGE)])
def test_a_denied_call_names_the_http_method_permission(
    responses: StubResponses, read: ResourceReader, operation: str, kind: str
) -> None:
    responses.add_error(f"apigatewayv2:{operation}", "AccessDeniedException", status=403)
    result = read(kind, "x", {"ApiId": "a1"})
    assert isinstance(result, ReadFailure)
    assert result.action == "apigateway:GET"


def test_throttling_is_not_deletion(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("apigatewayv2:GetApi", "TooManyRequestsException", status=429)
    assert isinstance(read(API, "a1"), ReadFailure)
