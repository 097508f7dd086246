"""What templates define indirectly: OpenAPI definitions, definitions in S3 and a deployment's stage."""

import json
from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
import yaml

from driftwarden.core.exit_codes import INCOMPLETE, compute_exit_code
from driftwarden.core.findings import Gap, StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import replace_value
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.sources import open_source
from driftwarden.state.acceptances import hash_scope
from tests.support.cloudformation.account import CLIENTS, CUSTOM, REGION, STUBS, UNKNOWN_VALUE, Account
from tests.support.cloudformation.api_gateway import (
    AUTHORIZER,
    INTEGRATION,
    ORIGIN,
    FakeApiGateway,
    build_uri,
)
from tests.support.cloudformation.assembly import get_verdicts
from tests.support.scan.states import scan_states

REST, HTTP, DEPLOYMENT = "AWS::ApiGateway::RestApi", "AWS::ApiGatewayV2::Api", "AWS::ApiGateway::Deployment"
MACHINE = "AWS::StepFunctions::StateMachine"
FOREIGN_URI = build_uri("orders", "210987654321")
SECRET = "planted-Zq8vK2mX7rT4wB9n"
STATE_BUCKET, STATE_KEY = "cdkd-state-123456789012", f"cdkd/Shop/{REGION}/state.json"
GET, POST = ("paths", "/orders", "GET"), ("paths", "/orders", "POST")
OPENED = "DefinedMethods.POST:/orders.AuthorizationType"
Scan = Callable[[], StackReport]


@pytest.fixture
def gateway(account: Account, monkeypatch: pytest.MonkeyPatch) -> FakeApiGateway:
    return FakeApiGateway(monkeypatch)


def deploy(account: Account, kind: str, properties: Any, physical_id: str = "api", **options: Any) -> Any:
    return account.cfn.deploy("Shop", {"It": (kind, physical_id, properties), "Lookup": CUSTOM}, **options)


def deploy_with_cdkd(
    account: Account, kind: str, properties: Any, observed: Any, physical_id: str = "api"
) -> Scan:
    row = {"resourceType": kind, "physicalId": physical_id, "properties": properties}
    row |= {"observedProperties": observed, "provisionedBy": "cc-api" if kind in (REST, HTTP) else "sdk"}
    state = {"version": 8, "stackName": "Shop", "region": REGION, "resources": {"It": row}}
    account.client("s3").create_bucket(Bucket=STATE_BUCKET)
    account.client("s3").put_object(Bucket=STATE_BUCKET, Key=STATE_KEY, Body=json.dumps(state))

    def scan() -> StackReport:
        loaded = open_source(SourceKind.CDKD, CLIENTS).load(StackRef("Shop", REGION, SourceKind.CDKD))
        return scan_states([loaded], CLIENTS, settings=ScanSettings(strict=True, undeclared="drift"))[0]

    return scan


def upload(account: Account, content: str | bytes, key: str = "definition") -> dict[str, str]:
    account.client("s3").create_bucket(Bucket="assets")
    account.client("s3").put_object(Bucket="assets", Key=key, Body=content)
    return {"Bucket": "assets", "Key": key}


def rate(report: StackReport) -> dict[str, str]:
    return {format_path(f.path): f.severity.level.value for f in report.findings if not f.suppression}


def list_gaps(report: StackReport) -> dict[str, Gap]:
    return {format_path(gap.path): gap for resource in report.resources for gap in resource.gaps}


def assert_fully_compared(report: StackReport) -> None:
    assert (rate(report), list_gaps(report), report.resources[0].cause) == ({}, {}, None)


@pytest.mark.parametrize("kind", [REST, HTTP])
@pytest.mark.parametrize("form", ["object", "json", "yaml in S3", "cdkd"])
def test_untouched_api_is_fully_compared(
    account: Account, gateway: FakeApiGateway, kind: str, form: str
) -> None:
    body, live = (gateway.rest_body, gateway.rest) if kind == REST else (gateway.http_body, gateway.http)
    properties, scan = {"Body": json.dumps(body) if form == "json" else body}, account.scan
    if form == "yaml in S3":
        text = yaml.dump(body).replace("123456789012:function", "${AWS::AccountId}:function")
        properties = {"BodyS3Location": upload(account, text)}
    if form == "cdkd":
        scan = deploy_with_cdkd(account, kind, properties, live["api"])
    else:
        deploy(account, kind, properties)
    assert_fully_compared(scan())
    operations = [operation for operation, _ in gateway.calls]
    assert len(operations) == len(set(operations))
    live["authorizers"].pop("a1")
    assert rate(scan())["DefinedAuthorizers.Users"] == "high"


