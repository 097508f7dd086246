"""Reverts of REST API resources."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.safeguards.preconditions import find_blockers
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

ROLE = f"arn:aws:iam::{ACCOUNT}:role/gateway-logs"
LOGS = f"arn:aws:logs:{REGION}:{ACCOUNT}:log-group:/shop"
URI = f"arn:aws:apigateway:{REGION}:lambda:path/2015-03-31/functions/check/invocations"
SETTING = {"ResourcePath": "/*", "HttpMethod": "*", "LoggingLevel": "INFO", "ThrottlingBurstLimit": 5}


class Api:
    """A deployed REST API that hosts the resources under test."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.gateway = sandbox.client("apigateway")
        self.id = str(self.gateway.create_rest_api(name="shop")["id"])
        root = self.gateway.get_resources(restApiId=self.id)["items"][0]["id"]
        id_params = {"restApiId": self.id, "resourceId": root, "httpMethod": "GET"}
        self.gateway.put_method(**id_params, authorizationType="NONE")
        self.gateway.put_integration(**id_params, type="MOCK")
        self.deployment = str(self.gateway.create_deployment(restApiId=self.id)["id"])

    def patch_stage(self, *operations: dict[str, str]) -> None:
        self.gateway.update_stage(restApiId=self.id, stageName="live", patchOperations=list(operations))

    def assert_round_trip(
        self, logical_id: str, edit: Callable[[], object], *expect: str
    ) -> list[dict[str, str]]:
        """Edit and revert the resource. Return the patch operations of the single request."""
        ((_, params),) = self.sandbox.assert_round_trip(logical_id, edit, expect=expect)
        operations: list[dict[str, str]] = params["patchOperations"]
        return operations


@pytest.fixture
def stage(sandbox: Sandbox) -> Api:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    api = Api(sandbox)
    api.gateway.create_stage(
        restApiId=api.id,
        stageName="live",
        deploymentId=api.deployment,
        description="the shop",
        variables={"shop": "1", "old": "2"},
    )
    for path, value in (("logging/loglevel", "INFO"), ("throttling/burstLimit", "5")):
        api.patch_stage({"op": "replace", "path": f"/*/*/{path}", "value": value})
    for path, value in (("destinationArn", LOGS), ("format", "$requestId")):
        api.patch_stage({"op": "replace", "path": f"/accessLogSettings/{path}", "value": value})
    template = {"RestApiId": api.id, "StageName": "live", "MethodSettings": [SETTING]}
    sandbox.record("Stage", "AWS::ApiGateway::Stage", "live", template)
    return api


def build_replace_op(path: str, value: str) -> dict[str, str]:
    return {"op": "replace", "path": path, "value": value}


@pytest.mark.parametrize(
    ("edit", "expect", "expected"),
    [
        (build_replace_op("/description", "x"), "Description", build_replace_op("/description", "the shop")),
        (
            build_replace_op("/variables/shop", "9"),
            "Variables.shop",
            build_replace_op("/variables/shop", "1"),
        ),
        (
            build_replace_op("/variables/new", "9"),
            "Variables.new",
            {"op": "remove", "path": "/variables/new"},
        ),
        (
            {"op": "remove", "path": "/variables/old", "value": ""},
            "Variables.old",
            build_replace_op("/variables/old", "2"),
        ),
        (
            build_replace_op("/accessLogSettings/format", "x"),
            "AccessLogSetting.Format",
            build_replace_op("/accessLogSettings/format", "$requestId"),
        ),
        (
            build_replace_op("/*/*/logging/loglevel", "OFF"),
            "MethodSettings",
            build_replace_op("/*/*/logging/loglevel", "INFO"),
        ),
        (
            build_replace_op("/*/*/throttling/burstLimit", "50"),
            "MethodSettings",
            build_replace_op("/*/*/throttling/burstLimit", "5"),
        ),
    ],
)
def test_stage_change_sends_one_patch_operation(
    stage: Api, edit: dict[str, str], expect: str, expected: dict[str, str]
) -> None:
    assert stage.assert_round_trip("Stage", lambda: stage.patch_stage(edit), expect) == [expected]


