"""Reverts of Step Functions state machines."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

ROLE = f"arn:aws:iam::{ACCOUNT}:role/orders"
DEFINITION = {"StartAt": "Done", "States": {"Done": {"Type": "Succeed"}}}
OTHER = {"StartAt": "No", "States": {"No": {"Type": "Fail"}}}
LOG_GROUP = f"arn:aws:logs:{REGION}:{ACCOUNT}:log-group:/shop/orders"
LOGGING = {
    "level": "ERROR",
    "includeExecutionData": False,
    "destinations": [{"cloudWatchLogsLogGroup": {"logGroupArn": f"{LOG_GROUP}:*"}}],
}


class StateMachineFixture:
    """The state machine under test."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.states = sandbox.client("stepfunctions")
        created = self.states.create_state_machine(
            name="orders",
            definition=json.dumps(DEFINITION),
            roleArn=ROLE,
            loggingConfiguration=LOGGING,
            tracingConfiguration={"enabled": True},
            tags=[{"key": "team", "value": "shop"}, {"key": "cost", "value": "7"}],
        )
        self.arn = str(created["stateMachineArn"])
        sandbox.record(
            "Machine", "AWS::StepFunctions::StateMachine", self.arn, {"StateMachineName": "orders"}
        )

    def update(self, **fields: Any) -> None:
        self.states.update_state_machine(stateMachineArn=self.arn, **fields)

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Machine", edit, expect=expect)


@pytest.fixture
def machine(sandbox: Sandbox) -> StateMachineFixture:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return StateMachineFixture(sandbox)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"roleArn": f"{ROLE}-x"}, "RoleArn"),
        ({"tracingConfiguration": {"enabled": False}}, "TracingConfiguration.Enabled"),
        ({"loggingConfiguration": {**LOGGING, "level": "ALL"}}, "LoggingConfiguration.Level"),
    ],
)
def test_only_drifted_field_is_sent(
    machine: StateMachineFixture, edited: dict[str, Any], expect: str
) -> None:
    ((operation, params),) = machine.assert_round_trip(lambda: machine.update(**edited), expect)
    assert operation == "UpdateStateMachine"
    assert set(params) == {"stateMachineArn", "roleArn" if "roleArn" in edited else "definition", *edited}


def test_definition_is_reverted_with_a_note(machine: StateMachineFixture) -> None:
    machine.update(definition=json.dumps(OTHER))
    (step,) = machine.sandbox.plan().resources
    assert any("running executions" in text for text in step.changes[0].effects)
    machine.update(definition=json.dumps(DEFINITION))
    ((_, params),) = machine.assert_round_trip(
        lambda: machine.update(definition=json.dumps(OTHER)),
        "Definition.StartAt",
        "Definition.States.Done",
        "Definition.States.No",
    )
    assert json.loads(params["definition"]) == DEFINITION


def test_empty_definition_is_never_sent(machine: StateMachineFixture) -> None:
    observed = {**machine.sandbox.read("Machine"), "Definition": {}}
    machine.sandbox.record(
        "Machine", "AWS::StepFunctions::StateMachine", machine.arn, observedProperties=observed
    )
    machine.sandbox.clear_calls()
    (reason,) = machine.sandbox.list_refusal_reasons()
    assert "Definition" in reason
    machine.sandbox.revert()
    assert machine.sandbox.calls == []


@pytest.mark.parametrize(
    ("edit", "written"),
    [
        (
            lambda m: m.states.tag_resource(resourceArn=m.arn, tags=[{"key": "x", "value": "1"}]),
            ["UntagResource"],
        ),
        (
            lambda m: m.states.tag_resource(resourceArn=m.arn, tags=[{"key": "team", "value": "x"}]),
            ["TagResource"],
        ),
        (lambda m: m.states.untag_resource(resourceArn=m.arn, tagKeys=["cost"]), ["TagResource"]),
    ],
    ids=["added", "changed", "removed"],
)
def test_only_changed_tags_are_sent(
    machine: StateMachineFixture, edit: Callable[[StateMachineFixture], object], written: list[str]
) -> None:
    assert [name for name, _ in machine.assert_round_trip(lambda: edit(machine), "Tags")] == written


def test_revert_applies_substitutions(sandbox: Sandbox) -> None:
    machine = StateMachineFixture(sandbox)
    text = json.dumps({**DEFINITION, "Comment": "for ${Shop}"})
    template = {
        "StateMachineName": "orders",
        "RoleArn": ROLE,
        "DefinitionString": text,
        "DefinitionSubstitutions": {"Shop": "the shop"},
    }
    machine.update(definition=text.replace("${Shop}", "the shop"))
    sandbox.record("Machine", "AWS::StepFunctions::StateMachine", machine.arn, template, observed=False)
    assert sandbox.find_drift() == {}
    machine.update(definition=json.dumps(OTHER))
    sandbox.clear_calls()
    sandbox.revert()
    assert [json.loads(params["definition"])["Comment"] for _, params in sandbox.calls] == ["for the shop"]
    assert sandbox.find_drift() == {}


SECRET = "tr0ub4dor-and-3"
REFERENCE = "{{resolve:secretsmanager:db}}"
TEMPLATED_DEFINITION = {**DEFINITION, "Comment": "for ${Shop}"}


