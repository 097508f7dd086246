"""Run reads concurrently, with a concurrency limit per service.

In a plain thread pool, one slow service could occupy every thread. Here a job starts only when its service
has a free slot. Workers post events to the thread that called `run_all`, which does all scheduling, so no
locks are needed.
"""

from __future__ import annotations

import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from queue import Empty, SimpleQueue
from typing import Any, Final, Generic, TypeVar

from driftwarden.frozen import dataclass
from driftwarden.read.limits import CONCURRENCY, DEFAULT_CONCURRENCY
from driftwarden.read.width import SPAN, Width

THREADS: Final = 32
"""Scanning is CPU-bound in the client library beyond this many calls in flight."""

_ASLEEP: Final = 96
"""Additional threads that may be waiting on a rate limit."""

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Job(Generic[T]):
    """A unit of work. `calls` estimates its number of requests; larger jobs start first."""

    service: str
    region: str
    calls: int
    run: Callable[[], T]
    after: tuple[Job[None], ...] = ()


class Crew:
    """Schedules the reads of one scan. Outside `run_all`, work runs in the calling thread."""

    def __init__(self) -> None:
        self._news: SimpleQueue[Callable[[], None]] = SimpleQueue()
        self._queues: _Queues | None = None
        self._awake = 0

    def run_all(self, jobs: Sequence[Job[T]], *, done: Callable[[int], None] | None = None) -> list[T]:
        """Run the jobs and their dependencies. An exception in a job propagates.

        Args:
            jobs: The jobs to run.
            on_progress: Called after each job with the number finished.

        Returns:
            The results, in the order of `jobs`.
        """
        results: dict[Job[T], T] = {}
        wanted = frozenset(jobs)
        first = dict.fromkeys(one for job in jobs for one in job.after)
        self._queues = queues = _Queues((*first, *jobs))
        threads = ThreadPoolExecutor(THREADS + _ASLEEP, thread_name_prefix="read")

        def end(job: Job[Any], future: Future[Any]) -> None:
            self._count(-1)
            queues.give_back(job)
            result = future.result()
            if job in wanted:
                results[job] = result
                if done:
                    done(len(results))

        def tell(job: Job[Any], future: Future[Any]) -> None:
            self._news.put(partial(end, job, future))

        width = Width(THREADS)
        try:
            while len(results) < len(jobs):
                for job in queues.take(width() - self._awake):
                    self._count(1)
                    threads.submit(job.run).add_done_callback(partial(tell, job))
                self._hear()
        finally:
            self._queues = None
            threads.shutdown(wait=True, cancel_futures=True)
        return [results[job] for job in jobs]

    def _hear(self) -> None:
        """Process one event, or time out so that the concurrency limit is re-evaluated."""
        try:
            news = self._news.get(timeout=SPAN)
        except Empty:
            return
        news()

    def side_by_side(self, service: str, region: str, calls: Sequence[Callable[[], T]]) -> list[Future[T]]:
        """Run a job's calls in its own thread and in any free slots; return a future per call."""
        futures: list[Future[T]] = [Future() for _ in calls]
        left = deque(zip(calls, futures, strict=True))

        def help_out() -> None:
            while left:
                try:
                    call, future = left.popleft()
                except IndexError:
                    return
                try:
                    future.set_result(call())
                except Exception as error:
                    future.set_exception(error)

        if self._queues:
            for _ in calls[1:]:
                helper = Job(service=service, region=region, calls=1, run=help_out)
                self._news.put(partial(self._queues.put_first, helper))
        help_out()
        return futures

    def rest(self, seconds: float) -> None:
        """Sleep without counting towards the limit on active threads."""
        self._news.put(partial(self._count, -1))
        time.sleep(seconds)
        self._news.put(partial(self._count, 1))

    def _count(self, more: int) -> None:
        self._awake += more


class _Queues:
    """Ready jobs per service and region, ordered by estimated number of requests."""

    def __init__(self, jobs: Sequence[Job[Any]]) -> None:
        self._missing = {job: len(job.after) for job in jobs}
        self._next: dict[Job[Any], list[Job[Any]]] = defaultdict(list)
        weight: Counter[tuple[str, str]] = Counter()
        for job in jobs:
            weight[job.service, job.region] += job.calls
            for one in job.after:
                # Prioritise jobs that block others.
                weight[one.service, one.region] += job.calls
                self._next[one].append(job)
        self._ready: dict[tuple[str, str], deque[Job[Any]]] = {
            place: deque() for place, _ in weight.most_common()
        }
        self._running: Counter[tuple[str, str]] = Counter()
        for job in sorted(jobs, key=lambda job: -job.calls):
            if not job.after:
                self._ready[job.service, job.region].append(job)

    def take(self, free: int) -> list[Job[Any]]:
        """Dequeue up to `free` jobs within the per-service concurrency limits."""
        taken: list[Job[Any]] = []
        for place, queue in self._ready.items():
            width = CONCURRENCY.get(place[0], DEFAULT_CONCURRENCY)
            while queue and self._running[place] < width and len(taken) < free:
                taken.append(queue.popleft())
                self._running[place] += 1
        return taken

    def put_first(self, job: Job[Any]) -> None:
        """Queue a job first, so that reads in progress finish before new ones start."""
        self._ready.setdefault((job.service, job.region), deque()).appendleft(job)

    def give_back(self, job: Job[Any]) -> None:
        """Free a finished job's slot and queue the jobs that it unblocks."""
        self._running[job.service, job.region] -= 1
        for waiting in self._next.pop(job, ()):
            self._missing[waiting] -= 1
            if not self._missing[waiting]:
                self._ready[waiting.service, waiting.region].append(waiting)
