"""Scans that share a quota slow down instead of failing reads."""

import heapq
import random
from itertools import count
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.model import LiveResource, ReadFailure, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from driftwarden.read.rate_limiter import TokenBucket
from tests.support.memory.memory_aws import build_client_error

SCANS = 20
READS = 60
ATTEMPTS = 10


class ThrottlingService:
    """A service that allows `rate` requests per second to all callers together, and throttles the rest."""

    def __init__(self, rate: float) -> None:
        self.rate, self.tokens, self.updated_at = rate, rate, 0.0

    def allows(self, now: float) -> bool:
        self.tokens = min(self.rate, self.tokens + (now - self.updated_at) * self.rate)
        self.updated_at = now
        if self.tokens < 1:
            return False
        self.tokens -= 1
        return True


def simulate(*, adaptive: bool, operation: str = "GetPolicy", seed: int = 1) -> tuple[int, float]:
    """Simulate 20 simultaneous scans of 60 reads, four at a time, with boto3's standard retries.

    Returns:
        The number of failed reads and the simulated duration in seconds.
    """
    rng, account, order = random.Random(seed), ThrottlingService(15), count()  # noqa: S311 - a schedule
    scans = [RateLimiter() for _ in range(SCANS)]
    throttled = [0] * SCANS
    waiting = [READS] * SCANS
    events: list[tuple[float, int, int, int]] = []
    lost, now = 0, 0.0

    def begin(scan: int, timestamp: float) -> None:
        if waiting[scan]:
            waiting[scan] -= 1
            seen = throttled[scan] if adaptive else 0
            delay = scans[scan].reserve("lambda", operation, "eu-west-1", seen, timestamp)
            heapq.heappush(events, (timestamp + delay, next(order), scan, 1))

    for scan in range(SCANS):
        for _ in range(4):
            begin(scan, 0.0)
    while events:
        now, _, scan, attempt = heapq.heappop(events)
        if account.allows(now):
            begin(scan, now + 0.02)
            continue
        throttled[scan] += 1
        if attempt == ATTEMPTS:
            lost += 1
            begin(scan, now)
            continue
        pause = rng.random() * min(2 ** (attempt - 1), 20)
        heapq.heappush(events, (now + pause, next(order), scan, attempt + 1))
    return lost, now


@pytest.mark.parametrize("seed", range(5))
def test_concurrent_scans_lose_no_reads_to_throttling(seed: int) -> None:
    lost, seconds = simulate(adaptive=True, seed=seed)
    assert lost == 0
    assert seconds < 3 * SCANS * READS / 15


def test_throttling_halves_rate_which_then_recovers() -> None:
    bucket = TokenBucket(10, 10)
    for tick in range(20):
        bucket.reserve(tick / 20)
    bucket.slow_down(1.0)
    assert bucket.rate == 5
    bucket.slow_down(1.5)
    assert bucket.rate == 5, "requests that were in flight together are throttled for one reason"
    bucket.reserve(4.0)
    assert 5 < bucket.rate < 7
    bucket.reserve(60.0)
    assert bucket.rate == 10


def test_rate_has_a_minimum() -> None:
    bucket = TokenBucket(10, 10)
    for tick in range(100):
        bucket.reserve(2.0 * tick)
        bucket.slow_down(2.0 * tick)
    assert bucket.rate == pytest.approx(0.2)


def test_undocumented_quota_adapts_from_captured_rate() -> None:
    limits = RateLimiter()
    for tick in range(40):
        assert limits.reserve("sqs", "GetQueueAttributes", "eu-west-1", 0, tick / 40) == 0
    delays = [limits.reserve("sqs", "GetQueueAttributes", "eu-west-1", 1, 1.0) for _ in range(20)]
    assert delays[-1] == pytest.approx(1.0, rel=0.2)
    assert limits.reserve("sqs", "ListQueueTags", "eu-west-1", 0, 1.0) == 0
    assert limits.reserve("sqs", "GetQueueAttributes", "us-east-1", 0, 1.0) == 0


QUEUE = ResourceState(logical_id="Queue", resource_type="AWS::SQS::Queue", physical_id="u", properties={})


def read_throttled(times: int, monkeypatch: pytest.MonkeyPatch) -> Any:
    remaining = [times]

    def call(client: Any, operation: str, params: Any) -> Any:
        remaining[0] -= 1
        if remaining[0] >= 0:
            raise build_client_error("ThrottlingException", operation, message="Rate exceeded")
        return {"Attributes": {"DelaySeconds": "1"}} if operation == "GetQueueAttributes" else {"Tags": {}}

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return read_resource(
        QUEUE, ReadAccess(region="eu-west-1", clients=Clients(), rate_limiter=RateLimiter()), {}
    )


def test_throttled_read_is_retried_after_botocore_gives_up(monkeypatch: pytest.MonkeyPatch) -> None:
    assert isinstance(read_throttled(6, monkeypatch), LiveResource)


def test_persistent_throttling_fails_the_read(monkeypatch: pytest.MonkeyPatch) -> None:
    result = read_throttled(1000, monkeypatch)
    assert isinstance(result, ReadFailure)
    assert "sqs:GetQueueAttributes failed with ThrottlingException" in result.reason
