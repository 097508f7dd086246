"""The rate limiter keeps requests within documented quotas."""

from __future__ import annotations

import pytest

from driftwarden.read.quotas import BACKGROUND_SHARE, RateLimiter, get_quota


def test_requests_beyond_burst_are_delayed(monkeypatch: pytest.MonkeyPatch) -> None:
    slept: list[float] = []
    monkeypatch.setattr("driftwarden.read.quotas.time.monotonic", lambda: 100.0)
    monkeypatch.setattr("driftwarden.read.quotas.time.sleep", slept.append)
    throttle = RateLimiter()
    for _ in range(20):
        throttle.wait("cloudwatch", "DescribeAlarms", "us-east-1")
    free = 20 - len(slept)
    assert free == 8
    assert slept == sorted(slept)
    assert slept[-1] == pytest.approx((20 - 8.1) / 8.1)


def test_regions_and_quota_groups_do_not_share_a_bucket(monkeypatch: pytest.MonkeyPatch) -> None:
    slept: list[float] = []
    monkeypatch.setattr("driftwarden.read.quotas.time.monotonic", lambda: 100.0)
    monkeypatch.setattr("driftwarden.read.quotas.time.sleep", slept.append)
    throttle = RateLimiter()
    for region in ("us-east-1", "eu-west-1"):
        for _ in range(8):
            throttle.wait("cloudwatch", "DescribeAlarms", region)
    assert slept == []


def test_background_scan_leaves_half_of_a_quota() -> None:
    limiter = RateLimiter(share=BACKGROUND_SHARE)
    delays = [limiter.reserve("logs", "DescribeSubscriptionFilters", "us-east-1", 0, 0.0) for _ in range(100)]
    assert delays[-1] == pytest.approx((100 - 2.5) / 2.5)


def test_idle_bucket_refills(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [100.0]
    slept: list[float] = []
    monkeypatch.setattr("driftwarden.read.quotas.time.monotonic", lambda: now[0])
    monkeypatch.setattr("driftwarden.read.quotas.time.sleep", slept.append)
    throttle = RateLimiter()
    for _ in range(8):
        throttle.wait("cloudwatch", "DescribeAlarms", "us-east-1")
    now[0] += 1.0
    for _ in range(8):
        throttle.wait("cloudwatch", "DescribeAlarms", "us-east-1")
    assert slept == []


@pytest.mark.parametrize(
    ("one", "other", "shared"),
    [
        (("ssm", "GetParameter"), ("ssm", "GetParameters"), True),
        (("lambda", "GetFunction"), ("lambda", "GetFunctionUrlConfig"), False),
        (("lambda", "GetFunctionConcurrency"), ("lambda", "GetFunctionUrlConfig"), True),
        (("iam", "GetRole"), ("iam", "GetPolicy"), False),
    ],
)
def test_quota_groups(one: tuple[str, str], other: tuple[str, str], shared: bool) -> None:
    first, second = get_quota(*one), get_quota(*other)
    assert first and second
    assert (first.group == second.group) is shared


def test_undocumented_quota_is_none() -> None:
    assert get_quota("sqs", "GetQueueAttributes") is None
