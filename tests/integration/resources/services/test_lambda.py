"""Reverts of Lambda functions, URLs, event source mappings and invoke configs against moto."""

import io
import json
import zipfile
from typing import Any

import boto3
import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from driftwarden.wording.sentence import build_summary
from tests.support.reverts import gaps
from tests.support.reverts.sandbox import REGION, Sandbox

ACCOUNT = "123456789012"
NAME = {"FunctionName": "worker"}
ARN = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:worker"
FAILED = f"arn:aws:sqs:{REGION}:{ACCOUNT}:failed"
RETRIES: dict[str, Any] = {
    "MaximumRetryAttempts": 1,
    "MaximumEventAgeInSeconds": 600,
    "DestinationConfig": {"OnFailure": {"Destination": FAILED}},
}
TRUST = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ],
}


def build_zip() -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        archive.writestr("index.py", "def handler(event, context): return event")
    return packed.getvalue()


def create_role(name: str) -> str:
    iam = boto3.client("iam", region_name=REGION)
    arn: str = iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
    return arn


@pytest.fixture
def lambda_client(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Create a function, treat undeclared changes as drift, and return the client."""
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    gaps.stub_operations(
        sandbox,
        monkeypatch,
        {
            "GetFunctionRecursionConfig": lambda _: {"RecursiveLoop": "Terminate"},
            "GetRuntimeManagementConfig": lambda _: {"UpdateRuntimeOn": "Auto"},
            "ListFunctionUrlConfigs": lambda _: {"FunctionUrlConfigs": []},
        },
    )
    client = boto3.client("lambda", region_name=REGION)
    client.create_function(
        **NAME,
        Runtime="python3.12",
        Handler="index.handler",
        Role=create_role("worker"),
        Code={"ZipFile": build_zip()},
        Timeout=30,
        MemorySize=256,
        Description="works",
        Environment={"Variables": {"STAGE": "live", "TABLE": "orders"}},
        Tags={"team": "shop", "tier": "1"},
    )
    return client


class TestFunction:
    @pytest.fixture(autouse=True)
    def worker(self, sandbox: Sandbox, lambda_client: Any) -> None:
        self.sandbox, self.client = sandbox, lambda_client
        self.other_role = create_role("other")
        sandbox.record("Worker", "AWS::Lambda::Function", "worker", NAME)

    def configure(self, **values: Any) -> None:
        self.client.update_function_configuration(**NAME, **values)

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize(
        ("edit", "path", "sent"),
        [
            ({"Timeout": 900}, "Timeout", {"Timeout": 30}),
            ({"MemorySize": 128}, "MemorySize", {"MemorySize": 256}),
            ({"Description": ""}, "Description", {"Description": "works"}),
            ({"Handler": "index.other"}, "Handler", {"Handler": "index.handler"}),
            ({"Runtime": "python3.13"}, "Runtime", {"Runtime": "python3.12"}),
            (
                {"Environment": {"Variables": {"STAGE": "test", "TABLE": "orders"}}},
                "Environment.Variables.STAGE",
                {"Environment": {"Variables": {"STAGE": "live", "TABLE": "orders"}}},
            ),
            (
                {"Environment": {"Variables": {"STAGE": "live"}}},
                "Environment.Variables.TABLE",
                {"Environment": {"Variables": {"STAGE": "live", "TABLE": "orders"}}},
            ),
            (
                {"Environment": {"Variables": {"STAGE": "live", "TABLE": "orders", "DEBUG": "1"}}},
                "Environment.Variables.DEBUG",
                {"Environment": {"Variables": {"STAGE": "live", "TABLE": "orders"}}},
            ),
        ],
    )
    def test_only_drifted_field_is_sent(self, edit: dict[str, Any], path: str, sent: dict[str, Any]) -> None:
        self.sandbox.assert_round_trip("Worker", lambda: self.configure(**edit), expect=[path])
        assert self.sandbox.calls == [("UpdateFunctionConfiguration", {**NAME, **sent})]

    def test_role_is_reverted(self) -> None:
        self.sandbox.assert_round_trip(
            "Worker", lambda: self.configure(Role=self.other_role), expect=["Role"]
        )
        assert self.sandbox.list_writes() == ["UpdateFunctionConfiguration"]

    def test_several_fields_are_reverted_in_one_request(self) -> None:
        self.sandbox.assert_round_trip(
            "Worker", lambda: self.configure(Timeout=1, MemorySize=512), expect=["Timeout", "MemorySize"]
        )
        assert self.sandbox.list_writes() == ["UpdateFunctionConfiguration"]

    def test_added_environment_is_cleared(self) -> None:
        self.configure(Environment={"Variables": {}})
        self.sandbox.record("Worker", "AWS::Lambda::Function", "worker", NAME)
        self.sandbox.assert_round_trip(
            "Worker",
            lambda: self.configure(Environment={"Variables": {"DEBUG": "1"}}),
            expect=["Environment.Variables.DEBUG"],
        )
        assert self.sandbox.calls[0][1]["Environment"] == {"Variables": {}}

    def test_masked_variable_keeps_its_live_value(self) -> None:
        observed = self.sandbox.read("Worker")
        observed["Environment"] = {"Variables": {"STAGE": "live", "TABLE": "***"}}
        template = {**NAME, "Environment": {"Variables": {"STAGE": "live", "TABLE": "***"}}}
        leaves = [["Environment", "Variables", "TABLE"]]
        self.sandbox.record(
            "Worker",
            "AWS::Lambda::Function",
            "worker",
            template,
            observedProperties=observed,
            noEchoLeaves=leaves,
        )
        self.configure(Environment={"Variables": {"STAGE": "test", "TABLE": "rotated"}})
        self.sandbox.clear_calls()
        self.sandbox.revert()
        assert self.sandbox.calls == [
            (
                "UpdateFunctionConfiguration",
                {**NAME, "Environment": {"Variables": {"STAGE": "live", "TABLE": "rotated"}}},
            )
        ]

    @pytest.mark.parametrize(
        ("tags", "removed", "written"),
        [
            ({"new": "1"}, [], ["UntagResource"]),
            ({"team": "other"}, [], ["TagResource"]),
            ({}, ["tier"], ["TagResource"]),
        ],
        ids=["added", "changed", "removed"],
    )
    def test_only_changed_tags_are_sent(
        self, tags: dict[str, str], removed: list[str], written: list[str]
    ) -> None:
        def edit() -> None:
            self.client.tag_resource(Resource=ARN, Tags=tags)
            if removed:
                self.client.untag_resource(Resource=ARN, TagKeys=removed)

        self.sandbox.assert_round_trip("Worker", edit, expect=["Tags"])
        assert self.sandbox.list_writes() == written
        assert self.sandbox.calls[0][1]["Resource"] == ARN

    def reserve(self, number: int) -> None:
        self.client.put_function_concurrency(**NAME, ReservedConcurrentExecutions=number)

    def test_concurrency_missing_from_baseline_is_untouched(self) -> None:
        self.reserve(5)
        self.sandbox.clear_calls()
        plan = self.sandbox.plan()
        assert (plan.resources, plan.refused) == ((), ())
        assert self.sandbox.create_reverter().revert(plan) == []
        assert self.sandbox.calls == []

    @pytest.mark.parametrize("edited", [7, None])
    def test_reserved_concurrency_is_restored(self, edited: int | None) -> None:
        self.reserve(5)
        self.sandbox.record("Worker", "AWS::Lambda::Function", "worker", NAME)

        def edit() -> None:
            if edited is None:
                self.client.delete_function_concurrency(**NAME)
            else:
                self.reserve(edited)

        self.sandbox.assert_round_trip("Worker", edit, expect=["ReservedConcurrentExecutions"])
        assert self.sandbox.calls == [("PutFunctionConcurrency", {**NAME, "ReservedConcurrentExecutions": 5})]

    @pytest.mark.parametrize(
        ("recorded", "live", "text"), [(5, 0, "can be invoked again"), (0, 5, "are throttled"), (5, 7, "")]
    )
    def test_starting_or_stopping_function_warns(self, recorded: int, live: int, text: str) -> None:
        self.reserve(recorded)
        self.sandbox.record("Worker", "AWS::Lambda::Function", "worker", NAME)
        self.reserve(live)
        warnings = [warning for warning in self.sandbox.list_warnings() if "invo" in warning]
        assert [text in warning for warning in warnings] == [True] * bool(text)

    @pytest.mark.parametrize(
        ("name", "value"),
        [
            ("FunctionName", "other"),
            ("PackageType", "Image"),
            ("Architectures", ["arm64"]),
            ("Code", {"ImageUri": "other"}),
        ],
    )
    def test_deploy_only_property_is_refused_and_rest_reverted(self, name: str, value: Any) -> None:
        observed = {**self.sandbox.read("Worker"), "Timeout": 5, name: value}
        template = {"FunctionName": observed["FunctionName"]}
        self.sandbox.record(
            "Worker", "AWS::Lambda::Function", "worker", template, observedProperties=observed
        )
        self.sandbox.clear_calls()
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED
        self.sandbox.revert()
        assert self.sandbox.calls == [
            ("UpdateFunctionConfiguration", {"FunctionName": "worker", "Timeout": 5})
        ]
        assert list(self.sandbox.find_drift()) == ["Worker"]


class TestUrl:
    @pytest.fixture(autouse=True)
    def url(self, sandbox: Sandbox, lambda_client: Any) -> None:
        self.sandbox, self.client = sandbox, lambda_client

    def create_and_record(self, **settings: Any) -> None:
        created = self.client.create_function_url_config(**NAME, AuthType="AWS_IAM", **settings)
        template = {"TargetFunctionArn": "worker", "AuthType": "AWS_IAM"}
        self.sandbox.record("Url", "AWS::Lambda::Url", created["FunctionArn"], template)

    def update(self, **settings: Any) -> None:
        self.client.update_function_url_config(**NAME, **settings)

    def test_public_url_becomes_private(self) -> None:
        self.create_and_record()
        self.sandbox.assert_round_trip("Url", lambda: self.update(AuthType="NONE"), expect=["AuthType"])
        assert self.sandbox.calls == [
            ("UpdateFunctionUrlConfig", {"FunctionName": ARN, "AuthType": "AWS_IAM"})
        ]

    def test_cors_revert_omits_auth_type(self) -> None:
        self.create_and_record(Cors={"AllowOrigins": ["https://shop.example"], "MaxAge": 60})
        self.sandbox.assert_round_trip(
            "Url",
            lambda: self.update(Cors={"AllowOrigins": ["*"], "MaxAge": 60}),
            expect=["Cors.AllowOrigins"],
        )
        assert self.sandbox.calls == [
            (
                "UpdateFunctionUrlConfig",
                {"FunctionName": ARN, "Cors": {"AllowOrigins": ["https://shop.example"], "MaxAge": 60}},
            )
        ]

    def test_making_url_public_warns(self) -> None:
        self.create_and_record()
        observed = {**self.sandbox.read("Url"), "AuthType": "NONE"}
        self.sandbox.record(
            "Url", "AWS::Lambda::Url", ARN, {"TargetFunctionArn": "worker"}, observedProperties=observed
        )
        assert self.sandbox.list_warnings() == ["anyone with the URL can invoke the function"]

    @pytest.mark.parametrize("empty_value", ["", None])
    def test_empty_auth_type_never_makes_url_public(self, empty_value: Any) -> None:
        self.create_and_record()
        observed = {**self.sandbox.read("Url"), "AuthType": empty_value}
        self.sandbox.record(
            "Url", "AWS::Lambda::Url", ARN, {"TargetFunctionArn": "worker"}, observedProperties=observed
        )
        self.sandbox.clear_calls()
        assert self.sandbox.plan().resources == ()
        assert self.sandbox.revert() == []
        assert self.sandbox.calls == []


class TestEventSourceMapping:
    @pytest.fixture(autouse=True)
    def mapping(self, sandbox: Sandbox, lambda_client: Any) -> None:
        self.sandbox, self.client = sandbox, lambda_client
        sqs = boto3.client("sqs", region_name=REGION)
        sqs.create_queue(QueueName="orders")
        created = lambda_client.create_event_source_mapping(
            **NAME,
            EventSourceArn=f"arn:aws:sqs:{REGION}:{ACCOUNT}:orders",
            BatchSize=5,
            Enabled=True,
            MaximumBatchingWindowInSeconds=0,
        )
        self.id = created["UUID"]
        sandbox.record("Orders", "AWS::Lambda::EventSourceMapping", self.id, {"FunctionName": "worker"})

    def update(self, **settings: Any) -> None:
        self.client.update_event_source_mapping(UUID=self.id, **settings)

    def test_only_drifted_field_is_sent(self) -> None:
        self.sandbox.assert_round_trip("Orders", lambda: self.update(BatchSize=9), expect=["BatchSize"])
        assert self.sandbox.calls == [("UpdateEventSourceMapping", {"UUID": self.id, "BatchSize": 5})]

    def test_disabled_mapping_is_reenabled_with_warning(self) -> None:
        self.update(Enabled=False)
        assert self.sandbox.list_warnings() == [
            "the revert enables the mapping, so the backlog at the event source is processed"
        ]
        self.sandbox.clear_calls()
        self.sandbox.revert()
        assert self.sandbox.calls == [("UpdateEventSourceMapping", {"UUID": self.id, "Enabled": True})]
        assert self.sandbox.find_drift() == {}


class TestEventInvokeConfig:
    """moto keeps only the first configuration, so a stub replaces it on each put, as Lambda does."""

    @pytest.fixture(autouse=True)
    def config(self, sandbox: Sandbox, lambda_client: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sandbox, self.client = sandbox, lambda_client
        self.live: dict[str, Any] = {}

        def put(params: dict[str, Any]) -> None:
            self.live = {name: value for name, value in params.items() if name != "FunctionName"}

        handlers = {"PutFunctionEventInvokeConfig": put, "GetFunctionEventInvokeConfig": lambda _: self.live}
        gaps.stub_operations(sandbox, monkeypatch, handlers)
        self.put(**RETRIES)
        template = {"FunctionName": "worker", "Qualifier": "$LATEST"}
        sandbox.record("Retries", "AWS::Lambda::EventInvokeConfig", "worker|$LATEST", template)

    def put(self, **settings: Any) -> None:
        self.client.put_function_event_invoke_config(**NAME, **settings)

    @pytest.mark.parametrize(
        ("edit", "path"),
        [
            ({"MaximumRetryAttempts": 0}, "MaximumRetryAttempts"),
            ({"MaximumEventAgeInSeconds": 60}, "MaximumEventAgeInSeconds"),
            (
                {"DestinationConfig": {"OnFailure": {"Destination": f"{FAILED}-elsewhere"}}},
                "DestinationConfig.OnFailure.Destination",
            ),
        ],
    )
    def test_revert_sends_all_settings(self, edit: dict[str, Any], path: str) -> None:
        self.sandbox.assert_round_trip("Retries", lambda: self.put(**{**RETRIES, **edit}), expect=[path])
        assert self.sandbox.calls == [("PutFunctionEventInvokeConfig", {**NAME, **RETRIES})]

    def test_qualifier_change_is_refused(self) -> None:
        observed = {**self.sandbox.read("Retries"), "Qualifier": "live"}
        self.sandbox.record(
            "Retries", "AWS::Lambda::EventInvokeConfig", "worker|$LATEST", NAME, observedProperties=observed
        )
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED


class TestPermission:
    """A recreated statement would get a new id that no longer matches the state."""

    @pytest.fixture(autouse=True)
    def permission(self, sandbox: Sandbox, lambda_client: Any) -> None:
        self.sandbox, self.client = sandbox, lambda_client
        self.grant("allow", "events.amazonaws.com")
        template = {**NAME, "Action": "lambda:InvokeFunction", "Principal": "events.amazonaws.com"}
        sandbox.record("Permission", "AWS::Lambda::Permission", "allow", template)

    def grant(self, statement: str, principal: str) -> None:
        self.client.add_permission(
            **NAME, StatementId=statement, Action="lambda:InvokeFunction", Principal=principal
        )

    @pytest.mark.parametrize(
        "observed", [{"Principal": "s3.amazonaws.com"}, {"Action": "lambda:*"}, {"SourceAccount": ACCOUNT}]
    )
    def test_drifted_statement_is_never_removed(self, observed: dict[str, str]) -> None:
        template = {**NAME, "Action": "lambda:InvokeFunction", "Principal": "events.amazonaws.com"}
        recorded = {**self.sandbox.read("Permission"), **observed}
        self.sandbox.record(
            "Permission", "AWS::Lambda::Permission", "allow", template | observed, observedProperties=recorded
        )
        self.sandbox.clear_calls()
        (refusal,) = self.sandbox.plan().refused
        assert refusal.kind is RefusalKind.UPDATE_NOT_SUPPORTED
        assert self.sandbox.revert() == []
        assert self.sandbox.calls == []


class TestAddedPermission:
    """The console adds a statement for each integration, although a declared one may allow all of them."""

    API = f"arn:aws:execute-api:{REGION}:{ACCOUNT}:abc123"

    @pytest.fixture(autouse=True)
    def worker(self, sandbox: Sandbox, lambda_client: Any) -> None:
        self.sandbox, self.client = sandbox, lambda_client
        sandbox.record("Worker", "AWS::Lambda::Function", "worker", NAME)

    def grant(self, statement: str, **values: str) -> dict[str, str]:
        request = {
            **NAME,
            "Action": "lambda:InvokeFunction",
            "Principal": "apigateway.amazonaws.com",
            **values,
        }
        self.client.add_permission(StatementId=statement, **request)
        return request

    def declare(self, **values: str) -> None:
        self.sandbox.record(
            "Permission", "AWS::Lambda::Permission", "declared", self.grant("declared", **values)
        )

    def rate(self) -> dict[str, str]:
        findings = (item for item in self.sandbox.scan().findings if item.logical_id == "Worker")
        return {str(item.path[-1]): item.severity.level.value for item in findings}

    def test_covered_statement_is_no_grant(self) -> None:
        self.declare(SourceArn=f"{self.API}/*")
        self.grant("covered", SourceArn=f"{self.API}/*/GET/items")
        (finding,) = self.sandbox.scan().findings
        assert build_summary(finding).title == "an added statement allows nothing new"
        self.grant("other", SourceArn=f"{self.API}4/*")
        self.grant("same", SourceArn=f"{self.API}4/*")
        assert self.rate() == {"covered": "low", "other": "high", "same": "high"}

    def test_deleted_or_edited_statement_covers_nothing(self) -> None:
        self.declare(SourceArn=f"{self.API}/prod/*")
        self.grant("added", SourceArn=f"{self.API}/test/GET/items")
        self.client.remove_permission(**NAME, StatementId="declared")
        assert self.rate() == {"added": "high"}
        self.grant("declared", SourceArn=f"{self.API}/*")
        assert self.rate() == {"added": "high"}

    @pytest.mark.parametrize(("principal", "level"), [("777788889999", "low"), ("*", "critical")])
    def test_copy_adds_no_account_but_stays_public(self, principal: str, level: str) -> None:
        self.declare(Principal=principal)
        self.grant("copy", Principal=principal)
        assert self.rate() == {"copy": level}
