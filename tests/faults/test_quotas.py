"""Concurrent scans share an account's quotas without failing reads."""

from __future__ import annotations

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import botocore.endpoint
import pytest

from driftwarden.model import Outcome
from driftwarden.read import limits, pool
from tests.faults.conftest import Line
from tests.faults.quotas import Account, Clock

pytestmark = pytest.mark.e2e

SCANS = 20
MACHINES = 8


@pytest.fixture
def account(world: Line, monkeypatch: pytest.MonkeyPatch) -> Iterator[Account]:
    """Enforce quotas, with the scans and the throttler on one virtual clock."""
    clock = Clock(per_second=500)
    monkeypatch.setattr(botocore.endpoint, "time", clock)
    monkeypatch.setattr(limits, "time", clock)
    monkeypatch.setattr(pool, "time", clock)
    made = Account(clock=clock.tick)
    with world.emulator.as_environment():
        os.environ["AWS_ENDPOINT_URL"] = world.proxy.endpoint
        world.proxy.plan(made)
        yield made
        world.proxy.plan()


def test_concurrent_scans_lose_no_reads_to_throttling(account: Account, world: Line) -> None:
    # State machines are read individually; a batched type would not reach the quota.
    states = world.client("stepfunctions")
    definition, role = (
        '{"StartAt":"Done","States":{"Done":{"Type":"Succeed"}}}',
        "arn:aws:iam::000000000000:role/r",
    )
    rows = {}
    for number in range(MACHINES):
        name = f"quota-{number}"
        made = states.create_state_machine(name=name, definition=definition, roleArn=role)
        rows[f"M{number}"] = {
            "resourceType": "AWS::StepFunctions::StateMachine",
            "physicalId": made["stateMachineArn"],
            "properties": {"StateMachineName": name, "DefinitionString": definition, "RoleArn": role},
        }
    world.save("Crowd", rows)
    with ThreadPoolExecutor(SCANS) as threads:
        reports = list(threads.map(world.scan, ["Crowd"] * SCANS))
    asked = "states:DescribeStateMachine"
    assert account.throttled[asked], "no request was throttled"
    assert {finding.outcome for report in reports for finding in report.findings} == {Outcome.CLEAN}
    assert account.asked[asked] - account.throttled[asked] == SCANS * MACHINES
