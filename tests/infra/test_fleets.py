"""Fleet functions, state machines, monitoring and configuration."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from driftwarden.delivery.topic import owner_topic
from driftwarden.errors import ConfigurationError
from driftwarden.fleet.report import fleet_report
from infra.config import load
from infra.fleet_machine import FleetRun, fleet_definition
from infra.fleets import FIGURES
from oversee_fleet.metrics import figures_of
from tests.infra.conftest import Synthesized, synthesize

Write = Callable[[str], Path]
READER = "arn:aws:iam::444455556666:role/driftwarden-reader"
CONFIG = f"""
[defaults]
alert_subscriptions = ["ops@example.com"]
alert_owners = {{ "team-shop" = ["shop@example.com"] }}

[[fleets]]
name = "here"

[[fleets]]
name = "shops"
role_arns = ["{READER}"]
include = ["Shop-*"]
owner = "team-shop"
schedule = "cron(0 3 * * ? *)"
scans_at_once = 7
tolerated_failures = 10
event_bus = "drift"
digest = true
security_hub = true
"""
RUN = FleetRun(
    partition="aws",
    overseer="overseer",
    scanner="scanner",
    told={"fleet": {"name": "shops"}},
    fleet="shops",
    at_once=7,
    tolerated=10,
)


@pytest.fixture(scope="module")
def fleets(tmp_path_factory: pytest.TempPathFactory) -> Synthesized:
    """A deployment with fleets only, checked by cdk-nag."""
    folder = tmp_path_factory.mktemp("fleets")
    (folder / "fleets.toml").write_text(CONFIG)
    return synthesize(folder / "fleets.toml", folder / "out", validated=True)


class TestTheMachine:
    scans = fleet_definition(RUN)["States"]["Scan"]

    def test_map_reads_and_writes_s3(self) -> None:
        reader, writer = self.scans["ItemReader"], self.scans["ResultWriter"]
        assert reader["Resource"].endswith(":s3:getObject")
        assert reader["ReaderConfig"] == {"InputType": "JSONL"}
        assert writer["Resource"].endswith(":s3:putObject")
        assert writer["Parameters"]["Prefix.$"] == (
            "States.Format('runs/shops/{}/results', $$.Execution.Name)"
        )

    def test_limits_concurrency_and_failures(self) -> None:
        assert (self.scans["MaxConcurrency"], self.scans["ToleratedFailurePercentage"]) == (7, 10)

    def test_map_failure_can_be_redriven(self) -> None:
        assert "Catch" not in self.scans
        assert self.scans["ItemProcessor"]["ProcessorConfig"] == {
            "Mode": "DISTRIBUTED",
            "ExecutionType": "STANDARD",
        }

    def test_uses_one_state_per_stack(self) -> None:
        assert len(self.scans["ItemProcessor"]["States"]) == 1


def test_cdk_nag_and_cfn_lint_find_nothing(fleets: Synthesized) -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    assert fleets.validation["pluginReports"] == []
    for path in fleets.paths:
        found = lint(path.read_text(), config=ManualArgs(regions=["us-east-1"]))
        assert [f"{path.name}: {match.rule.id} {match.message}" for match in found] == []


def test_creates_no_per_stack_scanners(fleets: Synthesized) -> None:
    assert set(fleets.templates) == {"Driftwarden", "Driftwarden-fleets"}
    assert len(fleets.of_type("AWS::StepFunctions::StateMachine")) == 2


def test_scanner_reads_only_through_reader_role(fleets: Synthesized) -> None:
    statements = fleets.policy_of("Scanner")
    assumed = [each for each in statements if each["Action"] == "sts:AssumeRole"]
    assert [READER in each["Resource"] for each in assumed] == [True]
    written = json.dumps([each["Action"] for each in statements])
    services = set(re.findall(r'"([a-z0-9]+):', written))
    assert services <= {"sts", "s3", "kms", "sns", "logs", "xray", "lambda", "events"}
    assert [each["Resource"] for each in statements if each["Action"] == "events:PutEvents"]


def test_state_machine_can_start_only_itself(fleets: Synthesized) -> None:
    (start,) = [each for each in fleets.policy_of("Roleshops") if each["Action"] == "states:StartExecution"]
    assert json.dumps(start["Resource"]).count(":stateMachine:Driftwarden-fleets-shops") == 1


def test_definition_includes_sink_settings(fleets: Synthesized) -> None:
    machines = fleets.of_type("AWS::StepFunctions::StateMachine")
    said = {name: json.dumps(each["DefinitionString"]) for name, each in machines.items()}
    connected = {name: '"securityHub\\":true' in text.replace(" ", "") for name, text in said.items()}
    assert [name.startswith("Machineshops") for name, is_told in connected.items() if is_told] == [True]
    assert '"digest\\":true' in next(text for name, text in said.items() if connected[name])


def test_dashboard_shows_every_metric(fleets: Synthesized) -> None:
    shown = [json.dumps(each) for each in fleets.of_type("AWS::CloudWatch::Dashboard").values()]
    (dashboard,) = [each for each in shown if "StacksWatched" in each]
    written = {*figures_of(fleet_report([], now=datetime.now(UTC)), datetime.now(UTC)), "ComparedPercent"}
    assert {name for names in FIGURES.values() for name in names} == written
    assert not [name for name in written if name not in dashboard]


def test_a_fleet_has_one_set_of_alarms(fleets: Synthesized) -> None:
    names = [key for key in fleets.of_type("AWS::CloudWatch::Alarm") if "shops" in key]
    assert sorted(re.sub("shops.*", "", name) for name in names) == ["Failed", "Incomplete", "Silent"]


def test_scanner_can_publish_to_owner_topic(fleets: Synthesized) -> None:
    topics = fleets.of_type("AWS::SNS::Topic")
    told = {
        each["Endpoint"]: topics[each["TopicArn"]["Ref"]].get("TopicName")
        for each in fleets.of_type("AWS::SNS::Subscription").values()
    }
    assert told == {"shop@example.com": "Driftwarden-alerts-team-shop", "ops@example.com": None}
    (scanner,) = [
        each["Environment"]["Variables"]
        for name, each in fleets.of_type("AWS::Lambda::Function").items()
        if name.startswith("Scanner")
    ]
    assert owner_topic(scanner["OWNER_TOPICS"], "team-shop") == told["shop@example.com"]
    may = [each for each in fleets.policy_of("Scanner") if each["Action"] == "sns:Publish"]
    assert ":Driftwarden-alerts-*" in json.dumps(may)


@pytest.mark.parametrize(
    ("table", "wrong"),
    [
        ('name = "a"\ndigest = true\nchat = true', "chat: needs per-stack alerts"),
        ('name = "a"\nprofile = "hub"', "profile: only the command line has profiles"),
        ('name = "a"\n[[fleets]]\nname = "a"', "a is used 2 times"),
        ('name = "a"\nschedule = "hourly"', "schedule"),
        ('include = ["Shop"]', "name"),
        ('name = "a"\nscans_at_once = 0', "scans_at_once"),
    ],
)
def test_rejects_invalid_fleet_table(write_config: Write, table: str, wrong: str) -> None:
    with pytest.raises(ConfigurationError, match=wrong):
        load(write_config(f"[[fleets]]\n{table}\n"))


def test_rejects_empty_config(write_config: Write) -> None:
    with pytest.raises(ConfigurationError, match=r"add at least one \[\[stacks\]\]"):
        load(write_config("[defaults]\n"))


def test_discovery_settings_exclude_scheduling_settings(write_config: Write) -> None:
    (_, shops) = load(write_config(CONFIG)).fleets
    assert shops.places == {
        "name": "shops",
        "role_arns": [READER],
        "include": ["Shop-*"],
        "owner": "team-shop",
    }


def test_every_setting_reaches_the_definition() -> None:
    states: dict[str, Any] = fleet_definition(RUN)["States"]
    assert states["Discover"]["Parameters"]["Payload"]["fleet"] == {"name": "shops"}
