"""OpenAPI definitions as SAM writes them, and the responses of the APIs that AWS creates from them.

The emulators import little of a definition, so the responses follow LocalStack's `test_apigateway_import`,
which was recorded from AWS, and the assertions of SAM's integration tests.
"""

import json
from copy import deepcopy
from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.memory.memory_aws import build_client_error

INTEGRATION = "x-amazon-apigateway-integration"
AUTHORIZER = "x-amazon-apigateway-authorizer"
POOL = "arn:aws:cognito-idp:us-east-1:123456789012:userpool/us-east-1_a"
ORIGIN = {"method.response.header.Access-Control-Allow-Origin": "'https://shop.example'"}


def build_uri(name: str, account: str = "123456789012") -> str:
    function = f"arn:aws:lambda:us-east-1:{account}:function:{name}"
    return f"arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/{function}/invocations"


def _build_policy(resource: str) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Principal": "*", "Action": "execute-api:Invoke", "Resource": resource}
    condition = {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}
    return {"Version": "2012-10-17", "Statement": [{**statement, "Condition": condition}]}


def _build_operation(*security: Any, **fields: Any) -> dict[str, Any]:
    integration = {"type": "aws_proxy", "httpMethod": "POST", "uri": build_uri("orders"), **fields}
    return {"responses": {}, "security": list(security), INTEGRATION: integration}


_IAM = {"type": "apiKey", "name": "Authorization", "in": "header", "x-amazon-apigateway-authtype": "awsSigv4"}
_REST_BODY = {
    "swagger": "2.0",
    "info": {"title": "Shop", "version": "1.0"},
    "paths": {
        "/orders": {
            "get": _build_operation({"Users": ["read", "list"]}, {"api_key": []}),
            "post": _build_operation({"AWS_IAM": []}),
            "options": {
                "security": [{"NONE": []}],
                INTEGRATION: {
                    "type": "mock",
                    "requestTemplates": {"application/json": '{"statusCode": 200}'},
                    "responses": {"default": {"statusCode": "200", "responseParameters": ORIGIN}},
                },
            },
        },
        "/admin/{proxy+}": {"x-amazon-apigateway-any-method": _build_operation({"Staff": []})},
    },
    "securityDefinitions": {
        "AWS_IAM": _IAM,
        "api_key": {"type": "apiKey", "name": "x-api-key", "in": "header"},
        "Users": {
            "name": "Authorization",
            AUTHORIZER: {"type": "cognito_user_pools", "providerARNs": [POOL]},
        },
        "Staff": {"name": "Token", AUTHORIZER: {"type": "token", "authorizerUri": build_uri("staff")}},
    },
    "x-amazon-apigateway-policy": _build_policy("execute-api:/*"),
    "x-amazon-apigateway-binary-media-types": ["image/png"],
}
_HTTP_BODY = {
    "openapi": "3.0.1",
    "info": {"title": "Shop", "version": "1.0", "description": "Orders"},
    "tags": [{"name": "httpapi:createdBy", "x-amazon-apigateway-tag-value": "SAM"}, {"name": "orders"}],
    "x-amazon-apigateway-cors": {"allowOrigins": ["https://shop.example"], "allowHeaders": ["Content-Type"]},
    "paths": {
        "/orders": {"get": _build_operation({"Users": ["read"]}, payloadFormatVersion=2.0)},
        "$default": {
            "x-amazon-apigateway-any-method": {
                "isDefaultRoute": True,
                "security": [{"Staff": []}],
                INTEGRATION: {"$ref": "#/components/x-amazon-apigateway-integrations/orders"},
            }
        },
    },
    "components": {
        "x-amazon-apigateway-integrations": {
            "orders": _build_operation(payloadFormatVersion="2.0")[INTEGRATION]
        },
        "securitySchemes": {
            "Users": {
                "type": "oauth2",
                AUTHORIZER: {
                    "type": "jwt",
                    "identitySource": "$request.header.Authorization",
                    "jwtConfiguration": {"issuer": "https://id.example", "audience": ["web", "app"]},
                },
            },
            "Staff": {
                "type": "apiKey",
                AUTHORIZER: {
                    "type": "request",
                    "authorizerUri": build_uri("staff"),
                    "authorizerPayloadFormatVersion": 2.0,
                    "identitySource": "$request.header.A, $context.b",
                },
            },
        },
    },
}


def _build_method(kind: str, **fields: Any) -> dict[str, Any]:
    integration = {
        "type": "AWS_PROXY",
        "httpMethod": "POST",
        "uri": build_uri("orders"),
        "passthroughBehavior": "WHEN_NO_MATCH",
        "timeoutInMillis": 29000,
        "cacheNamespace": "r1",
        "cacheKeyParameters": [],
    }
    return {"authorizationType": kind, "apiKeyRequired": False, "methodIntegration": integration, **fields}


def _build_rest_state() -> dict[str, Any]:
    preflight = {
        "type": "MOCK",
        "requestTemplates": {"application/json": '{"statusCode": 200}'},
        "integrationResponses": {"200": {"statusCode": "200", "responseParameters": dict(ORIGIN)}},
    }
    users = {"authorizerId": "a1", "authorizationScopes": ["list", "read"], "apiKeyRequired": True}
    header = "method.request.header."
    return {
        "api": {
            "RestApiId": "api",
            "Name": "Shop",
            "BinaryMediaTypes": ["image/png"],
            "Policy": json.dumps(_build_policy("arn:aws:execute-api:us-east-1:123456789012:api/*")),
        },
        "paths": {
            "/": {},
            "/orders": {
                "GET": _build_method("COGNITO_USER_POOLS", **users),
                "POST": _build_method("AWS_IAM"),
                "OPTIONS": _build_method("NONE", methodIntegration=preflight),
            },
            "/admin": {},
            "/admin/{proxy+}": {"ANY": _build_method("CUSTOM", authorizerId="a2")},
        },
        "authorizers": {
            "a1": {"name": "Users", "type": "COGNITO_USER_POOLS", "providerARNs": [POOL]}
            | {"identitySource": f"{header}Authorization"},
            "a2": {"name": "Staff", "type": "TOKEN", "authorizerUri": build_uri("staff")}
            | {"identitySource": f"{header}Token", "authorizerResultTtlInSeconds": 300},
        },
        "stages": {},
    }


