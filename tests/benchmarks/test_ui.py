"""Measure the CPU time of the UI's pages, for 300 listed stacks with 12 distinct edits each."""

from __future__ import annotations

import time
from datetime import timedelta
from typing import Any

import pytest

from tests.benchmarks.history import append_history
from tests.support import clock
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment, empty

__all__ = ["empty", "memory_environment"]

STACKS = 300
FINDINGS = 12


def deploy_drifted_stacks(deployment: MemoryDeployment) -> None:
    for number in range(STACKS):
        name = f"Shop{number}"
        queues = {f"Queue{i}": build_queue(f"{name}-{i}") for i in range(FINDINGS)}
        deployment.watch(name, "cloudformation", **queues)
        for i in range(FINDINGS):
            deployment.edit_queue(f"{name}-{i}", VisibilityTimeout=100 + number * FINDINGS + i)
        deployment.scan(name)


def measure_pages(deployment: MemoryDeployment) -> dict[str, float]:
    browser = Browser()
    seconds = {}

    def measure(name: str, path: str) -> Page:
        started = time.process_time()
        page = browser.open(path)
        seconds[name] = round(time.process_time() - started, 2)
        assert page.status == 200, page.text
        return page

    first = measure("first", "/")
    assert "3,600 in 300 of 300 stacks" in first.text
    paths = {
        "overview": "/",
        "search": "/?text=queue",
        "stack": first.follow("Shop").path,
        "edit": f"/edits/{first.edit_ids[0]}",
        "history": "/history",
    }
    for name, path in paths.items():
        clock.advance(timedelta(minutes=1))
        measure(f"{name}_expired", path)
        measure(name, path)
        deployment.edit_queue("Shop0-0", VisibilityTimeout=len(seconds))
        deployment.scan("Shop0")
        clock.advance(timedelta(minutes=1))
        measure(f"{name}_changed", path)
    return seconds


def test_pages(benchmark: Any, empty: MemoryDeployment, capsys: pytest.CaptureFixture[str]) -> None:
    deploy_drifted_stacks(empty)
    seconds = benchmark.pedantic(measure_pages, args=[empty], rounds=1, iterations=1)
    append_history("ui", cpu_seconds=seconds)
    with capsys.disabled():
        print(f"\nCPU seconds: {seconds}")