@pytest.mark.parametrize(
    ("path", "value", "finding", "level"),
    [
        ((*POST, "authorizationType"), "NONE", OPENED, "critical"),
        ((*POST, "methodIntegration", "uri"), FOREIGN_URI, "POST:/orders.Integration.Uri", "critical"),
        ((*POST, "methodIntegration", "uri"), build_uri("other"), "POST:/orders.Integration.Uri", "high"),
        ((*POST, "methodIntegration", "timeoutInMillis"), 50, "Integration.TimeoutInMillis", "high"),
        (
            (*POST, "methodIntegration", "requestTemplates"),
            {"a": "b"},
            "Integration.RequestTemplates",
            "medium",
        ),
        (POST, ABSENT, "DefinedMethods.POST:/orders", "high"),
        (("paths", "/orders", "PUT"), {"authorizationType": "NONE"}, "Methods.PUT:/orders", "critical"),
        (("paths", "/ord"), {}, "Resources./ord", "low"),
        ((*GET, "apiKeyRequired"), False, "GET:/orders.ApiKeyRequired", "medium"),
        ((*GET, "authorizationScopes"), ABSENT, "GET:/orders.AuthorizationScopes", "high"),
        ((*GET, "authorizationScopes"), ["list", "read", "email"], "GET:/orders.AuthorizationScopes", "high"),
        ((*GET, "authorizerId"), "a2", "GET:/orders.Authorizer", "high"),
        (("authorizers", "a2", "authorizerUri"), FOREIGN_URI, "Staff.AuthorizerUri", "critical"),
        (("authorizers", "a1", "providerARNs"), ["other"], "Users.ProviderARNs", "high"),
        (("authorizers", "a3"), {"name": "Mine"}, "Authorizers.a3", "high"),
        (("api", "Policy"), ABSENT, "Policy", "high"),
        (
            (
                "paths",
                "/orders",
                "OPTIONS",
                "methodIntegration",
                "integrationResponses",
                "200",
                "responseParameters",
            ),
            dict.fromkeys(ORIGIN, "'*'"),
            'Access-Control-Allow-Origin"',
            "high",
        ),
    ],
)
def test_edit_of_a_rest_api_is_rated(
    account: Account, gateway: FakeApiGateway, path: Any, value: Any, finding: str, level: str
) -> None:
    deploy(account, REST, {"Body": gateway.rest_body})
    gateway.rest = replace_value(gateway.rest, path, value)
    assert [(name.endswith(finding), rated) for name, rated in rate(account.scan()).items()] == [
        (True, level)
    ]


@pytest.mark.parametrize(
    ("path", "value", "finding", "level"),
    [
        (("routes", "$default", "AuthorizationType"), "NONE", "$default.AuthorizationType", "critical"),
        (("routes", "GET /orders", "AuthorizationScopes"), [], "GET:/orders.AuthorizationScopes", "high"),
        (("routes", "GET /orders"), ABSENT, "DefinedRoutes.GET:/orders", "high"),
        (("routes", "GET /admin"), {}, "Routes.GET:/admin", "critical"),
        (("integrations", "i2", "IntegrationUri"), FOREIGN_URI, "$default.Integration.Uri", "critical"),
        (("integrations", "i1", "IntegrationUri"), build_uri("other"), "/orders.Integration.Uri", "high"),
        (("authorizers", "a1", "JwtConfiguration", "Issuer"), "https://x", "JwtConfiguration.Issuer", "high"),
        (("api", "CorsConfiguration", "AllowOrigins"), ["*"], "CorsConfiguration.AllowOrigins", "medium"),
        (("api", "Tags", "orders"), "x", "Tags.orders", "low"),
    ],
)
def test_edit_of_an_http_api_is_rated(
    account: Account, gateway: FakeApiGateway, path: Any, value: Any, finding: str, level: str
) -> None:
    deploy(account, HTTP, {"Body": gateway.http_body})
    gateway.http = replace_value(gateway.http, path, value)
    assert [rated for name, rated in rate(account.scan()).items() if name.endswith(finding)] == [level]


