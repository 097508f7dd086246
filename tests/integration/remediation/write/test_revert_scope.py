"""A revert changes the selected plan entries and nothing else."""

import io
import zipfile
from typing import Any

import pytest

from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.apply import writer
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.text.results import render_result
from driftwarden.remediation.write import desired
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts import gaps
from tests.support.reverts.sandbox import REF, Sandbox

RECORDED = {"LOG": "info", "MODE": "a", "DELETED": "x"}
EDITED = {"LOG": "debug", "MODE": "b", "ADDED": "db2"}
ONLY_LOG = ResourceSelector.parse(["Fn:Environment.Variables.LOG"])
SECRET = "tr0ub4dor-and-3"


@pytest.fixture(autouse=True)
def stub_missing_operations(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    gaps.stub_operations(
        sandbox,
        monkeypatch,
        {
            "GetFunctionRecursionConfig": lambda _: {"RecursiveLoop": "Terminate"},
            "GetRuntimeManagementConfig": lambda _: {"UpdateRuntimeOn": "Auto"},
            "ListFunctionUrlConfigs": lambda _: {"FunctionUrlConfigs": []},
        },
    )


def configure(sandbox: Sandbox, **settings: Any) -> None:
    sandbox.client("lambda").update_function_configuration(FunctionName="fn", **settings)


def create_drifted_function(sandbox: Sandbox, *, observed: bool = True, **settings: Any) -> None:
    role = sandbox.client("iam").create_role(RoleName="fn", AssumeRolePolicyDocument="{}")["Role"]["Arn"]
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("index.py", "")
    properties = {"Role": role, "Timeout": 5, "Environment": {"Variables": RECORDED}, **settings}
    sandbox.client("lambda").create_function(
        FunctionName="fn",
        Runtime="python3.12",
        Handler="index.run",
        Code={"ZipFile": code.getvalue()},
        **properties,
    )
    sandbox.record("Fn", "AWS::Lambda::Function", "fn", properties, observed=observed)
    configure(sandbox, Environment={"Variables": EDITED})


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize("selected_by", ["scan", "approval", "ignore rules"])
def test_unselected_values_survive(sandbox: Sandbox, selected_by: str, observed: bool) -> None:
    create_drifted_function(sandbox, observed=observed)
    if selected_by == "scan":
        sandbox.settings = ScanSettings(only=ONLY_LOG, strict=False)
    elif selected_by == "ignore rules":
        rule = '[[ignore]]\nlogical_id = "Fn"\npath = "Environment.Variables.{}"\nreason = "failover drill"\n'
        sandbox.settings = ScanSettings(
            ignore=parse_rules("".join(map(rule.format, ("MODE", "ADDED", "DELETED")))), strict=False
        )
    (result,) = sandbox.create_reverter().revert(
        sandbox.plan(), only=ONLY_LOG if selected_by == "approval" else ResourceSelector()
    )
    assert (result.status, result.reason) == (RevertStatus.REVERTED, "")
    assert sandbox.read("Fn")["Environment"]["Variables"] == {**EDITED, "LOG": "info"}


def test_unselected_key_that_contains_a_secret_survives(sandbox: Sandbox) -> None:
    sandbox.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    create_drifted_function(sandbox, Description="{{resolve:secretsmanager:db}}")
    configure(sandbox, Description=SECRET, Environment={"Variables": {**EDITED, SECRET: "1"}})
    sandbox.create_reverter().revert(sandbox.plan(), only=ONLY_LOG)
    assert sandbox.read("Fn")["Environment"]["Variables"] == {**EDITED, SECRET: "1", "LOG": "info"}


def test_update_that_exceeds_the_plan_is_refused(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    create_drifted_function(sandbox)
    monkeypatch.setattr(desired, "limit_to_paths", lambda *_: {"Environment": {"Variables": RECORDED}})
    sandbox.clear_calls()
    (result,) = sandbox.create_reverter().revert(sandbox.plan(), only=ONLY_LOG)
    assert result.status is RevertStatus.FAILED
    assert "Environment.Variables.ADDED" in result.reason
    assert sandbox.list_writes() == []


def test_side_effects_are_reported_without_secrets(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    sandbox.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    create_drifted_function(sandbox, Description="{{resolve:secretsmanager:db}}")
    configure(sandbox, Description="previous-password")

    def write_with_side_effects(update: UpdateContext) -> None:
        apply_update(update)
        configure(sandbox, Timeout=3, Description=SECRET)

    monkeypatch.setattr(writer, "apply_update", write_with_side_effects)
    (result,) = sandbox.create_reverter().revert(sandbox.plan(), only=ONLY_LOG)
    assert result.status is RevertStatus.NOT_CONVERGED
    assert {change.path for change in result.remaining} == {("Timeout",), ("Description",)}
    output = repr(list(render_result(REF, result)))
    assert "outside the plan" in output
    assert SECRET not in output
    assert "previous-password" not in output


def ignore(sandbox: Sandbox, path: str) -> None:
    rule = f'[[ignore]]\ntype = "*"\npath = "{path}"\nreason = "intended"\n'
    sandbox.settings = ScanSettings(undeclared="drift", ignore=parse_rules(rule), strict=False)


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize("declared", [{}, {"Env": "a"}, {"Env": "a", "Owner": "a"}])
def test_ignored_tag_survives(sandbox: Sandbox, declared: dict[str, str], observed: bool) -> None:
    sqs = sandbox.client("sqs")
    url = sqs.create_queue(QueueName="orders", tags=declared)["QueueUrl"]
    tags = [{"Key": key, "Value": value} for key, value in declared.items()]
    sandbox.record("Queue", "AWS::SQS::Queue", url, {"Tags": tags} if tags else {}, observed=observed)
    sqs.tag_queue(QueueUrl=url, Tags={"Env": "b", "Owner": "b"})
    ignore(sandbox, "Tags.Owner")
    plan = sandbox.plan()
    assert {change.path for step in plan.resources for change in step.changes} <= {"Tags.Env"}
    (result,) = sandbox.revert(plan)
    assert (result.status, result.reason) == (RevertStatus.REVERTED, "")
    assert sqs.list_queue_tags(QueueUrl=url)["Tags"] == {**declared, "Owner": "b"}
    plan = sandbox.plan()
    assert (plan.resources, plan.removals) == ((), ())


def test_ignored_variable_survives_the_removal_of_its_environment(sandbox: Sandbox) -> None:
    create_drifted_function(sandbox)
    sandbox.record("Fn", "AWS::Lambda::Function", "fn", {"Timeout": 5}, uncaptured=["Environment"])
    ignore(sandbox, "Environment.Variables.ADDED")
    (result,) = sandbox.revert()
    assert (result.status, result.reason) == (RevertStatus.REVERTED, "")
    assert sandbox.read("Fn")["Environment"]["Variables"] == {"ADDED": "db2"}