def test_deployment_rollback_warns(stage: Api) -> None:
    newer = stage.gateway.create_deployment(restApiId=stage.id)["id"]
    edit = build_replace_op("/deploymentId", newer)
    operations = stage.assert_round_trip("Stage", lambda: stage.patch_stage(edit), "DeploymentId")
    assert operations == [build_replace_op("/deploymentId", stage.deployment)]
    stage.patch_stage(edit)
    assert any("switches to the expected deployment" in text for text in stage.sandbox.list_warnings())


STAGE = make_record(
    "ApiGateway::Stage",
    {
        "RestApiId": "a1",
        "MethodSettings": [SETTING, {"ResourcePath": "/a/b", "HttpMethod": "GET", "MetricsEnabled": False}],
    },
    physical_id="live",
)


def capture_patch_operations(
    record: Any, responses: dict[str, Any], desired: dict[str, Any]
) -> list[dict[str, str]]:
    ((_, params),) = capture_writes(record, responses, desired)
    operations: list[dict[str, str]] = params["patchOperations"]
    return operations


def test_restores_missing_method_settings() -> None:
    settings = [SETTING, {"ResourcePath": "/a/b", "HttpMethod": "GET", "MetricsEnabled": False}]
    live_responses = {"GetStage": {"stageName": "live", "methodSettings": {}}}
    assert capture_patch_operations(STAGE, live_responses, {"MethodSettings": settings}) == [
        build_replace_op("/*/*/logging/loglevel", "INFO"),
        build_replace_op("/*/*/throttling/burstLimit", "5"),
        build_replace_op("/a~1b/GET/metrics/enabled", "false"),
    ]


@pytest.mark.parametrize(
    ("key", "undo"),
    [
        ("*/*", build_replace_op("/*/*/logging/dataTrace", "false")),
        ("~1pets/GET", {"op": "remove", "path": "/~1pets/GET"}),
    ],
)
def test_setting_added_to_declared_method_settings_is_reported_and_undone(
    stage: Api, monkeypatch: pytest.MonkeyPatch, key: str, undo: dict[str, str]
) -> None:
    original = stage.gateway.get_stage(restApiId=stage.id, stageName="live")
    settings = original["methodSettings"]
    edited = original | {"methodSettings": settings | {key: settings["*/*"] | {"dataTraceEnabled": True}}}
    sent: list[Any] = []
    stubs: dict[str, Any] = {
        "GetStage": lambda _: original if sent else edited,
        "UpdateStage": lambda request: sent.extend(request["patchOperations"]),
    }
    stub_operations(stage.sandbox, monkeypatch, stubs)
    (finding,) = stage.sandbox.scan().findings
    assert finding.path == ("MethodOverrides", undo["path"][1:])
    assert [result.reason for result in stage.sandbox.revert(stage.sandbox.plan())] == [""]
    assert sent == [undo]


def test_zero_throttling_limit_is_sent() -> None:
    live_responses = {
        "GetStage": {"methodSettings": {"*/*": {"loggingLevel": "INFO", "throttlingBurstLimit": 5}}}
    }
    desired = {"MethodSettings": [{**SETTING, "ThrottlingBurstLimit": 0}]}
    assert capture_patch_operations(STAGE, live_responses, desired) == [
        build_replace_op("/*/*/throttling/burstLimit", "0")
    ]


