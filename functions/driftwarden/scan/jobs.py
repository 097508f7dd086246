"""Run the reads of several stacks concurrently, after the batch requests that they depend on."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import TypeAlias, TypeVar

from driftwarden.core.model import (
    ResourceState,
    StackState,
)
from driftwarden.core.selector import ResourceSelector
from driftwarden.resources.skipped import should_read
from driftwarden.scan.read.api import create_read_context
from driftwarden.scan.read.batch import plan_batch_requests
from driftwarden.scan.read.context import ReadContext
from driftwarden.scan.read.prefetch_cache import PrefetchedResponses
from driftwarden.scan.read.scheduler import ReadJob, ReadScheduler
from driftwarden.scan.resource import ResourceScanner

T = TypeVar("T")

ProgressCallback: TypeAlias = Callable[[int, int], None]
"""Called with (finished, total) after each resource."""


def scan_resources(
    scanners: Sequence[ResourceScanner],
    scan_one: Callable[[ResourceScanner, ResourceState, PrefetchedResponses], T],
    progress: ProgressCallback | None,
    only: ResourceSelector,
) -> list[list[T]]:
    """Run `scan_one` concurrently on the selected resources; group the results by scanner."""
    contexts: list[tuple[ReadContext, PrefetchedResponses]] = []
    owners: list[int] = []
    for number, scanner in enumerate(scanners):
        for record in select_resources(scanner.state, only):
            contexts.append((create_read_context(record, scanner.access, scanner.state.records), {}))
            owners.append(number)
    batches = _create_batch_jobs(contexts)
    jobs = [
        ReadJob(
            service=context.spec.service,
            region=context.region,
            calls=len(context.spec.calls) + len(context.spec.extra_read_calls),
            run=partial(scan_one, scanners[number], context.record, prefetched),
            depends_on=tuple(batches[id(prefetched)]),
        )
        for number, (context, prefetched) in zip(owners, contexts, strict=True)
    ]
    scheduler = scanners[0].access.scheduler if scanners else ReadScheduler()
    found = scheduler.run_all(jobs, on_progress=(lambda n: progress(n, len(jobs))) if progress else None)
    by_scanner: list[list[T]] = [[] for _ in scanners]
    for number, result in zip(owners, found, strict=True):
        by_scanner[number].append(result)
    return by_scanner


def _create_batch_jobs(
    contexts: Iterable[tuple[ReadContext, PrefetchedResponses]],
) -> Mapping[int, Sequence[ReadJob[None]]]:
    """Create the batch jobs, keyed by the `id()` of each cache that they fill."""
    found: dict[int, list[ReadJob[None]]] = defaultdict(list)
    for request in plan_batch_requests(contexts):
        job = ReadJob(service=request.service, region=request.access.region, calls=1, run=request.run)
        for prefetched in request.caches:
            found[id(prefetched)].append(job)
    return found


def select_resources(state: StackState, only: ResourceSelector) -> Iterable[ResourceState]:
    """Return the selected resources whose type can be read."""
    return (r for r in state.records.values() if should_read(r.resource_type) and only.includes(r.logical_id))
