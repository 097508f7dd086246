"""A deployed fleet finds the stacks by itself, scans them in a Distributed Map, and agrees with the command.

The emulator runs the map, its reader and its children. It ignores the writer of results and does not redrive.
"""

import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

import pytest

from scripts.emulator.deployment import Deployment
from scripts.emulator.edits import EDITS, apply_edits
from scripts.emulator.sample_stacks import SampleStacks
from scripts.emulator.server import Emulator
from tests.support.e2e.fleet import run_fleet, synthesize_fleet

pytestmark = pytest.mark.release

DRIFTED: Final = {edit.stack for edit in EDITS}


@dataclass(frozen=True, slots=True, kw_only=True)
class Scenario:
    """A deployment after out-of-band edits and one fleet run."""

    emulator: Emulator
    samples: SampleStacks
    deployment: Deployment
    run: dict[str, Any]

    def start(self) -> dict[str, Any]:
        return run_fleet(self.emulator)


@pytest.fixture(scope="module")
def scenario(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scenario]:
    with Emulator() as emulator:
        samples = SampleStacks(emulator)
        samples.build()
        deployment = Deployment(emulator)
        deployment.install(synthesize_fleet(tmp_path_factory, emulator))
        apply_edits(emulator, samples)
        yield Scenario(emulator=emulator, samples=samples, deployment=deployment, run=run_fleet(emulator))


def test_every_stack_is_found_and_scanned_in_an_execution_of_its_own(scenario: Scenario) -> None:
    assert scenario.run["status"] == "SUCCEEDED", scenario.run.get("cause")
    states = scenario.emulator.client("stepfunctions")
    (map_run,) = states.list_map_runs(executionArn=scenario.run["executionArn"])["mapRuns"]
    scanned = 0
    for region in states.list_executions(mapRunArn=map_run["mapRunArn"])["executions"]:
        (region_run,) = states.list_map_runs(executionArn=region["executionArn"])["mapRuns"]
        described = states.describe_map_run(mapRunArn=region_run["mapRunArn"])
        assert (described["maxConcurrency"], described["itemCounts"]["failed"]) == (1, 0)
        scanned += described["itemCounts"]["succeeded"]
    assert scanned == len(scenario.samples.stacks)


def test_fleet_verdicts_match_the_cli(scenario: Scenario) -> None:
    cli_result = subprocess.run(
        ["driftwarden", "drift", "--all", "--source", "cdkd", "--json"],
        env=scenario.emulator.environment,
        capture_output=True,
        text=True,
        check=False,
    )
    for report in json.loads(cli_result.stdout):
        stored = scenario.deployment.get_latest_report(report["stack"])["resources"]
        for group in ("drifted", "deleted", "notCompared"):
            printed = [row["logicalId"] for row in report[group] if row.get("cause") != "deleted"]
            assert [row["logicalId"] for row in stored if row["outcome"] == group] == printed


def test_first_run_sends_one_inventory_to_the_topic_of_the_owner(scenario: Scenario) -> None:
    alerts = scenario.deployment.wait_for_alerts(DRIFTED)
    assert alerts.keys() == DRIFTED
    assert len({alert.raw for alert in alerts.values()}) == 1
    assert alerts["Shop"].body["grouping"] == "inventory"
    assert {json.loads(alert.raw)["TopicArn"].rpartition(":")[2] for alert in alerts.values()} == {
        "Driftwarden-alerts-platform"
    }


def test_fleet_report_lists_every_stack_by_severity(scenario: Scenario) -> None:
    s3, bucket = scenario.emulator.client("s3"), scenario.deployment.outputs["ReportsBucket"]
    found = s3.get_object(Bucket=bucket, Key="fleets/everything/latest.json")
    report = json.loads(found["Body"].read())
    names = [row["stack"] for row in report["stacks"]]
    assert set(names) == set(scenario.samples.stacks)
    assert set(names[: len(DRIFTED)]) == DRIFTED
    assert not [item for item in report["unreadable"] if "fleet everything" in item["source"]]
