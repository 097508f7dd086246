"""Run the reads of several stacks concurrently, after the batch requests that they depend on."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import TypeAlias

from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context
from driftwarden.read.batch import plan_batch_requests
from driftwarden.read.context import ReadContext
from driftwarden.read.prefetch_cache import PrefetchedResponses
from driftwarden.read.scheduler import ReadJob
from driftwarden.resources.skipped import should_read
from driftwarden.scan.resource.scanner import ResourceScanner

ProgressCallback: TypeAlias = Callable[[int, int, str], None]
"""Called after each resource with (finished, total, what the other reads are waiting for or "")."""


def scan_resources[T](
    scanners: Sequence[ResourceScanner],
    scan_one: Callable[[ResourceScanner, ResourceState, PrefetchedResponses], T],
    progress: ProgressCallback | None,
    only: ResourceSelector,
    on_stack_read: Callable[[int, list[T]], None] | None = None,
) -> list[list[T]]:
    """Run `scan_one` concurrently on the selected resources. Earlier stacks get a service's quota first.

    Args:
        scanners: One for each stack. They share a scheduler and a rate limiter.
        scan_one: Reads and compares one resource.
        progress: Called after each resource.
        only: The resources to read.
        on_stack_read: Called with a scanner's index and its results as soon as they are complete. It must not
            call `scan_resources` with these scanners.

    Returns:
        The results of each scanner, in order.
    """
    if not scanners:
        return []

    contexts: list[tuple[ReadContext, PrefetchedResponses]] = []
    stack_numbers: list[int] = []
    for number, scanner in enumerate(scanners):
        for record in select_resources(scanner.state, only):
            contexts.append((create_read_context(record, scanner.access, scanner.state.records), {}))
            stack_numbers.append(number)

    batches = _create_batch_jobs(contexts)
    jobs_by_stack: list[list[ReadJob[T]]] = [[] for _ in scanners]
    for number, (context, prefetched) in zip(stack_numbers, contexts, strict=True):
        job = ReadJob(
            service=context.spec.service,
            region=context.region,
            calls=len(context.spec.calls) + len(context.spec.extra_read_calls),
            run=partial(scan_one, scanners[number], context.record, prefetched),
            depends_on=tuple(batches[id(prefetched)]),
            priority=number,
        )
        jobs_by_stack[number].append(job)
    return _run_jobs(scanners[0].access, jobs_by_stack, progress, on_stack_read)


def _run_jobs[T](
    access: ReadAccess,
    jobs_by_stack: Sequence[Sequence[ReadJob[T]]],
    progress: ProgressCallback | None,
    on_stack_read: Callable[[int, list[T]], None] | None,
) -> list[list[T]]:
    stack_numbers = {job: number for number, jobs in enumerate(jobs_by_stack) for job in jobs}
    unfinished = [len(jobs) for jobs in jobs_by_stack]
    results: dict[ReadJob[T], T] = {}

    def report_if_complete(number: int) -> None:
        if on_stack_read and not unfinished[number]:
            on_stack_read(number, [results[job] for job in jobs_by_stack[number]])

    def record_result(job: ReadJob[T], result: T) -> None:
        results[job] = result
        if progress:
            progress(len(results), len(stack_numbers), access.rate_limiter.describe_wait())
        number = stack_numbers[job]
        unfinished[number] -= 1
        report_if_complete(number)

    # A stack with nothing to read is complete already.
    for number in range(len(jobs_by_stack)):
        report_if_complete(number)
    access.scheduler.run_all(list(stack_numbers), on_result=record_result)
    return [[results[job] for job in jobs] for jobs in jobs_by_stack]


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
