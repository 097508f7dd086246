"""Scans that share a quota slow down instead of failing reads."""

from __future__ import annotations

import heapq
import random
from itertools import count
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.clients import Clients
from driftwarden.model import Live, Record, Unreadable
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.pace import Pace
from driftwarden.read.reading import Access

SCANS = 20
READS = 60
ATTEMPTS = 10


class Account:
    """A service that allows `rate` requests per second to all callers together, and throttles the rest."""

    def __init__(self, rate: float) -> None:
        self.rate, self.tokens, self.then = rate, rate, 0.0

    def allows(self, now: float) -> bool:
        self.tokens = min(self.rate, self.tokens + (now - self.then) * self.rate)
        self.then = now
        if self.tokens < 1:
            return False
        self.tokens -= 1
        return True


def simulate(*, heeding: bool, operation: str = "GetPolicy", seed: int = 1) -> tuple[int, float]:
    """Simulate 20 simultaneous scans of 60 reads, four at a time, with boto3's standard retries.

    Returns:
        The number of failed reads and the simulated duration in seconds.
    """
    chance, account, order = random.Random(seed), Account(15), count()  # noqa: S311 - a schedule
    scans = [Limits() for _ in range(SCANS)]
    throttled = [0] * SCANS
    waiting = [READS] * SCANS
    events: list[tuple[float, int, int, int]] = []
    lost, now = 0, 0.0

    def begin(scan: int, moment: float) -> None:
        if waiting[scan]:
            waiting[scan] -= 1
            seen = throttled[scan] if heeding else 0
            delay = scans[scan].delay("lambda", operation, "eu-west-1", seen, moment)
            heapq.heappush(events, (moment + delay, next(order), scan, 1))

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
        pause = chance.random() * min(2 ** (attempt - 1), 20)
        heapq.heappush(events, (now + pause, next(order), scan, attempt + 1))
    return lost, now


@pytest.mark.parametrize("seed", range(5))
def test_concurrent_scans_lose_no_reads_to_throttling(seed: int) -> None:
    lost, seconds = simulate(heeding=True, seed=seed)
    assert lost == 0
    assert seconds < 3 * SCANS * READS / 15


def test_throttling_halves_rate_which_then_recovers() -> None:
    pace = Pace(10, 10)
    for tick in range(20):
        pace.reserve(tick / 20)
    pace.slow_down(1.0)
    assert pace.rate == 5
    pace.slow_down(1.5)
    assert pace.rate == 5, "requests that were in flight together are throttled for one reason"
    pace.reserve(4.0)
    assert 5 < pace.rate < 7
    pace.reserve(60.0)
    assert pace.rate == 10


def test_rate_has_a_minimum() -> None:
    pace = Pace(10, 10)
    for tick in range(100):
        pace.reserve(2.0 * tick)
        pace.slow_down(2.0 * tick)
    assert pace.rate == pytest.approx(0.2)


def test_undocumented_quota_adapts_from_observed_rate() -> None:
    limits = Limits()
    for tick in range(40):
        assert limits.delay("sqs", "GetQueueAttributes", "eu-west-1", 0, tick / 40) == 0
    delays = [limits.delay("sqs", "GetQueueAttributes", "eu-west-1", 1, 1.0) for _ in range(20)]
    assert delays[-1] == pytest.approx(1.0, rel=0.2)
    assert limits.delay("sqs", "ListQueueTags", "eu-west-1", 0, 1.0) == 0
    assert limits.delay("sqs", "GetQueueAttributes", "us-east-1", 0, 1.0) == 0


QUEUE = Record(logical_id="Queue", resource_type="AWS::SQS::Queue", physical_id="u", properties={})


def read_throttled(times: int, monkeypatch: pytest.MonkeyPatch) -> Any:
    left = [times]

    def call(client: Any, operation: str, params: Any) -> Any:
        left[0] -= 1
        if left[0] >= 0:
            raise ClientError(
                {"Error": {"Code": "ThrottlingException", "Message": "Rate exceeded"}}, operation
            )
        return {"Attributes": {"DelaySeconds": "1"}} if operation == "GetQueueAttributes" else {"Tags": {}}

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return read_record(QUEUE, Access(region="eu-west-1", clients=Clients(), limits=Limits()), {})


def test_throttled_read_is_retried_after_botocore_gives_up(monkeypatch: pytest.MonkeyPatch) -> None:
    assert isinstance(read_throttled(6, monkeypatch), Live)


def test_persistent_throttling_fails_the_read(monkeypatch: pytest.MonkeyPatch) -> None:
    result = read_throttled(1000, monkeypatch)
    assert isinstance(result, Unreadable)
    assert "sqs:GetQueueAttributes failed with ThrottlingException" in result.reason
