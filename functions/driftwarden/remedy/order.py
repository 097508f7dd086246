"""Order reverts as a deployment does: dependencies first."""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection, Iterator, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import contextmanager
from graphlib import CycleError, TopologicalSorter
from typing import TypeVar

from driftwarden.model import Record

J = TypeVar("J")
R = TypeVar("R")


def waits_for(names: Collection[str], records: Mapping[str, Record]) -> dict[str, frozenset[str]]:
    """Map each logical id to the others in `names` that it depends on, directly or transitively.

    A cycle leaves the order undefined, so all dependencies are then dropped.
    """
    wanted = frozenset(names)
    found = {name: frozenset(_above(name, records) & wanted - {name}) for name in wanted}
    try:
        TopologicalSorter(found).prepare()
    except CycleError:
        return dict.fromkeys(found, frozenset())
    return found


def ranked(names: Collection[str], records: Mapping[str, Record]) -> list[str]:
    """Sort logical ids with dependencies first, breaking ties by name."""
    sorter = TopologicalSorter(waits_for(names, records))
    sorter.prepare()
    order: list[str] = []
    while sorter.is_active():
        ready = sorted(sorter.get_ready())
        order += ready
        sorter.done(*ready)
    return order


def _above(name: str, records: Mapping[str, Record]) -> set[str]:
    found: set[str] = set()
    pending = [name]
    while pending:
        record = records.get(pending.pop())
        more = set(record.dependencies) - found if record else set()
        found |= more
        pending.extend(more)
    return found


def side_by_side(
    jobs: Mapping[str, J],
    waits: Mapping[str, frozenset[str]],
    work: Callable[[J], R],
    stop: threading.Event,
    concurrency: int,
    told: Callable[[R], None],
) -> list[R]:
    """Run `work` on all jobs concurrently and return the results in completion order.

    A job starts when its dependencies have finished, successfully or not. `on_result` runs in the calling
    thread. An interrupt sets `stop`, cancels pending jobs and waits for running ones.
    """
    results: list[R] = []
    order = TopologicalSorter(waits)
    order.prepare()
    with _pool(concurrency, stop) as pool:
        running: dict[Future[R], str] = {}
        while order.is_active():
            running |= {pool.submit(work, jobs[name]): name for name in sorted(order.get_ready())}
            finished, _ = wait(running, return_when=FIRST_COMPLETED)
            for future in finished:
                results.append(future.result())
                told(results[-1])
                order.done(running.pop(future))
    return results


@contextmanager
def _pool(concurrency: int, stop: threading.Event) -> Iterator[ThreadPoolExecutor]:
    pool = ThreadPoolExecutor(concurrency, thread_name_prefix="revert")
    try:
        yield pool
    except BaseException:
        stop.set()
        raise
    finally:
        pool.shutdown(wait=True, cancel_futures=True)
