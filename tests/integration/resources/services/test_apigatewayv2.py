"""Reverts of HTTP and WebSocket API resources."""

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.requests import capture_failed_update, capture_writes
from tests.support.reverts.sandbox import REGION, Sandbox
from tests.support.scanners import make_record

Calls = list[tuple[str, dict[str, Any]]]

CORS = {"AllowOrigins": ["https://shop.example"], "AllowMethods": ["GET"], "MaxAge": 60}
LOGS = {"DestinationArn": "arn:aws:logs:us-east-1:123456789012:log-group:/shop", "Format": "$requestId"}
JWT = {"Issuer": "https://id.example", "Audience": ["shop"]}


class Api:
    """The HTTP API under test, with a stage, an integration, an authorizer and a route."""

    def __init__(self, sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sandbox = sandbox
        self.gateway = sandbox.client("apigatewayv2")
        self.stage: dict[str, Any] = {
            "StageName": "live",
            "AutoDeploy": True,
            "StageVariables": {"shop": "1"},
        }
        stub_operations(
            sandbox,
            monkeypatch,
            {
                "GetStage": lambda p: dict(self.stage),
                "UpdateStage": self._update_stage,
                "DeleteAccessLogSettings": lambda p: self.stage.pop("AccessLogSettings") and None,
                "DeleteRouteSettings": lambda p: self.stage["RouteSettings"].pop(p["RouteKey"]) and None,
            },
        )
        result = self.gateway.create_api(
            Name="shop",
            ProtocolType="HTTP",
            CorsConfiguration=CORS,
            Description="the shop",
            Tags={"team": "shop", "cost": "7"},
        )
        self.id = str(result["ApiId"])
        self.api = {"ApiId": self.id}
        sandbox.record("Api", "AWS::ApiGatewayV2::Api", self.id, {"Name": "shop", "ProtocolType": "HTTP"})

    def _update_stage(self, params: dict[str, Any]) -> None:
        for name in ("StageVariables", "RouteSettings"):
            merged = {**self.stage.get(name, {}), **params.get(name, {})}
            if merged:
                self.stage[name] = {key: value for key, value in merged.items() if value != ""}
        given = {k: v for k, v in params.items() if k not in ("ApiId", "StageVariables", "RouteSettings")}
        self.stage.update(given)

    def assert_round_trip(self, logical_id: str, edit: Callable[[], object], *expect: str) -> Calls:
        return self.sandbox.assert_round_trip(logical_id, edit, expect=expect)


@pytest.fixture
def api(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Api:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return Api(sandbox, monkeypatch)


@pytest.mark.parametrize(
    ("edited", "expect", "field"),
    [
        ({"Description": "x"}, "Description", "Description"),
        ({"Name": "x"}, "Name", "Name"),
        ({"DisableExecuteApiEndpoint": True}, "DisableExecuteApiEndpoint", "DisableExecuteApiEndpoint"),
        (
            {"CorsConfiguration": {**CORS, "AllowOrigins": ["*"]}},
            "CorsConfiguration.AllowOrigins",
            "CorsConfiguration",
        ),
    ],
)
def test_api_revert_sends_only_drifted_field(
    api: Api, edited: dict[str, Any], expect: str, field: str
) -> None:
    ((operation, params),) = api.assert_round_trip(
        "Api", lambda: api.gateway.update_api(ApiId=api.id, **edited), expect
    )
    assert (operation, set(params)) == ("UpdateApi", {"ApiId", field})


def test_restores_deleted_cors(api: Api) -> None:
    delete_cors = partial(api.gateway.delete_cors_configuration, ApiId=api.id)
    calls = api.assert_round_trip("Api", delete_cors, "CorsConfiguration")
    assert [name for name, _ in calls] == ["UpdateApi"]


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (lambda g, arn: g.tag_resource(ResourceArn=arn, Tags={"x": "1"}), "UntagResource"),
        (lambda g, arn: g.tag_resource(ResourceArn=arn, Tags={"team": "x"}), "TagResource"),
        (lambda g, arn: g.untag_resource(ResourceArn=arn, TagKeys=["cost"]), "TagResource"),
    ],
    ids=["added", "changed", "removed"],
)
def test_sends_only_tag_difference(api: Api, edit: Callable[[Any, str], object], written: str) -> None:
    arn = f"arn:aws:apigateway:{REGION}::/apis/{api.id}"
    calls = api.assert_round_trip("Api", lambda: edit(api.gateway, arn), "Tags")
    assert [(name, params["ResourceArn"]) for name, params in calls] == [(written, arn)]


API = make_record("ApiGatewayV2::Api", physical_id="a1")


