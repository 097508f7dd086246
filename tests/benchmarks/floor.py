"""Estimate the minimum duration of a scan from CPU cost, latency and API quotas."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from functools import cache
from typing import Final, TypeAlias

from driftwarden.clients import Clients
from driftwarden.read.limits import CONCURRENCY, DEFAULT_CONCURRENCY, quota_for
from driftwarden.read.pool import THREADS
from tests.benchmarks.history import keep
from tests.e2e.emulator import REGION

_SAMPLES: Final = 100

Requests: TypeAlias = Mapping[tuple[str, str], int]
"""Request counts by (service, operation)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Floor:
    """Lower bounds on the duration of a scan, in seconds."""

    cpu: float
    latency: float
    quota: float

    @property
    def seconds(self) -> float:
        """The highest bound."""
        return max(self.cpu, self.latency, self.quota)

    @classmethod
    def of(cls, requests: Requests, *, delay: float, cpu_per_call: float) -> Floor:
        """Estimate the bounds for `requests` with a latency of `delay` seconds."""
        by_service: Counter[str] = Counter()
        by_quota: Counter[tuple[str, str]] = Counter()
        spare: dict[tuple[str, str], tuple[float, float]] = {}
        for (service, operation), number in requests.items():
            by_service[service] += number
            if quota := quota_for(service, operation):
                by_quota[service, quota.group] += number
                spare[service, quota.group] = quota.burst, quota.rate
        total = sum(by_service.values())
        widths = {name: CONCURRENCY.get(name, DEFAULT_CONCURRENCY) for name in by_service}
        rounds = [total / THREADS, *(by_service[name] / width for name, width in widths.items())]
        beyond = [(number - spare[group][0]) / spare[group][1] for group, number in by_quota.items()]
        return cls(cpu=total * cpu_per_call, latency=delay * max(rounds), quota=max([0.0, *beyond]))


@cache
def cpu_per_call() -> float:
    """Measure the CPU seconds of one small request on a warm client."""
    client = Clients(region=REGION).reader("sts")
    client.get_caller_identity()
    before = time.process_time()
    for _ in range(_SAMPLES):
        client.get_caller_identity()
    return (time.process_time() - before) / _SAMPLES


def told(name: str, seconds: float, requests: Requests, floor: Floor) -> str:
    """Append a result to the history and return a one-line summary."""
    ratio = seconds / floor.seconds
    total = sum(requests.values())
    keep(
        name,
        seconds=round(seconds, 3),
        requests=total,
        floor={reason: round(value, 3) for reason, value in asdict(floor).items()},
        ratio=round(ratio, 2),
    )
    return f"{name}: {seconds:.2f} s, {ratio:.1f} x its floor of {floor.seconds:.2f} s, {total} requests"