@pytest.mark.parametrize(("mode", "prefix"), [("ignore", ""), ("prepend", "/a/b"), ("split", "/b")])
def test_base_path_follows_the_import_mode(
    account: Account, gateway: FakeApiGateway, mode: str, prefix: str
) -> None:
    gateway.rest["paths"] = {
        f"{prefix}{path}".rstrip("/") or "/": m for path, m in gateway.rest["paths"].items()
    }
    deploy(
        account, REST, {"Body": gateway.rest_body | {"basePath": "/a/b"}, "Parameters": {"basepath": mode}}
    )
    assert rate(account.scan()) == {}
    gateway.http["routes"][f"GET {prefix}/orders"] = gateway.http["routes"].pop("GET /orders")
    body = gateway.http_body | {"servers": [{"url": "https://shop.example/a/b"}]}
    deploy(account, HTTP, {"Body": body, "BasePath": mode})
    assert_fully_compared(account.scan())


@pytest.mark.parametrize("is_applied", [True, False])
def test_top_level_security_is_a_gap_that_a_snapshot_watches(
    account: Account, gateway: FakeApiGateway, is_applied: bool
) -> None:
    account.install_driftwarden()
    gateway.rest_body["security"] = [{"Staff": []}]
    del gateway.rest_body["paths"]["/admin/{proxy+}"]["x-amazon-apigateway-any-method"]["security"]
    method = gateway.rest["paths"]["/admin/{proxy+}"]["ANY"]
    method["authorizationType"] = "CUSTOM" if is_applied else "NONE"
    deploy(account, REST, {"Body": gateway.rest_body})
    report, path = account.scan(), "DefinedMethods.ANY:/admin/{proxy+}.AuthorizationType"
    assert (rate(report), path in list_gaps(report), OPENED in list_gaps(report)) == ({}, True, False)
    method["authorizationType"] = "NONE"
    assert rate(account.scan()).get(path) == ("critical" if is_applied else None)


@pytest.mark.parametrize("is_imported", [True, False])
def test_unused_authorizer_of_an_http_api_is_a_gap(
    account: Account, gateway: FakeApiGateway, is_imported: bool
) -> None:
    del gateway.http_body["paths"]["/orders"], gateway.http["routes"]["GET /orders"]
    if not is_imported:
        del gateway.http["authorizers"]["a1"]
    deploy(account, HTTP, {"Body": gateway.http_body})
    report = account.scan()
    assert (rate(report), list(list_gaps(report))) == ({}, ["DefinedAuthorizers.Users"])


def test_endpoint_type_of_the_import_parameters_is_compared(
    account: Account, gateway: FakeApiGateway
) -> None:
    gateway.rest["api"]["EndpointConfiguration"] = {"Types": ["PRIVATE"], "IpAddressType": "dualstack"}
    parameters = {"endpointConfigurationTypes": "PRIVATE"}
    deploy(account, REST, {"Body": gateway.rest_body, "Parameters": parameters})
    assert_fully_compared(account.scan())
    gateway.rest["api"]["EndpointConfiguration"]["Types"] = ["REGIONAL"]
    assert list(rate(account.scan())) == ["EndpointConfiguration.Types"]


def test_case_and_order_of_cors_methods_do_not_matter(account: Account, gateway: FakeApiGateway) -> None:
    gateway.http_body["x-amazon-apigateway-cors"]["allowMethods"] = ["get", "post"]
    gateway.http["api"]["CorsConfiguration"]["AllowMethods"] = ["POST", "GET"]
    deploy(account, HTTP, {"Body": gateway.http_body})
    assert_fully_compared(account.scan())


def test_updates_of_a_sam_api_send_no_alert(
    account: Account, gateway: FakeApiGateway, run_scanner: Callable[[], Any]
) -> None:
    body, live, api = gateway.rest_body, gateway.rest, {"RestApiId": {"Ref": "Api"}}

    def release(name: str) -> Any:
        """SAM gives each deployment a new logical id, and creates the stage `Stage` as well."""
        live["stages"] = {stage: {"deploymentId": name.lower()} for stage in ("Prod", "Stage")}
        stage = api | {"StageName": "Prod", "DeploymentId": {"Ref": name}}
        resources = {
            "Api": (REST, "api", {"Body": body}),
            name: (DEPLOYMENT, name.lower(), api | {"StageName": "Stage"}),
            "Prod": ("AWS::ApiGateway::Stage", "Prod", stage),
        }
        account.cfn.deploy("Shop", resources)
        return run_scanner()

    assert release("First") == []
    body["paths"]["/new"], live["paths"]["/new"] = (
        body["paths"]["/orders"],
        deepcopy(live["paths"]["/orders"]),
    )
    assert release("NewPath") == []
    changed = {"authorizerUri": build_uri("other"), "authorizerResultTtlInSeconds": 0}
    body["securityDefinitions"]["Staff"][AUTHORIZER] |= changed
    live["authorizers"]["a9"] = live["authorizers"].pop("a2") | changed
    live["paths"]["/admin/{proxy+}"]["ANY"]["authorizerId"] = "a9"
    assert release("NewAuthorizer") == []
    del (
        body["x-amazon-apigateway-policy"],
        live["api"]["Policy"],
        body["paths"]["/new"],
        live["paths"]["/new"],
    )
    assert release("Smaller") == []
    live["paths"]["/orders"]["POST"]["authorizationType"] = "NONE"
    assert [alert["kind"] for alert in release("Edited")] == ["drift"]


