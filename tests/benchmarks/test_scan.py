"""Measure a scan of 300 resources with and without network latency."""

from collections.abc import Iterator
from dataclasses import asdict

import pytest

from driftwarden.core.findings import StackReport
from driftwarden.core.model import Outcome, StackState
from scripts.emulator.server import Emulator
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.mixed_stack import DelayedClients, build
from tests.benchmarks.sizes import choose
from tests.support.scan.lower_bound import DurationLowerBound, measure_cpu_per_call
from tests.support.scan.states import scan_states


@pytest.fixture(scope="module")
def stack(emulator: Emulator) -> Iterator[StackState]:
    with emulator.as_environment():
        yield build(emulator.client)


@pytest.mark.parametrize("milliseconds", choose(tiny=[40], full=[0, 40]))
def test_scan_of_300_resources(record: Record, stack: StackState, milliseconds: int) -> None:
    clients = DelayedClients(0)

    def run() -> list[StackReport]:
        nonlocal clients
        clients = DelayedClients(milliseconds / 1000)
        return scan_states([stack], clients)

    measured = measure(run, rounds=2)
    (report,) = measured.result
    assert [f for f in report.resources if f.outcome is not Outcome.CLEAN] == []
    floor = DurationLowerBound.estimate(
        clients.requests, delay=milliseconds / 1000, cpu_per_call=measure_cpu_per_call()
    )
    record(
        f"300 resources at {milliseconds} ms",
        seconds=measured.seconds,
        cpu_seconds=measured.cpu_seconds,
        requests=clients.requests.total(),
        floor={reason: round(seconds, 3) for reason, seconds in asdict(floor).items()},
        ratio=round(measured.seconds / floor.seconds, 2),
    )
