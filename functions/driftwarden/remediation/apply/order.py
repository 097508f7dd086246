"""Decide in which order the resources of a plan are reverted, and run the reverts concurrently in that order.

As in a stack update, a resource waits for the resources that it depends on. For example, a function depends
on its role. If both have drifted, the role is reverted first, so that it has its expected permissions by the
time the function is updated. An unrelated queue is reverted in parallel.
"""

import threading
from collections.abc import Callable, Collection, Iterator, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import contextmanager
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.items import ItemKey
from driftwarden.resources.registry import find_recreation


def add_revert_dependencies(
    context: ComparisonContext, updates: Collection[str], put_backs: Mapping[ItemKey, list[ItemKey]]
) -> dict[str, ResourceState]:
    """Return the stack's resources, by logical id, with the extra dependencies that a revert needs.

    A deleted attachment, such as a bucket policy, waits for the resources that it needs in order to be
    recreated. A removal waits until the values that it may have replaced are restored. For example, a role
    loses an added policy only after its deleted policy is back, so that it is never left with neither.

    Args:
        context: Has the stack's resources.
        updates: Logical ids of the resources that have changes to revert.
        put_backs: For each item that waits, such as a removal, the plan items that are sent first.
    """
    records = dict(context.siblings)
    for name in records.keys() & updates:
        if recreation := find_recreation(records[name].resource_type):
            required = (other.logical_id for other in recreation.requires(records[name], context))
            records[name] = replace(records[name], dependencies=(*records[name].dependencies, *required))

    pairs = {(removal.logical_id, item.logical_id) for removal, items in put_backs.items() for item in items}
    for waiting, restored in sorted(pairs):
        if waiting == restored:
            continue
        # In the template, a policy depends on its role. Keeping that order too would make a cycle.
        kept = [
            other
            for other in records[restored].dependencies
            if waiting not in {other, *_find_transitive_dependencies(other, records)}
        ]
        records[restored] = replace(records[restored], dependencies=tuple(kept))
        records[waiting] = replace(records[waiting], dependencies=(*records[waiting].dependencies, restored))
    return records


def find_dependencies(
    names: Collection[str], records: Mapping[str, ResourceState]
) -> dict[str, frozenset[str]]:
    """Map each logical id to the others in `names` that it depends on, directly or transitively.

    A cycle leaves the order undefined, so all dependencies are then dropped.
    """
    selected = frozenset(names)
    dependencies = {
        name: frozenset(_find_transitive_dependencies(name, records) & selected - {name}) for name in selected
    }
    try:
        TopologicalSorter(dependencies).prepare()
    except CycleError:
        return dict.fromkeys(dependencies, frozenset())
    return dependencies


def sort_by_dependency(names: Collection[str], records: Mapping[str, ResourceState]) -> list[str]:
    """Sort logical ids with dependencies first, breaking ties by name."""
    sorter = TopologicalSorter(find_dependencies(names, records))
    sorter.prepare()
    order: list[str] = []
    while sorter.is_active():
        ready = sorted(sorter.get_ready())
        order += ready
        sorter.done(*ready)
    return order


def _find_transitive_dependencies(name: str, records: Mapping[str, ResourceState]) -> set[str]:
    dependencies: set[str] = set()
    pending = [name]
    while pending:
        record = records.get(pending.pop())
        if record is None:
            continue
        unvisited = set(record.dependencies) - dependencies
        dependencies |= unvisited
        pending.extend(unvisited)
    return dependencies


def run_in_dependency_order[J, R](
    jobs: Mapping[str, J],
    dependencies: Mapping[str, frozenset[str]],
    work: Callable[[J], R],
    stop: threading.Event,
    concurrency: int,
    on_result: Callable[[R], None],
) -> list[R]:
    """Run `work` on all jobs concurrently and return the results in completion order.

    A job starts when its dependencies have finished, successfully or not. `on_result` runs in the calling
    thread. An interrupt sets `stop`, cancels pending jobs and waits for running ones.
    """
    results: list[R] = []
    order = TopologicalSorter(dependencies)
    order.prepare()
    with _open_pool(concurrency, stop) as pool:
        running: dict[Future[R], str] = {}
        while order.is_active():
            for name in sorted(order.get_ready()):
                running[pool.submit(work, jobs[name])] = name
            finished, _ = wait(running, return_when=FIRST_COMPLETED)
            for future in finished:
                results.append(future.result())
                on_result(results[-1])
                order.done(running.pop(future))
    return results


@contextmanager
def _open_pool(concurrency: int, stop: threading.Event) -> Iterator[ThreadPoolExecutor]:
    pool = ThreadPoolExecutor(concurrency, thread_name_prefix="revert")
    try:
        yield pool
    except BaseException:
        stop.set()
        raise
    finally:
        pool.shutdown(wait=True, cancel_futures=True)