@pytest.mark.parametrize(
    ("desired", "expected"),
    [
        ({"AccessLogSetting": {}}, {"op": "remove", "path": "/accessLogSettings"}),
        ({"CanarySetting": {}}, {"op": "remove", "path": "/canarySettings"}),
        ({"TracingEnabled": ""}, build_replace_op("/tracingEnabled", "false")),
        ({"Description": ""}, build_replace_op("/description", "")),
        ({"ClientCertificateId": ""}, build_replace_op("/clientCertificateId", "")),
        (
            {"CanarySetting": {"PercentTraffic": 10, "UseStageCache": True}},
            build_replace_op("/canarySettings/percentTraffic", "10"),
        ),
        (
            {
                "CanarySetting": {
                    "PercentTraffic": 20,
                    "StageVariableOverrides": {"a": "b"},
                    "UseStageCache": True,
                }
            },
            build_replace_op("/canarySettings/stageVariableOverrides/a", "b"),
        ),
    ],
)
def test_reverts_manual_stage_settings(desired: dict[str, Any], expected: dict[str, str]) -> None:
    live_responses = {
        "GetStage": {
            "description": "x",
            "tracingEnabled": True,
            "clientCertificateId": "c1",
            "accessLogSettings": {"destinationArn": LOGS, "format": "x"},
            "canarySettings": {"percentTraffic": 20.0, "useStageCache": True},
        }
    }
    assert capture_patch_operations(STAGE, live_responses, desired) == [expected]


def test_cache_size_is_never_unset() -> None:
    live_responses = {"GetStage": {"cacheClusterSize": "0.5"}}
    assert capture_writes(STAGE, live_responses, {"CacheClusterSize": ""}) == []


def test_account_role_revert_warns(sandbox: Sandbox) -> None:
    gateway = sandbox.client("apigateway")

    def assign(role: str) -> None:
        gateway.update_account(patchOperations=[build_replace_op("/cloudwatchRoleArn", role)])

    assign(ROLE)
    sandbox.record("Account", "AWS::ApiGateway::Account", "account", {"CloudWatchRoleArn": ROLE})
    calls = sandbox.assert_round_trip("Account", lambda: assign(f"{ROLE}-x"), expect=["CloudWatchRoleArn"])
    assert calls == [("UpdateAccount", {"patchOperations": [build_replace_op("/cloudwatchRoleArn", ROLE)]})]
    assign(f"{ROLE}-x")
    assert any("other stacks" in text for text in sandbox.list_warnings())


def test_undeclared_account_role_is_cleared_with_a_warning(sandbox: Sandbox) -> None:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    gateway = sandbox.client("apigateway")
    gateway.update_account(patchOperations=[build_replace_op("/cloudwatchRoleArn", ROLE)])
    observed = {"CloudWatchRoleArn": ""}
    sandbox.record("Account", "AWS::ApiGateway::Account", "account", observedProperties=observed)
    assert any("other stacks" in text for text in sandbox.list_warnings())
    sandbox.clear_calls()
    sandbox.revert()
    assert sandbox.calls == [
        ("UpdateAccount", {"patchOperations": [build_replace_op("/cloudwatchRoleArn", "")]})
    ]


@pytest.mark.parametrize(
    ("path", "value", "expect", "expected"),
    [
        ("/authorizerUri", f"{URI}-x", "AuthorizerUri", build_replace_op("/authorizerUri", URI)),
        (
            "/authorizerResultTtlInSeconds",
            "9",
            "AuthorizerResultTtlInSeconds",
            build_replace_op("/authorizerResultTtlInSeconds", "0"),
        ),
        ("/name", "x", "Name", build_replace_op("/name", "check")),
    ],
)
def test_authorizer_change_sends_one_patch_operation(
    sandbox: Sandbox, path: str, value: str, expect: str, expected: dict[str, str]
) -> None:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    api = Api(sandbox)
    result = api.gateway.create_authorizer(
        restApiId=api.id,
        name="check",
        type="TOKEN",
        authorizerUri=URI,
        identitySource="method.request.header.A",
        authorizerResultTtlInSeconds=0,
    )
    id_params = {"restApiId": api.id, "authorizerId": result["id"]}
    declared = {"RestApiId": api.id, "AuthorizerResultTtlInSeconds": 0}
    sandbox.record("Authorizer", "AWS::ApiGateway::Authorizer", result["id"], declared)
    operations = api.assert_round_trip(
        "Authorizer",
        lambda: api.gateway.update_authorizer(**id_params, patchOperations=[build_replace_op(path, value)]),
        expect,
    )
    assert operations == [expected]


