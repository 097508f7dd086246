"""Run reads concurrently, with a concurrency limit per service.

In a plain thread pool, one slow service could occupy every thread. Here a job starts only when its service
has a free slot. Workers post events to the thread that called `run_all`, which does all scheduling, so no
locks are needed.
"""

import heapq
import itertools
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from queue import SimpleQueue
from typing import Any, Final

from driftwarden.read.quotas import CONCURRENCY, DEFAULT_CONCURRENCY

MAX_ACTIVE_THREADS: Final = 32
"""Scanning is CPU-bound in the client library beyond this many calls in flight."""

_MAX_SLEEPING_THREADS: Final = 96
"""Additional threads that may be waiting on a rate limit."""

_HELPER_PRIORITY: Final = -1
"""Reads in progress finish before new ones start."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ReadJob[T]:
    """A unit of work.

    Attributes:
        calls: The estimated number of requests. Among jobs of equal priority, larger ones start first.
        priority: Within a service, jobs with a lower number start first.
    """

    service: str
    region: str
    calls: int
    run: Callable[[], T]
    depends_on: tuple[ReadJob[None], ...] = ()
    priority: int = 0


class ReadScheduler:
    """Schedules the reads of one scan. Outside `run_all`, work runs in the calling thread."""

    def __init__(self) -> None:
        self._events: SimpleQueue[Callable[[], None]] = SimpleQueue()
        self._queues: _JobQueues | None = None
        self._active = 0

    def run_all[T](
        self, jobs: Sequence[ReadJob[T]], *, on_result: Callable[[ReadJob[T], T], None] | None = None
    ) -> list[T]:
        """Run the jobs and their dependencies. An exception in a job propagates.

        Args:
            jobs: The jobs to run.
            on_result: Called in this thread with each finished job and its result. No job starts until it
                returns, and it must not call `run_all`.

        Returns:
            The results, in the order of `jobs`.
        """
        results: dict[ReadJob[T], T] = {}
        requested = frozenset(jobs)
        dependencies = dict.fromkeys(dependency for job in jobs for dependency in job.depends_on)
        # A previous run can leave events behind, such as those of helper jobs that it cancelled.
        self._events = SimpleQueue()
        self._active = 0
        queues = _JobQueues((*dependencies, *jobs))
        self._queues = queues
        threads = ThreadPoolExecutor(MAX_ACTIVE_THREADS + _MAX_SLEEPING_THREADS, thread_name_prefix="read")

        def finish(job: ReadJob[Any], future: Future[Any]) -> None:
            self._adjust_active(-1)
            queues.release(job)
            result = future.result()
            if job in requested:
                results[job] = result
                if on_result:
                    on_result(job, result)

        def enqueue_result(job: ReadJob[Any], future: Future[Any]) -> None:
            self._events.put(partial(finish, job, future))

        try:
            while len(results) < len(jobs):
                for job in queues.take(MAX_ACTIVE_THREADS - self._active):
                    self._adjust_active(1)
                    threads.submit(job.run).add_done_callback(partial(enqueue_result, job))
                handle_event = self._events.get()
                handle_event()
        finally:
            self._queues = None
            threads.shutdown(wait=True, cancel_futures=True)
        return [results[job] for job in jobs]

    def run_concurrently[T](
        self, service: str, region: str, calls: Sequence[Callable[[], T]]
    ) -> list[Future[T]]:
        """Run a job's calls in its own thread and in any free slots; return a future per call.

        Helper jobs take calls from the same queue as this thread. This thread never waits for a helper to
        start, so a service without a free slot cannot cause a deadlock.
        """
        futures: list[Future[T]] = [Future() for _ in calls]
        pending = deque(zip(calls, futures, strict=True))

        def drain() -> None:
            while pending:
                try:
                    call, future = pending.popleft()
                except IndexError:  # Another thread took the last call.
                    return
                try:
                    future.set_result(call())
                except Exception as error:
                    future.set_exception(error)

        if self._queues:
            for _ in calls[1:]:
                helper = ReadJob(
                    service=service, region=region, calls=1, run=drain, priority=_HELPER_PRIORITY
                )
                self._events.put(partial(self._queues.put, helper))
        drain()
        return futures

    def sleep(self, seconds: float) -> None:
        """Sleep without counting towards the limit on active threads."""
        self._events.put(partial(self._adjust_active, -1))
        time.sleep(seconds)
        self._events.put(partial(self._adjust_active, 1))

    def _adjust_active(self, delta: int) -> None:
        self._active += delta


class _JobQueues:
    """Ready jobs per service and region, ordered by priority, then by size, then by arrival."""

    def __init__(self, jobs: Sequence[ReadJob[Any]]) -> None:
        self._pending_dependencies = {job: len(job.depends_on) for job in jobs}
        self._dependents: dict[ReadJob[Any], list[ReadJob[Any]]] = defaultdict(list)
        weight: Counter[tuple[str, str]] = Counter()
        for job in jobs:
            weight[job.service, job.region] += job.calls
            for dependency in job.depends_on:
                # Prioritise jobs that block others.
                weight[dependency.service, dependency.region] += job.calls
                self._dependents[dependency].append(job)

        # The services with the most calls come first, so they are the first to get free threads.
        self._ready: dict[tuple[str, str], list[tuple[int, int, int, ReadJob[Any]]]] = {
            key: [] for key, _ in weight.most_common()
        }
        self._arrivals = itertools.count()
        self._running: Counter[tuple[str, str]] = Counter()
        for job in jobs:
            if not job.depends_on:
                self.put(job)

    def take(self, free: int) -> list[ReadJob[Any]]:
        """Dequeue up to `free` jobs within the per-service concurrency limits."""
        taken: list[ReadJob[Any]] = []
        for key, queue in self._ready.items():
            service, _region = key
            concurrency = CONCURRENCY.get(service, DEFAULT_CONCURRENCY)
            while queue and self._running[key] < concurrency and len(taken) < free:
                *_, job = heapq.heappop(queue)
                taken.append(job)
                self._running[key] += 1
        return taken

    def put(self, job: ReadJob[Any]) -> None:
        """Queue a job whose dependencies have finished."""
        queue = self._ready.setdefault((job.service, job.region), [])
        heapq.heappush(queue, (job.priority, -job.calls, next(self._arrivals), job))

    def release(self, job: ReadJob[Any]) -> None:
        """Free a finished job's slot and queue the jobs that it unblocks."""
        self._running[job.service, job.region] -= 1
        for waiting in self._dependents.pop(job, ()):
            self._pending_dependencies[waiting] -= 1
            if not self._pending_dependencies[waiting]:
                self.put(waiting)