def test_empty_baseline_deletes_cors() -> None:
    live_responses = {"GetApi": {"ApiId": "a1", "ProtocolType": "HTTP", "CorsConfiguration": CORS}}
    assert capture_writes(API, live_responses, {"CorsConfiguration": {}}) == [
        ("DeleteCorsConfiguration", {"ApiId": "a1"})
    ]


def test_empty_baseline_clears_strings() -> None:
    live_responses = {"GetApi": {"ApiId": "a1", "ProtocolType": "HTTP", "Description": "x", "Version": "2"}}
    requests = capture_writes(API, live_responses, {"Description": "", "Version": ""})
    assert requests == [("UpdateApi", {"ApiId": "a1", "Description": "", "Version": ""})]


@pytest.fixture
def stage(api: Api) -> Api:
    api.stage |= {
        "AccessLogSettings": LOGS,
        "DefaultRouteSettings": {"DetailedMetricsEnabled": False},
        "RouteSettings": {"GET /a": {"ThrottlingBurstLimit": 5}},
    }
    template = {"ApiId": api.id, "StageName": "live"}
    api.sandbox.record("Stage", "AWS::ApiGatewayV2::Stage", "live", template)
    return api


@pytest.mark.parametrize(
    ("edited", "expect", "expected"),
    [
        ({"AutoDeploy": False}, "AutoDeploy", {"AutoDeploy": True}),
        ({"StageVariables": {"shop": "2"}}, "StageVariables.shop", {"StageVariables": {"shop": "1"}}),
        (
            {"StageVariables": {"shop": "1", "x": "y"}},
            "StageVariables.x",
            {"StageVariables": {"shop": "1", "x": ""}},
        ),
        (
            {"AccessLogSettings": {**LOGS, "Format": "x"}},
            "AccessLogSettings.Format",
            {"AccessLogSettings": LOGS},
        ),
    ],
)
def test_stage_revert_sends_only_drifted_field(
    stage: Api, edited: dict[str, Any], expect: str, expected: dict[str, Any]
) -> None:
    calls = stage.assert_round_trip("Stage", lambda: stage.stage.update(edited), expect)
    assert calls == [("UpdateStage", {"ApiId": stage.id, "StageName": "live", **expected})]


def test_added_stage_description_cannot_be_cleared(stage: Api) -> None:
    stage.stage.update({"Description": "x"})
    (reason,) = stage.sandbox.list_refusal_reasons()
    assert "no way to unset it" in reason


def test_deletes_extra_route_settings_first(stage: Api) -> None:
    settings = {"GET /a": {"ThrottlingBurstLimit": 5}, "GET /b": {"ThrottlingBurstLimit": 1}}
    calls = stage.assert_round_trip(
        "Stage", lambda: stage.stage.update(RouteSettings=settings), 'RouteSettings."GET /b"'
    )
    assert calls[0] == ("DeleteRouteSettings", {"ApiId": stage.id, "StageName": "live", "RouteKey": "GET /b"})


STAGE = make_record("ApiGatewayV2::Stage", {"ApiId": "a1", "DeploymentId": "d1"}, physical_id="live")
STAGE_ID_PARAMS = {"ApiId": "a1", "StageName": "live"}


def test_empty_baseline_deletes_access_logs() -> None:
    live_responses = {"GetStage": {"StageName": "live", "AccessLogSettings": LOGS}}
    assert capture_writes(STAGE, live_responses, {"AccessLogSettings": {}}) == [
        ("DeleteAccessLogSettings", STAGE_ID_PARAMS)
    ]


def test_auto_deploy_stage_keeps_deployment() -> None:
    live_responses = {"GetStage": {"StageName": "live", "AutoDeploy": True, "DeploymentId": "d2"}}
    assert (
        capture_failed_update(STAGE, live_responses, {"DeploymentId": "d1"}, because="has AutoDeploy enabled")
        == []
    )