AUTHORIZER = make_record("ApiGateway::Authorizer", {"RestApiId": "a1"}, physical_id="z1")


def test_patches_user_pools_individually() -> None:
    live_responses = {"GetAuthorizer": {"id": "z1", "providerARNs": ["arn:a", "arn:b"]}}
    assert capture_patch_operations(AUTHORIZER, live_responses, {"ProviderARNs": ["arn:a", "arn:c"]}) == [
        {"op": "add", "path": "/providerARNs", "value": "arn:c"},
        {"op": "remove", "path": "/providerARNs", "value": "arn:b"},
    ]


def test_unset_ttl_resets_to_default() -> None:
    live_responses = {"GetAuthorizer": {"id": "z1", "authorizerResultTtlInSeconds": 9}}
    operations = capture_patch_operations(AUTHORIZER, live_responses, {"AuthorizerResultTtlInSeconds": ""})
    assert operations == [build_replace_op("/authorizerResultTtlInSeconds", "300")]


METHOD = make_record("ApiGateway::Method", physical_id="a1|r1|GET")
INTEGRATION = {
    "type": "AWS_PROXY",
    "httpMethod": "POST",
    "uri": URI,
    "timeoutInMillis": 29000,
    "requestTemplates": {"application/json": "{}", "text/plain": "x"},
    "cacheKeyParameters": ["a"],
    "integrationResponses": {"200": {"statusCode": "200"}},
}


def build_method_responses(**fields: Any) -> dict[str, Any]:
    return {"GetMethod": {"httpMethod": "GET", "methodIntegration": INTEGRATION, **fields}}


def test_restores_method_authorization_with_authorizer() -> None:
    desired = {"AuthorizationType": "COGNITO_USER_POOLS", "AuthorizerId": "z1"}
    ((operation, params),) = capture_writes(METHOD, build_method_responses(authorizationType="NONE"), desired)
    assert (operation, params["resourceId"]) == ("UpdateMethod", "r1")
    assert params["patchOperations"] == [
        build_replace_op("/authorizationType", "COGNITO_USER_POOLS"),
        build_replace_op("/authorizerId", "z1"),
    ]


def test_patches_integration_in_place() -> None:
    desired = {
        **INTEGRATION,
        "uri": f"{URI}-x",
        "requestTemplates": {"application/json": "{}"},
        "cacheKeyParameters": ["b"],
    }
    ((operation, params),) = capture_writes(
        METHOD, build_method_responses(authorizationType="NONE"), {"Integration": desired}
    )
    assert operation == "UpdateIntegration"
    assert params["patchOperations"] == [
        build_replace_op("/uri", f"{URI}-x"),
        {"op": "remove", "path": "/requestTemplates/text~1plain"},
        {"op": "add", "path": "/cacheKeyParameters/b", "value": ""},
        {"op": "remove", "path": "/cacheKeyParameters/a", "value": ""},
    ]


@pytest.mark.parametrize(
    "desired", [{"type": "HTTP"}, {"integrationResponses": {}}, {"uri": None}, {"timeoutInMillis": None}]
)
def test_plan_refuses_an_unpatchable_integration_change(desired: dict[str, Any]) -> None:
    integration = {k: v for k, v in {**INTEGRATION, "httpMethod": "GET", **desired}.items() if v is not None}
    live = {"AuthorizationType": "NONE", "Integration": INTEGRATION}
    reverted = {"AuthorizationType": "AWS_IAM", "Integration": integration}
    context = ComparisonContext(region="us-east-1", account_id=None, stack="Shop", siblings={})
    blockers = find_blockers(
        METHOD, DesiredProperties(values=reverted, drifted=frozenset(reverted)), live, context
    )
    assert list(blockers) == ["Integration"]
    assert "UpdateIntegration cannot make this change" in blockers["Integration"][1]


def test_lambda_authorizer_gets_its_type_back() -> None:
    authorizer = make_record("ApiGateway::Authorizer", {"RestApiId": "api"}, physical_id="a")
    responses = {"GetAuthorizer": {"id": "a", "name": "tokens", "type": "REQUEST"}}
    ((_, request),) = capture_writes(authorizer, responses, {"Type": "TOKEN"})
    assert request["patchOperations"] == [{"op": "replace", "path": "/type", "value": "TOKEN"}]


