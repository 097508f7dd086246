"""End-to-end tests of scheduled scans: reports, alerts and exit status."""

import json
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from driftwarden.core.formatting.paths import format_path, parse_path
from scripts.emulator.deployment import Alert, Deployment
from scripts.emulator.edits import EDITS, apply_edits
from scripts.emulator.sample_stacks import DATABASE_PASSWORD, SampleStacks
from scripts.emulator.server import Emulator

DRIFTED = sorted({edit.stack for edit in EDITS})


@dataclass(frozen=True, slots=True, kw_only=True)
class Scenario:
    """A deployment after out-of-band edits and a scheduled scan."""

    emulator: Emulator
    samples: SampleStacks
    deployment: Deployment
    untouched: subprocess.CompletedProcess[str]
    alerts: dict[str, Alert]


@pytest.fixture(scope="module")
def scenario(deployed: Callable[[Emulator], Deployment]) -> Iterator[Scenario]:
    with Emulator() as emulator:
        samples = SampleStacks(emulator)
        samples.build()
        untouched = _run_drift(emulator, "--all", "--json")
        deployment = deployed(emulator)
        apply_edits(emulator, samples)
        deployment.scan_every_minute(samples.stacks)
        alerts = deployment.wait_for_alerts(set(DRIFTED))
        yield Scenario(
            emulator=emulator, samples=samples, deployment=deployment, untouched=untouched, alerts=alerts
        )


def _run_drift(emulator: Emulator, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["driftwarden", "drift", "--source", "cdkd", *arguments],
        env=emulator.environment,
        capture_output=True,
        text=True,
        check=False,
    )


def _list_findings(report: dict[str, Any]) -> set[tuple[str, str, str]]:
    """Return (stack, logical id, path) for each drifted or deleted entry."""
    rows = {
        (report["stack"], row["logicalId"], change["path"])
        for row in report["drifted"]
        for change in row["changes"]
    }
    return rows | {(report["stack"], row["logicalId"], "") for row in report["deleted"]}


EXPECTED = {(edit.stack, edit.logical_id, edit.path) for edit in EDITS}


def test_freshly_deployed_stacks_are_clean(scenario: Scenario) -> None:
    reports = json.loads(scenario.untouched.stdout)
    assert [r["stack"] for r in reports] == ["Ledger", "Network", "Shop"]
    assert all(r["drifted"] == r["deleted"] == r["notCompared"] == [] for r in reports), (
        scenario.untouched.stdout
    )
    assert scenario.untouched.returncode == 0


def test_the_schedule_reports_every_edit_to_s3_and_nothing_else(scenario: Scenario) -> None:
    found = set()
    for stack in scenario.samples.stacks:
        document = scenario.deployment.get_latest_report(stack)
        for finding in document["findings"]:
            location = (stack, finding["logicalId"], finding["path"])
            # An edit names the list, and a finding its element.
            found.add(
                location
                if location in EXPECTED
                else (*location[:2], format_path(parse_path(location[2])[:-1]))
            )
        assert document["exitStatus"] == (1 if stack in DRIFTED else 0)
        assert document["summary"]["resources"] == len(scenario.samples.stacks[stack].resources)
    assert found == EXPECTED


def test_each_drifted_stack_raises_an_alert_that_names_the_resources(scenario: Scenario) -> None:
    for stack in DRIFTED:
        alert = scenario.alerts[stack]
        assert alert.kind == "drift"
        for edit in EDITS:
            assert (edit.logical_id in alert.raw) is (edit.stack == stack)


def test_a_clean_stack_raises_no_alert(scenario: Scenario) -> None:
    assert set(scenario.alerts) == set(DRIFTED)


def test_the_command_line_says_the_same_and_exits_with_1(scenario: Scenario) -> None:
    result = _run_drift(scenario.emulator, "--all", "--strict", "--json")
    assert result.returncode == 1
    assert set().union(*map(_list_findings, json.loads(result.stdout))) == EXPECTED
    human = _run_drift(scenario.emulator, "--all")
    assert human.returncode == 1
    for edit in EDITS:
        assert edit.logical_id in human.stdout
    assert "✓ Ledger (us-east-1): no drift detected — 3 resources checked" in human.stdout


def test_one_resource_can_be_read_alone_without_showing_a_secret(scenario: Scenario) -> None:
    result = subprocess.run(
        ["driftwarden", "explain", "Shop", "Worker", "--json"],
        env=scenario.emulator.environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stderr
    live = json.loads(result.stdout)
    assert live["Environment"]["Variables"]["LOG_LEVEL"] == "debug"
    assert DATABASE_PASSWORD not in result.stdout


def test_the_planted_secret_is_nowhere(scenario: Scenario) -> None:
    verbose = _run_drift(scenario.emulator, "--all", "--verbose")
    outputs = [
        scenario.deployment.dump_reports_bucket(),
        scenario.deployment.dump_logs(),
        verbose.stdout + verbose.stderr,
        *(alert.raw for alert in scenario.alerts.values()),
    ]
    assert all(outputs[:3])
    assert not any(DATABASE_PASSWORD in output for output in outputs)
