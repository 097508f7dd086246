"""A discrete-event model of concurrent scans that share the API quotas of one account and region.

Each scan uses the real `RateLimiter`. The model supplies the clock, AWS's token buckets and the retries of
botocore's standard mode (boto3 guide, "Retries").
"""

import heapq
import itertools
import random
from collections import Counter, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from driftwarden.read.quotas import CONCURRENCY, DEFAULT_CONCURRENCY, RateLimiter, get_quota
from tests.support.faults.quotas import QuotaBucket, ServiceQuota
from tests.support.scan.lower_bound import Requests

_LATENCY: Final = 0.04
_STARTUP_SECONDS: Final = 1.5
"""A scan's time before its first read: the invocation, the role and the state."""
_READ_SECONDS: Final = 13.5 * 60
_MAX_ATTEMPTS: Final = 10
_MAX_BACKOFF: Final = 20
_RETRY_CAPACITY: Final = 500
_RETRY_COST: Final = 5

Process: TypeAlias = Iterator[float]
"""Yields the seconds until its next step."""


@dataclass(slots=True, kw_only=True)
class _Scan:
    limiter: RateLimiter
    started: float
    finished: float = 0.0
    workers: int = 0
    is_complete: bool = True
    throttled: Counter[tuple[str, str]] = field(default_factory=Counter)
    spent_retry_tokens: Counter[str] = field(default_factory=Counter)


@dataclass(frozen=True, slots=True, kw_only=True)
class Usage:
    """The result of scanning each stack once.

    Attributes:
        simulated_minutes: From the start of the first scan to the end of the last.
        share: The fraction of the busiest quota that was used in those minutes.
        active_share: The same, counting only the time in which a scan was running.
    """

    incomplete: int
    throttled: int
    simulated_minutes: float
    share: float
    active_share: float


class AccountModel:
    """Runs scans that each send `requests` and may use `share` of each quota."""

    def __init__(self, requests: Requests, *, share: float, seed: int) -> None:
        self._requests = requests
        self._share = share
        self._random = random.Random(seed)  # noqa: S311 - a reproducible simulation
        self._now = 0.0
        self._order = itertools.count()
        self._events: list[tuple[float, int, Process]] = []
        self._buckets: dict[tuple[str, str], QuotaBucket] = {}
        self._scans: list[_Scan] = []

    def run_scheduled(self, start_minutes: list[int], window_minutes: int) -> Usage:
        """Start each scan at a random time in the flexible time window after its minute of the hour."""
        for minute in start_minutes:
            delay = self._random.uniform(0, window_minutes)
            self._start(self._scan_each(iter([0])), (minute + delay) % 60 * 60)
        return self._run()

    def run_fleet(self, stacks: int, concurrency: int) -> Usage:
        """Start each scan as soon as fewer than `concurrency` are running."""
        pending = iter(range(stacks))
        for _ in range(concurrency):
            self._start(self._scan_each(pending))
        return self._run()

    def _start(self, process: Process, delay: float = 0.0) -> None:
        heapq.heappush(self._events, (self._now + delay, next(self._order), process))

    def _run(self) -> Usage:
        while self._events:
            self._now, _, process = heapq.heappop(self._events)
            if (delay := next(process, None)) is not None:
                self._start(process, delay)
        seconds = self._now - self._scans[0].started
        quota_seconds = max(bucket.accepted / bucket.quota.rate for bucket in self._buckets.values())
        return Usage(
            incomplete=sum(not scan.is_complete for scan in self._scans),
            throttled=sum(scan.throttled.total() for scan in self._scans),
            simulated_minutes=round(seconds / 60, 1),
            share=round(quota_seconds / seconds, 3),
            active_share=round(quota_seconds / _measure_active_seconds(self._scans), 3),
        )

    def _scan_each(self, stacks: Iterator[int]) -> Process:
        for _ in stacks:
            scan = _Scan(limiter=RateLimiter(share=self._share), started=self._now)
            self._scans.append(scan)
            yield _STARTUP_SECONDS
            for service in sorted({service for service, _ in self._requests}):
                operations = [name for owner, name in Counter(self._requests).elements() if owner == service]
                queue = deque(self._random.sample(operations, len(operations)))
                for _ in range(CONCURRENCY.get(service, DEFAULT_CONCURRENCY)):
                    scan.workers += 1
                    self._start(self._work(scan, service, queue))
            while scan.workers:
                yield _LATENCY
            scan.finished = self._now

    def _work(self, scan: _Scan, service: str, queue: deque[str]) -> Process:
        while queue:
            operation = queue.popleft()
            yield scan.limiter.reserve(service, operation, "", scan.throttled[service, operation], self._now)
            if self._now - scan.started > _READ_SECONDS:
                scan.is_complete = False
                break
            yield from self._send(scan, service, operation)
        scan.workers -= 1

    def _send(self, scan: _Scan, service: str, operation: str) -> Process:
        spent = scan.spent_retry_tokens
        for attempt in range(_MAX_ATTEMPTS):
            if attempt:
                if spent[service] + _RETRY_COST > _RETRY_CAPACITY:
                    break
                spent[service] += _RETRY_COST
                yield self._random.random() * min(2 ** (attempt - 1), _MAX_BACKOFF)
            is_accepted = self._accept(service, operation)
            yield _LATENCY
            if is_accepted:
                spent[service] = max(0, spent[service] - (_RETRY_COST if attempt else 1))
                return
            scan.throttled[service, operation] += 1
        scan.is_complete = False

    def _accept(self, service: str, operation: str) -> bool:
        if (quota := get_quota(service, operation)) is None:
            return True
        key = service, quota.group
        if key not in self._buckets:
            self._buckets[key] = QuotaBucket(ServiceQuota(*key, quota.rate, quota.burst), self._now)
        return self._buckets[key].take(self._now)


def _measure_active_seconds(scans: Sequence[_Scan]) -> float:
    """Return the time in which at least one scan ran. `scans` is in the order of their start."""
    seconds = covered_until = 0.0
    for scan in scans:
        seconds += max(0.0, scan.finished - max(scan.started, covered_until))
        covered_until = max(covered_until, scan.finished)
    return seconds
