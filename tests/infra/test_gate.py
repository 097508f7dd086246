"""Approval gate permissions, state machine definitions and configuration."""

from __future__ import annotations

import fnmatch
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, ClassVar, Final

import pytest
from policy_sentry.querying.all import get_all_actions

from driftwarden.errors import ConfigurationError, DriftwardenError
from driftwarden.gate.documents import Ending
from driftwarden.model import StackRef
from driftwarden.permissions import CLOUD_CONTROL_WRITES, write_actions
from infra.config import load
from infra.revert_machines import (
    NO_REQUEST,
    REFUSALS,
    SILENT,
    Functions,
    decide_definition,
    remind_definition,
    revert_definition,
    run_definition,
)
from infra.states import CRASHED, NAME_TAKEN, OF_LAMBDA
from runtime.gate import GateEnvironment
from tests.infra.conftest import Synthesized, synthesize
from tests.infra.test_permissions import NEWER, access_level, actions, many

ROLES = ("GatePlanner", "GateRequester", "GateRecorder", "GateExecutor")
SHOP_TYPES = (
    "AWS::DynamoDB::Table",
    "AWS::IAM::Role",
    "AWS::Lambda::Function",
    "AWS::S3::Bucket",
    "AWS::SQS::Queue",
)
HARMLESS = {"kms:Decrypt", "xray:PutTelemetryRecords", "xray:PutTraceSegments", "s3express:CreateSession"}
OWN = ("Gate", "Scan", "Reports", "Alerts", "Encryption", "Failures", ":Driftwarden-")
"""Logical id and name prefixes of the deployment's own resources."""
SHOP = '[[stacks]]\nname = "Shop"\nregion = "us-east-1"\n'
FUNCTIONS = Functions(
    partition="aws",
    plan="plan",
    ask="ask",
    decide="decide",
    execute="execute",
    run="run",
    remind="remind",
)
DEFINITIONS = {
    "revert": revert_definition(FUNCTIONS),
    "run": run_definition(FUNCTIONS, approval_seconds=3600),
    "remind": remind_definition(FUNCTIONS, approval_seconds=3600),
    "decide": decide_definition(FUNCTIONS),
}