def test_parts_that_are_not_compared_are_named(account: Account, gateway: FakeApiGateway) -> None:
    body = gateway.rest_body | {"definitions": {"Order": {}}, "x-amazon-apigateway-gateway-responses": {}}
    body["paths"]["/orders"]["post"][INTEGRATION]["uri"] = UNKNOWN_VALUE
    body["paths"]["/admin/{proxy+}"]["x-amazon-apigateway-any-method"] = UNKNOWN_VALUE
    deploy(account, REST, {"Body": body})
    gateway.rest["paths"]["/orders"]["POST"]["authorizationType"] = "NONE"
    report = account.scan()
    gaps = list_gaps(report)
    assert rate(report) == {OPENED: "critical"}
    assert gaps.pop("Body").reason.endswith("models, x-amazon-apigateway-gateway-responses")
    assert ["Lookup.Value is unknown" in gap.reason for gap in gaps.values()] == [True, True]


@pytest.mark.parametrize(
    "body", ["{", UNKNOWN_VALUE, {"paths": ["/"]}, {"Fn::Transform": {"Name": "AWS::Include"}}]
)
def test_unusable_definition_is_a_gap_and_no_finding(
    account: Account, gateway: FakeApiGateway, body: Any
) -> None:
    deploy(account, REST, {"Body": body})
    report = account.scan()
    assert rate(report) == {}
    assert list_gaps(report).keys() >= {"Body", "DefinedMethods", "Methods", "Policy"}


def test_integration_that_an_http_api_ignores_is_a_gap(account: Account, gateway: FakeApiGateway) -> None:
    gateway.http_body["paths"]["/orders"]["options"] = {INTEGRATION: {"type": "mock"}}
    gateway.http["routes"]["OPTIONS /orders"] = {}
    deploy(account, HTTP, {"Body": gateway.http_body})
    report = account.scan()
    assert (rate(report), list(list_gaps(report))) == ({}, ["DefinedRoutes.OPTIONS:/orders.Integration"])


def test_partial_scan_and_rules_address_a_method(
    account: Account, gateway: FakeApiGateway, tmp_path: Path
) -> None:
    deploy(account, REST, {"Body": gateway.rest_body})
    gateway.rest["paths"]["/admin/{proxy+}"]["ANY"]["methodIntegration"]["timeoutInMillis"] = 50
    (path,) = rate(account.scan())
    statuses = [account.run("drift", "Shop", "--only", f"It:{name}").status for name in (path, "Policy")]
    (rules := tmp_path / "rules.toml").write_text(
        f"[[ignore]]\nlogical_id = 'It'\npath = '{path}'\nreason = 'test'\n"
    )
    ignored = account.run("drift", "Shop", "--ignore-file", str(rules))
    assert (statuses, ignored.status, "no effect" in ignored.err) == ([1, 0], 0, False), ignored.output
    assert "TimeoutInMillis" in account.run("explain", "Shop", "It", "--verbose").out


def test_failed_listing_is_not_a_deletion(account: Account, gateway: FakeApiGateway) -> None:
    deploy(account, REST, {"Body": gateway.rest_body})
    gateway.denied.add("GetResources")
    assert account.run("drift", "Shop").status == 2


