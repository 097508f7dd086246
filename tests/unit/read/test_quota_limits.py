"""The rate limiter keeps requests within documented quotas."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from driftwarden.read.quotas import BACKGROUND_SHARE, RateLimiter, get_quota
from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.children import ParentType
from tests.support.recordings.folders import AWS_SUITE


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


@pytest.mark.parametrize(
    ("service", "operation", "rate"),
    [
        ("logs", "ListTagsForResource", 30),
        ("sns", "ListTagsForResource", 10),
        ("cloudwatch", "ListTagsForResource", 10),
        ("firehose", "DescribeDeliveryStream", 5),
        ("emr", "ListSteps", 0.5),
        ("events", "DescribeRule", 50),
    ],
)
def test_default_rates(service: str, operation: str, rate: float) -> None:
    quota = get_quota(service, operation)
    assert quota
    assert quota.rate == rate


@pytest.mark.recorded
@pytest.mark.skipif(not AWS_SUITE, reason="DRIFTWARDEN_TEST_AWS_SUITE does not name AWS's evaluation suite")
def test_each_read_has_the_default_that_aws_recorded() -> None:
    codes = {"cloudwatch": "monitoring", "emr": "elasticmapreduce"}
    reads = set()
    for declared in list_types():
        calls = [*declared.calls, *declared.extra_read_calls]
        if isinstance(declared, ParentType):
            calls += [call for children in declared.children for call in children.calls]
        reads |= {(call.service or declared.service, call.operation) for call in calls}

    recorded: dict[tuple[str, str], set[float]] = {}
    for service, operation in reads:
        name = f"list-aws-default-service-quotas-{codes.get(service, service)}.json"
        for file in Path(AWS_SUITE, "wire", "service-quotas").glob(name):
            for quota in json.loads(file.read_bytes())["steps"][0]["output"]["body"]["Quotas"]:
                if re.search(rf"\b{operation}\b", quota["QuotaName"]):
                    recorded.setdefault((service, operation), set()).add(quota["Value"])
    ours = {read: {quota.rate, quota.burst} for read in recorded if (quota := get_quota(*read))}
    assert len(recorded) > 30
    assert ours == recorded


def _read_client(pool: str) -> tuple[str, str, dict[str, Any]]:
    return "cognito-idp", "DescribeUserPoolClient", {"UserPoolId": pool}


def _list_clients(pool: str) -> tuple[str, str, dict[str, Any]]:
    return "cognito-idp", "ListUserPoolClients", {"UserPoolId": pool}


def _get_resource(name: str, identifier: str) -> tuple[str, str, dict[str, Any]]:
    return "cloudcontrol", "GetResource", {"TypeName": f"AWS::{name}", "Identifier": identifier}


@pytest.mark.parametrize(
    ("requests", "seconds"),
    [
        pytest.param([_read_client("a")] * 15, 2, id="a pool allows 5"),
        pytest.param([_read_client(pool) for pool in "abc" * 5], 0, id="each pool has its own"),
        pytest.param([_read_client("a"), _list_clients("a")] * 5, 0, id="each operation has its own"),
        pytest.param(
            [read(pool) for pool in "abc" * 5 for read in (_read_client, _list_clients)],
            1,
            id="the account allows 15",
        ),
        pytest.param(
            [_read_client("a"), _get_resource("Cognito::UserPoolClient", "a|web")] * 5,
            1,
            id="Cloud Control uses the pool's quota",
        ),
        pytest.param([_get_resource("Logs::MetricFilter", "group|errors")] * 15, 2, id="and that of Logs"),
        pytest.param([_get_resource("Athena::WorkGroup", "primary")] * 15, 0, id="but not for each type"),
    ],
)
def test_request_waits_for_each_of_its_quotas(
    requests: list[tuple[str, str, dict[str, Any]]], seconds: float
) -> None:
    limiter = RateLimiter(share=1)
    delays = [limiter.reserve(service, name, "eu-west-1", 0, 0, params) for service, name, params in requests]
    assert max(delays) == pytest.approx(seconds)


def test_longest_wait_is_described_until_it_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    now = [0.0]
    monkeypatch.setattr("driftwarden.read.quotas.time.monotonic", lambda: now[0])
    limiter = RateLimiter(share=1)
    limiter.reserve("sns", "ListTagsForResource", "eu-west-1", 0, 0)
    assert limiter.describe_wait() == ""

    for _ in range(15):
        limiter.reserve("cognito-idp", "ListGroups", "eu-west-1", 0, 0, {"UserPoolId": "a"})
        limiter.reserve("sns", "ListTagsForResource", "eu-west-1", 0, 0)
    expected = "Waiting for the rate limit of cognito-idp:ListGroups (5 a second in a user pool)"
    assert limiter.describe_wait() == expected

    now[0] = 2.0
    assert limiter.describe_wait() == ""
    limiter.reserve("sqs", "ListQueueTags", "eu-west-1", 1, 2.0)
    assert limiter.describe_wait() == "Waiting, because AWS throttled sqs:ListQueueTags"
