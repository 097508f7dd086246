"""Measure how much API quota the default settings leave for deploys when 100 stacks share an account.

One real scan supplies the requests. Time is simulated, so results do not depend on the machine.
"""

import io
import zipfile
from collections.abc import Callable
from dataclasses import asdict
from typing import Any, Final

import pytest

from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind
from driftwarden.read.quotas import BACKGROUND_SHARE, INTERACTIVE_SHARE
from driftwarden_cdk.config.cron import compute_max_interval
from driftwarden_cdk.config.defaults import DeploymentDefaults
from driftwarden_cdk.config.tables import ScheduledFleet, WatchedStack
from driftwarden_cdk.scanner.schedule import compute_window_minutes, stagger_schedule
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.benchmarks.account_model import AccountModel, Usage
from tests.benchmarks.figures import Record
from tests.benchmarks.mixed_stack import DelayedClients, build, create_log_group
from tests.benchmarks.sizes import IS_FULL, choose
from tests.support.scan.lower_bound import Requests
from tests.support.scan.states import scan_states

STACKS: Final = 100
SEEDS: Final = range(choose(tiny=1, full=10))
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
    "30 functions": ("AWS::Lambda::Function", choose(tiny=1, full=30), create_function),
    "20 log groups": ("AWS::Logs::LogGroup", choose(tiny=1, full=20), create_log_group),
}


@pytest.fixture(scope="module")
def requests(emulator: Emulator) -> dict[str, Requests]:
    """The requests of one scan of each kind of stack."""
    counted: dict[str, Requests] = {}
    with emulator.as_environment():
        for name, resources in MIXES.items():
            clients = DelayedClients(0)
            (report,) = scan_states([build(emulator.client, mix=[resources])], clients)
            assert {item.outcome for item in report.resources} == {Outcome.CLEAN}
            counted[name] = clients.requests
    return counted


def find_worst(runs: list[Usage]) -> Usage:
    """Return the highest value of each figure."""
    return Usage(**{key: max(getattr(run, key) for run in runs) for key in asdict(runs[0])})


@pytest.mark.parametrize("mix", MIXES)
def test_listed_stacks_leave_half_of_each_quota(
    record: Record, requests: dict[str, Requests], mix: str
) -> None:
    listed = [WatchedStack(name=f"Shop{n}", region=REGION, source=SourceKind.CDKD) for n in range(STACKS)]
    stacks = [stagger_schedule(stack, listed) for stack in listed]
    minutes = [int(stack.schedule.removeprefix("cron(").split()[0]) for stack in stacks]
    window = compute_window_minutes(stacks[0])
    models = [AccountModel(requests[mix], share=BACKGROUND_SHARE, seed=seed) for seed in SEEDS]
    worst = find_worst([model.run_scheduled(minutes, window) for model in models])
    record(f"100 stacks of {mix}, listed", requests=sum(requests[mix].values()), **asdict(worst))
    assert worst.incomplete == 0
    assert worst.share <= 0.5


@pytest.mark.parametrize("mix", MIXES)
def test_fleet_leaves_half_of_each_quota(record: Record, requests: dict[str, Requests], mix: str) -> None:
    fleet = ScheduledFleet(name="all")
    models = [AccountModel(requests[mix], share=BACKGROUND_SHARE, seed=seed) for seed in SEEDS]
    worst = find_worst([model.run_fleet(STACKS, 1) for model in models])
    # A run that starts at the end of its time window should end before the next run.
    goal = compute_max_interval(DEFAULTS.schedule) - compute_window_minutes(fleet)
    record(f"100 stacks of {mix}, fleet", goal_minutes=goal, **asdict(worst))
    assert worst.incomplete == 0
    assert worst.share <= 0.5


def test_only_crowded_scans_are_incomplete(record: Record, requests: dict[str, Requests]) -> None:
    """The control: large scans lose reads if they start within 15 minutes and each uses a whole quota."""
    model = AccountModel(requests["30 functions"], share=INTERACTIVE_SHARE, seed=0)
    run = model.run_scheduled([0] * STACKS, 15)
    record("100 stacks of 30 functions, in 15 minutes", incomplete=run.incomplete)
    assert (run.incomplete > 0) == IS_FULL
