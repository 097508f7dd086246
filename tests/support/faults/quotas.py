"""A fault plan that enforces account-wide request quotas.

The values come from AWS documentation and are kept separate from the scanner's table, so that mistakes there
are caught.
"""

import re
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from tests.support.faults.kinds import send_throttling_error
from tests.support.faults.proxy import Exchange, Fault

_IDLE_SECONDS: Final = 0.02
"""Real time without a request after which all threads are assumed to be sleeping."""

_SCOPE: Final = re.compile(r"Credential=[^/]+/\d+/([^/]+)/")


@dataclass(frozen=True, slots=True)
class ServiceQuota:
    """A quota in requests per second. `service` is the signing name; `operations` is a regex."""

    service: str
    operations: str
    rate: float
    burst: float
    per_operation: bool = False


DOCUMENTED_QUOTAS: Final = (
    ServiceQuota("lambda", r"GET /[\d-]+/functions/[^/?]+$", 100, 100),
    ServiceQuota("lambda", r"/policy", 15, 15),
    ServiceQuota("lambda", "", 15, 15),
    ServiceQuota("apigateway", "", 10, 40),
    ServiceQuota("cloudcontrolapi", "", 25, 25),
    ServiceQuota("cloudfront", "", 5, 10),
    ServiceQuota("ec2", "", 20, 100, per_operation=True),
    ServiceQuota("iam", "", 15, 30, per_operation=True),
    ServiceQuota("logs", r"DescribeLogGroups$", 10, 10),
    ServiceQuota("logs", r"Filters$|GetDataProtectionPolicy$", 5, 5, per_operation=True),
    ServiceQuota("logs", r"ListTagsForResource$", 30, 30),
    ServiceQuota("monitoring", r"DescribeAlarms$", 9, 9),
    ServiceQuota("monitoring", r"ListTagsForResource$", 10, 10),
    ServiceQuota("route53", "", 5, 5),
    ServiceQuota("sns", r"ListTagsForResource$", 10, 10),
    ServiceQuota("ssm", r"GetParameters?$", 40, 40),
    ServiceQuota("states", "", 20, 100, per_operation=True),
)
"""The first match applies. Other requests are unlimited."""


class QuotaBucket:
    """The token bucket with which AWS enforces a quota."""

    def __init__(self, quota: ServiceQuota, now: float) -> None:
        self.quota, self.tokens, self.updated_at = quota, quota.burst, now
        self.accepted = 0

    def take(self, now: float) -> bool:
        self.tokens = min(self.quota.burst, self.tokens + (now - self.updated_at) * self.quota.rate)
        self.updated_at = now
        if self.tokens < 1:
            return False
        self.tokens -= 1
        self.accepted += 1
        return True

    @property
    def min_seconds(self) -> float:
        """Minimum time that the quota allows for the accepted requests."""
        return max(0.0, self.accepted - self.quota.burst) / self.quota.rate


class VirtualClock:
    """A clock independent of machine load. It advances per request, and when all threads sleep."""

    def __init__(self, *, per_second: float) -> None:
        self._second, self._now = 1 / per_second, 0.0
        self._sleepers: list[float] = []
        self._passed = threading.Condition()

    def monotonic(self) -> float:
        return self._now

    def tick(self) -> float:
        """Advance by one request and return the new time."""
        with self._passed:
            self._now += self._second
            self._passed.notify_all()
            return self._now

    def sleep(self, seconds: float) -> None:
        with self._passed:
            until = self._now + seconds
            self._sleepers.append(until)
            while self._now < until:
                before = self._now
                if not self._passed.wait(_IDLE_SECONDS) and self._now == before:
                    self._now = max(self._now, min(self._sleepers))
                    self._passed.notify_all()
            self._sleepers.remove(until)


class AccountThrottler:
    """A fault plan that throttles requests over quota.

    `requests` and `throttled` count by `service:Operation`. `clock` returns seconds and is called once per
    request.
    """

    def __init__(
        self,
        quotas: Sequence[ServiceQuota] = DOCUMENTED_QUOTAS,
        *,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.requests: Counter[str] = Counter()
        self.throttled: Counter[str] = Counter()
        self._quotas = quotas
        self._clock = clock
        self._buckets: dict[tuple[str, ...], QuotaBucket] = {}
        self._lock = threading.Lock()

    @property
    def min_seconds(self) -> float:
        """Minimum time that the quotas allow for the accepted requests."""
        return max((bucket.min_seconds for bucket in self._buckets.values()), default=0.0)

    @property
    def groups(self) -> list[tuple[str, ServiceQuota, int]]:
        """(name, quota, accepted requests) for every quota used."""
        return [
            (f"{service}:{operation or operations or '*'}", bucket.quota, bucket.accepted)
            for (service, operations, _, operation), bucket in self._buckets.items()
        ]

    def __call__(self, exchange: Exchange) -> Fault | None:
        with self._lock:
            self.requests[exchange.name] += 1
            now = self._clock()
            bucket = self._get_bucket(exchange, now)
            if bucket is None or bucket.take(now):
                return None
            self.throttled[exchange.name] += 1
            return send_throttling_error

    def _get_bucket(self, exchange: Exchange, now: float) -> QuotaBucket | None:
        quota = next((candidate for candidate in self._quotas if _applies_to(candidate, exchange)), None)
        if quota is None:
            return None
        scope = _SCOPE.search(exchange.headers.get("authorization", ""))
        region = scope.group(1) if scope else ""
        key = (quota.service, quota.operations, region, exchange.operation if quota.per_operation else "")
        if key not in self._buckets:
            self._buckets[key] = QuotaBucket(quota, now)
        return self._buckets[key]


def _applies_to(quota: ServiceQuota, exchange: Exchange) -> bool:
    return quota.service == exchange.service and bool(re.search(quota.operations, exchange.operation))