@pytest.mark.parametrize("source", ["NoEcho", "reference"])
def test_secret_in_a_definition_is_not_shown(account: Account, gateway: FakeApiGateway, source: str) -> None:
    account.install_driftwarden()
    account.client("secretsmanager").create_secret(Name="partner", SecretString=SECRET)
    value = {"Fn::Sub": "'${Partner}'"} if source == "NoEcho" else "'{{resolve:secretsmanager:partner}}'"
    header = "integration.request.header.Partner"
    gateway.rest_body["paths"]["/orders"]["post"][INTEGRATION]["requestParameters"] = {header: value}
    integration = gateway.rest["paths"]["/orders"]["POST"]["methodIntegration"]
    integration["requestParameters"] = {header: f"'{SECRET}'"}
    deploy(account, REST, {"Body": gateway.rest_body}, parameters={"Partner": "****"})
    assert account.find_drift() == []
    integration["uri"] = f"https://other.example/{SECRET}"
    assert len(account.find_drift()) == 1
    outputs = [account.run("drift", "Shop", *flags).output for flags in ([], ["--revert", "--dry-run"])]
    del gateway.rest["paths"]["/orders"]["POST"]
    assert SECRET not in "".join(
        (*outputs, account.run("drift", "Shop").output, account.read_bucket("reports"))
    )


def test_revert_refuses_a_method_and_never_sends_the_definition(
    account: Account, gateway: FakeApiGateway
) -> None:
    deploy(account, REST, {"Body": gateway.rest_body})
    gateway.rest["paths"]["/orders"]["POST"]["authorizationType"] = "NONE"
    del gateway.rest["api"]["Policy"]
    named = ("--only", "It:Policy", "--only", "It:DefinedMethods")
    assert "change the definition" in account.run("drift", "Shop", "--revert", "--yes", *named).output
    (update,) = (params for operation, params in gateway.calls if not operation.startswith("Get"))
    assert [operation["path"] for operation in update["patchOperations"]] == ["/policy"]


def test_deploys_are_quiet_and_end_an_acceptance(account: Account, gateway: FakeApiGateway) -> None:
    account.install_driftwarden()
    deploy(account, REST, {"Body": gateway.rest_body})
    assert account.find_drift() == []
    method = gateway.rest["paths"]["/orders"]["POST"]
    method["authorizationType"] = "NONE"
    assert account.find_drift() == [f"It:{OPENED}"]
    assert (account.run("drift", "Shop", "--accept", "--yes").status, account.find_drift()) == (0, [])
    method["authorizationType"] = "AWS_IAM"
    gateway.rest_body["info"]["title"] = gateway.rest["api"]["Name"] = "Store"
    gateway.rest_body["paths"]["/orders"]["post"][INTEGRATION]["uri"] = build_uri("new")
    method["methodIntegration"]["uri"] = build_uri("new")
    del gateway.rest_body["paths"]["/orders"]["get"], gateway.rest["paths"]["/orders"]["GET"]
    deploy(account, REST, {"Body": gateway.rest_body})
    assert account.find_drift() == account.find_drift() == []


def test_snapshot_finds_an_edit_at_an_unknown_value_of_a_definition(
    account: Account, gateway: FakeApiGateway
) -> None:
    account.install_driftwarden()
    gateway.rest_body["paths"]["/orders"]["post"][INTEGRATION]["uri"] = UNKNOWN_VALUE
    deploy(account, REST, {"Body": gateway.rest_body})
    assert account.find_drift() == []
    gateway.rest["paths"]["/orders"]["POST"]["methodIntegration"]["uri"] = FOREIGN_URI
    assert rate(account.scan()) == {"DefinedMethods.POST:/orders.Integration.Uri": "critical"}


def test_definition_that_expires_after_an_edit_causes_no_finding(
    account: Account, gateway: FakeApiGateway
) -> None:
    account.install_driftwarden()
    untouched = deepcopy(gateway.rest)
    deploy(account, REST, {"BodyS3Location": upload(account, json.dumps(gateway.rest_body))})
    assert account.find_drift() == []
    gateway.rest["paths"]["/orders"]["POST"]["methodIntegration"]["requestTemplates"] = {"a": "b"}
    assert len(account.find_drift()) == 1
    gateway.rest, location = untouched, upload(account, json.dumps(gateway.rest_body), "second")
    deploy(account, REST, {"BodyS3Location": location})
    assert account.find_drift() == []
    account.client("s3").delete_object(**location)
    assert account.find_drift() == account.find_drift() == []


