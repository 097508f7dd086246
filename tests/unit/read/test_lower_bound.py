"""The benchmark's lower bound on scan time: the largest of quota, latency and CPU time."""

import pytest

from driftwarden.read.quotas import CONCURRENCY, DEFAULT_CONCURRENCY
from driftwarden.read.scheduler import MAX_ACTIVE_THREADS
from tests.support.scan.lower_bound import DurationLowerBound


def test_quota_bound_applies_beyond_burst() -> None:
    floor = DurationLowerBound.estimate({("lambda", "GetPolicy"): 45}, delay=0, cpu_per_call=0.001)
    assert floor.quota == pytest.approx((45 - 15) / 15)
    assert floor.seconds == floor.quota


def test_latency_bound_respects_service_concurrency() -> None:
    crowded = DurationLowerBound.estimate({("sqs", "ListQueueTags"): 800}, delay=0.04, cpu_per_call=0)
    assert crowded.latency == pytest.approx(0.04 * 800 / DEFAULT_CONCURRENCY)
    spread = {(service, "List"): 100 for service in ("sqs", "sns", "kms", "ecr", "ecs", "ssm", "rds", "logs")}
    assert DurationLowerBound.estimate(spread, delay=0.04, cpu_per_call=0).latency == pytest.approx(
        0.04 * 800 / MAX_ACTIVE_THREADS
    )
    assert CONCURRENCY["s3"] > DEFAULT_CONCURRENCY


def test_cpu_bound_scales_with_requests() -> None:
    floor = DurationLowerBound.estimate({("sqs", "ListQueueTags"): 100}, delay=0, cpu_per_call=0.001)
    assert floor.seconds == floor.cpu == pytest.approx(0.1)
