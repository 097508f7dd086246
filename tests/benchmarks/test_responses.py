"""Measure what on-call uses without the CLI: a stack's page, `respond`, and a plan with its page.

Each scenario runs twice at each size, because counting the round trips takes CPU time of its own.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from pkgutil import resolve_name
from typing import Any, Final

import pytest

from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.storage.store import load_valid_history
from driftwarden.gate.audit_store import AuditStore
from driftwarden.read.quotas import RateLimiter
from driftwarden.storage.keys import build_stack_page_key
from driftwarden.storage.latest import load_latest_report
from runtime.environment import FunctionEnvironment
from scripts.demo.console import list_inputs
from tests.benchmarks.features import deploy, empty_caches, list_sizes, run_command
from tests.benchmarks.figures import RecordFeature, measure
from tests.benchmarks.round_trips import observe
from tests.support.gate.busy_account import request_revert
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.ui.deployment import MemoryDeployment

_SHOP: Final = StackId(ACCOUNT, REGION, "Shop", SourceKind.CLOUDFORMATION)
_STACK_PAGE: Final = "scan_stack.storage.update_page"
_LOADING: Final = "Loading the history and the report"
_LOADING_PLAN: Final = "Loading the plan and the history"
_PLANNING: Final = "The planner's other dry runs"


class Meter:
    """Keeps either the CPU time of each feature, or its requests and its depth."""

    def __init__(self, deployment: MemoryDeployment, *, is_timing: bool) -> None:
        self.deployment = deployment
        self.figures: dict[str, dict[str, float]] = {}
        self._is_timing = is_timing

    def measure[T](self, name: str, feature: Callable[[], T]) -> T:
        """Run a feature. A scanner that it invokes is not part of its figures."""
        if not self._is_timing:
            traffic = observe(feature)
            self.figures[name] = dict(traffic.figures)
            return traffic.result

        scans = []
        invoke = self.deployment._invoke_scanner

        def invoke_scanner(event: dict[str, Any]) -> dict[str, Any]:
            before = time.process_time()
            response = invoke(event)
            scans.append(time.process_time() - before)
            return response

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(self.deployment, "_invoke_scanner", invoke_scanner)
            measured = measure(feature)
        self.figures[name] = {"cpu_seconds": round(measured.cpu_seconds - sum(scans), 2)}
        return measured.result

    @contextmanager
    def measure_step(self, name: str, target: str) -> Iterator[None]:
        """Measure the block's last call of a function, which `target` names as its caller imports it."""
        step = resolve_name(target)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(target, lambda *arguments: self.measure(name, partial(step, *arguments)))
            yield
        assert name in self.figures

    def measure_loading(self) -> None:
        bucket = FunctionEnvironment.load().bucket
        self.measure(_LOADING, lambda: (load_valid_history(bucket, _SHOP), load_latest_report(bucket, _SHOP)))

    def read_page(self) -> str:
        return self.deployment.account.objects[build_stack_page_key(_SHOP)].decode()

    def respond(self, name: str, action: str, outcome: str) -> None:
        """Use the first input of the stack's page for an action."""
        given = list_inputs(self.read_page(), action)[0] | {"name": "Ann Lee"}
        with pytest.MonkeyPatch.context() as patch:
            empty_caches(patch)
            output = self.measure(name, lambda: self.deployment.respond(given))
        assert output["outcome"] == outcome, output


def build_queues(count: int) -> dict[str, Any]:
    return {f"Q{number:03}": build_queue(f"q{number}") for number in range(count)}


def edit_twice(deployment: MemoryDeployment, count: int) -> None:
    """Change a declared and an undeclared property of each queue."""
    for number in range(count):
        deployment.edit_queue(f"q{number}", "ops", VisibilityTimeout=60, DelaySeconds=5)


def respond_to_listed_stack(meter: Meter, size: int) -> None:
    deployment = meter.deployment
    deployment.watch(**build_queues(size))
    deployment.scan()
    edit_twice(deployment, size)
    with meter.measure_step("The first page of a listed stack", _STACK_PAGE):
        deployment.scan()
    meter.measure_loading()
    meter.respond("`respond` accepts", "accept", "accepted")
    meter.respond("`respond` withdraws that", "withdraw", "withdrawn")
    meter.respond("`respond` ignores", "ignore", "ignored")
    meter.respond("`respond` withdraws the rule", "withdraw", "withdrawn")
    meter.respond("`respond` scans", "scan", "scanned")


def respond_to_fleet(meter: Meter, size: int) -> None:
    deployment = meter.deployment
    deployment.account.deploy("Shop", **build_queues(size))
    deployment.run_fleet()
    edit_twice(deployment, size)
    for name in ("The first page of a fleet's stack", "That page after the next scan"):
        with meter.measure_step(name, _STACK_PAGE), deployment.enter_handler():
            deployment.fleet.scan("Shop")
    meter.measure_loading()
    meter.respond("`respond` accepts in a fleet", "accept", "accepted")


