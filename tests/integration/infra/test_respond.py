"""The `respond` state machine: its steps, its function's role, and who may use it or read hidden values."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest

from driftwarden_cdk.shared.quotas import render_with_placeholders
from runtime.environment import ScannerEnvironment
from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.cli.stacks import aws
from tests.support.gate.interpreter import Interpreter
from tests.support.infra.definitions import read_definitions
from tests.support.infra.permissions_config import assembly
from tests.support.infra.simulator import (
    ACCOUNT,
    ALLOWED,
    CONTROL_BUCKET_ARN,
    EXPLICITLY_DENIED,
    REGION,
    Request,
    SimulatedRole,
    list_principals,
)
from tests.support.infra.templates import find_by_prefix
from tests.support.infra.update_targets import arn
from tests.support.workers import build_once

__all__ = ["assembly", "aws"]

FUNCTION_ROLE = "ResponsesHandlerRole"
MACHINE = arn("states:stateMachine:Driftwarden-staging-respond")
EXECUTION = arn("states:execution:Driftwarden-staging-respond:1")
FUNCTION = arn("lambda:function:Driftwarden-staging-ResponsesHandlerFunction1A2B3C-1GRP3N0TVA1LD")
SCANNER = arn("lambda:function:Driftwarden-staging-scann-ScanDefaulteucentral1Fun-1GRP3N0TVA1LD")
BUCKET = arn("s3:own-resource")
STATE = arn(f"s3:cdkd-state-{ACCOUNT}/cdkd")
STACK = f"{ACCOUNT}/{REGION}/Default"
TLS = {"aws:SecureTransport": "true", "s3:TlsVersion": "1.3"}
THROUGH_S3 = {"kms:ViaService": f"s3.{REGION}.amazonaws.com"}
RESPONSES = {
    "rule": Request("s3:PutObject", f"{CONTROL_BUCKET_ARN}/ignore.toml", context=TLS),
    "acceptance": Request("s3:PutObject", f"{CONTROL_BUCKET_ARN}/acceptances/{STACK}.json", context=TLS),
    "cdkd rule": Request("s3:PutObject", f"{STATE}/_driftwarden/ignore.toml"),
    "cdkd acceptance": Request("s3:PutObject", f"{STATE}/_driftwarden/acceptances/Default/{REGION}.json"),
}
MACHINE_USES = {
    "start": Request("states:StartExecution", MACHINE),
    "list": Request("states:ListExecutions", MACHINE),
    "describe": Request("states:DescribeExecution", EXECUTION),
    "history": Request("states:GetExecutionHistory", EXECUTION),
    "definition": Request("states:DescribeStateMachineForExecution", EXECUTION),
}
PAGES = {
    "stack": f"values/reports/{STACK}/respond.html",
    "values": f"values/reports/{STACK}/2027/01/01/1.json",
    "request": "values/requests/1a2b-1.html",
    "plan": f"values/plans/Default/{REGION}/1.json",
}
SECOND_STATE_KEY = arn("kms:key/1234abcd-12ab-34cd-56ef-1234567890ab")
WITHOUT_REVERTS = f"""
[defaults]
deployment = "Driftwarden-staging"
[[stacks]]
name = "Default"
region = "{REGION}"
source = "cdkd"
[[stacks]]
name = "Second"
region = "{REGION}"
source = "cdkd"
state_bucket = "second"
state_prefix = "team"
state_kms_key_arn = "{SECOND_STATE_KEY}"
[[stacks]]
name = "Member"
region = "{REGION}"
source = "cdkd"
state_bucket = "member"
role_arn = "arn:aws:iam::444455556666:role/driftwarden-reader"
"""


@pytest.fixture(scope="module")
def without_reverts(tmp_path_factory: pytest.TempPathFactory) -> Path:
    def make(folder: Path) -> None:
        folder.with_suffix(".toml").write_text(WITHOUT_REVERTS)
        synthesize(folder.with_suffix(".toml"), folder)

    return build_once(tmp_path_factory, "without-reverts", make)


def list_allowed(role: SimulatedRole, requests: Mapping[str, Request]) -> set[str]:
    decisions = zip(requests, role.decide(*requests.values()), strict=True)
    return {name for name, decision in decisions if decision == ALLOWED}


def build_object_request(action: str, key: str) -> Request:
    return Request(f"s3:{action}", f"{BUCKET}/{key}", context=TLS)


class TestPermissions:
    def test_who_can_store_a_response_or_use_the_machine(self, assembly: Path) -> None:
        """Covers every role and policy, also in member accounts, so that a new one cannot do so unnoticed."""
        requests = RESPONSES | MACHINE_USES
        requests["redrive"] = Request("states:RedriveExecution", EXECUTION)
        requests["invoke"] = Request("lambda:InvokeFunction", FUNCTION)
        roles = {
            name: SimulatedRole(assembly, name, kind=kind, stack=stack)
            for name, kind, stack in list_principals(assembly)
        }
        roles |= {
            name: SimulatedRole(assembly, name) for name in ("driftwardenreader", "driftwardenreverter")
        }
        assert all(
            any(name.startswith(start) for name in roles)
            for start in ("Viewer", "Auditor", "GateRevertRequester", "GateRevertApprover", "ScannerRole")
        )
        # A logical id ends with eight digits of a hash.
        allowed = {name[:-8]: uses for name, role in roles.items() if (uses := list_allowed(role, requests))}
        assert allowed == {"Responder": {*RESPONSES, *MACHINE_USES}, FUNCTION_ROLE: {*RESPONSES, "describe"}}

    @pytest.mark.parametrize(
        ("policy", "readable"),
        [
            ("Viewer", set()),
            ("GateRevertRequester", set()),
            ("Auditor", {*PAGES}),
            ("GateRevertApprover", {*PAGES}),
            ("Responder", {*PAGES, "key"}),
        ],
    )
    def test_who_can_open_values_and_pages(self, assembly: Path, policy: str, readable: set[str]) -> None:
        role = SimulatedRole(assembly, policy, kind="ManagedPolicy")
        role.add_bucket_denials(assembly, "ReportsBucket")
        keys = PAGES | {"key": "values/key"}
        requests = {name: build_object_request("GetObject", key) for name, key in keys.items()}
        requests |= {f"old {name}": build_object_request("GetObjectVersion", keys[name]) for name in keys}
        requests |= {f"write {name}": build_object_request("PutObject", keys[name]) for name in keys}
        requests["decrypt"] = Request("kms:Decrypt", BUCKET, context=THROUGH_S3)
        assert list_allowed(role, requests) == {*readable, "decrypt"}

    def test_responder_can_use_the_console_without_a_gate(self, without_reverts: Path) -> None:
        on_machine = ("DescribeStateMachine", "ListStateMachineAliases", "ListStateMachineVersions")
        requests = [
            *MACHINE_USES.values(),
            *(Request(f"states:{action}", MACHINE) for action in (*on_machine, "ListTagsForResource")),
            *map(Request, ("states:ListStateMachines", "states:ValidateStateMachineDefinition")),
        ]
        assert SimulatedRole(without_reverts, "Responder", kind="ManagedPolicy").list_denied(requests) == []

    def test_function_reads_findings_stores_responses_and_scans(self, assembly: Path) -> None:
        role = SimulatedRole(assembly, FUNCTION_ROLE)
        for bucket in ("ReportsBucket", "ReportsControl"):
            role.add_bucket_denials(assembly, bucket)
        keys = (f"findings/{STACK}.json", f"latest/{STACK}.json", f"reports/{STACK}/1.json", PAGES["values"])
        requests = [
            *(build_object_request("GetObject", key) for key in keys),
            *(build_object_request("GetObject", key) for key in ("values/key", "fleets/all/inventory.json")),
            Request("s3:ListBucket", BUCKET, context=TLS | {"s3:prefix": f"reports/{STACK}/"}),
            *RESPONSES.values(),
            Request("s3:GetObjectVersion", f"{CONTROL_BUCKET_ARN}/ignore.toml", context=TLS),
            Request("s3:GetEncryptionConfiguration", CONTROL_BUCKET_ARN, context=TLS),
            *(Request(f"kms:{name}", BUCKET, context=THROUGH_S3) for name in ("Decrypt", "GenerateDataKey")),
            Request("lambda:InvokeFunction", f"{SCANNER}:driftwarden-manual"),
            *(
                Request("cloudformation:DescribeStacks", arn(f"cloudformation:stack/{name}/1"))
                for name in ("Driftwarden-staging", "Driftwarden-staging-scanners-1")
            ),
        ]
        assert role.list_denied(requests) == []

    def test_key_policy_leaves_the_decision_to_iam(self, assembly: Path) -> None:
        (key,) = SynthesizedApp(assembly).find_resources("AWS::KMS::Key").values()
        statements = key["KeyPolicy"]["Statement"]
        assert {statement["Effect"] for statement in statements} == {"Allow"}
        (delegation,) = (statement for statement in statements if ":root" in json.dumps(statement))
        assert (delegation["Action"], delegation.get("Condition")) == ("kms:*", None)

    def test_function_reads_no_stack_assumes_no_role_and_starts_no_revert(self, assembly: Path) -> None:
        unread = (PAGES["plan"], PAGES["request"], "approvals/a/1.json", f"snapshots/{STACK}.json")
        unwritten = (PAGES["stack"], "values/key", f"findings/{STACK}.json", "events/scan/1.jsonl")
        requests = [
            *(build_object_request("GetObject", key) for key in unread),
            *(build_object_request("PutObject", key) for key in unwritten),
            *(Request(f"s3:{verb}Object", f"{STATE}/Default/{REGION}/state.json") for verb in ("Get", "Put")),
            Request("s3:PutObject", f"{CONTROL_BUCKET_ARN}/locks/{STACK}.json"),
            Request("s3:DeleteObject", f"{CONTROL_BUCKET_ARN}/ignore.toml"),
            Request("cloudformation:DescribeStacks", arn("cloudformation:stack/Shop/1")),
            Request("cloudformation:GetTemplate", arn("cloudformation:stack/Driftwarden-staging/1")),
            Request("sts:AssumeRole", arn("iam:role/driftwarden-reader")),
            Request("lambda:InvokeFunction", SCANNER),
            Request("states:DescribeExecution", arn("states:execution:Driftwarden-staging-run:1")),
            *(
                Request("states:StartExecution", arn(f"states:stateMachine:Driftwarden-staging-{name}"))
                for name in ("revert", "decide", "manual-all")
            ),
        ]
        assert set(SimulatedRole(assembly, FUNCTION_ROLE).decide(*requests)) == {"ImplicitlyDenied"}

    def test_function_writes_to_exactly_the_configured_state_locations(self, without_reverts: Path) -> None:
        locations = (f"cdkd-state-{ACCOUNT}/cdkd", "second/team", "second/cdkd", "member/cdkd", "other/team")
        requests = {
            name: Request("s3:PutObject", arn(f"s3:{name}/_driftwarden/ignore.toml")) for name in locations
        }
        requests["key"] = Request("kms:GenerateDataKey", SECOND_STATE_KEY, context=THROUGH_S3)
        role = SimulatedRole(without_reverts, FUNCTION_ROLE)
        assert list_allowed(role, requests) == {*locations[:2], "key"}

    @pytest.mark.parametrize("role", ["GateWriter", "GateFleetsWriter"])
    def test_no_revert_can_change_the_machine_its_function_or_their_roles(
        self, assembly: Path, role: str
    ) -> None:
        log = "/aws/vendedlogs/states/DriftwardenstagingResponses1A2B3C4D-Log"
        policy = arn("iam:policy/Driftwarden-staging-AuditorB9A7BEA8-Zx9")
        requests = [
            Request("states:UpdateStateMachine", MACHINE),
            Request("lambda:UpdateFunctionConfiguration", FUNCTION),
            Request("logs:PutRetentionPolicy", arn(f"logs:log-group:{log}")),
            Request("iam:CreatePolicyVersion", policy, "us-east-1"),
            *(
                Request("iam:PutRolePolicy", arn(f"iam:role/Driftwarden-staging-{name}1A2B-Zx9"), "us-east-1")
                for name in (FUNCTION_ROLE, "ResponsesRole")
            ),
        ]
        assert set(SimulatedRole(assembly, role).decide(*requests)) == {EXPLICITLY_DENIED}

    @pytest.mark.parametrize(
        ("role", "stacks"),
        [
            ("ScanDefault", {"Default", "Default~Child"}),
            ("ScannerRole", {"Default", "Default~Child", "Default2", "cfn.Default"}),
        ],
    )
    def test_scanner_reads_the_reports_and_replaces_the_pages_of_its_stacks(
        self, assembly: Path, role: str, stacks: set[str]
    ) -> None:
        """S3 needs GetObject, too, for a write with If-Match."""
        uses = [
            ("GetObject", "reports/{}/2027/01/01/1.json"),
            ("GetObject", "values/reports/{}/2027/01/01/1.json"),
            ("GetObject", "values/reports/{}/respond.html"),
            ("PutObject", "values/reports/{}/respond.html"),
        ]
        requests = {
            f"{stack} {number}": build_object_request(action, key.format(f"{ACCOUNT}/{REGION}/{stack}"))
            for stack in ("Default", "Default~Child", "Default2", "cfn.Default")
            for number, (action, key) in enumerate(uses)
        }
        for action in ("GetObject", "PutObject"):
            requests |= {f"{action} {n}": build_object_request(action, PAGES[n]) for n in ("request", "plan")}
        scanner = SimulatedRole(assembly, role)
        scanner.add_bucket_denials(assembly, "ReportsBucket")
        assert list_allowed(scanner, requests) == {f"{name} {n}" for name in stacks for n in range(len(uses))}


def test_each_policy_fits_with_forty_accounts_and_long_names(tmp_path: Path) -> None:
    readers = [f"arn:aws:iam::{444455550000 + number}:role/driftwarden-reader" for number in range(40)]
    tables = "".join(
        f'[[stacks]]\nname = "{"Payments" * 8}"\nregion = "ap-southeast-2"\nsource = "{source}"\n'
        for source in ("cdkd", "cloudformation")
    )
    config = tmp_path / "large.toml"
    config.write_text(
        f'[defaults]\ndeployment = "{"D" * 20}"\nrevert = true\nwatch_events = true\n'
        f'state_bucket = "{"b" * 63}"\nstate_prefix = "{"p" * 64}"\n'
        f'state_kms_key_arn = "{SECOND_STATE_KEY}"\n{tables}'
        f'[[fleets]]\nname = "own"\n[[fleets]]\nname = "members"\nrole_arns = {json.dumps(readers)}\n'
    )
    app = synthesize(config, tmp_path / "out")
    for kind, limit in (("Policy", 10_240), ("ManagedPolicy", 6144)):
        policies = app.find_resources(f"AWS::IAM::{kind}")
        sizes = {name: len(render_with_placeholders(p["PolicyDocument"])) for name, p in policies.items()}
        assert {name: size for name, size in sizes.items() if size > limit} == {}
    assert "p" * 64 in json.dumps(find_by_prefix(policies, "Responder"))


def test_deployment_without_reverts_has_the_machine_that_scanners_link(without_reverts: Path) -> None:
    app = SynthesizedApp(without_reverts)
    ((logical_id, machine),) = app.find_resources("AWS::StepFunctions::StateMachine").items()
    outputs = app.templates["Driftwarden-staging"]["Outputs"]
    assert outputs["RespondStateMachineArn"]["Value"] == {"Ref": logical_id}
    assert outputs["AuditorPolicyArn"]["Value"]["Ref"].startswith("Auditor")
    scanner = ScannerEnvironment.model_construct(
        alerts_topic_arn=arn("sns:alerts"), deployment="Driftwarden-staging"
    )
    assert scanner.respond_arn == arn(f"states:stateMachine:{machine['StateMachineName']}") == MACHINE


def test_no_input_is_logged_and_no_refusal_sets_off_an_alarm(without_reverts: Path) -> None:
    app = SynthesizedApp(without_reverts)
    (machine,) = app.find_resources("AWS::StepFunctions::StateMachine").values()
    assert machine["LoggingConfiguration"]["IncludeExecutionData"] is False
    alarms = json.dumps(app.find_resources("AWS::CloudWatch::Alarm"))
    assert "AWS/States" not in alarms
    assert "Responses" not in alarms


def test_function_may_run_as_long_as_any_scanner(assembly: Path) -> None:
    functions = SynthesizedApp(assembly).find_resources("AWS::Lambda::Function")
    scanners = {item["Timeout"] for item in functions.values() if item["Handler"].startswith("scan_stack.")}
    assert find_by_prefix(functions, "Responses")["Timeout"] >= max(scanners)


class TestSteps:
    @pytest.fixture
    def interpreter(self, without_reverts: Path, aws: None, monkeypatch: pytest.MonkeyPatch) -> Interpreter:
        return Interpreter(monkeypatch, read_definitions(SynthesizedApp(without_reverts)))

    def run(self, interpreter: Interpreter, response: dict[str, str] | Exception) -> dict[str, Any]:
        """Return the ended execution, whose function was called once, and only with its ARN."""
        events = []

        def respond(event: dict[str, Any]) -> dict[str, str]:
            events.append(event)
            if isinstance(response, Exception):
                raise response
            return response

        interpreter.functions["respond"] = respond
        execution = interpreter.start("staging-respond", {"action": "accept", "token": "planted"})
        result = interpreter.wait_for_end(execution)
        assert events == [{"executionArn": execution}]
        return result

    @pytest.mark.parametrize("outcome", ["accepted", "ignored", "withdrawn", "scanned"])
    def test_output_is_the_answer_of_the_function(self, interpreter: Interpreter, outcome: str) -> None:
        response = {"outcome": outcome, "message": "Done.", "page": "https://page"}
        result = self.run(interpreter, response)
        assert (result["status"], json.loads(result["output"])) == ("SUCCEEDED", response)

    def test_refusal_fails_with_its_message(self, interpreter: Interpreter) -> None:
        result = self.run(interpreter, {"outcome": "refused", "message": "It has changed.", "page": ""})
        expected = ("FAILED", "ResponseRefused", "It has changed.")
        assert (result["status"], result["error"], result["cause"]) == expected

    def test_crash_is_not_retried_and_says_that_the_outcome_is_unknown(
        self, interpreter: Interpreter
    ) -> None:
        result = self.run(interpreter, MemoryError("planted"))
        assert (result["status"], result["error"]) == ("FAILED", "ResponseFailed")
        assert "it is unknown whether your response was stored" in result["cause"]
        assert "planted" not in result["cause"]

    def test_throttled_function_changed_nothing(self, interpreter: Interpreter) -> None:
        result = self.run(interpreter, type("Lambda.TooManyRequestsException", (Exception,), {})())
        assert result["cause"].startswith("Nothing was changed")