def test_added_method_settings_are_removed() -> None:
    stage = make_record("ApiGateway::Stage", {"RestApiId": "api"}, physical_id="prod")
    settings = {"*/*": {"dataTraceEnabled": True}, "~1orders/GET": {"cachingEnabled": True}}
    responses = {"GetStage": {"stageName": "prod", "methodSettings": settings}}
    ((_, request),) = capture_writes(stage, responses, {"MethodSettings": ABSENT})
    assert request["patchOperations"] == [{"op": "remove", "path": f"/{key}"} for key in settings]


@pytest.mark.parametrize(
    ("kind", "physical_id", "responses", "field"),
    [
        ("AWS::ApiGateway::Resource", "r1", {"GetResource": {"pathPart": "a", "parentId": "p"}}, "PathPart"),
        ("AWS::ApiGateway::Deployment", "d1", {"GetDeployment": {"description": "a"}}, "Description"),
        ("AWS::ApiGateway::Method", "a1|r1|GET", build_method_responses(), "MethodResponses"),
    ],
)
def test_immutable_properties_are_not_sent(
    kind: str, physical_id: str, responses: dict[str, Any], field: str
) -> None:
    assert (
        capture_writes(
            make_record(kind, {"RestApiId": "a1"}, physical_id=physical_id), responses, {field: "x"}
        )
        == []
    )


def test_reverts_method_scopes_and_request_settings() -> None:
    live_responses = build_method_responses(
        authorizationType="NONE",
        apiKeyRequired=False,
        authorizationScopes=["all"],
    )
    desired = {
        "ApiKeyRequired": True,
        "RequestValidatorId": "v1",
        "AuthorizationScopes": ["read"],
    }
    (_, scopes), (operation, params) = capture_writes(METHOD, live_responses, desired)
    assert operation == "UpdateMethod"
    assert scopes["patchOperations"] == [
        {"op": "add", "path": "/authorizationScopes", "value": "read"},
        {"op": "remove", "path": "/authorizationScopes", "value": "all"},
    ]
    assert params["patchOperations"] == [
        build_replace_op("/apiKeyRequired", "true"),
        build_replace_op("/requestValidatorId", "v1"),
    ]


def test_tags_stage_by_arn() -> None:
    live_responses = {
        "GetStage": {"stageName": "prod", "deploymentId": "d1", "tags": {"team": "api", "by": "hand"}}
    }
    stage = make_record("ApiGateway::Stage", {"RestApiId": "a1"}, physical_id="prod")
    arn = "arn:aws:apigateway:us-east-1::/restapis/a1/stages/prod"
    assert capture_writes(stage, live_responses, {"Tags": [{"Key": "team", "Value": "web"}]}) == [
        ("UntagResource", {"resourceArn": arn, "tagKeys": ["by"]}),
        ("TagResource", {"resourceArn": arn, "tags": {"team": "web"}}),
    ]


def test_patches_integration_in_template_format() -> None:
    declared = {"Type": "AWS_PROXY", "IntegrationHttpMethod": "POST", "Uri": URI, "TimeoutInMillis": 29000}
    record = make_record("ApiGateway::Method", {"Integration": declared}, physical_id="a1|r1|GET")
    live_responses = build_method_responses(
        authorizationType="NONE", methodIntegration={**INTEGRATION, "uri": f"{URI}-hand"}
    )
    desired = {
        **declared,
        "RequestTemplates": INTEGRATION["requestTemplates"],
        "CacheKeyParameters": INTEGRATION["cacheKeyParameters"],
        "IntegrationResponses": [{"StatusCode": "200"}],
    }
    ((operation, params),) = capture_writes(record, live_responses, {"Integration": desired})
    assert (operation, params["patchOperations"]) == ("UpdateIntegration", [build_replace_op("/uri", URI)])
