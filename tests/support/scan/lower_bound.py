"""Estimate the minimum duration of a scan from CPU cost, latency and API quotas."""

import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from typing import Final, TypeAlias

from driftwarden.aws.clients import Clients
from driftwarden.read.quotas import CONCURRENCY, DEFAULT_CONCURRENCY, get_quota
from driftwarden.read.scheduler import MAX_ACTIVE_THREADS
from scripts.emulator.server import REGION

_SAMPLES: Final = 100

Requests: TypeAlias = Mapping[tuple[str, str], int]
"""Request counts by (service, operation)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DurationLowerBound:
    """Lower bounds on the duration of a scan, in seconds."""

    cpu: float
    latency: float
    quota: float

    @property
    def seconds(self) -> float:
        """The highest bound."""
        return max(self.cpu, self.latency, self.quota)

    @classmethod
    def estimate(cls, requests: Requests, *, delay: float, cpu_per_call: float) -> DurationLowerBound:
        """Estimate the bounds for `requests` with a latency of `delay` seconds."""
        by_service: Counter[str] = Counter()
        by_quota: Counter[tuple[str, str]] = Counter()
        quotas: dict[tuple[str, str], tuple[float, float]] = {}
        for (service, operation), number in requests.items():
            by_service[service] += number
            if quota := get_quota(service, operation):
                by_quota[service, quota.group] += number
                quotas[service, quota.group] = quota.burst, quota.rate
        total = sum(by_service.values())
        concurrency = {name: CONCURRENCY.get(name, DEFAULT_CONCURRENCY) for name in by_service}
        rounds = [
            total / MAX_ACTIVE_THREADS,
            *(by_service[name] / limit for name, limit in concurrency.items()),
        ]
        quota_delays = [(number - quotas[group][0]) / quotas[group][1] for group, number in by_quota.items()]
        return cls(cpu=total * cpu_per_call, latency=delay * max(rounds), quota=max([0.0, *quota_delays]))


@cache
def measure_cpu_per_call() -> float:
    """Measure the CPU seconds of one small request on a warm client."""
    client = Clients(region=REGION).retrying_client("sts")
    client.get_caller_identity()
    before = time.process_time()
    for _ in range(_SAMPLES):
        client.get_caller_identity()
    return (time.process_time() - before) / _SAMPLES