def show_earlier_values(meter: Meter, size: int) -> None:
    """Each edit was undone after another scan, so only that scan's report has its value."""
    deployment = meter.deployment
    deployment.watch(**build_queues(size))
    deployment.scan()
    for number in range(size):
        deployment.edit_queue(f"q{number}", "ops", VisibilityTimeout=7001 + number)
        deployment.scan()
        deployment.edit_queue(f"q{number}", "ops", VisibilityTimeout=30)
    with meter.measure_step("A stack's page with earlier values", _STACK_PAGE):
        deployment.scan()
    meter.measure_loading()
    assert f">{7000 + size}<" in meter.read_page()


def plan_revert(meter: Meter, size: int) -> None:
    """The last dry run tries a resource again only if it has both a change and a removal."""
    deployment, gate = meter.deployment, meter.deployment.gate
    deployment.watch(**build_queues(size))
    deployment.scan()
    edit_twice(deployment, size)
    deployment.scan()
    with (
        meter.measure_step(_PLANNING, "driftwarden.gate.stack_settings.plan_stack"),
        meter.measure_step("The planner's last dry run", "driftwarden.gate.stack_settings.settle_plan"),
        meter.measure_step("A plan's page", "request_approval.handler.store_running_page"),
    ):
        plan = request_revert(deployment, source="cloudformation", removals=True)
    assert (plan["resources"], plan["removals"]) == (size, size)

    with meter.measure_step(
        "The last dry run of `drift --revert`", "driftwarden.cli.commands.drift.revert.settle_plan"
    ):
        run_command(
            "drift", "Shop", "--source=cloudformation", "--revert", "--remove-undeclared", "--dry-run"
        )

    store = AuditStore(FunctionEnvironment.load().bucket)
    meter.measure(_LOADING_PLAN, lambda: store.get_history(store.get_plan(_SHOP.ref, plan["planId"]).plan))
    with deployment.enter_handler():
        gate.decide(plan, "reject")
        with meter.measure_step(
            "A plan's page with its outcome", "request_approval.outcomes.store_outcome_page"
        ):
            gate.notify(plan, "rejected", at=datetime.now(UTC))
    (page,) = (body for key, body in deployment.account.objects.items() if key.startswith("values/requests/"))
    assert b"Rejected" in page
    assert f"Q{size - 1:03}".encode() in page


SCENARIOS: Final = {
    "listed": (50, "queues with two edits", respond_to_listed_stack),
    "fleet": (50, "queues with two edits", respond_to_fleet),
    "reports": (3, "reports", show_earlier_values),
    "plan": (50, "queues with two edits", plan_revert),
}
FLOORS: Final = {
    "The first page of a listed stack": (3, _LOADING),
    "`respond` accepts": (7, _LOADING),
    "`respond` withdraws that": (6, _LOADING),
    "`respond` ignores": (6, _LOADING),
    "`respond` withdraws the rule": (6, _LOADING),
    "`respond` scans": (3, _LOADING),
    "The first page of a fleet's stack": (3, _LOADING),
    "That page after the next scan": (2, _LOADING),
    "`respond` accepts in a fleet": (7, _LOADING),
    "A stack's page with earlier values": (2, _LOADING),
    "The planner's last dry run": (0, _PLANNING),
    "The last dry run of `drift --revert`": (0, _PLANNING),
    "A plan's page": (3, _LOADING_PLAN),
    "A plan's page with its outcome": (1, _LOADING_PLAN),
}
"""Each feature's least depth, and the work with which its CPU time is compared."""


@pytest.fixture(autouse=True)
def skip_pacing(monkeypatch: pytest.MonkeyPatch) -> None:
    """The steps between the measured ones would wait for CloudFormation's quota."""
    monkeypatch.setattr(RateLimiter, "reserve", lambda *_: 0)


def measure_size(scenario: Callable[[Meter, int], None], size: int) -> dict[str, dict[str, float]]:
    """Return the figures by feature. The first run also imports the code, and compiles the templates."""
    runs = []
    for is_timing in (False, True):
        with deploy() as deployment:
            meter = Meter(deployment, is_timing=is_timing)
            scenario(meter, size)
        runs.append(meter.figures)
    counted, timed = runs
    return {name: counted[name] | timed[name] for name in counted}


@pytest.mark.parametrize("subject", SCENARIOS)
def test_responses(record_feature: RecordFeature, subject: str) -> None:
    size, unit, scenario = SCENARIOS[subject]
    usual, large = (measure_size(scenario, count) for count in list_sizes(size))
    for name in filter(FLOORS.__contains__, usual):
        depth, work = FLOORS[name]
        seconds = large[work]["cpu_seconds"] / 10
        floor = f"depth {depth}. {work}: {seconds:.3f} CPU seconds"
        record_feature(f"{name}, {size} {unit}", usual[name], large[name], floor=floor)