def test_acceptance_of_a_method_leaves_the_cdkd_state_alone(
    account: Account, gateway: FakeApiGateway
) -> None:
    scan = deploy_with_cdkd(account, REST, {"Body": gateway.rest_body}, gateway.rest["api"])
    gateway.rest["paths"]["/orders"]["POST"]["authorizationType"] = "NONE"
    assert (account.run("drift", "Shop", "--accept", "--yes").status, rate(scan())) == (0, {})
    state = account.client("s3").get_object(Bucket=STATE_BUCKET, Key=STATE_KEY)["Body"].read()
    assert b"Defined" not in state
    gateway.rest["paths"]["/orders"]["GET"]["authorizationType"] = "NONE"
    assert rate(scan())["DefinedMethods.GET:/orders.AuthorizationType"] == "critical"


def test_acceptance_ends_when_the_definition_changes() -> None:
    record = ResourceState(logical_id="It", resource_type=HTTP, physical_id="api", properties={})
    first, second = (replace(record, properties={"Body": {"openapi": version}}) for version in "12")
    assert hash_scope(first, ("Tags", "owner")) != hash_scope(second, ("Tags", "owner"))


def test_predeploy_compares_the_new_definition(
    account: Account, gateway: FakeApiGateway, tmp_path: Path
) -> None:
    stack = deploy(account, REST, {"Body": gateway.rest_body})
    verdicts: list[str] = []
    changes: list[Any] = [{}, {"summary": "New"}, {"security": []}]
    gateway.rest["paths"]["/orders"]["POST"]["authorizationType"] = "NONE"
    for change in changes:
        template = deepcopy(stack.template)
        template["Resources"]["It"]["Properties"]["Body"]["paths"]["/orders"]["post"] |= change
        (path := tmp_path / "new.json").write_text(json.dumps(template))
        verdicts += get_verdicts(account.run("predeploy", str(path), "Shop", "--json")).values()
    assert verdicts == ["stays", "overwritten", "adopted"]


def test_shared_parts_of_a_definition_are_limited(account: Account, gateway: FakeApiGateway) -> None:
    item = {"get": {"summary": "x" * 500_000}}
    body = {"item": item, "paths": {f"/{number}": {"$ref": "#/item"} for number in range(50)}}
    deploy(account, REST, {"BodyS3Location": upload(account, json.dumps(body))})
    assert any("too large" in gap.reason for gap in list_gaps(account.scan()).values())


class Machine:
    """A state machine whose YAML definition is in S3."""

    TEXT = "StartAt: Wait\nStates:\n  Wait: {Type: Wait, Seconds: 5, Comment: '${Note}', End: true}\n"

    def __init__(self, account: Account) -> None:
        self.account, self.states = account, account.client("stepfunctions")
        self.definition = yaml.safe_load(self.TEXT.replace("${Note}", "soon"))
        role = account.create_role()
        created = self.states.create_state_machine(
            name="m", definition=json.dumps(self.definition), roleArn=role
        )
        self.arn, self.location = created["stateMachineArn"], upload(account, self.TEXT)
        self.properties = {"RoleArn": role, "DefinitionSubstitutions": {"Note": "soon"}}

    def deploy(self, days_ago: int = 0, **location: str) -> None:
        properties = self.properties | {"DefinitionS3Location": self.location | location}
        stack = deploy(self.account, MACHINE, properties, self.arn)
        stack.rows["It"]["LastUpdatedTimestamp"] = datetime.now(UTC) - timedelta(days=days_ago)

    def edit(self) -> None:
        edited = replace_value(self.definition, ("States", "Wait", "Seconds"), 500)
        self.states.update_state_machine(stateMachineArn=self.arn, definition=json.dumps(edited))


@pytest.fixture
def machine(account: Account) -> Machine:
    return Machine(account)


def test_state_machine_in_s3_is_compared_and_reverted(account: Account, machine: Machine) -> None:
    machine.deploy()
    assert_fully_compared(account.scan())
    machine.edit()
    assert account.find_drift() == ["It:Definition.States.Wait.Seconds"]
    assert (account.run("drift", "Shop", "--revert", "--yes").status, account.find_drift()) == (0, [])
    assert "on the bucket assets" in account.run("permissions", "Shop").err


def test_capture_follows_a_new_object_and_replaces_a_missing_one(account: Account, machine: Machine) -> None:
    account.install_driftwarden()
    machine.deploy()
    assert account.find_drift() == []
    machine.edit()
    location = upload(account, machine.TEXT.replace("Seconds: 5", "Seconds: 500"), "second")
    machine.deploy(Key="second")
    assert account.find_drift() == []
    account.client("s3").delete_object(**location)
    assert account.find_drift() == []
    machine.states.update_state_machine(
        stateMachineArn=machine.arn, definition=json.dumps(machine.definition)
    )
    assert [path.startswith("It:Definition") for path in account.find_drift()] == [True]


