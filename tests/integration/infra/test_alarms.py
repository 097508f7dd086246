"""Counts alerts and alarm emails together, by evaluating the synthesized alarms while the handlers run."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

import pytest

from driftwarden.core.errors import DriftwardenError
from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.infra.alarms import AlarmSimulator
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.listed_stacks import UNAVAILABLE, ListedStacks
from tests.support.memory.one_thread import one_thread
from tests.support.paths import ROOT
from tests.support.workers import build_once

__all__ = ["memory_environment", "one_thread"]

NAMES: Final = [f"Shop{letter}" for letter in "ABCDEFGHIJKL"]
FLEET: Final = '[[fleets]]\nname = "all"\n'
TIMEOUT_MINUTES: Final = 15


def synthesize_once(factory: pytest.TempPathFactory, metrics: str, more: str = "") -> SynthesizedApp:
    def make(folder: Path) -> None:
        stack = 'source = "cloudformation"\nregion = "us-east-1"\nresource_types = ["AWS::SQS::Queue"]\n'
        stacks = "".join(f'[[stacks]]\nname = "{name}"\n{stack}' for name in NAMES)
        config = folder.with_suffix(".toml")
        config.write_text(f'[defaults]\nmetrics = "{metrics}"\n{stacks}{more}')
        synthesize(config, folder)

    return SynthesizedApp(build_once(factory, f"alarms-{metrics}", make))


@pytest.fixture(scope="module")
def apps(tmp_path_factory: pytest.TempPathFactory) -> dict[str, SynthesizedApp]:
    """A deployment for each value of `metrics`, which decides what counts as a missed scan."""
    return {
        "none": synthesize_once(tmp_path_factory, "none", FLEET),
        "stack": synthesize_once(tmp_path_factory, "stack"),
    }


class Deployment:
    """Runs the hourly schedules, and publishes the metrics that Lambda, SQS and Step Functions would.

    Attributes:
        failure: What happens to each scan. One of the keys of `FAILURES`, or "".
    """

    def __init__(
        self, app: SynthesizedApp, stacks: ListedStacks, read_output: Callable[[], str], *, is_fleet: bool
    ) -> None:
        self.stacks = stacks
        self.failure = ""
        self._app = app
        self._is_fleet = is_fleet
        self._read_output = read_output
        self._alarms = AlarmSimulator(app)
        self._dead_letters = 0
        self._scan = stacks.account.handlers.scan

    def run(self, hours: int) -> tuple[list[str], list[str]]:
        """Return the subjects of the alerts, and the alarms that notified, without the hash in their ids."""
        alerts = []
        for _ in range(hours):
            self.stacks.clock.wait(1)
            if self.failure != "is not invoked":
                alerts += self._start_schedules()
            self._alarms.put_log(self._read_output())
            queue = {"QueueName": self._find("AWS::SQS::Queue", "FailuresQueue")}
            self._alarms.set_gauge("ApproximateNumberOfMessagesVisible", queue, self._dead_letters)
        self.stacks.clock.wait(0.2)
        self._alarms.evaluate()
        alarms = [key[:-8] for key in self._alarms.notifications]
        self._alarms.notifications.clear()
        return [alert["subject"] for alert in alerts if alert["topic"] == "alerts"], alarms

    def invoke_scanner(self, event: dict[str, Any], context: Any) -> None:
        """Invoke a scanner. A fleet's run tolerates its error, and a schedule's becomes a dead letter."""
        prefix = f"Scancfn{event['stack']}"
        if self._is_fleet:
            prefix = "ScannerFunction"
        function = {"FunctionName": self._find("AWS::Lambda::Function", prefix)}
        has_failed = True
        if self.failure not in ("crashes", "times out"):
            with suppress(DriftwardenError):
                self._scan(event, context)
                has_failed = False
        # Lambda sends the metrics at the end of an invocation, with the time of its start.
        age = TIMEOUT_MINUTES if self.failure == "times out" else 0
        self._alarms.put("Invocations", function, 1, age)
        self._alarms.put("Errors", function, has_failed, age)
        self._dead_letters += has_failed and not self._is_fleet

    def _start_schedules(self) -> list[dict[str, Any]]:
        if not self._is_fleet:
            return self.stacks.scan(hours=0)
        has_failed = True
        alerts = []
        with suppress(DriftwardenError):
            alerts = self.stacks.clock.run(0, is_scheduled=True)
            has_failed = False
        machine = {"StateMachineArn": self._find("AWS::StepFunctions::StateMachine", "Machineall")}
        self._alarms.put("ExecutionsFailed" if has_failed else "ExecutionsSucceeded", machine, 1)
        return alerts

    def _find(self, resource_type: str, prefix: str) -> str:
        return next(key for key in self._app.find_resources(resource_type) if key.startswith(prefix))


Deploy = Callable[[str, list[str]], Deployment]
FORMS: Final = ["listed", "listed with metrics", "fleet"]


@pytest.fixture
def deploy(
    apps: dict[str, SynthesizedApp], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Deploy:
    def create(form: str, names: list[str]) -> Deployment:
        metrics = "stack" if form == "listed with metrics" else "none"
        monkeypatch.setenv("METRICS", metrics)
        stacks = ListedStacks(monkeypatch, names)
        deployment = Deployment(
            apps[metrics], stacks, lambda: capsys.readouterr().out, is_fleet=form == "fleet"
        )
        monkeypatch.setattr(stacks.account.handlers, "scan", deployment.invoke_scanner)
        assert deployment.run(1) == ([], [])
        return deployment

    return create


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("form", "request_text", "hours"),
    [
        *((form, "", 3) for form in FORMS),
        ("fleet", "GetTemplate", 3),
        ("listed", "", 72),
        ("fleet", "", 72),
        pytest.param("listed with metrics", "", 72, marks=pytest.mark.release),
        pytest.param("fleet", "GetTemplate", 72, marks=pytest.mark.release),
    ],
)
def test_outage_sends_its_start_and_its_end(deploy: Deploy, form: str, request_text: str, hours: int) -> None:
    """If only `GetTemplate` fails, a fleet still lists its stacks, and each fails at its own time."""
    deployment = deploy(form, NAMES)
    deployment.stacks.redeploy(NAMES[0])  # Otherwise a fleet may have no scan in three hours.
    deployment.stacks.faults["cloudformation", request_text] = UNAVAILABLE
    starts, alarms = deployment.run(hours)
    deployment.stacks.faults.clear()
    ends, later_alarms = deployment.run(1)
    assert (len(starts), len(ends), alarms + later_alarms) == (1, 1, [])


FAILURES: Final = {
    "is not invoked": ("", "Silent", "Silentall"),
    "crashes": ("", "Failed", "ScannerFailed"),
    "times out": ("", "Failed", "ScannerFailed"),
    "cannot store": ("PutObject reports/", "Failed", "ScannerFailed"),
    "cannot store its history": ("PutObject findings/", "Failed", "ScannerFailed"),
    "cannot publish": ("Publish", "Failed", "Failedall"),
}
"""The request that fails, and the end of the alarm's name for a listed stack and for a fleet."""


