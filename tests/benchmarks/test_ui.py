"""Measure the CPU time of the UI's pages, for 300 listed stacks with 12 distinct edits each."""

import time
from datetime import timedelta

from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import choose
from tests.support import clock
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment, empty

__all__ = ["empty", "memory_environment"]

STACKS = choose(tiny=2, full=300)
FINDINGS = choose(tiny=2, full=12)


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

    def open_page(name: str, path: str) -> Page:
        started = time.process_time()
        page = browser.open(path)
        seconds[name] = round(time.process_time() - started, 2)
        assert page.status == 200, page.text
        return page

    first = open_page("first", "/")
    assert f"{STACKS * FINDINGS:,} in {STACKS} of {STACKS} stacks" in first.text
    paths = {
        "overview": "/",
        "search": "/?text=queue",
        "stack": first.follow("Shop").path,
        "edit": f"/edits/{first.edit_ids[0]}",
        "history": "/history",
    }
    for name, path in paths.items():
        clock.advance(timedelta(minutes=1))
        open_page(f"{name}_expired", path)
        open_page(name, path)
        deployment.edit_queue("Shop0-0", VisibilityTimeout=len(seconds))
        deployment.scan("Shop0")
        clock.advance(timedelta(minutes=1))
        open_page(f"{name}_changed", path)
    return seconds


def test_pages(record: Record, empty: MemoryDeployment) -> None:
    deploy_drifted_stacks(empty)
    seconds = measure_pages(empty)
    record("the UI's first page", cpu_seconds=seconds.pop("first"))
    record("the UI's slowest later page", cpu_seconds=max(seconds.values()), pages=seconds)

    browser = Browser()
    browser.open("/")
    for name in ("first", "next"):
        empty.requests.clear()
        search = measure(lambda: browser.open("/history?text=Shop1-1+VisibilityTimeout"))
        assert "Unreadable reports: 0" in search.result.text
        record(
            f"the UI's {name} search of the history",
            cpu_seconds=search.cpu_seconds,
            requests=len(empty.requests),
        )
