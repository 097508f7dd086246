"""Concurrent scans share an account's quotas without failing reads."""

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import botocore.endpoint
import pytest

from driftwarden.core.model import Outcome
from driftwarden.read import quotas, scheduler
from tests.support.faults.harness import FaultHarness
from tests.support.faults.quotas import AccountThrottler, VirtualClock

SCANS = 20
MACHINES = 8


@pytest.fixture
def account(shared_harness: FaultHarness, monkeypatch: pytest.MonkeyPatch) -> Iterator[AccountThrottler]:
    """Enforce quotas, with the scans and the throttler on one virtual clock."""
    clock = VirtualClock(per_second=500)
    monkeypatch.setattr(botocore.endpoint, "time", clock)
    monkeypatch.setattr(quotas, "time", clock)
    monkeypatch.setattr(scheduler, "time", clock)
    throttler = AccountThrottler(clock=clock.tick)
    with shared_harness.emulator.as_environment():
        os.environ["AWS_ENDPOINT_URL"] = shared_harness.proxy.endpoint
        shared_harness.proxy.set_plan(throttler)
        yield throttler
        shared_harness.proxy.set_plan()


def test_concurrent_scans_lose_no_reads_to_throttling(
    account: AccountThrottler, shared_harness: FaultHarness
) -> None:
    # State machines are read individually; a batched type would not reach the quota.
    states = shared_harness.client("stepfunctions")
    definition, role = (
        '{"StartAt":"Done","States":{"Done":{"Type":"Succeed"}}}',
        "arn:aws:iam::000000000000:role/r",
    )
    rows = {}
    for number in range(MACHINES):
        name = f"quota-{number}"
        machine = states.create_state_machine(name=name, definition=definition, roleArn=role)
        rows[f"M{number}"] = {
            "resourceType": "AWS::StepFunctions::StateMachine",
            "physicalId": machine["stateMachineArn"],
            "properties": {"StateMachineName": name, "DefinitionString": definition, "RoleArn": role},
        }
    shared_harness.save_state("Crowd", rows)
    with ThreadPoolExecutor(SCANS) as threads:
        reports = list(threads.map(shared_harness.scan, ["Crowd"] * SCANS))
    operation = "states:DescribeStateMachine"
    assert account.throttled[operation], "no request was throttled"
    assert {item.outcome for report in reports for item in report.resources} == {Outcome.CLEAN}
    assert account.requests[operation] - account.throttled[operation] == SCANS * MACHINES
