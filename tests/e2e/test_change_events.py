"""End-to-end tests of scans triggered by CloudTrail events, and of `make invoke`."""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import pytest

from scripts.emulator.deployment import Alert, Deployment
from scripts.emulator.edits import EDITS
from scripts.emulator.sample_stacks import DATABASE_PASSWORD, STATE_BUCKET, SampleStacks
from scripts.emulator.server import REGION, ROOT, Emulator
from tests.support.e2e.change_events import build_change_event, send_change_event

STACK: Final = "Shop"
_TIMEOUT_SECONDS: Final = 120.0
_SAMPLE_RESULTS: Final = {
    "digest.json": (0, '"sent": '),
    "change.json": (0, '"messages": 1'),
    "respond-scan.json": (1, "Driftwarden-respond --input file://"),
    "decide-approve.json": (1, "Driftwarden-decide --input file://"),
    "decide-reject.json": (1, "Driftwarden-decide --input file://"),
    "revert-findings.json": (1, "Driftwarden-revert --input file://"),
    "revert-request.json": (1, "Driftwarden-revert --input file://"),
    "scan-nested-stack.json": (0, '"stack": "Shop~Payments"'),
    "scan-stack.json": (0, '"exitStatus": 0'),
}
"""The exit status of `make invoke` for each file in `events/`, and a part of its output."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Scenario:
    """A deployment after its first scan."""

    emulator: Emulator
    samples: SampleStacks
    deployment: Deployment

    def edit(self, logical_id: str) -> None:
        """Change a resource by hand."""
        edit = next(edit for edit in EDITS if (edit.stack, edit.logical_id) == (STACK, logical_id))
        edit.apply(self.emulator, self.samples.get_physical_id(STACK, logical_id))

    def send_event(self, source: str, name: str, parameters: dict[str, Any]) -> None:
        event = build_change_event(source, name, parameters)
        assert self.matches_rule(event)
        assert not self.matches_rule(event | {"source": "other.source"})
        assert not self.matches_rule(event | {"detail": event["detail"] | {"errorCode": "AccessDenied"}})
        send_change_event(self.emulator, event)

    def matches_rule(self, event: dict[str, Any]) -> bool:
        client = self.emulator.client("events")
        rules = [rule for rule in client.list_rules()["Rules"] if "Changes" in rule["Name"]]
        assert rules
        return any(
            client.test_event_pattern(EventPattern=rule["EventPattern"], Event=json.dumps(event))["Result"]
            for rule in rules
        )

    @property
    def queue(self) -> str:
        sqs = self.emulator.client("sqs")
        return str(sqs.get_queue_url(QueueName="Driftwarden-changes")["QueueUrl"])

    def load_report(self, alert: Alert) -> dict[str, Any]:
        s3 = self.emulator.client("s3")
        bucket, _, key = alert.body["report"]["uri"].removeprefix("s3://").partition("/")
        return dict(json.loads(s3.get_object(Bucket=bucket, Key=key)["Body"].read()))

    def invoke(self, event: Path, *options: str) -> subprocess.CompletedProcess[str]:
        """Run what `make invoke` runs, and check that it stored nothing and sent no alert."""
        stored = self.deployment.dump_reports_bucket()
        command = [sys.executable, "scripts/invoke.py", str(event), *options]
        result = subprocess.run(
            command, cwd=ROOT, env=self.emulator.environment, capture_output=True, text=True, check=False
        )
        assert self.deployment.dump_reports_bucket() == stored
        assert "Messages" not in self.emulator.client("sqs").receive_message(
            QueueUrl=self.deployment.alerts_queue
        )
        assert DATABASE_PASSWORD not in result.stdout + result.stderr
        return result

    def count_delayed_messages(self) -> int:
        name = "ApproximateNumberOfMessagesDelayed"
        sqs = self.emulator.client("sqs")
        found = sqs.get_queue_attributes(QueueUrl=self.queue, AttributeNames=[name])
        return int(found["Attributes"][name])


@pytest.fixture(scope="module")
def scenario(deployed: Callable[[Emulator], Deployment]) -> Iterator[Scenario]:
    with Emulator() as emulator:
        samples = SampleStacks(emulator)
        samples.build()
        deployment = deployed(emulator)
        assert deployment.scan(STACK)["exitStatus"] == 0
        yield Scenario(emulator=emulator, samples=samples, deployment=deployment)


@pytest.mark.parametrize("path", sorted(ROOT.glob("events/*.json")), ids=lambda path: path.stem)
def test_sample_event_is_run_or_sent_to_the_gate(scenario: Scenario, path: Path) -> None:
    status, text = _SAMPLE_RESULTS[path.name]
    result = scenario.invoke(path)
    output = result.stdout + result.stderr
    assert result.returncode == status, output
    assert text in output
    assert "Traceback" not in output
    assert f"`{path.name}`" in (ROOT / "events" / "README.md").read_text()


def test_invoked_change_event_shows_its_scan_and_starts_none(scenario: Scenario, tmp_path: Path) -> None:
    event = tmp_path / "change.json"
    event.write_text((ROOT / "events" / "change.json").read_text().replace("/orders", "/shop-orders"))
    result = scenario.invoke(event)
    assert json.loads(result.stdout) == {"messages": 1, "scans": 1}
    assert '"logicalId": "Orders"' in result.stderr.partition("Not sent: an event for")[2]


def test_invoked_scan_shows_its_alert_and_sends_none(scenario: Scenario) -> None:
    sqs = scenario.emulator.client("sqs")
    queue = scenario.samples.get_physical_id(STACK, "Orders")
    declared = sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["VisibilityTimeout"])["Attributes"]
    sqs.set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "777"})
    result = scenario.invoke(ROOT / "events" / "scan-stack.json")
    sqs.set_queue_attributes(QueueUrl=queue, Attributes=declared)
    assert json.loads(result.stdout)["exitStatus"] == 1
    assert " to 777" in result.stderr.partition("Not sent: a message to")[2]


def test_change_event_triggers_a_partial_scan_and_an_alert(scenario: Scenario) -> None:
    latest = scenario.deployment.get_latest_report(STACK)
    scenario.edit("Invoices")
    scenario.edit("Worker")
    bucket = scenario.samples.get_physical_id(STACK, "Invoices")
    scenario.send_event("s3", "PutBucketVersioning", {"bucketName": bucket, "VersioningConfiguration": {}})
    alert = scenario.deployment.wait_for_alerts({STACK})[STACK]
    assert (alert.body["kind"], alert.body["change"]) == ("drift", "new")
    assert {change["logicalId"] for change in alert.body["findings"]} == {"Invoices"}
    report = scenario.load_report(alert)
    assert "Invoices" in report["scannedResources"]
    assert "Worker" not in report["scannedResources"]
    assert scenario.deployment.get_latest_report(STACK) == latest


def test_next_full_scan_alerts_only_the_remaining_drift(scenario: Scenario) -> None:
    assert scenario.deployment.scan(STACK)["exitStatus"] == 1
    alert = scenario.deployment.wait_for_alerts({STACK})[STACK]
    assert alert.body["updates"] == {"new": 1}
    assert (
        DATABASE_PASSWORD not in scenario.deployment.dump_reports_bucket() + scenario.deployment.dump_logs()
    )


def test_scan_is_postponed_during_a_deploy(scenario: Scenario) -> None:
    lock = {
        "owner": "pipeline",
        "timestamp": 0,
        "expiresAt": (time.time() + 900) * 1000,
        "operation": "deploy",
    }
    scenario.emulator.client("s3").put_object(
        Bucket=STATE_BUCKET, Key=f"cdkd/{STACK}/{REGION}/lock.json", Body=json.dumps(lock)
    )
    scenario.send_event(
        "iam", "PutRolePolicy", {"roleName": scenario.samples.get_physical_id(STACK, "WorkerRole")}
    )
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    while not scenario.count_delayed_messages():
        assert time.monotonic() < deadline, scenario.emulator.read_log()
        time.sleep(1)