@contextmanager
def fail(deployment: Deployment, failure: str) -> Iterator[None]:
    """Let the scans fail as well, so that each is due, and has something to store and publish."""
    stacks = deployment.stacks
    deployment.failure = failure
    stacks.account.fault = FAILURES[failure][0]
    stacks.faults["cloudformation", "GetTemplate"] = UNAVAILABLE
    stacks.redeploy(NAMES[0])
    yield
    deployment.failure = ""
    stacks.account.fault = ""
    stacks.faults.clear()


@pytest.mark.sampled(4)
@pytest.mark.parametrize("failure", FAILURES)
@pytest.mark.parametrize("form", FORMS)
def test_failure_that_cannot_be_announced_sets_off_its_alarm_once_each_time(
    deploy: Deploy, form: str, failure: str
) -> None:
    deployment = deploy(form, NAMES[:1])
    expected = FAILURES[failure][2 if form == "fleet" else 1]
    for _ in range(2):
        with fail(deployment, failure):
            _, alarms = deployment.run(5)
        assert len([name for name in alarms if name.endswith(expected)]) == 1
        assert len(alarms) == len(set(alarms))
        assert deployment.run(3)[1] == []


@pytest.mark.sampled(2)
@pytest.mark.parametrize("folder", ["findings", "events", "latest"])
@pytest.mark.parametrize(("form", "alarm"), [("listed", "Failed"), ("fleet", "ScannerFailed")])
def test_successful_scan_that_cannot_store_a_record_sets_off_its_alarm(
    deploy: Deploy, form: str, alarm: str, folder: str
) -> None:
    deployment = deploy(form, NAMES[:1])
    deployment.stacks.redeploy(NAMES[0])
    deployment.run(1)
    deployment.stacks.account.fault = f"PutObject {folder}/"
    deployment.stacks.redeploy(NAMES[0])  # An edit alone gets a partial scan, which does not write `latest/`.
    deployment.stacks.set_port(NAMES[0], "Admin")
    alerts, alarms = deployment.run(3)
    assert any(subject.startswith("HIGH [drift]") for subject in alerts)
    assert len([name for name in alarms if name.endswith(alarm)]) == 1


@pytest.mark.parametrize(("form", "alarm"), [("listed", "Failed"), ("fleet", "ScannerFailed")])
def test_rule_change_that_cannot_be_recorded_sets_off_an_alarm(deploy: Deploy, form: str, alarm: str) -> None:
    deployment = deploy(form, NAMES[:1])
    deployment.stacks.account.objects["ignore.toml"] = b'[alerts]\ndigest_below = "critical"\n'
    deployment.stacks.account.fault = "PutObject rules/"
    deployment.stacks.redeploy(NAMES[0])
    assert any(name.endswith(alarm) for name in deployment.run(1)[1])


def test_fleet_alerts_each_time_that_its_run_cannot_invoke_the_scanner(
    deploy: Deploy, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The run can tell on-call itself, so an alarm would be a second message."""
    deployment = deploy("fleet", NAMES[:1])
    for _ in range(2):
        with monkeypatch.context() as patch:
            patch.setattr(deployment.stacks.account.handlers, "scan", lambda *_: None)
            deployment.stacks.redeploy(NAMES[0])
            assert deployment.run(5) == (["HIGH [fleet] all: watched stacks were not scanned"], [])
        ends, alarms = deployment.run(2)
        assert (len(ends), alarms) == (1, [])


def test_guide_says_what_to_do_for_each_alarm(
    apps: dict[str, SynthesizedApp], example: SynthesizedApp
) -> None:
    guide = (ROOT / "docs/guides/monitor.md").read_text(encoding="utf-8")
    section = guide.partition("## Respond to an alarm")[2].partition("\n#")[0]
    cells = re.findall(r"^\| (`.*?`) \|", section, re.MULTILINE)
    patterns = [re.sub("<[a-z]+>", ".+", name) for cell in cells for name in re.findall("`(.*?)`", cell)]
    names = {
        key[:-8] for app in (example, *apps.values()) for key in app.find_resources("AWS::CloudWatch::Alarm")
    }
    assert [name for name in names if not any(re.fullmatch(pattern, name) for pattern in patterns)] == []
    assert [pattern for pattern in patterns if not any(re.fullmatch(pattern, name) for name in names)] == []
