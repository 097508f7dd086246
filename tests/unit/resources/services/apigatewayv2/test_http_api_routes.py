"""Integrations, routes and authorizers of HTTP and WebSocket APIs."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, ReadFailure, UnsupportedResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

PARENT = {"ApiId": "a1"}
INTEGRATION = "AWS::ApiGatewayV2::Integration"
ROUTE = "AWS::ApiGatewayV2::Route"
AUTHORIZER = "AWS::ApiGatewayV2::Authorizer"

KINDS = [(INTEGRATION, "GetIntegration"), (ROUTE, "GetRoute"), (AUTHORIZER, "GetAuthorizer")]


@pytest.mark.parametrize("kind", ["AWS", "AWS_PROXY", "HTTP", "HTTP_PROXY"])
def test_an_integration_with_a_backend_has_a_uri(
    responses: StubResponses, read: ResourceReader, kind: str
) -> None:
    responses["apigatewayv2:GetIntegration"] = {"IntegrationType": kind}
    assert assert_live(read(INTEGRATION, "i1", PARENT)) == {
        "ApiId": "a1",
        "IntegrationType": kind,
        "IntegrationUri": "",
        "IntegrationMethod": "",
        "PayloadFormatVersion": "",
    }


def test_a_mock_integration_has_no_uri(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetIntegration"] = {"IntegrationType": "MOCK", "IntegrationUri": "left-over"}
    assert "IntegrationUri" not in assert_live(read(INTEGRATION, "i1", PARENT))


FLAT = {"append:header.a": "v", "overwrite:statuscode": "403", "overwrite:header.b": "true"}


def read_response_parameters(responses: StubResponses, read: ResourceReader, declared: Any) -> Any:
    responses["apigatewayv2:GetIntegration"] = {"ResponseParameters": {"200": FLAT}}
    template = PARENT if declared is None else {**PARENT, "ResponseParameters": {"200": declared}}
    return assert_live(read(INTEGRATION, "i1", template))["ResponseParameters"]["200"]


def test_response_mappings_are_a_list_in_order_of_destination(
    responses: StubResponses, read: ResourceReader
) -> None:
    assert read_response_parameters(responses, read, None) == {
        "ResponseParameters": [
            {"Destination": "append:header.a", "Source": "v"},
            {"Destination": "overwrite:header.b", "Source": "true"},
            {"Destination": "overwrite:statuscode", "Source": "403"},
        ]
    }


def test_response_mappings_keep_the_order_and_types_of_the_template(
    responses: StubResponses, read: ResourceReader
) -> None:
    declared = {
        "ResponseParameters": [
            {"Destination": "overwrite:statuscode", "Source": 403},
            {"Destination": "removed", "Source": "x"},
            {"Destination": "overwrite:header.b", "Source": True},
        ]
    }
    assert read_response_parameters(responses, read, declared) == {
        "ResponseParameters": [
            {"Destination": "overwrite:statuscode", "Source": 403},
            {"Destination": "overwrite:header.b", "Source": True},
            {"Destination": "append:header.a", "Source": "v"},
        ]
    }


def test_a_changed_source_is_never_hidden_by_the_template(
    responses: StubResponses, read: ResourceReader
) -> None:
    declared = {"ResponseParameters": [{"Destination": "overwrite:statuscode", "Source": 200}]}
    first = read_response_parameters(responses, read, declared)["ResponseParameters"][0]
    assert first == {"Destination": "overwrite:statuscode", "Source": "403"}


def test_flat_template_map_stays_flat(responses: StubResponses, read: ResourceReader) -> None:
    assert read_response_parameters(responses, read, {"overwrite:statuscode": "403"}) == FLAT


def test_an_open_route_has_no_authorizer(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetRoute"] = {"RouteKey": "GET /", "AuthorizerId": "left-over"}
    assert assert_live(read(ROUTE, "r1", PARENT)) == {
        "ApiId": "a1",
        "RouteKey": "GET /",
        "Target": "",
        "AuthorizationType": "NONE",
        "ApiKeyRequired": False,
    }


def test_an_authorized_route_names_authorizer_and_scopes(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["apigatewayv2:GetRoute"] = {"AuthorizationType": "JWT", "AuthorizerId": "auth"}
    result = assert_live(read(ROUTE, "r1", PARENT))
    assert result["AuthorizerId"] == "auth"
    assert result["AuthorizationScopes"] == []


def test_jwt_authorizer_omits_request_fields(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetAuthorizer"] = {"AuthorizerType": "JWT", "AuthorizerUri": "left-over"}
    assert assert_live(read(AUTHORIZER, "x", PARENT)) == {
        "ApiId": "a1",
        "AuthorizerType": "JWT",
        "Name": "",
        "IdentitySource": [],
        "JwtConfiguration": {},
    }


def test_request_authorizer_omits_jwt_fields(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigatewayv2:GetAuthorizer"] = {
        "AuthorizerType": "REQUEST",
        "Name": "lambda",
        "EnableSimpleResponses": False,
        "JwtConfiguration": {"Issuer": "left-over"},
    }
    assert assert_live(read(AUTHORIZER, "x", PARENT)) == {
        "ApiId": "a1",
        "AuthorizerType": "REQUEST",
        "Name": "lambda",
        "IdentitySource": [],
        "AuthorizerUri": "",
        "AuthorizerPayloadFormatVersion": "",
        "EnableSimpleResponses": False,
    }


@pytest.mark.parametrize(("kind", "operation"), KINDS)
def test_not_found_is_deleted(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str
) -> None:
    responses.add_error(f"apigatewayv2:{operation}", "NotFoundException", status=404)
    assert read(kind, "x", PARENT) == DeletedResource()


@pytest.mark.parametrize(("kind", "operation"), KINDS)
@pytest.mark.parametrize("code", ["AccessDeniedException", "TooManyRequestsException"])
def test_a_failed_call_is_unreadable(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str, code: str
) -> None:
    responses.add_error(f"apigatewayv2:{operation}", code)
    assert isinstance(read(kind, "x", PARENT), ReadFailure)


@pytest.mark.parametrize(("kind", "operation"), KINDS)
def test_missing_api_id_skips_read(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str
) -> None:
    assert isinstance(read(kind, "x", {}), UnsupportedResource)
    assert responses.get_requests(f"apigatewayv2:{operation}") == []