def test_edit_is_found_if_the_object_expires_before_the_next_scan(account: Account, machine: Machine) -> None:
    account.install_driftwarden()
    machine.deploy()
    assert account.find_drift() == []
    machine.edit()
    account.client("s3").delete_object(**machine.location)
    assert account.find_drift() == account.find_drift() == ["It:Definition"]


def test_state_machine_in_s3_reveals_an_edit_that_cdkd_captured(account: Account, machine: Machine) -> None:
    properties = machine.properties | {"DefinitionS3Location": machine.location}
    scan = deploy_with_cdkd(account, MACHINE, properties, {"Definition": machine.definition}, machine.arn)
    assert_fully_compared(scan())
    machine.edit()
    edited = replace_value(machine.definition, ("States", "Wait", "Seconds"), 500)
    scan = deploy_with_cdkd(account, MACHINE, properties, {"Definition": edited}, machine.arn)
    assert list(rate(scan())) == ["Definition.States.Wait.Seconds"]


def test_capture_of_cdkd_is_compared_after_the_object_expired(account: Account, machine: Machine) -> None:
    properties = machine.properties | {"DefinitionS3Location": machine.location}
    scan = deploy_with_cdkd(account, MACHINE, properties, {"Definition": machine.definition}, machine.arn)
    account.client("s3").delete_object(**machine.location)
    assert (rate(report := scan()), "DefinitionS3Location" in list_gaps(report)) == ({}, True)
    machine.edit()
    assert list(rate(scan())) == ["Definition.States.Wait.Seconds"]


