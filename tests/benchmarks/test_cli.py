"""Measure `driftwarden drift` from its start to its exit, through the shared latency proxy."""

from collections.abc import Iterator
from dataclasses import asdict

import pytest

from scripts.emulator.server import Emulator
from tests.benchmarks.figures import Record
from tests.benchmarks.mixed_stack import RESOURCES
from tests.benchmarks.proxied_emulator import (
    ProxiedEmulator,
    start_proxy,
)
from tests.benchmarks.sizes import choose


@pytest.fixture(scope="module")
def proxied(emulator: Emulator) -> Iterator[ProxiedEmulator]:
    with start_proxy(emulator) as target:
        target.deploy()
        yield target


@pytest.mark.parametrize("milliseconds", choose(tiny=[40], full=[0, 40]))
@pytest.mark.parametrize("times", choose(tiny=[1], full=[1, 5]))
def test_whole_command(record: Record, proxied: ProxiedEmulator, times: int, milliseconds: int) -> None:
    proxied.call_proxy(f"/delay/{milliseconds}")
    used = proxied.scan(times * RESOURCES)
    assert used.requests > times * RESOURCES
    record(f"drift, {times * 300} resources at {milliseconds} ms", **asdict(used))
