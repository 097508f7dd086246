"""Reverts of Step Functions state machines."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.model import Cause, Outcome
from driftwarden.remedy.steps import Refusal, Status
from driftwarden.scan import ScanSettings
from tests.lifecycle.conftest import ACCOUNT, REGION, Life
from tests.lifecycle.requests import a_record, sent

ROLE = f"arn:aws:iam::{ACCOUNT}:role/orders"
DEFINITION = {"StartAt": "Done", "States": {"Done": {"Type": "Succeed"}}}
OTHER = {"StartAt": "No", "States": {"No": {"Type": "Fail"}}}
LOG_GROUP = f"arn:aws:logs:{REGION}:{ACCOUNT}:log-group:/shop/orders"
LOGGING = {
    "level": "ERROR",
    "includeExecutionData": False,
    "destinations": [{"cloudWatchLogsLogGroup": {"logGroupArn": f"{LOG_GROUP}:*"}}],
}


class Machine:
    """The state machine under test."""

    def __init__(self, life: Life) -> None:
        self.life = life
        self.states = life.client("stepfunctions")
        made = self.states.create_state_machine(
            name="orders",
            definition=json.dumps(DEFINITION),
            roleArn=ROLE,
            loggingConfiguration=LOGGING,
            tracingConfiguration={"enabled": True},
            tags=[{"key": "team", "value": "shop"}, {"key": "cost", "value": "7"}],
        )
        self.arn = str(made["stateMachineArn"])
        life.record("Machine", "AWS::StepFunctions::StateMachine", self.arn, {"StateMachineName": "orders"})

    def update(self, **members: Any) -> None:
        self.states.update_state_machine(stateMachineArn=self.arn, **members)

    def goes_round(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.life.goes_round("Machine", edit, expect=expect)


@pytest.fixture
def machine(life: Life) -> Machine:
    life.settings = ScanSettings(undeclared="drift")
    return Machine(life)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"roleArn": f"{ROLE}-x"}, "RoleArn"),
        ({"tracingConfiguration": {"enabled": False}}, "TracingConfiguration.Enabled"),
        ({"loggingConfiguration": {**LOGGING, "level": "ALL"}}, "LoggingConfiguration.Level"),
    ],
)
def test_only_drifted_field_is_sent(machine: Machine, edited: dict[str, Any], expect: str) -> None:
    ((operation, params),) = machine.goes_round(lambda: machine.update(**edited), expect)
    assert operation == "UpdateStateMachine"
    assert set(params) == {"stateMachineArn", "roleArn", *edited}


def test_definition_is_reverted_with_warning(machine: Machine) -> None:
    machine.update(definition=json.dumps(OTHER))
    (step,) = machine.life.plan().resources
    assert any("running executions" in text for text in step.warnings)
    machine.update(definition=json.dumps(DEFINITION))
    ((_, params),) = machine.goes_round(
        lambda: machine.update(definition=json.dumps(OTHER)),
        "Definition.StartAt",
        "Definition.States.Done",
        "Definition.States.No",
    )
    assert json.loads(params["definition"]) == DEFINITION


def test_empty_definition_is_never_sent(machine: Machine) -> None:
    observed = {**machine.life.read("Machine"), "Definition": {}}
    machine.life.record(
        "Machine", "AWS::StepFunctions::StateMachine", machine.arn, observedProperties=observed
    )
    machine.life.forget_calls()
    (reason,) = machine.life.withheld()
    assert "Definition" in reason
    machine.life.revert()
    assert machine.life.calls == []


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
    machine: Machine, edit: Callable[[Machine], object], written: list[str]
) -> None:
    assert [name for name, _ in machine.goes_round(lambda: edit(machine), "Tags")] == written


def test_revert_applies_substitutions(life: Life) -> None:
    machine = Machine(life)
    text = json.dumps({**DEFINITION, "Comment": "for ${Shop}"})
    template = {
        "StateMachineName": "orders",
        "RoleArn": ROLE,
        "DefinitionString": text,
        "DefinitionSubstitutions": {"Shop": "the shop"},
    }
    machine.update(definition=text.replace("${Shop}", "the shop"))
    life.record("Machine", "AWS::StepFunctions::StateMachine", machine.arn, template, observed=False)
    assert life.drift() == {}
    machine.update(definition=json.dumps(OTHER))
    life.forget_calls()
    life.revert()
    assert [json.loads(params["definition"])["Comment"] for _, params in life.calls] == ["for the shop"]
    assert life.drift() == {}


SECRET = "tr0ub4dor-and-3"
REFERENCE = "{{resolve:secretsmanager:db}}"
HIDDEN = {**DEFINITION, "Comment": "for ${Shop}"}


def with_a_secret(life: Life, given: str, *, text: bool, live: str, **fields: Any) -> Machine:
    life.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    machine = Machine(life)
    machine.update(definition=json.dumps({**HIDDEN, "Comment": live}))
    template = {
        "StateMachineName": "orders",
        "RoleArn": ROLE,
        **({"DefinitionString": json.dumps(HIDDEN)} if text else {"Definition": HIDDEN}),
        "DefinitionSubstitutions": {"Shop": given},
    }
    kind = "AWS::StepFunctions::StateMachine"
    life.record("Machine", kind, machine.arn, template, observed=False, **fields)
    life.forget_calls()
    return machine


each_form = pytest.mark.parametrize("text", [True, False], ids=["text", "object"])


@each_form
def test_unchanged_definition_with_secret_is_clean(life: Life, text: bool) -> None:
    with_a_secret(life, REFERENCE, text=text, live=f"for {SECRET}")
    assert life.drift() == {}
    assert life.revert() == []
    assert life.calls == []


@each_form
def test_revert_resolves_secret_in_definition(life: Life, text: bool) -> None:
    machine = with_a_secret(life, REFERENCE, text=text, live=f"for {SECRET}")
    machine.update(definition=json.dumps(OTHER))
    life.forget_calls()
    (result,) = life.revert()
    assert result.status is Status.REVERTED
    ((_, params),) = life.calls
    assert json.loads(params["definition"]) == {**HIDDEN, "Comment": f"for {SECRET}"}
    assert life.drift() == {}


MASKED = [["DefinitionSubstitutions", "Shop"]]


@each_form
@pytest.mark.parametrize(
    ("given", "leaves"),
    [("***", MASKED), ("***", []), ("{{resolve:ssm-secure:/db}}", []), ("x{{resolve:ssm-secure:/db}}y", [])],
)
def test_unresolvable_definition_is_never_written(
    life: Life, text: bool, given: str, leaves: list[Any]
) -> None:
    machine = with_a_secret(life, given, text=text, live="for a live value", noEchoLeaves=leaves)
    (finding,) = life.scan().findings
    assert (finding.outcome, finding.cause) == (Outcome.NOT_COMPARED, Cause.UNRESOLVED_TOKEN)
    assert "a live value" not in repr(finding)
    assert life.revert() == []
    machine.update(definition=json.dumps({**HIDDEN, "Comment": "for a live value", "StartAt": "No"}))
    machine.update(roleArn=f"{ROLE}-x")
    life.forget_calls()
    plan = life.plan()
    assert [refusal.kind for refusal in plan.refused] == [Refusal.UNRESOLVABLE]
    assert [step.properties for step in plan.resources] == [("RoleArn",)]
    assert "a live value" not in repr(plan)
    (result,) = life.revert(plan)
    assert result.status is Status.REVERTED
    assert [set(params) for _, params in life.calls] == [{"stateMachineArn", "roleArn"}]


ARN = f"arn:aws:states:{REGION}:{ACCOUNT}:stateMachine:orders"
RECORD = a_record("AWS::StepFunctions::StateMachine", ARN)
NOW = {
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
    ("wanted", "member", "value"),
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
def test_configuration_is_sent_in_api_format(wanted: dict[str, Any], member: str, value: Any) -> None:
    ((_, params),) = sent(RECORD, NOW, wanted)
    assert params == {"stateMachineArn": ARN, "roleArn": ROLE, member: value}