def test_deployment_rollback_warns(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    api = Api(sandbox, monkeypatch)
    api.stage |= {"AutoDeploy": False, "DeploymentId": "d1"}
    template = {"ApiId": api.id, "StageName": "live", "DeploymentId": "d1"}
    sandbox.record("Stage", "AWS::ApiGatewayV2::Stage", "live", template)
    calls = api.assert_round_trip("Stage", lambda: api.stage.update(DeploymentId="d2"), "DeploymentId")
    assert [params["DeploymentId"] for _, params in calls] == ["d1"]
    api.stage["DeploymentId"] = "d2"
    assert any("switches to the expected deployment" in text for text in sandbox.list_warnings())


@pytest.fixture
def route(api: Api) -> tuple[Api, str]:
    authorizer = api.gateway.create_authorizer(
        ApiId=api.id,
        AuthorizerType="JWT",
        IdentitySource=["$request.header.A"],
        Name="id",
        JwtConfiguration=JWT,
    )["AuthorizerId"]
    result = api.gateway.create_route(
        ApiId=api.id,
        RouteKey="GET /orders",
        Target="integrations/i1",
        AuthorizationType="JWT",
        AuthorizerId=authorizer,
        AuthorizationScopes=["orders"],
    )
    template = {"ApiId": api.id, "RouteKey": "GET /orders"}
    api.sandbox.record("Route", "AWS::ApiGatewayV2::Route", result["RouteId"], template)
    return api, str(result["RouteId"])


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"Target": "integrations/i2"}, "Target"),
        ({"RouteKey": "GET /all"}, "RouteKey"),
        ({"AuthorizerId": "other"}, "AuthorizerId"),
        ({"AuthorizationScopes": ["orders", "all"]}, "AuthorizationScopes"),
    ],
)
def test_reverts_route_change(route: tuple[Api, str], edited: dict[str, Any], expect: str) -> None:
    api, name = route
    calls = api.assert_round_trip(
        "Route", lambda: api.gateway.update_route(ApiId=api.id, RouteId=name, **edited), expect
    )
    assert [operation for operation, _ in calls] == ["UpdateRoute"]
    assert all(params.get("AuthorizationType", "JWT") == "JWT" for _, params in calls)


def test_restores_route_authorization(route: tuple[Api, str]) -> None:
    api, name = route
    ((_, params),) = api.assert_round_trip(
        "Route",
        lambda: api.gateway.update_route(ApiId=api.id, RouteId=name, AuthorizationType="NONE"),
        "AuthorizationType",
        "AuthorizerId",
        "AuthorizationScopes",
    )
    assert (params["AuthorizationType"], params["AuthorizationScopes"]) == ("JWT", ["orders"])
    assert params["AuthorizerId"]


ROUTE = make_record("ApiGatewayV2::Route", {"ApiId": "a1"}, physical_id="r1")
JWT_ROUTE = {
    "RouteId": "r1",
    "RouteKey": "GET /",
    "AuthorizationType": "JWT",
    "AuthorizerId": "z",
    "AuthorizationScopes": ["s"],
}


@pytest.mark.parametrize("empty", ["", None])
def test_missing_authorization_type_never_opens_route(empty: Any) -> None:
    desired = {"AuthorizationType": empty, "AuthorizerId": ""}
    assert (
        capture_failed_update(ROUTE, {"GetRoute": JWT_ROUTE}, desired, because="have no authorization type")
        == []
    )


@pytest.mark.parametrize("desired", [{"Target": "integrations/i1"}, {"RouteKey": "GET /x"}])
def test_unrelated_route_update_omits_authorization(desired: dict[str, Any]) -> None:
    ((_, params),) = capture_writes(ROUTE, {"GetRoute": JWT_ROUTE}, desired)
    assert not {"AuthorizationType", "AuthorizerId"} & params.keys()


def test_removing_route_authorization_warns(route: tuple[Api, str]) -> None:
    api, name = route
    observed = {
        k: v for k, v in api.sandbox.read("Route").items() if k not in ("AuthorizerId", "AuthorizationScopes")
    }
    observed["AuthorizationType"] = "NONE"
    template = {"ApiId": api.id, "RouteKey": "GET /orders"}
    api.sandbox.record("Route", "AWS::ApiGatewayV2::Route", name, template, observedProperties=observed)
    assert any("anyone can call" in text for text in api.sandbox.list_warnings())
    ((_, params),) = capture_writes(ROUTE, {"GetRoute": JWT_ROUTE}, {"AuthorizationType": "NONE"})
    cleared = {"AuthorizationScopes": [], "AuthorizerId": ""}
    assert params == {"ApiId": "a1", "RouteId": "r1", "AuthorizationType": "NONE", **cleared}


def test_plan_refuses_missing_authorization_type(route: tuple[Api, str]) -> None:
    api, name = route
    observed = {**api.sandbox.read("Route"), "AuthorizationType": ""}
    template = {"ApiId": api.id, "RouteKey": "GET /orders"}
    api.sandbox.record("Route", "AWS::ApiGatewayV2::Route", name, template, observedProperties=observed)
    assert [refusal.kind for refusal in api.sandbox.plan().refused] == [RefusalKind.REFUSED]