def writes(statements: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [
        s
        for s in statements
        if any(access_level(a) not in ("Read", "List") for a in set(many(s["Action"])) - HARMLESS - NEWER)
    ]


def sid(statement: dict[str, Any]) -> str:
    return str(statement["Sid"])


RECEIVERS: Final = {"securityhub:BatchImportFindings", "events:PutEvents"}


def is_own(resource: Any) -> bool:
    return any(f'"{own}' in json.dumps(resource) for own in OWN)


class TestRoles:
    @pytest.mark.parametrize("role", ROLES)
    def test_actions_exist_and_have_no_wildcards(self, example: Synthesized, role: str) -> None:
        known = {action.lower() for action in get_all_actions()}
        asked = actions(example.policy_of(role))
        assert asked
        assert not [action for action in asked if "*" in action]
        assert not [action for action in asked - NEWER if action.lower() not in known]

    @pytest.mark.parametrize(
        "role", ["GatePlanner", "GateRequester", "ScanShop", "ScanBilling", "ScanPartner"]
    )
    def test_non_executors_write_only_own_resources(self, example: Synthesized, role: str) -> None:
        written = [
            resource
            for statement in writes(example.policy_of(role))
            if not set(many(statement["Action"])) <= {"sts:AssumeRole", *RECEIVERS}
            for resource in many(statement["Resource"])
        ]
        assert [resource for resource in written if not is_own(resource)] == []

    def test_revert_role_writes_match_stack_types(self, example: Synthesized) -> None:
        open_to_all = [s for s in example.policy_of("GateWriter") if "*" in many(s["Resource"])]
        allowed = actions(writes(open_to_all)) - {"xray:PutTelemetryRecords", "xray:PutTraceSegments"}
        expected = {*write_actions(SHOP_TYPES), *CLOUD_CONTROL_WRITES}
        assert {a for a in allowed if access_level(a) not in ("Read", "List")} <= expected
        assert set(expected) <= actions(open_to_all)

    def test_executor_role_has_minimal_writes(self, example: Synthesized) -> None:
        own = writes(example.policy_of("GateExecutor"))
        written = {a for s in own for a in many(s["Action"]) if access_level(a) not in ("Read", "List")}
        assert written - HARMLESS == {
            "kms:GenerateDataKey",
            "logs:CreateLogStream",
            "logs:PutLogEvents",
            "s3:DeleteObject",
            "s3:PutObject",
            "sns:Publish",
            "sts:AssumeRole",
        }
        (assume,) = (s for s in own if s["Action"] == "sts:AssumeRole")
        assert assume["Resource"]["Fn::GetAtt"][0].startswith("GateWriterRole")

    def test_revert_role_trusts_only_executor_and_shares_denies(self, example: Synthesized) -> None:
        (role,) = (r for k, r in example.of_type("AWS::IAM::Role").items() if k.startswith("GateWriterRole"))
        (trust,) = role["AssumeRolePolicyDocument"]["Statement"]
        assert trust["Principal"]["AWS"]["Fn::GetAtt"][0].startswith("GateExecutorRole")
        writer, executor = (example.denied_to(name) for name in ("GateWriter", "GateExecutor"))
        assert sorted(writer, key=sid) == sorted(executor, key=sid)

    def test_policies_fit_iam_quotas(self, write_config: Callable[[str], Path], tmp_path: Path) -> None:
        regions = ("eu-central-1", "eu-west-1", "ap-south-1")
        stacks = "".join(
            f'[[stacks]]\nname = "Stack{n}"\nregion = "{regions[n % 3]}"\nrevert = true\n' for n in range(9)
        )
        made = synthesize(write_config(stacks), tmp_path / "out")
        sizes = {
            (kind, key): len(json.dumps(p["PolicyDocument"], separators=(",", ":")))
            for kind in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy")
            for key, p in made.of_type(kind).items()
        }
        limits = {"AWS::IAM::Policy": 10_240, "AWS::IAM::ManagedPolicy": 6_144}
        assert {key: size for key, size in sizes.items() if size > limits[key[0]]} == {}

    def test_writes_are_limited_to_stack_regions(self, example: Synthesized) -> None:
        for statement in writes(example.policy_of("GateWriter")):
            if "*" in many(statement["Resource"]) and not set(many(statement["Action"])) <= HARMLESS:
                regions = statement["Condition"]["StringEquals"]["aws:RequestedRegion"]
                services = {action.split(":")[0] for action in many(statement["Action"])}
                worldwide = services <= {"iam", "cloudfront", "route53"}
                assert regions == (["us-east-1", "us-west-2"] if worldwide else ["eu-central-1"])

    def test_pass_role_is_limited_to_configured_roles_and_services(self, example: Synthesized) -> None:
        (passing,) = (s for s in example.policy_of("GateWriter") if s["Action"] == "iam:PassRole")
        assert passing["Resource"] == "arn:aws:iam::111122223333:role/shop-worker"
        assert set(many(passing["Condition"]["StringEquals"]["iam:PassedToService"])) == {
            "lambda.amazonaws.com",
            "s3.amazonaws.com",
        }

    def test_pass_role_uses_state_file_roles(
        self, write_config: Callable[[str], Path], tmp_path: Path
    ) -> None:
        given = "arn:aws:iam::111122223333:role/service/given"
        rows = {
            "Role": {"resourceType": "AWS::IAM::Role", "physicalId": "shop-worker"},
            "Work": {
                "resourceType": "AWS::Lambda::Function",
                "physicalId": "f",
                "properties": {"Role": given},
            },
        }
        (tmp_path / "state.json").write_text(json.dumps({"resources": rows}))
        config = write_config(
            f'{SHOP}revert = true\nstate_file = "state.json"\nextra_write_actions = ["iam:PassRole"]\n'
        )
        policy = synthesize(config, tmp_path / "out").policy_of("GateWriter")
        (passing,) = (s for s in policy if s["Action"] == "iam:PassRole")
        assert given in passing["Resource"]
        assert "role/shop-worker" in json.dumps(passing["Resource"])
        assert len(passing["Resource"]) == 2
        assert passing["Condition"] == {"StringEquals": {"iam:PassedToService": ["lambda.amazonaws.com"]}}

    def test_state_file_scopes_writes_to_resources(
        self, write_config: Callable[[str], Path], tmp_path: Path
    ) -> None:
        rows = {
            "Orders": {
                "resourceType": "AWS::SQS::Queue",
                "physicalId": "https://sqs.us-east-1.amazonaws.com/1/orders",
                "properties": {},
            },
            "Worker": {
                "resourceType": "AWS::Lambda::Function",
                "physicalId": "shop-worker",
                "properties": {},
            },
            "Jobs": {
                "resourceType": "AWS::IAM::Role",
                "physicalId": "shop-jobs",
                "properties": {"Path": "/shop/"},
            },
        }
        body = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": rows}
        (tmp_path / "state.json").write_text(json.dumps(body))
        config = write_config(f'{SHOP}revert = true\nstate_file = "state.json"\n')
        policy = synthesize(config, tmp_path / "out").policy_of("GateWriter")
        where = {
            action: json.dumps(statement["Resource"])
            for statement in policy
            if statement["Effect"] == "Allow"
            for action in many(statement["Action"])
        }
        assert ":orders" in where["sqs:SetQueueAttributes"]
        assert ":function:shop-worker" in where["lambda:UpdateFunctionConfiguration"]
        assert ":role/shop/shop-jobs" in where["iam:UpdateAssumeRolePolicy"]
        assert not [
            action for action, resource in where.items() if resource == '"*"' and "cloudf" not in action
        ]

    @pytest.mark.parametrize(
        ("kind", "spared"),
        [
            (":iam::", ["sts:AssumeRole"]),
            (":function:Driftwarden-*", []),
            (":stateMachine:Driftwarden-*", ["states:DescribeExecution", "states:GetExecutionHistory"]),
            (":log-group:Driftwarden-*", ["logs:CreateLogStream", "logs:PutLogEvents"]),
            (":stack/Driftwarden/*", []),
            (":sns:", ["sns:Publish"]),
            (":sqs:", []),
            ("ReportsBucket", ["s3:GetObject", "s3:GetObjectVersion", "s3:ListBucket", "s3:PutObject"]),
            ("EncryptionKey", ["kms:Decrypt", "kms:GenerateDataKey"]),
        ],
    )
    def test_executor_is_denied_own_resources(
        self, example: Synthesized, kind: str, spared: list[str]
    ) -> None:
        denied = [s for s in example.denied_to("GateExecutor") if kind in json.dumps(s["Resource"])]
        whole = [s for s in denied if many(s.get("Action", [])) == ["*"] or "NotAction" in s]
        assert whole
        assert many(whole[-1].get("NotAction", [])) == spared

    def test_executor_cannot_write_other_roles_documents(self, example: Synthesized) -> None:
        (denied,) = (s for s in example.denied_to("GateExecutor") if s.get("Action") == "s3:PutObject")
        for kind in ("plans", "approvals", "decisions", "outcomes", "verifications", "reports", "latest"):
            assert f"/{kind}/*" in json.dumps(denied["Resource"])
        assert "/results/*" not in json.dumps(denied["Resource"])

    def test_every_role_has_permissions_boundary(
        self, write_config: Callable[[str], Path], tmp_path: Path
    ) -> None:
        boundary = "arn:aws:iam::111122223333:policy/bounds"
        text = f'[defaults]\npermissions_boundary = "{boundary}"\n{SHOP}revert = true\n'
        roles = synthesize(write_config(text), tmp_path / "out").of_type("AWS::IAM::Role")
        assert {role["PermissionsBoundary"] for role in roles.values()} == {boundary}

    def test_executor_writes_lock_but_not_state(self, example: Synthesized) -> None:
        (locking,) = (s for s in example.policy_of("GateExecutor") if "s3:DeleteObject" in many(s["Action"]))
        if isinstance(locking["Resource"], list):
            pytest.fail("one stack allows reverts, so there is one place to lock")
        assert "/cdkd/Shop/eu-central-1/lock.json" in json.dumps(locking["Resource"])

    def test_only_recorder_accesses_task_tokens(self, example: Synthesized) -> None:
        users = {
            role
            for role in (*ROLES, "ScanShop", "ScanBilling")
            if "states:SendTaskSuccess" in actions(example.policy_of(role))
        }
        assert users == {"GateRecorder"}
        for role in ROLES:
            reading = [s for s in example.policy_of(role) if "s3:GetObject" in many(s["Action"])]
            sees = "/approvals/*" in json.dumps([s["Resource"] for s in reading])
            assert sees is (role == "GateRecorder")

    def test_bucket_policy_protects_task_tokens(self, example: Synthesized) -> None:
        policies = [
            p["PolicyDocument"]["Statement"] for p in example.of_type("AWS::S3::BucketPolicy").values()
        ]
        (denied,) = (s for p in policies for s in p if s.get("Sid") == "TaskTokens")
        assert denied["Effect"] == "Deny"
        assert "/approvals/*" in json.dumps(denied["Resource"])
        (role,) = denied["Condition"]["ArnNotEquals"]["aws:PrincipalArn"]["Fn::GetAtt"][:1]
        assert role.startswith("GateRecorder")

    def test_cross_account_revert_uses_separate_role(
        self, write_config: Callable[[str], Path], tmp_path: Path
    ) -> None:
        reader, writer = (f"arn:aws:iam::444455556666:role/{name}" for name in ("reader", "writer"))
        config = write_config(f'{SHOP}role_arn = "{reader}"\nrevert = true\nrevert_role_arn = "{writer}"\n')
        made = synthesize(config, tmp_path / "out")
        assumed = {
            role: [s["Resource"] for s in made.policy_of(role) if "sts:AssumeRole" in many(s["Action"])]
            for role in ("GatePlanner", "GateExecutor")
        }
        assert assumed == {"GatePlanner": [reader], "GateExecutor": [writer]}
        functions = made.of_type("AWS::Lambda::Function")
        for start, arn in (("GatePlanner", reader), ("GateExecutor", writer)):
            (function,) = (f for key, f in functions.items() if key.startswith(start))
            stacks = json.loads(function["Environment"]["Variables"]["REVERTIBLE_STACKS"])
            assert stacks == {"us-east-1/Shop": {"roleArn": arn}}


class TestPeople:
    def started(self, example: Synthesized, policy: str) -> list[str]:
        (found,) = (
            p
            for key, p in example.of_type("AWS::IAM::ManagedPolicy").items()
            if key.startswith(f"Gate{policy}")
        )
        return [
            json.dumps(s["Resource"])
            for s in found["PolicyDocument"]["Statement"]
            if "states:StartExecution" in many(s["Action"])
        ]

    def test_requester_and_approver_start_different_machines(self, example: Synthesized) -> None:
        (asking,), (deciding,) = (self.started(example, f"Revert{p}") for p in ("Requester", "Approver"))
        assert ":stateMachine:Driftwarden-revert" in asking
        assert ":stateMachine:Driftwarden-decide" in deciding

    @pytest.mark.parametrize("policy", ["RevertRequester", "RevertApprover"])
    def test_users_cannot_access_task_tokens(self, example: Synthesized, policy: str) -> None:
        (found,) = (
            p
            for key, p in example.of_type("AWS::IAM::ManagedPolicy").items()
            if key.startswith(f"Gate{policy}")
        )
        statements = found["PolicyDocument"]["Statement"]
        assert not [a for a in actions(statements) if a.startswith("states:SendTask")]
        read = [json.dumps(s["Resource"]) for s in statements if "s3:GetObject" in many(s["Action"])]
        assert not [resource for resource in read if "approvals" in resource]
        # The history of a run holds its token.
        history = [s for s in statements if "states:GetExecutionHistory" in many(s["Action"])]
        assert not [s for s in history if ":execution:Driftwarden-run" in json.dumps(s["Resource"])]

    @pytest.mark.parametrize("policy", ["RevertRequester", "RevertApprover"])
    def test_users_can_only_start_executions_and_read(self, example: Synthesized, policy: str) -> None:
        (found,) = (
            p
            for key, p in example.of_type("AWS::IAM::ManagedPolicy").items()
            if key.startswith(f"Gate{policy}")
        )
        asked = actions(found["PolicyDocument"]["Statement"]) - HARMLESS
        assert {a for a in asked if access_level(a) not in ("Read", "List")} == {"states:StartExecution"}


class TestStateMachines:
    STATES = DEFINITIONS["run"]["States"]

    @pytest.mark.parametrize("machine", ["GateRevert", "GateRun", "GateRemind", "GateDecide"])
    def test_traced_and_logged_without_execution_data(self, example: Synthesized, machine: str) -> None:
        machines = example.of_type("AWS::StepFunctions::StateMachine")
        (found,) = (m for key, m in machines.items() if key.startswith(machine))
        assert found["LoggingConfiguration"]["Level"] == "ALL"
        assert found["LoggingConfiguration"]["IncludeExecutionData"] is False
        assert found["TracingConfiguration"] == {"Enabled": True}

    @pytest.mark.parametrize("name", list(DEFINITIONS))
    def test_transitions_match_defined_states(self, name: str) -> None:
        definition = DEFINITIONS[name]
        states = definition["States"]
        targets = {definition["StartAt"]}
        for state in states.values():
            targets |= {state[key] for key in ("Next", "Default") if key in state}
            targets |= {each["Next"] for key in ("Catch", "Choices") for each in state.get(key, [])}
        assert targets == set(states)

    def test_only_an_approval_leads_to_the_executor(self) -> None:
        ways = {
            name: state
            for name, state in self.STATES.items()
            if '"Execute"' in json.dumps(state) or '"ExecuteOnceUnlocked"' in json.dumps(state)
        }
        assert set(ways) == {"Approved?", "NotifyWaiting"}
        chosen = {c["StringEquals"]: c["Next"] for c in self.STATES["Approved?"]["Choices"]}
        assert chosen == {"approve": "Execute", "cancel": "NotifyCancelled"}
        assert self.STATES["Approved?"]["Default"] == "NotifyRejected"
        assert '"execute"' not in json.dumps(DEFINITIONS["revert"])

    @pytest.mark.parametrize("name", ["revert", "run"])
    def test_every_task_has_catch_all(self, name: str) -> None:
        words = ("NotifyFailed", "NotifyOutcome", "NobodyTold", "Refused")
        goes_on = ("WaitForApproval", "ExecuteOnceUnlocked")
        for state_name, state in DEFINITIONS[name]["States"].items():
            if state["Type"] == "Task":
                (every,) = (c for c in state["Catch"] if c["ErrorEquals"] == ["States.ALL"])
                assert every["Next"] in words + goes_on, state_name

    def test_approval_timeout_and_reminder_delay(self) -> None:
        wait = self.STATES["WaitForApproval"]
        assert wait["TimeoutSeconds"] == 3600
        assert DEFINITIONS["remind"]["States"]["Wait"]["Seconds"] == 2700
        assert {"States.Timeout"} not in [set(r["ErrorEquals"]) for r in wait["Retry"]]

    def test_run_is_named_after_plan(self) -> None:
        opening = DEFINITIONS["revert"]["States"]["Open"]["Parameters"]
        assert (opening["Name.$"], opening["StateMachineArn"]) == ("$.plan.name", "run")

    @pytest.mark.parametrize("name", list(DEFINITIONS))
    def test_execution_input_cannot_control_choices(self, name: str) -> None:
        """Task results overwrite the execution input at every path that a Choice state reads."""
        states = DEFINITIONS[name]["States"]
        kept = {state.get("ResultPath") for state in states.values() if state["Type"] == "Task"}
        choices = {c["Variable"] for s in states.values() for c in s.get("Choices", [])} - {"$.cancel"}
        assert {choice.rpartition(".")[0] for choice in choices} <= kept

    @pytest.mark.parametrize("name", list(DEFINITIONS))
    def test_payloads_contain_no_user_input(self, name: str) -> None:
        for state in DEFINITIONS[name]["States"].values():
            payload = state.get("Parameters", {}).get("Payload", {})
            given = {value for key, value in payload.items() if key.endswith(".$")}
            assert given <= {"$$.Execution.Id", "$$.Task.Token", "$.execution"}

    def test_handled_error_names_exist(self) -> None:
        ours = {kind.__name__ for kind in _family(DriftwardenError)}
        theirs = {*OF_LAMBDA, *CRASHED, *NAME_TAKEN, "States.ALL", "States.Timeout"}
        for definition in DEFINITIONS.values():
            for state in definition["States"].values():
                for each in (*state.get("Retry", []), *state.get("Catch", [])):
                    assert set(each["ErrorEquals"]) <= ours | theirs
        assert {*REFUSALS, *NO_REQUEST, SILENT} <= ours


class TestTheRecord:
    OWNERS: ClassVar = {
        "plans": "GatePlanner",
        "verifications": "GatePlanner",
        "approvals": "GateRequester",
        "outcomes": "GateRequester",
        "decisions": "GateRecorder",
        "results": "GateExecutor",
    }

    def denied(self, example: Synthesized, action: str, kind: str) -> list[str]:
        """Return the exempt role of each bucket statement that denies the action on a prefix."""
        policies = example.of_type("AWS::S3::BucketPolicy").values()
        return [
            s["Condition"]["ArnNotEquals"]["aws:PrincipalArn"]["Fn::GetAtt"][0]
            for policy in policies
            for s in policy["PolicyDocument"]["Statement"]
            if s["Effect"] == "Deny"
            and s["Principal"] == {"AWS": "*"}
            and any(fnmatch.fnmatch(action, pattern) for pattern in many(s["Action"]))
            and f"/{kind}/*" in json.dumps(s["Resource"])
        ]

    @pytest.mark.parametrize("kind", list(OWNERS))
    @pytest.mark.parametrize(
        "action", ["s3:PutObject", "s3:PutObjectTagging", "s3:DeleteObject", "s3:DeleteObjectVersion"]
    )
    def test_only_owner_role_writes_each_document_type(
        self, example: Synthesized, kind: str, action: str
    ) -> None:
        (owner,) = self.denied(example, action, kind)
        assert owner.startswith(self.OWNERS[kind])

    def test_no_role_can_delete_records(self, example: Synthesized) -> None:
        for role in ROLES:
            deleting = [s for s in example.policy_of(role) if "s3:DeleteObject" in many(s.get("Action", []))]
            assert "ReportsBucket" not in json.dumps([s["Resource"] for s in deleting])

    def test_noncurrent_versions_follow_report_retention(self, example: Synthesized) -> None:
        rules = [
            rule
            for bucket in example.of_type("AWS::S3::Bucket").values()
            for rule in bucket.get("LifecycleConfiguration", {}).get("Rules", [])
        ]
        kept = {
            rule.get("Prefix", ""): rule["NoncurrentVersionExpiration"]["NoncurrentDays"]
            for rule in rules
            if "NoncurrentVersionExpiration" in rule
        }
        assert {kind: kept[f"{kind}/"] for kind in self.OWNERS} == dict.fromkeys(self.OWNERS, 400)
        assert "" not in kept

    @pytest.mark.parametrize("mode", ["governance", "compliance"])
    def test_object_lock_is_configurable(
        self, write_config: Callable[[str], Path], tmp_path: Path, mode: str
    ) -> None:
        text = f'[defaults]\nobject_lock = "{mode}"\nreport_retention_days = 100\n{SHOP}'
        made = synthesize(write_config(text), tmp_path / "out")
        (locked,) = (b for b in made.of_type("AWS::S3::Bucket").values() if b.get("ObjectLockEnabled"))
        retention = locked["ObjectLockConfiguration"]["Rule"]["DefaultRetention"]
        assert retention == {"Mode": mode.upper(), "Days": 100}

    def test_functions_can_verify_calling_execution(self, example: Synthesized) -> None:
        for role in ROLES:
            (asking,) = (
                s for s in example.policy_of(role) if "states:GetExecutionHistory" in many(s["Action"])
            )
            where = json.dumps(asking["Resource"])
            assert ":execution:Driftwarden-run:*" in where
            assert ":execution:Driftwarden-revert:*" in where

    def test_stopped_execution_triggers_rule(self, example: Synthesized) -> None:
        (rule,) = (
            r for key, r in example.of_type("AWS::Events::Rule").items() if key.startswith("GateRunStopped")
        )
        assert rule["EventPattern"]["detail"]["status"] == ["ABORTED", "TIMED_OUT"]
        assert ":stateMachine:Driftwarden-run" in json.dumps(rule["EventPattern"])

    def test_only_state_machines_start_run_and_remind(self, example: Synthesized) -> None:
        starting = {
            (key[:13], json.dumps(s["Resource"]).rpartition("Driftwarden-")[2].split('"')[0])
            for kind in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy")
            for key, p in example.of_type(kind).items()
            for s in p["PolicyDocument"]["Statement"]
            if "states:StartExecution" in many(s.get("Action", []))
        }
        assert {(key, machine) for key, machine in starting if machine in ("run", "remind")} == {
            ("GateRevertRol", "run"),
            ("GateRunRoleDe", "remind"),
        }


def _family(kind: type[Exception]) -> Iterator[type[Exception]]:
    yield kind
    for each in kind.__subclasses__():
        yield from _family(each)


class TestConfiguration:
    def test_without_revert_there_is_no_gate(
        self, write_config: Callable[[str], Path], tmp_path: Path
    ) -> None:
        made = synthesize(write_config(SHOP), tmp_path / "out")
        assert made.of_type("AWS::StepFunctions::StateMachine") == {}
        assert made.policy_of("Gate") == []

    @pytest.mark.parametrize(
        ("text", "says"),
        [
            ('extra_write_actions = ["iam:PassRole"]', "not used without revert = true"),
            ('revert = true\nextra_write_actions = ["iam:*"]', "extra_write_actions.0: invalid value"),
            ('revert = true\nrole_arn = "arn:aws:iam::444455556666:role/r"', "needs revert_role_arn"),
            (
                'revert = true\nrevert_role_arn = "arn:aws:iam::444455556666:role/w"',
                "not used without role_arn",
            ),
            ('revert = "yes"', "stacks.0.revert"),
        ],
    )
    def test_rejects_invalid_revert_settings(
        self, write_config: Callable[[str], Path], text: str, says: str
    ) -> None:
        with pytest.raises(ConfigurationError, match=says.replace(".", r"\.")):
            load(write_config(f"{SHOP}{text}\n"))

    @pytest.mark.parametrize(
        ("text", "seconds"), [("45s", 45), ("30m", 1800), ("24h", 86_400), ("7d", 604_800)]
    )
    def test_approval_timeout_units(
        self, write_config: Callable[[str], Path], text: str, seconds: int
    ) -> None:
        watch = load(write_config(f'[defaults]\napproval_timeout = "{text}"\n{SHOP}'))
        assert watch.defaults.approval_seconds == seconds

    @pytest.mark.parametrize(("text", "identifies"), [("", True), ("[defaults]\nfour_eyes = false\n", False)])
    def test_four_eyes_is_enabled_by_default(
        self, write_config: Callable[[str], Path], tmp_path: Path, text: str, identifies: bool
    ) -> None:
        made = synthesize(write_config(f"{text}{SHOP}revert = true\n"), tmp_path / "out")
        machines = json.dumps(list(made.of_type("AWS::StepFunctions::StateMachine").values()))
        assert ("Identify" in machines) is identifies

    def test_approval_and_outcome_subscriptions(
        self, write_config: Callable[[str], Path], tmp_path: Path
    ) -> None:
        told = 'outcome_subscriptions = ["ops@example.com", "dev@example.com"]'
        text = f'[defaults]\nalert_subscriptions = ["ops@example.com"]\n{told}\n{SHOP}revert = true\n'
        made = synthesize(write_config(text), tmp_path / "out")
        subscribed = made.of_type("AWS::SNS::Subscription")
        (requester,) = (s for s in subscribed.values() if s["Endpoint"] == "dev@example.com")
        assert requester["FilterPolicy"]["kind"] == ["waitingForLock", *(ending.value for ending in Ending)]
        assert [key[:4] for key, s in subscribed.items() if s["Endpoint"] == "ops@example.com"] == [
            "Aler",
            "Gate",
        ]

    def test_functions_load_large_settings_from_layer(
        self, crowd: Synthesized, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        functions = crowd.of_type("AWS::Lambda::Function")
        for start in ("GatePlanner", "GateExecutor"):
            (function,) = (f for key, f in functions.items() if key.startswith(start))
            assert "REVERTIBLE_STACKS" not in function["Environment"]["Variables"]
            assert len(function["Layers"]) == 2
            (asset,) = (
                crowd.resources[layer["Ref"]]["Properties"]["Content"]["S3Key"].removesuffix(".zip")
                for layer in function["Layers"]
                if "Settings" in layer["Ref"]
            )
        monkeypatch.syspath_prepend(crowd.path.with_name(f"asset.{asset}") / "python")
        required = {
            "REPORTS_BUCKET": "reports",
            "APPROVALS_TOPIC_ARN": "t",
            "REVERT_ARN": "r",
            "RUN_ARN": "r",
            "DECIDE_ARN": "d",
        }
        environment = GateEnvironment.load(required)
        assert len(environment.watched) == 40
        ref = StackRef(f"Stack{'x' * 60}39", "us-east-1")
        assert environment.watched_stack(ref).settings.state_prefix == "other"
