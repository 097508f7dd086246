"""A deployment and a command give different advice, and neither names a source that is not in use."""

import json
import re
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.aws.denials import advise_on_denied_read
from driftwarden.core.deployment_settings import DEPLOYED_ENV_VAR
from driftwarden.deployment.lookup import FleetScanTarget
from driftwarden.gate.iam.permission_check import RevertGrants, advise_on_denial
from tests.support.cli.deployment_lookup import OUTPUTS, Requests, deny
from tests.support.cloudformation.account import CUSTOM, Account

FOREIGN = re.compile("cdkd|state bucket", re.IGNORECASE)
COMMANDS = (
    "doctor", "status", "status --verbose", "history", "revert list", "scan Missing", "drift --all",
    "drift Shop", "drift Shop --source cloudformation", "drift Missing",
    "drift Shop --stack-region eu-west-1",
    "drift Shop --revert --yes", "drift Shop --accept --dry-run", "explain Shop Jobs",
)  # fmt: skip


@pytest.mark.usefixtures("config_file_deployment")
def test_denial_in_a_deployment_says_how_to_change_it() -> None:
    advice = advise_on_denied_read(["a:GetItem", "a:GetObject"], "")
    assert advice.endswith('"a:GetObject"]` in watched-stacks.toml, then run `driftwarden deploy`')
    assert "extra_write_actions" in advise_on_denial(
        RevertGrants(), "a:PutA", "not authorized to perform: a:PutB"
    )


def test_denial_in_a_command_only_mentions_the_setting() -> None:
    advice = advise_on_denied_read(["a:GetItem", "a:GetObject"], "")
    setting = '`extra_read_actions = ["a:GetItem", "a:GetObject"]`'
    assert advice.endswith(f"add {setting} to its configuration, and keep any existing entries")


def test_user_of_cloudformation_gets_no_advice_about_cdkd(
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
    account.cfn.deploy("Driftwarden", resources, outputs=outputs)
    account.cfn.deploy("Unwatched", {"Lookup": CUSTOM})
    account.deploy_queue()
    account.set_timeout(120)
    denied = ["SetQueueAttributes"]
    Requests(monkeypatch).fail = lambda operation, *_: (
        operation in denied and deny(operation, f"not authorized to perform: sqs:{operation}")
    )
    monkeypatch.setenv(DEPLOYED_ENV_VAR, "true")
    alerts = run_scanner()
    texts = {"drift alert": json.dumps(alerts)}
    for name in (DEPLOYED_ENV_VAR, "REPORTS_BUCKET"):
        monkeypatch.delenv(name)
    texts |= {command: account.run(*command.split()).output for command in COMMANDS}
    denied.append("ListQueueTags")
    monkeypatch.setenv(DEPLOYED_ENV_VAR, "true")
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
    assert "add `extra_read_actions = " in texts["reports"]
    assert "set `revert` to true" in texts["revert list"]
    assert "add them to a fleet" in texts["doctor"]
