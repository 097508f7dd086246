"""Measure `driftwarden drift` against a sequential reader, through the shared latency proxy."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from tests.benchmarks.history import append_history
from tests.benchmarks.proxied_emulator import (
    ProxiedEmulator,
    Usage,
    start_proxied_emulator,
)
from tests.benchmarks.sequential import time_sequential_reads


@pytest.fixture(scope="module")
def proxied() -> Iterator[ProxiedEmulator]:
    with start_proxied_emulator() as target:
        target.deploy()
        yield target


@pytest.mark.parametrize("milliseconds", [0, 40])
@pytest.mark.parametrize("resources", [300, 1500])
def test_cli_against_sequential_reads(
    benchmark: Any,
    proxied: ProxiedEmulator,
    resources: int,
    milliseconds: int,
    capsys: pytest.CaptureFixture[str],
) -> None:
    proxied.call_proxy(f"/delay/{milliseconds}")
    runs: list[Usage] = []
    benchmark.pedantic(lambda: runs.append(proxied.scan(resources)), rounds=3, iterations=1)
    best = min(runs, key=lambda used: used.seconds)
    # Extrapolate from a sample: reading every resource takes minutes.
    sample = proxied.records[:: 50 if milliseconds else 10]
    sequential = time_sequential_reads(sample, proxied.emulator.client) / len(sample) * resources
    append_history(
        f"drift, {resources} resources at {milliseconds} ms",
        seconds=round(best.seconds, 2),
        cpu=round(best.cpu, 2),
        requests=best.requests,
        memory=best.memory,
        one_by_one=round(sequential, 1),
        ratio=round(sequential / best.seconds, 1),
    )
    with capsys.disabled():
        print(f"\n{resources:,} resources at {milliseconds} ms: {best}; one by one {sequential:.1f} s")
