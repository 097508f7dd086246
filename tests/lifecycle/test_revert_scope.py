"""A revert changes the selected plan entries and nothing else."""

from __future__ import annotations

import io
import zipfile
from typing import Any

import pytest

from driftwarden.choice import Choice
from driftwarden.ignore import parse_rules
from driftwarden.remedy import desired, revert
from driftwarden.remedy.steps import Status
from driftwarden.remedy.text import result_lines
from driftwarden.remedy.update import Update
from driftwarden.remedy.writes import push
from driftwarden.scan import ScanSettings
from tests.lifecycle import gaps
from tests.lifecycle.conftest import REF, Life

RECORDED = {"LOG": "info", "MODE": "a", "DELETED": "x"}
EDITED = {"LOG": "debug", "MODE": "b", "ADDED": "db2"}
ONLY_LOG = Choice.of(["Fn:Environment.Variables.LOG"])
SECRET = "tr0ub4dor-and-3"


@pytest.fixture(autouse=True)
def stub_missing_operations(life: Life, monkeypatch: pytest.MonkeyPatch) -> None:
    gaps.fill(
        life,
        monkeypatch,
        {
            "GetFunctionRecursionConfig": lambda _: {"RecursiveLoop": "Terminate"},
            "GetRuntimeManagementConfig": lambda _: {"UpdateRuntimeOn": "Auto"},
        },
    )


def configure(life: Life, **settings: Any) -> None:
    life.client("lambda").update_function_configuration(FunctionName="fn", **settings)


def create_drifted_function(life: Life, *, observed: bool = True, **settings: Any) -> None:
    role = life.client("iam").create_role(RoleName="fn", AssumeRolePolicyDocument="{}")["Role"]["Arn"]
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("index.py", "")
    properties = {"Role": role, "Timeout": 5, "Environment": {"Variables": RECORDED}, **settings}
    life.client("lambda").create_function(
        FunctionName="fn",
        Runtime="python3.12",
        Handler="index.run",
        Code={"ZipFile": code.getvalue()},
        **properties,
    )
    life.record("Fn", "AWS::Lambda::Function", "fn", properties, observed=observed)
    configure(life, Environment={"Variables": EDITED})


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize("selected_by", ["scan", "approval", "ignore rules"])
def test_unselected_values_survive(life: Life, selected_by: str, observed: bool) -> None:
    create_drifted_function(life, observed=observed)
    if selected_by == "scan":
        life.settings = ScanSettings(only=ONLY_LOG)
    elif selected_by == "ignore rules":
        rule = '[[ignore]]\nlogical_id = "Fn"\npath = "Environment.Variables.{}"\nreason = "failover drill"\n'
        life.settings = ScanSettings(
            ignore=parse_rules("".join(map(rule.format, ("MODE", "ADDED", "DELETED"))))
        )
    (result,) = life.reverter().revert(life.plan(), only=ONLY_LOG if selected_by == "approval" else Choice())
    assert (result.status, result.reason) == (Status.REVERTED, "")
    assert life.read("Fn")["Environment"]["Variables"] == {**EDITED, "LOG": "info"}


def test_unselected_key_that_contains_a_secret_survives(life: Life) -> None:
    life.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    create_drifted_function(life, Description="{{resolve:secretsmanager:db}}")
    configure(life, Description=SECRET, Environment={"Variables": {**EDITED, SECRET: "1"}})
    life.reverter().revert(life.plan(), only=ONLY_LOG)
    assert life.read("Fn")["Environment"]["Variables"] == {**EDITED, SECRET: "1", "LOG": "info"}


def test_update_that_exceeds_the_plan_is_refused(life: Life, monkeypatch: pytest.MonkeyPatch) -> None:
    create_drifted_function(life)
    monkeypatch.setattr(desired, "limit_to_paths", lambda *_: {"Variables": RECORDED})
    life.forget_calls()
    (result,) = life.reverter().revert(life.plan(), only=ONLY_LOG)
    assert result.status is Status.FAILED
    assert "Environment.Variables.ADDED" in result.reason
    assert life.written() == []


def test_side_effects_are_reported_without_secrets(life: Life, monkeypatch: pytest.MonkeyPatch) -> None:
    life.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    create_drifted_function(life, Description="{{resolve:secretsmanager:db}}")
    configure(life, Description="previous-password")

    def write_with_side_effects(update: Update) -> None:
        push(update)
        configure(life, Timeout=3, Description=SECRET)

    monkeypatch.setattr(revert, "push", write_with_side_effects)
    (result,) = life.reverter().revert(life.plan(), only=ONLY_LOG)
    assert result.status is Status.NOT_CONVERGED
    assert {change.path for change in result.remaining} == {("Timeout",), ("Description",)}
    output = repr(list(result_lines(REF, result)))
    assert "outside the plan" in output
    assert SECRET not in output
    assert "previous-password" not in output