def test_removes_extra_route_parameters_and_models() -> None:
    live_responses = {
        "GetRoute": {
            **JWT_ROUTE,
            "RequestParameters": {"a": {"Required": True}, "b": {"Required": True}},
            "RequestModels": {"x": "m", "y": "n"},
        }
    }
    desired = {"RequestParameters": {"a": {"Required": False}}, "RequestModels": {"x": "m"}}
    id_params = {"ApiId": "a1", "RouteId": "r1"}
    assert capture_writes(ROUTE, live_responses, desired) == [
        (
            "UpdateRoute",
            {
                **id_params,
                "RequestParameters": {"a": {"Required": False}},
                "RequestModels": {"x": "m", "y": ""},
            },
        ),
        ("DeleteRouteRequestParameter", {**id_params, "RequestParameterKey": "b"}),
    ]


def test_reverts_authorizer(api: Api) -> None:
    result = api.gateway.create_authorizer(
        ApiId=api.id,
        AuthorizerType="JWT",
        IdentitySource=["$request.header.A"],
        Name="id",
        JwtConfiguration=JWT,
    )
    id_params = {"ApiId": api.id, "AuthorizerId": result["AuthorizerId"]}
    api.sandbox.record(
        "Authorizer", "AWS::ApiGatewayV2::Authorizer", result["AuthorizerId"], {"ApiId": api.id}
    )
    calls = api.assert_round_trip(
        "Authorizer",
        lambda: api.gateway.update_authorizer(**id_params, JwtConfiguration={**JWT, "Audience": ["all"]}),
        "JwtConfiguration.Audience",
    )
    assert calls == [("UpdateAuthorizer", {**id_params, "JwtConfiguration": JWT})]
    calls = api.assert_round_trip(
        "Authorizer",
        lambda: api.gateway.update_authorizer(**id_params, IdentitySource=["x"]),
        "IdentitySource",
    )
    assert calls == [("UpdateAuthorizer", {**id_params, "IdentitySource": ["$request.header.A"]})]


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"IntegrationUri": "https://x.example"}, "IntegrationUri"),
        ({"TimeoutInMillis": 9000}, "TimeoutInMillis"),
        ({"Description": "x"}, "Description"),
    ],
)
def test_integration_revert_sends_only_drifted_field(api: Api, edited: dict[str, Any], expect: str) -> None:
    result = api.gateway.create_integration(
        ApiId=api.id,
        IntegrationType="HTTP_PROXY",
        IntegrationMethod="GET",
        IntegrationUri="https://shop.example",
        PayloadFormatVersion="1.0",
        TimeoutInMillis=5000,
        Description="the shop",
    )
    id_params = {"ApiId": api.id, "IntegrationId": result["IntegrationId"]}
    api.sandbox.record(
        "Integration", "AWS::ApiGatewayV2::Integration", result["IntegrationId"], {"ApiId": api.id}
    )
    ((operation, params),) = api.assert_round_trip(
        "Integration", lambda: api.gateway.update_integration(**id_params, **edited), expect
    )
    assert (operation, set(params)) == ("UpdateIntegration", {*id_params, "IntegrationType", *edited})


INTEGRATION = make_record("ApiGatewayV2::Integration", {"ApiId": "a1"}, physical_id="i1")


def test_extra_integration_parameters_are_sent_empty() -> None:
    live_responses = {
        "GetIntegration": {
            "IntegrationSubtype": "SQS-SendMessage",
            "RequestParameters": {"QueueUrl": "x", "MessageBody": "y"},
            "ResponseParameters": {
                "200": {"overwrite:statuscode": "201"},
                "500": {"overwrite:statuscode": "502"},
            },
        }
    }
    mapped = {"200": {"ResponseParameters": [{"Destination": "overwrite:statuscode", "Source": "204"}]}}
    desired = {"RequestParameters": {"QueueUrl": "q"}, "ResponseParameters": mapped}
    assert capture_writes(INTEGRATION, live_responses, desired) == [
        (
            "UpdateIntegration",
            {
                "ApiId": "a1",
                "IntegrationId": "i1",
                "IntegrationSubtype": "SQS-SendMessage",
                "RequestParameters": {"QueueUrl": "q", "MessageBody": ""},
                "ResponseParameters": {"200": {"overwrite:statuscode": "204"}, "500": {}},
            },
        )
    ]


def test_tags_stage_by_arn() -> None:
    live_responses = {"GetStage": {"StageName": "live", "Tags": {"team": "api"}}}
    arn = "arn:aws:apigateway:us-east-1::/apis/a1/stages/live"
    assert capture_writes(STAGE, live_responses, {"Tags": {"team": "web"}}) == [
        ("TagResource", {"ResourceArn": arn, "Tags": {"team": "web"}})
    ]