@pytest.mark.parametrize(
    ("content", "options", "reason"),
    [
        ("StartAt: Other", {"days_ago": 1}, "overwritten after the stack update"),
        ("StartAt: Other", {"days_ago": 1, "Version": "null"}, "overwritten after the stack update"),
        ("", {"Key": "expired"}, "no longer exists"),
        (b"\xff", {}, "not UTF-8"),
        ("a" * (2 * 2**20 + 1), {}, "larger than 2 MiB"),
        ("[", {}, "not valid JSON or YAML"),
        ('{"Comment": "\\u007b{resolve:secretsmanager:other}}"}', {}, "reserved for dynamic references"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_unusable_object_is_a_permanent_gap(
    account: Account, machine: Machine, content: Any, options: Any, reason: str
) -> None:
    upload(account, content)
    machine.deploy(**options)
    report = account.scan()
    gap = list_gaps(report)["DefinitionS3Location"]
    assert (rate(report), reason in gap.reason, gap.fixable) == ({}, True, False)


def test_pinned_version_is_compared_after_an_overwrite(account: Account, machine: Machine) -> None:
    s3 = account.client("s3")
    s3.put_bucket_versioning(Bucket="assets", VersioningConfiguration={"Status": "Enabled"})
    machine.deploy(days_ago=1, Version=s3.put_object(**machine.location, Body=machine.TEXT)["VersionId"])
    upload(account, "StartAt: Other")
    assert_fully_compared(account.scan())


@pytest.mark.usefixtures("config_file_deployment")
def test_denied_object_is_a_gap_that_a_setting_clears(
    account: Account, machine: Machine, gateway: FakeApiGateway
) -> None:
    machine.deploy()
    state = account.open_source().load(StackRef("Shop", REGION, SourceKind.CLOUDFORMATION))
    gateway.denied.add("GetObject")
    (report,) = scan_states([state], CLIENTS)
    gap = list_gaps(report)["DefinitionS3Location"]
    assert compute_exit_code([report]) == INCOMPLETE
    assert (rate(report), gap.fixable, 'asset_buckets = ["assets"]' in gap.reason) == ({}, True, True)


def test_graphql_schema_and_resolver_code_in_s3_are_compared(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    def set_schema(text: bytes) -> None:
        monkeypatch.setitem(STUBS, "GetIntrospectionSchema", {"schema": BytesIO(text)})

    api = "api"
    set_schema(b"schema { query: Query } type Query { order: String }")
    upload(account, "type Query {\n  order: String\n}\n", "schema.graphql")
    upload(account, "code", "order.js")
    resolver = {"code": "code", "runtime": {"name": "APPSYNC_JS"}, "typeName": "Query", "fieldName": "order"}
    monkeypatch.setitem(STUBS, "GetResolver", {"resolver": resolver})
    schema = {"ApiId": api, "DefinitionS3Location": "s3://assets/schema.graphql"}
    code = {"ApiId": api, "TypeName": "Query", "FieldName": "order", "CodeS3Location": "s3://assets/order.js"}
    arn = f"arn:aws:appsync:{REGION}:123456789012:apis/{api}/types/Query/resolvers/order"
    resources = {
        "Schema": ("AWS::AppSync::GraphQLSchema", api, schema),
        "Order": ("AWS::AppSync::Resolver", arn, code),
    }
    account.cfn.deploy("Shop", resources)
    assert_fully_compared(account.scan())
    resolver["code"] = "edited"
    set_schema(b"type Query { order: String, all: String }")
    assert account.find_drift() == ["Order:Code", "Schema:Definition"]


RELEASE = {
    "RestApiId": "api",
    "StageName": "prod",
    "StageDescription": {
        "LoggingLevel": "ERROR",
        "TracingEnabled": "true",
        "Variables": {"table": "orders"},
        "Tags": [{"Key": "team", "Value": "shop"}],
        "AccessLogSetting": {"DestinationArn": "logs", "Format": "$context.requestId"},
        "MethodSettings": [{"ResourcePath": "/~1orders", "HttpMethod": "GET", "ThrottlingRateLimit": "5"}],
    },
}
_SETTINGS = {"loggingLevel": "ERROR", "metricsEnabled": False, "throttlingRateLimit": 10000.0}
STAGE = {
    "deploymentId": "d1",
    "cacheClusterEnabled": False,
    "tracingEnabled": True,
    "variables": {"table": "orders"},
    "tags": {"team": "shop", "aws:cloudformation:stack-name": "Shop"},
    "accessLogSettings": {"destinationArn": "logs", "format": "$context.requestId"},
    "methodSettings": {"*/*": _SETTINGS, "~1orders/GET": _SETTINGS | {"throttlingRateLimit": 5.0}},
}


@pytest.mark.parametrize(
    ("path", "value", "finding"),
    [
        ((), ABSENT, ""),
        (("deploymentId",), "d2", ".DeploymentId"),
        (("accessLogSettings",), ABSENT, ".AccessLogSetting"),
        (("variables", "debug"), "on", ".Variables.debug"),
        (("tags", "team"), "other", ".Tags.team"),
        (("canarySettings",), {"percentTraffic": 50.0}, ".CanarySetting"),
        (("methodSettings", "*/*", "loggingLevel"), ABSENT, ".LoggingLevel"),
        (("methodSettings", "*/*", "dataTraceEnabled"), True, ".DataTraceEnabled"),
        (("methodSettings", "*/*", "throttlingRateLimit"), 0.0, ".ThrottlingRateLimit"),
        (("methodSettings", "~1orders/GET", "throttlingRateLimit"), 50.0, ".ThrottlingRateLimit"),
    ],
)
def test_edit_of_the_stage_of_a_deployment_is_found(
    account: Account, gateway: FakeApiGateway, path: Any, value: Any, finding: str
) -> None:
    gateway.rest["stages"]["prod"] = STAGE
    deploy(account, DEPLOYMENT, RELEASE, "d1")
    assert_fully_compared(account.scan())
    gateway.rest = replace_value(gateway.rest, ("stages", "prod", *path), value)
    found = list(rate(account.scan()))
    assert found
    assert found[0].startswith("DefinedStages.prod")
    assert found[0].endswith(finding)


def test_revert_names_the_step_that_restores_a_stage(account: Account, gateway: FakeApiGateway) -> None:
    scan = deploy_with_cdkd(account, DEPLOYMENT, RELEASE, {"RestApiId": "api"}, "d1")
    assert rate(scan()) == {"DefinedStages.prod": "high"}
    assert "create-stage" in account.run("drift", "Shop", "--revert", "--yes").output


def test_stage_may_serve_the_deployment_of_another_stack(account: Account, gateway: FakeApiGateway) -> None:
    gateway.rest["stages"]["prod"] = STAGE | {"deploymentId": "d2"}
    deploy(account, DEPLOYMENT, RELEASE, "d1")
    account.cfn.deploy("Billing", {"Release": (DEPLOYMENT, "d2", {"RestApiId": "api", "StageName": "prod"})})
    assert_fully_compared(account.scan())
