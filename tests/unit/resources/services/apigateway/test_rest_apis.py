"""Readers of REST API resources."""

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import DeletedResource, ReadFailure, UnsupportedResource
from driftwarden.read.access import ReadAccess
from driftwarden.read.children import ChildReadContext
from driftwarden.read.context import ReadContext
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.registry import find_parent_type
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live
from tests.support.scanners import make_record

PARENT = {"RestApiId": "a1"}
STAGE = "AWS::ApiGateway::Stage"
METHOD = "AWS::ApiGateway::Method"

CHILDREN = [
    ("AWS::ApiGateway::Authorizer", "GetAuthorizer"),
    ("AWS::ApiGateway::Resource", "GetResource"),
    ("AWS::ApiGateway::Deployment", "GetDeployment"),
    (STAGE, "GetStage"),
]


def test_reads_account_settings(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigateway:GetAccount"] = {"cloudwatchRoleArn": "arn:role"}
    assert assert_live(read("AWS::ApiGateway::Account", "account")) == {"CloudWatchRoleArn": "arn:role"}


@pytest.mark.parametrize(
    ("kind", "operation", "expected"),
    [
        (
            "AWS::ApiGateway::Authorizer",
            "GetAuthorizer",
            {
                "Name": "",
                "AuthorizerUri": "",
                "AuthorizerCredentials": "",
                "IdentitySource": "",
                "IdentityValidationExpression": "",
                "ProviderARNs": [],
            },
        ),
        ("AWS::ApiGateway::Resource", "GetResource", {"ParentId": ""}),
        ("AWS::ApiGateway::Deployment", "GetDeployment", {"Description": ""}),
        (STAGE, "GetStage", {"DeploymentId": "", "Description": ""}),
    ],
)
def test_unconfigured_child_has_empty_values(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str, expected: dict[str, Any]
) -> None:
    responses[f"apigateway:{operation}"] = {}
    assert assert_live(read(kind, "x", PARENT)) == {"RestApiId": "a1", **expected}


@pytest.mark.parametrize(("kind", "operation"), CHILDREN)
def test_missing_api_id_skips_read(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str
) -> None:
    assert isinstance(read(kind, "x", {}), UnsupportedResource)
    assert responses.get_requests(f"apigateway:{operation}") == []


@pytest.mark.parametrize(("kind", "operation"), [*CHILDREN, (METHOD, "GetMethod")])
def test_not_found_is_deleted(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str
) -> None:
    responses.add_error(f"apigateway:{operation}", "NotFoundException", status=404)
    assert read(kind, "a1|r1|GET" if kind == METHOD else "x", PARENT) == DeletedResource()


@pytest.mark.parametrize(("kind", "operation"), [*CHILDREN, (METHOD, "GetMethod")])
def test_a_denied_call_names_the_http_method_permission(
    responses: StubResponses, read: ResourceReader, kind: str, operation: str
) -> None:
    responses.add_error(f"apigateway:{operation}", "AccessDeniedException", status=403)
    result = read(kind, "a1|r1|GET" if kind == METHOD else "x", PARENT)
    assert isinstance(result, ReadFailure)
    assert result.action == "apigateway:GET"


def test_throttling_is_not_deletion(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("apigateway:GetStage", "TooManyRequestsException", status=429)
    assert isinstance(read(STAGE, "prod", PARENT), ReadFailure)


def test_stage_settings_have_cloudformation_names(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigateway:GetStage"] = {
        "stageName": "prod",
        "accessLogSettings": {"destinationArn": "arn:logs", "format": "$context"},
        "canarySettings": {"percentTraffic": 5.0, "stageVariableOverrides": {"colour": "blue"}},
        "variables": {"colour": "red"},
    }
    result = assert_live(read(STAGE, "prod", PARENT))
    assert result["AccessLogSetting"] == {"DestinationArn": "arn:logs", "Format": "$context"}
    assert result["CanarySetting"] == {"PercentTraffic": 5.0, "StageVariableOverrides": {"colour": "blue"}}
    assert result["Variables"] == {"colour": "red"}
    assert "MethodSettings" not in result


def test_reads_only_declared_method_settings(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigateway:GetStage"] = {
        "methodSettings": {
            "*/*": {"metricsEnabled": True, "loggingLevel": "INFO"},
            "orders/GET": {"cachingEnabled": True, "loggingLevel": "OFF"},
            "~1/POST": {"throttlingBurstLimit": 7},
        }
    }
    declared = [
        {"ResourcePath": "/*", "HttpMethod": "*", "MetricsEnabled": False},
        {"ResourcePath": "/orders", "HttpMethod": "GET", "LoggingLevel": "ERROR"},
        {"ResourcePath": "/", "HttpMethod": "POST", "ThrottlingBurstLimit": 5, "MetricsEnabled": True},
        {"LoggingLevel": "ERROR"},
    ]
    result = assert_live(read(STAGE, "prod", {**PARENT, "MethodSettings": declared}))
    assert result["MethodSettings"] == [
        {"ResourcePath": "/*", "HttpMethod": "*", "MetricsEnabled": True},
        {"ResourcePath": "/orders", "HttpMethod": "GET", "LoggingLevel": "OFF"},
        {"ResourcePath": "/", "HttpMethod": "POST", "ThrottlingBurstLimit": 7},
        {"LoggingLevel": "INFO"},
    ]


def test_a_method_is_named_by_its_composite_id(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigateway:GetMethod"] = {
        "httpMethod": "GET",
        "authorizationType": "NONE",
        "authorizerId": "left-over",
        "methodIntegration": {"type": "AWS_PROXY", "timeoutInMillis": 5},
    }
    assert assert_live(read(METHOD, "a1|r1|GET")) == {
        "RestApiId": "a1",
        "ResourceId": "r1",
        "HttpMethod": "GET",
        "AuthorizationType": "NONE",
        "Integration": {"type": "AWS_PROXY", "timeoutInMillis": 5},
        "MethodResponses": {},
    }
    assert responses.get_requests("apigateway:GetMethod") == [
        {"restApiId": "a1", "resourceId": "r1", "httpMethod": "GET"}
    ]


@pytest.mark.parametrize("kind", ["CUSTOM", "COGNITO_USER_POOLS"])
def test_an_authorized_method_names_its_authorizer(
    responses: StubResponses, read: ResourceReader, kind: str
) -> None:
    responses["apigateway:GetMethod"] = {"authorizationType": kind, "authorizerId": "auth"}
    assert assert_live(read(METHOD, "a1|r1|GET"))["AuthorizerId"] == "auth"


def test_malformed_method_id_is_unsupported(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read(METHOD, "a1-r1-GET"), UnsupportedResource)
    assert responses.calls == []


INTEGRATION = {
    "type": "AWS",
    "httpMethod": "POST",
    "uri": "arn:aws:apigateway:::x",
    "requestTemplates": {"application/json": "{}"},
    "integrationResponses": {"200": {"statusCode": "200", "responseParameters": {"method.x": "y"}}},
}
METHOD_RESPONSES = {
    "404": {"statusCode": "404"},
    "200": {"statusCode": "200", "responseModels": {"a/b": "Empty"}},
}


def test_uncaptured_method_uses_template_format(responses: StubResponses, read: ResourceReader) -> None:
    responses["apigateway:GetMethod"] = {
        "methodIntegration": INTEGRATION,
        "methodResponses": METHOD_RESPONSES,
    }
    template: dict[str, Any] = {"Integration": {}, "MethodResponses": []}
    result = assert_live(read(METHOD, "a1|r1|GET", template, captured=False))
    assert result["Integration"] == {
        "Type": "AWS",
        "IntegrationHttpMethod": "POST",
        "Uri": "arn:aws:apigateway:::x",
        "RequestTemplates": {"application/json": "{}"},
        "IntegrationResponses": [{"StatusCode": "200", "ResponseParameters": {"method.x": "y"}}],
    }
    assert result["MethodResponses"] == [
        {"StatusCode": "200", "ResponseModels": {"a/b": "Empty"}},
        {"StatusCode": "404"},
    ]


def test_null_mapping_template_is_read_as_empty(responses: StubResponses, read: ResourceReader) -> None:
    response = {"statusCode": "200", "responseTemplates": {"application/json": None}}
    responses["apigateway:GetMethod"] = {
        "httpMethod": "OPTIONS",
        "methodIntegration": {"type": "MOCK", "integrationResponses": {"200": response}},
    }
    declared = {
        "Type": "MOCK",
        "IntegrationResponses": [{"StatusCode": "200", "ResponseTemplates": {"application/json": ""}}],
    }
    live = assert_live(read(METHOD, "a1|r1|OPTIONS", {"Integration": declared}, captured=False))
    assert live["Integration"] == declared


@pytest.mark.parametrize(
    ("of_all", "of_one", "methods"),
    [({}, {}, []), ({}, {"throttlingRateLimit": 5.0}, ["GET"]), ({"loggingLevel": "INFO"}, {}, ["*", "GET"])],
)
def test_undeclared_method_settings_without_effect_are_omitted(
    responses: StubResponses,
    read: ResourceReader,
    of_all: dict[str, object],
    of_one: dict[str, object],
    methods: list[str],
) -> None:
    off = {"loggingLevel": "OFF", "metricsEnabled": False, "throttlingRateLimit": 10000.0}
    responses["apigateway:GetStage"] = {"methodSettings": {"*/*": off | of_all, "orders/GET": off | of_one}}
    settings = assert_live(read(STAGE, "prod", PARENT)).get("MethodSettings", [])
    assert [setting["HttpMethod"] for setting in settings] == methods


@pytest.mark.parametrize(("declared_stage", "domains"), [("live", []), ("beta", ["api.example.com"])])
def test_mapping_that_a_revert_moves_back_does_not_keep_an_added_stage(
    responses: StubResponses, declared_stage: str, domains: list[str]
) -> None:
    responses["apigateway:GetDomainNames"] = {"items": [{"domainName": "api.example.com"}]}
    responses["apigateway:GetBasePathMappings"] = {
        "items": [{"basePath": "(none)", "restApiId": "a1", "stage": "beta"}]
    }
    mapping = make_record(
        "ApiGateway::BasePathMapping", {"DomainName": "api.example.com", "Stage": declared_stage}
    )
    api = find_parent_type("AWS::ApiGateway::RestApi")
    assert api
    access = ReadAccess(region="us-east-1", clients=Clients(region="us-east-1"), rate_limiter=RateLimiter())
    parent = ReadContext(api, make_record(api.name, physical_id="a1"), access, {"Mapping": mapping})
    (describe,) = (item.describe for item in api.children if item.name == "Stages" and item.describe)

    assert describe({"stageName": "beta"}, ChildReadContext(api, parent, {})) == {"mappedDomains": domains}
