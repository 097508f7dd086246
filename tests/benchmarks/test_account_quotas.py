"""Measure how much API quota the default settings leave for deploys when 100 stacks share an account.

One real scan supplies the requests. Time is simulated, so results do not depend on the machine.
"""

from __future__ import annotations

import io
import zipfile
from collections.abc import Callable
from dataclasses import asdict
from typing import Any, Final

import pytest

from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind
from driftwarden.read.quotas import BACKGROUND_SHARE, INTERACTIVE_SHARE
from infra.config.cron import compute_max_interval
from infra.config.defaults import DeploymentDefaults
from infra.config.tables import ScheduledFleet, WatchedStack
from infra.scanner.schedule import compute_window_minutes, stagger_schedule
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.benchmarks.account_model import AccountModel, Usage
from tests.benchmarks.history import append_history
from tests.benchmarks.mixed_stack import DelayedClients, build, create_log_group
from tests.support.scan.lower_bound import Requests
from tests.support.scan.states import scan_states

STACKS: Final = 100
SEEDS: Final = range(10)
DEFAULTS: Final = DeploymentDefaults()


def create_function(client: Callable[[str], Any], name: str) -> str:
    package = io.BytesIO()
    with zipfile.ZipFile(package, "w") as archive:
        archive.writestr("index.py", "")
    client("lambda").create_function(
        FunctionName=name,
        Runtime="python3.12",
        Handler="index.handler",
        Role=f"arn:aws:iam::{ACCOUNT}:role/bench",
        Code={"ZipFile": package.getvalue()},
    )
    return name


MIXES: Final = {
    "30 functions": ("AWS::Lambda::Function", 30, create_function),
    "20 log groups": ("AWS::Logs::LogGroup", 20, create_log_group),
}


@pytest.fixture(scope="module")
def requests() -> dict[str, Requests]:
    """The requests of one scan of each kind of stack."""
    counted: dict[str, Requests] = {}
    with Emulator(enforce_iam=False) as emulator, emulator.as_environment():
        for name, resources in MIXES.items():
            clients = DelayedClients(0)
            (report,) = scan_states([build(emulator.client, mix=[resources])], clients)
            assert {item.outcome for item in report.resources} == {Outcome.CLEAN}
            counted[name] = clients.requests
    return counted


def report_worst(name: str, runs: list[Usage], capsys: pytest.CaptureFixture[str]) -> Usage:
    """Print and return the highest value of each figure."""
    worst = Usage(**{key: max(getattr(run, key) for run in runs) for key in asdict(runs[0])})
    append_history(f"{STACKS} stacks of {name}", **asdict(worst))
    with capsys.disabled():
        print(f"\n{STACKS} stacks of {name}, worst of {len(runs)} runs: {worst}")
    return worst


@pytest.mark.parametrize("mix", MIXES)
def test_listed_stacks_leave_half_of_each_quota(
    benchmark: Any, requests: dict[str, Requests], mix: str, capsys: pytest.CaptureFixture[str]
) -> None:
    listed = [WatchedStack(name=f"Shop{n}", region=REGION, source=SourceKind.CDKD) for n in range(STACKS)]
    stacks = [stagger_schedule(stack, listed) for stack in listed]
    minutes = [int(stack.schedule.removeprefix("cron(").split()[0]) for stack in stacks]
    window = compute_window_minutes(stacks[0])
    models = [AccountModel(requests[mix], share=BACKGROUND_SHARE, seed=seed) for seed in SEEDS]
    runs = benchmark.pedantic(lambda: [model.run_scheduled(minutes, window) for model in models])
    worst = report_worst(f"{mix}, listed", runs, capsys)
    assert worst.incomplete == 0
    assert worst.share <= 0.5


@pytest.mark.parametrize("mix", MIXES)
def test_fleet_leaves_half_of_each_quota_and_ends_before_its_next_run(
    benchmark: Any, requests: dict[str, Requests], mix: str, capsys: pytest.CaptureFixture[str]
) -> None:
    fleet = ScheduledFleet(name="all")
    models = [AccountModel(requests[mix], share=BACKGROUND_SHARE, seed=seed) for seed in SEEDS]
    runs = benchmark.pedantic(lambda: [model.run_fleet(STACKS, 1) for model in models])
    worst = report_worst(f"{mix}, fleet", runs, capsys)
    assert worst.incomplete == 0
    assert worst.share <= 0.5
    assert worst.minutes + compute_window_minutes(fleet) <= compute_max_interval(DEFAULTS.schedule)


def test_crowded_scans_are_incomplete(
    benchmark: Any, requests: dict[str, Requests], capsys: pytest.CaptureFixture[str]
) -> None:
    """The control: the model loses reads if scans start within 15 minutes and each uses a whole quota."""
    model = AccountModel(requests["30 functions"], share=INTERACTIVE_SHARE, seed=0)
    run = benchmark.pedantic(lambda: model.run_scheduled([0] * STACKS, 15))
    assert report_worst("30 functions, in 15 minutes", [run], capsys).incomplete > 0
