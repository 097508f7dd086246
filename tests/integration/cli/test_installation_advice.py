"""Advice names only what the installation has."""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from driftwarden.aws.denials import advise_on_denied_read
from driftwarden.core.installation import INSTALLATION_ENV_VAR, Installation
from driftwarden.fleet.deployment.lookup import FleetScanTarget
from driftwarden.gate.iam.permission_check import RevertGrants, advise_on_denial
from tests.support.cli.deployment_lookup import OUTPUTS, Requests, deny
from tests.support.cloudformation.account import CUSTOM, Account
from tests.support.paths import ROOT

FUNCTIONS = ROOT / "functions"
CONFIG_FILE = r"make deploy|watched-stacks|\[\[(stacks|fleets)|configuration file"
FOREIGN = re.compile(rf"{CONFIG_FILE}|cdkd|state bucket|extra_\w+_actions|\w+_subscriptions", re.IGNORECASE)
COMMANDS = (
    "doctor", "status", "status --verbose", "history", "revert list", "scan Missing", "drift --all",
    "drift Shop", "drift Shop --source cloudformation", "drift Missing",
    "drift Shop --stack-region eu-west-1",
    "drift Shop --revert --yes", "drift Shop --accept --dry-run", "explain Shop Jobs",
)  # fmt: skip


@pytest.mark.parametrize(
    ("installation", "expected"),
    [
        (
            Installation.TEMPLATE,
            "; add `a:GetItem,a:GetObject` to the parameter ExtraReadActions of Driftwarden's stack",
        ),
        (Installation.CONFIG_FILE, '"a:GetObject"]` in watched-stacks.toml, then run `make deploy`'),
        (Installation.CDK_APP, "constructs, then deploy the CDK app that contains Driftwarden"),
        (Installation.NONE, 'that setting is `extra_read_actions = ["a:GetItem", "a:GetObject"]`'),
    ],
)
def test_denial_names_what_the_installation_has(
    monkeypatch: pytest.MonkeyPatch, installation: Installation, expected: str
) -> None:
    monkeypatch.setenv(INSTALLATION_ENV_VAR, installation)
    assert advise_on_denied_read(["a:GetItem", "a:GetObject"], "").endswith(expected)
    has_setting = installation in (Installation.CONFIG_FILE, Installation.CDK_APP)
    advice = advise_on_denial(RevertGrants(), "a:PutA", "not authorized to perform: a:PutB")
    assert ("extra_write_actions" in advice) == has_setting


def test_user_of_the_template_gets_no_foreign_advice(
    account: Account, run_scanner: Callable[..., list[Any]], monkeypatch: pytest.MonkeyPatch
) -> None:
    topic = account.client("sns").create_topic(Name="silent")["TopicArn"]
    fleet = FleetScanTarget(
        name="all", arn="machine", manual_arn="machine", scanner_arn="scanner", interval_minutes=60
    ).model_dump_json()
    outputs = OUTPUTS | {"AlertsTopicArn": topic, "AlarmsTopicArn": topic, "FleetScanTarget1": fleet}
    resources: Any = {
        "Topic": ("AWS::SNS::Topic", topic, {}),
        "Alarm": ("AWS::CloudWatch::Alarm", "gone", {}),
    }
    account.cfn.deploy("Driftwarden", resources, outputs=outputs, parameters={"AllowReverts": "no"})
    account.cfn.deploy("Unwatched", {"Lookup": CUSTOM})
    account.deploy_queue()
    account.set_timeout(120)
    denied = ["SetQueueAttributes"]
    Requests(monkeypatch).fail = lambda operation, *_: (
        operation in denied and deny(operation, f"not authorized to perform: sqs:{operation}")
    )
    monkeypatch.setenv(INSTALLATION_ENV_VAR, Installation.TEMPLATE)
    alerts = run_scanner()
    texts = {"drift alert": json.dumps(alerts)}
    for name in (INSTALLATION_ENV_VAR, "REPORTS_BUCKET"):
        monkeypatch.delenv(name)
    texts |= {command: account.run(*command.split()).output for command in COMMANDS}
    denied.append("ListQueueTags")
    monkeypatch.setenv(INSTALLATION_ENV_VAR, Installation.TEMPLATE)
    monkeypatch.setenv("REPORTS_BUCKET", "reports")
    texts["gap alert"] = json.dumps([run_scanner() for _ in range(3)])
    del account.cfn.stacks["Shop"]
    texts["deletion alert"] = json.dumps(run_scanner())
    texts["reports"] = account.read_bucket("reports")
    found = {
        name: re.findall(f".{{0,60}}(?:{FOREIGN.pattern})", text, re.IGNORECASE)
        for name, text in texts.items()
    }
    assert {name: matches for name, matches in found.items() if matches} == {}
    assert alerts
    assert "`sqs:ListQueueTags` to the parameter ExtraReadActions" in texts["reports"]
    assert "AllowReverts" in texts["revert list"]
    assert "parameter Regions" in texts["doctor"]


def test_only_advice_that_knows_the_installation_names_the_configuration_file() -> None:
    def has_message(path: Path) -> bool:
        nodes = list(ast.walk(ast.parse(path.read_text(encoding="utf-8"))))
        docstrings = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
        texts = (
            node.value for node in nodes if isinstance(node, ast.Constant) and id(node) not in docstrings
        )
        return any(re.search(CONFIG_FILE, str(text)) for text in texts)

    paths = (path for path in FUNCTIONS.rglob("*.py") if re.search(CONFIG_FILE, path.read_text("utf-8")))
    assert {
        path.relative_to(FUNCTIONS / "driftwarden").as_posix() for path in paths if has_message(path)
    } == {
        "core/installation.py",
        "cli/commands/doctor/monitoring.py",
        # `init` creates the configuration file.
        "cli/commands/init/run.py",
        "cli/commands/init/__init__.py",
    }