def create_machine_with_secret(
    sandbox: Sandbox, substitution: str, *, text: bool, live: str, **fields: Any
) -> StateMachineFixture:
    sandbox.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    machine = StateMachineFixture(sandbox)
    machine.update(definition=json.dumps({**TEMPLATED_DEFINITION, "Comment": live}))
    template = {
        "StateMachineName": "orders",
        "RoleArn": ROLE,
        **(
            {"DefinitionString": json.dumps(TEMPLATED_DEFINITION)}
            if text
            else {"Definition": TEMPLATED_DEFINITION}
        ),
        "DefinitionSubstitutions": {"Shop": substitution},
    }
    kind = "AWS::StepFunctions::StateMachine"
    sandbox.record("Machine", kind, machine.arn, template, observed=False, **fields)
    sandbox.clear_calls()
    return machine


each_form = pytest.mark.parametrize("text", [True, False], ids=["text", "object"])


@each_form
def test_unchanged_definition_with_secret_is_clean(sandbox: Sandbox, text: bool) -> None:
    create_machine_with_secret(sandbox, REFERENCE, text=text, live=f"for {SECRET}")
    assert sandbox.find_drift() == {}
    assert sandbox.revert() == []
    assert sandbox.calls == []


@each_form
def test_revert_resolves_secret_in_definition(sandbox: Sandbox, text: bool) -> None:
    machine = create_machine_with_secret(sandbox, REFERENCE, text=text, live=f"for {SECRET}")
    machine.update(definition=json.dumps(OTHER))
    sandbox.clear_calls()
    (result,) = sandbox.revert()
    assert result.status is RevertStatus.REVERTED
    ((_, params),) = sandbox.calls
    assert json.loads(params["definition"]) == {**TEMPLATED_DEFINITION, "Comment": f"for {SECRET}"}
    assert sandbox.find_drift() == {}


MASKED = [["DefinitionSubstitutions", "Shop"]]


@each_form
@pytest.mark.parametrize(
    ("substitution", "leaves"),
    [("***", MASKED), ("***", []), ("{{resolve:ssm-secure:/db}}", []), ("x{{resolve:ssm-secure:/db}}y", [])],
)
def test_unresolvable_definition_is_never_written(
    sandbox: Sandbox, text: bool, substitution: str, leaves: list[Any]
) -> None:
    machine = create_machine_with_secret(
        sandbox, substitution, text=text, live="for a live value", noEchoLeaves=leaves
    )
    report = sandbox.scan()
    (resource,) = report.resources
    assert (resource.outcome, resource.cause) == (Outcome.NOT_COMPARED, NotComparedCause.UNRESOLVED_TOKEN)
    assert "a live value" not in repr(report)
    assert sandbox.revert() == []
    machine.update(
        definition=json.dumps({**TEMPLATED_DEFINITION, "Comment": "for a live value", "StartAt": "No"})
    )
    machine.update(roleArn=f"{ROLE}-x")
    sandbox.clear_calls()
    plan = sandbox.plan()
    assert [refusal.kind for refusal in plan.refused] == [RefusalKind.UNRESOLVABLE]
    assert [step.properties for step in plan.resources] == [("RoleArn",)]
    assert "a live value" not in repr(plan)
    (result,) = sandbox.revert(plan)
    assert result.status is RevertStatus.REVERTED
    assert [set(params) for _, params in sandbox.calls] == [{"stateMachineArn", "roleArn"}]


ARN = f"arn:aws:states:{REGION}:{ACCOUNT}:stateMachine:orders"
RECORD = make_record("StepFunctions::StateMachine", physical_id=ARN)
LIVE_RESPONSES = {
    "DescribeStateMachine": {
        "stateMachineArn": ARN,
        "roleArn": ROLE,
        "definition": json.dumps(DEFINITION),
        "loggingConfiguration": LOGGING,
        "tracingConfiguration": {"enabled": True},
        "encryptionConfiguration": {"type": "CUSTOMER_MANAGED_KMS_KEY", "kmsKeyId": "k1"},
    }
}


@pytest.mark.parametrize(
    ("desired", "field", "value"),
    [
        (
            {"LoggingConfiguration": {}},
            "loggingConfiguration",
            {"level": "OFF", "includeExecutionData": False, "destinations": []},
        ),
        ({"TracingConfiguration": {}}, "tracingConfiguration", {"enabled": False}),
        ({"EncryptionConfiguration": {}}, "encryptionConfiguration", {"type": "AWS_OWNED_KEY"}),
        (
            {
                "LoggingConfiguration": {
                    "Level": "ALL",
                    "Destinations": [{"CloudWatchLogsLogGroup": {"LogGroupArn": LOG_GROUP}}],
                }
            },
            "loggingConfiguration",
            {
                "level": "ALL",
                "destinations": [{"cloudWatchLogsLogGroup": {"logGroupArn": f"{LOG_GROUP}:*"}}],
            },
        ),
    ],
)
def test_configuration_is_sent_in_api_format(desired: dict[str, Any], field: str, value: Any) -> None:
    ((_, params),) = capture_writes(RECORD, LIVE_RESPONSES, desired)
    assert params == {"stateMachineArn": ARN, "definition": json.dumps(DEFINITION), field: value}
