"""Measure the requests and the depth of reverts, through the gate's functions, the CLI and the UI."""

from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from typing import Any, NamedTuple

import pytest

from driftwarden.read.quotas import RateLimiter
from tests.benchmarks.features import deploy, empty_caches, hide_bucket_name, list_sizes, run_command
from tests.benchmarks.figures import RecordFeature
from tests.benchmarks.round_trips import observe
from tests.support.gate.busy_account import (
    attach_policy,
    deploy_other_stacks,
    edit_queues,
    nest_stacks,
    request_revert,
)
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment


class Row(NamedTuple):
    """`floor` is the least depth at the usual size."""

    name: str
    floor: int
    figures: dict[str, int]


class Meter:
    """Runs features, checks that each result contains a text, and keeps their figures."""

    def __init__(self, deployment: MemoryDeployment) -> None:
        self.deployment = deployment
        self.rows: list[Row] = []

    def measure(self, name: str, floor: int, expected: str, feature: Callable[[], Any]) -> Any:
        traffic = observe(feature)
        assert expected in str(traffic.result), name
        self.rows.append(Row(name, floor, traffic.figures))
        return traffic.result

    def invoke(self, name: str, floor: int, expected: str, step: Callable[[], Any]) -> Any:
        with pytest.MonkeyPatch.context() as patch, self.deployment.enter_handler():
            empty_caches(patch)
            return self.measure(name, floor, expected, step)

    def run(self, name: str, floor: int, expected: str, *arguments: str) -> None:
        self.measure(name, floor, expected, lambda: run_command(*arguments).output)

    def open(self, name: str, floor: int, expected: str, path: str) -> None:
        with hide_bucket_name():
            self.measure(name, floor, expected, lambda: Browser().open(path).text)


def revert_policy(meter: Meter, size: int) -> None:
    deployment, gate = meter.deployment, meter.deployment.gate
    deploy_other_stacks(deployment, size)
    ids = attach_policy(deployment)
    plan = meter.invoke("Plan a policy's removal", 40, "planned", lambda: gate.plan(findings=ids))
    with deployment.enter_handler():
        gate.request_approval(plan, requested_at=datetime.now(UTC))
        gate.decide(plan)
    meter.invoke("Execute that plan", 55, "'reverted': 1", lambda: gate.execute(plan))


def revert_queues(meter: Meter, size: int) -> None:
    gate = meter.deployment.gate
    edit_queues(meter.deployment, size)
    plan = meter.invoke("Plan a revert", 20, "planned", lambda: gate.plan(source="cloudformation"))
    short_id = plan["planId"][:12]
    now = datetime.now(UTC)
    meter.invoke("Ask for approval", 5, "expiresAt", lambda: gate.request_approval(plan, requested_at=now))
    meter.run("`revert show`", 4, "waiting for approval", "revert", "show", short_id)
    meter.open("The UI's plan page", 4, "VisibilityTimeout", f"/plans/{short_id}")
    meter.invoke("Record a decision", 6, "approve", lambda: gate.decide(plan))
    meter.invoke("Execute a revert", 70, f"'reverted': {size}", lambda: gate.execute(plan))
    meter.invoke("Verify a revert", 18, f"'inSync': {size}", lambda: gate.verify(plan))
    meter.invoke("Publish the outcome", 8, "'ending': 'reverted'", lambda: gate.notify(plan, at=now))


def revert_directly(meter: Meter, size: int) -> None:
    edit_queues(meter.deployment, size)
    arguments = ("drift", "Shop", "--source", "cloudformation", "--revert", "--yes")
    meter.run("`drift --revert`", 35, f"{size} reverted", *arguments)


def check_nested_stacks(meter: Meter, size: int) -> None:
    nest_stacks(meter.deployment, size)
    gate = meter.deployment.gate
    meter.invoke("Plan for a parent stack", 25, "Shop~Part0", lambda: gate.plan(source="cloudformation"))


def review_requests(meter: Meter, size: int) -> None:
    deployment = meter.deployment
    names = [f"App{number}" for number in range(size)]
    for name in names:
        deployment.watch(name)
        deployment.scan(name)
    first, *others = [deployment.drift(name, "ops", VisibilityTimeout=60) for name in names]
    plan_ids = [request_revert(deployment, findings=[finding])["planId"][:12] for finding in others]
    meter.run("`revert request`", 4, "awaiting approval", "revert", "request", first, "--reason", "undo")
    meter.run("`revert list`", 5, plan_ids[0], "revert", "list")
    meter.open("The UI's approvals page", 5, "App0", "/approvals")
    meter.run("`revert approve` for one", 6, "Approved.", "revert", "approve", plan_ids[0])


def send_notices(meter: Meter, size: int) -> None:
    gate = meter.deployment.gate
    edit_queues(meter.deployment, size)
    plan = request_revert(meter.deployment, source="cloudformation")
    meter.invoke("Remind the approvers", 5, "True", lambda: gate.remind(plan))
    with meter.deployment.enter_handler():
        gate.decide(plan)
    locked = {"Error": "LockHeld", "Cause": '{"errorMessage": "Stack Shop is being deployed."}'}
    meter.invoke("Say that a revert waits", 4, "'notified': True", lambda: gate.wait(plan, **locked))


def approve_together(meter: Meter, size: int) -> None:
    deployment = meter.deployment
    plan_ids = []
    for name in (f"App{number}" for number in range(size)):
        deployment.watch(name)
        deployment.scan(name)
        finding = deployment.drift(name, "ops", VisibilityTimeout=60)
        plan_ids.append(request_revert(deployment, findings=[finding])["planId"][:12])
    meter.run("`revert reject`", 4, "Rejected", "revert", "reject", plan_ids[0], "--reason", "a fix")
    meter.run("`revert cancel`", 4, "Cancelled", "revert", "cancel", plan_ids[1], "--reason", "a fix")
    plan_ids[:2] = (
        request_revert(deployment, stack=name, source="cloudformation")["planId"][:12]
        for name in ("App0", "App1")
    )
    meter.run("`revert approve` for all", 6, f"approved {size} of {size}", "revert", "approve", *plan_ids)


SCENARIOS = {
    "other stacks": (100, revert_policy),
    "edited queues": (30, revert_queues),
    "queues": (10, revert_directly),
    "nested stacks": (3, check_nested_stacks),
    "requests": (4, review_requests),
    "plans": (4, approve_together),
    "queues in a plan": (5, send_notices),
}


@pytest.fixture(autouse=True)
def skip_pacing(monkeypatch: pytest.MonkeyPatch) -> None:
    """The steps between the measured ones would wait for CloudFormation's quota."""
    monkeypatch.setattr(RateLimiter, "reserve", lambda *_: 0)


def measure_sizes(usual: int, scenario: Callable[[Meter, int], None]) -> Iterator[list[Row]]:
    for size in list_sizes(usual):
        with deploy() as deployment:
            meter = Meter(deployment)
            scenario(meter, size)
        yield meter.rows


@pytest.mark.parametrize("unit", SCENARIOS)
def test_reverts(record_feature: RecordFeature, unit: str) -> None:
    size, scenario = SCENARIOS[unit]
    for usual, large in zip(*measure_sizes(size, scenario), strict=True):
        name = f"{usual.name}, {size} {unit}"
        record_feature(name, usual.figures, large.figures, floor=f"depth {usual.floor}")