def _build_http_state() -> dict[str, Any]:
    integration = {
        "IntegrationType": "AWS_PROXY",
        "IntegrationMethod": "POST",
        "IntegrationUri": build_uri("orders"),
        "PayloadFormatVersion": "2.0",
        "ConnectionType": "INTERNET",
        "TimeoutInMillis": 30000,
    }
    return {
        "api": {
            "ApiId": "api",
            "Name": "Shop",
            "Description": "Orders",
            "Version": "1.0",  # wire/apigatewayv2/import-reimport-status-codes.json
            "ProtocolType": "HTTP",
            "CorsConfiguration": {"AllowOrigins": ["https://shop.example"], "AllowHeaders": ["content-type"]},
            "Tags": {"httpapi:createdBy": "SAM", "orders": ""},
        },
        "routes": {
            "GET /orders": {"AuthorizationType": "JWT", "AuthorizerId": "a1", "Target": "integrations/i1"}
            | {"AuthorizationScopes": ["read"]},
            "$default": {"AuthorizationType": "CUSTOM", "AuthorizerId": "a2", "Target": "integrations/i2"},
        },
        "integrations": {"i1": integration, "i2": dict(integration)},
        "authorizers": {
            "a1": {
                "Name": "Users",
                "AuthorizerType": "JWT",
                "IdentitySource": ["$request.header.Authorization"],
                "JwtConfiguration": {"Issuer": "https://id.example", "Audience": ["app", "web"]},
            },
            "a2": {
                "Name": "Staff",
                "AuthorizerType": "REQUEST",
                "AuthorizerUri": build_uri("staff"),
                "AuthorizerPayloadFormatVersion": "2.0",
                "AuthorizerResultTtlInSeconds": 0,
                "EnableSimpleResponses": False,
                "JwtConfiguration": {"Audience": []},
                "IdentitySource": ["$context.b", "$request.header.A"],
            },
        },
    }


class FakeApiGateway:
    """Answers the reads of one REST API and one HTTP API, both with the id `api`.

    Attributes:
        rest_body: The definition from which `rest` was imported. Likewise `http_body` and `http`.
        calls: The requests to API Gateway and Cloud Control so far, as (operation, parameters).
        denied: The operations that fail.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.rest_body: Any = deepcopy(_REST_BODY)
        self.http_body: Any = deepcopy(_HTTP_BODY)
        self.rest, self.http = _build_rest_state(), _build_http_state()
        self.calls: list[tuple[str, Any]] = []
        self.denied: set[str] = set()
        original = BaseClient._make_api_call
        services = {
            "apigateway": self._read_rest,
            "apigatewayv2": self._read_http,
            "cloudcontrol": self._read,
        }

        def call(client: Any, operation: str, params: Any) -> Any:
            if operation in self.denied:
                raise build_client_error("AccessDenied", operation)
            if (respond := services.get(client.meta.service_model.service_name)) is None:
                return original(client, operation, params)
            self.calls.append((operation, params))
            return deepcopy(respond(operation, params))

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    def _read(self, operation: str, params: Any) -> Any:
        if operation != "GetResource":
            return {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "token"}}
        state = self.http if "V2" in params["TypeName"] else self.rest
        return {"ResourceDescription": {"Properties": json.dumps(state["api"])}}

    def _read_rest(self, operation: str, params: Any) -> Any:
        if operation == "GetStage":
            if params["stageName"] not in self.rest["stages"]:
                raise build_client_error("NotFoundException", operation)
            return {"stageName": params["stageName"], **self.rest["stages"][params["stageName"]]}
        if operation == "GetMethod":
            return self.rest["paths"][params["resourceId"]][params["httpMethod"]]
        resources = [
            {
                "id": path,
                "path": path,
                "resourceMethods": methods if params.get("embed") else {name: {} for name in methods},
            }
            for path, methods in self.rest["paths"].items()
        ]
        return {
            "GetResources": {"items": resources},
            "GetAuthorizers": {"items": _list(self.rest["authorizers"], "id")},
            "GetStages": {"item": _list(self.rest["stages"], "stageName")},
            "GetDeployment": {"id": params.get("deploymentId")},
            "GetUsagePlans": {"items": []},
        }[operation]

    def _read_http(self, operation: str, _: Any) -> Any:
        routes = [{**route, "RouteId": route["RouteKey"]} for route in _list(self.http["routes"], "RouteKey")]
        return {
            "GetApi": self.http["api"],
            "GetRoutes": {"Items": routes},
            "GetIntegrations": {"Items": _list(self.http["integrations"], "IntegrationId")},
            "GetAuthorizers": {"Items": _list(self.http["authorizers"], "AuthorizerId")},
            "GetStages": {"Items": []},
        }[operation]


def _list(items: dict[str, Any], key: str) -> list[dict[str, Any]]:
    return [{key: name, **item} for name, item in items.items()]
