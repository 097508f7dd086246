"""Measure a scan of 300 resources with and without network latency."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import Any

import pytest

from driftwarden.core.findings import StackReport
from driftwarden.core.model import Outcome, StackState
from scripts.emulator.server import Emulator
from tests.benchmarks.mixed_stack import DelayedClients, build
from tests.support.scan.lower_bound import DurationLowerBound, measure_cpu_per_call, record_result
from tests.support.scan.states import scan_states


@pytest.fixture(scope="module")
def stack() -> Iterator[StackState]:
    with Emulator(enforce_iam=False) as emulator, emulator.as_environment():
        yield build(emulator.client)


@pytest.mark.parametrize("milliseconds", [0, 40])
def test_scan_of_300_resources(
    benchmark: Any, stack: StackState, milliseconds: int, capsys: pytest.CaptureFixture[str]
) -> None:
    clients = DelayedClients(0)

    def run() -> list[StackReport]:
        nonlocal clients
        clients = DelayedClients(milliseconds / 1000)
        return scan_states([stack], clients)

    (report,) = benchmark.pedantic(run, rounds=3, iterations=1)
    assert [f for f in report.resources if f.outcome is not Outcome.CLEAN] == []
    floor = DurationLowerBound.estimate(
        clients.requests, delay=milliseconds / 1000, cpu_per_call=measure_cpu_per_call()
    )
    with capsys.disabled():
        name = f"300 resources at {milliseconds} ms"
        sys.stdout.write(f"\n{record_result(name, benchmark.stats.stats.min, clients.requests, floor)}\n")
