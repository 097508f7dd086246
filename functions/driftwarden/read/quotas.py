"""Request rate and concurrency limits per service.

Rates are read requests per second, per account and region. Where Service Quotas has a default, it is the one
that AWS's Emulator Evaluation Suite recorded in us-west-2, in
`wire/service-quotas/list-aws-default-service-quotas-CODE.json`. The other rates come from each service's
quota page or API reference, except where a comment says that AWS publishes none.
"""

import math
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from botocore.exceptions import BotoCoreError

from driftwarden.read.rate_limiter import TokenBucket

DEFAULT_CONCURRENCY: Final = 8

CONCURRENCY: Final = {
    "s3": 16,
    "dynamodb": 16,
    "iam": 4,
    "lambda": 4,
    "apigateway": 4,
    "apigatewayv2": 4,
    "cloudcontrol": 4,
}
"""Maximum concurrent reads per service and region."""


@dataclass(frozen=True, slots=True)
class Quota:
    """A quota shared by a group of operations: `rate` requests per second, with bursts of `burst`.

    Attributes:
        pool_rate: Cognito's second limit, which applies to each operation in each user pool. 0 if none.
    """

    group: str
    rate: float
    burst: float
    pool_rate: float = 0


def _each(**rates: float) -> dict[str, Quota]:
    """Give each operation a quota of its own, with a burst of one second."""
    return {operation: Quota(operation, rate, rate) for operation, rate in rates.items()}


_RECORDED: Final = {
    "acm-pca": _each(GetPolicy=5),
    "cloudtrail": _each(
        GetEventSelectors=10,
        GetInsightSelectors=10,
        GetResourcePolicy=10,
        GetTrail=10,
        GetTrailStatus=10,
        ListTags=10,
    ),
    "cloudwatch": _each(DescribeAlarms=9, GetDashboard=10, ListTagsForResource=10),
    # The Developer Guide's "Quotas in Amazon Cognito" lists the operations of each category. It lacks
    # ListUserPoolClientSecrets, which we assume to be a client read.
    "cognito-idp": {
        "DescribeUserPool": Quota("UserPoolRead", 15, 15),
        **dict.fromkeys(
            ("DescribeUserPoolClient", "ListUserPoolClients", "ListUserPoolClientSecrets"),
            Quota("UserPoolClientRead", 15, 15, pool_rate=5),
        ),
        **dict.fromkeys(
            (
                "DescribeIdentityProvider",
                "DescribeResourceServer",
                "GetGroup",
                "GetUserPoolMfaConfig",
                "ListGroups",
                "ListIdentityProviders",
            ),
            Quota("UserPoolResourceRead", 20, 20, pool_rate=5),
        ),
    },
    # EMR's quota for all operations together, 50, is higher than the sum of these.
    "emr": {
        operation: Quota(operation, rate, burst)
        for operation, rate, burst in (
            ("DescribeCluster", 1, 10),
            ("GetAutoTerminationPolicy", 0.5, 5),
            ("GetManagedScalingPolicy", 0.5, 5),
            ("ListBootstrapActions", 1, 10),
            ("ListInstanceFleets", 0.5, 5),
            ("ListInstanceGroups", 1, 10),
            ("ListSteps", 0.5, 10),
        )
    },
    "firehose": _each(DescribeDeliveryStream=5, ListTagsForDeliveryStream=5),
    "kms": _each(
        DescribeKey=2000,
        GetKeyPolicy=1000,
        GetKeyRotationStatus=1000,
        ListAliases=500,
        ListGrants=100,
        ListResourceTags=2000,
    ),
    "logs": _each(
        DescribeLogGroups=10,
        DescribeMetricFilters=5,
        DescribeSubscriptionFilters=5,
        GetDataProtectionPolicy=5,
        ListTagsForResource=30,
    ),
    "scheduler": _each(GetSchedule=1000),
    "secretsmanager": _each(DescribeSecret=40_000, GetResourcePolicy=50),
    "sns": _each(
        GetSubscriptionAttributes=900,
        GetTopicAttributes=900,
        ListSubscriptionsByTopic=30,
        ListTagsForResource=10,
    ),
}
"""From the suite. CODE is the service's name, except for `monitoring` and `elasticmapreduce`."""

_DOCUMENTED: Final = {
    "acm": _each(DescribeCertificate=10, ListTagsForCertificate=10),
    "dynamodb": _each(DescribeContinuousBackups=10, ListTagsOfResource=10),
    "kinesis": _each(DescribeStream=10, DescribeStreamSummary=20, ListTagsForStream=5),
    "lambda": _each(GetFunction=100, GetPolicy=15),
    "logs": _each(DescribeResourcePolicies=5),
    "ssm": dict.fromkeys(("GetParameter", "GetParameters"), Quota("GetParameter", 40, 40)),
    "wafv2": _each(GetWebACLForResource=1),
}

_BY_OPERATION: Final = {
    (service, operation): quota
    for table in (_DOCUMENTED, _RECORDED)
    for service, quotas in table.items()
    for operation, quota in quotas.items()
}

_BY_SERVICE: Final = {
    "events": Quota("control plane", 50, 50),  # From the suite.
    "mq": Quota("all", 15, 100),  # From the suite.
    "lambda": Quota("other reads", 15, 15),
    "apigateway": Quota("all", 10, 40),
    "apigatewayv2": Quota("all", 10, 40),
    "elb": Quota("all", 10, 40),
    "elbv2": Quota("all", 10, 40),
    "route53": Quota("all", 5, 5),
    # Assumptions: AWS publishes no rates for these.
    "cloudcontrol": Quota("all", 25, 25),
    "cloudfront": Quota("all", 5, 10),
}

_PER_ACTION: Final = {
    "ec2": (20.0, 100.0),
    "stepfunctions": (20.0, 100.0),
    "wafv2": (5.0, 5.0),
    # Assumptions: AWS publishes no rates for these. CloudFormation does throttle reads, which fails deploys
    # (AWS re:Post, "cloudformation-rate-exceeded-error"). Its burst is the number of concurrent GetTemplate
    # requests that the CDK CLI allows itself for that reason (aws/aws-cdk-cli, pull request 927).
    "cloudformation": (10.0, 20.0),
    "iam": (15.0, 30.0),
}
"""(rate, burst) for services with a separate quota per action."""

_HANDLER_READS: Final = {
    "AWS::CloudWatch::CompositeAlarm": ("cloudwatch", "DescribeAlarms"),
    "AWS::CloudWatch::Dashboard": ("cloudwatch", "GetDashboard"),
    "AWS::Cognito::UserPoolClient": ("cognito-idp", "DescribeUserPoolClient"),
    "AWS::Cognito::UserPoolGroup": ("cognito-idp", "GetGroup"),
    "AWS::Cognito::UserPoolIdentityProvider": ("cognito-idp", "DescribeIdentityProvider"),
    "AWS::Cognito::UserPoolResourceServer": ("cognito-idp", "DescribeResourceServer"),
    "AWS::Logs::MetricFilter": ("logs", "DescribeMetricFilters"),
    "AWS::Logs::SubscriptionFilter": ("logs", "DescribeSubscriptionFilters"),
}
"""The request that Cloud Control sends with our credentials to read a type, according to the type's schema.

These are common types whose service allows fewer requests than Cloud Control does.
"""

INTERACTIVE_SHARE: Final = 0.9
"""Fraction of each quota that a command uses. Staying below it is faster than being throttled."""

BACKGROUND_SHARE: Final = 0.5
"""Fraction of each quota that a deployed scanner uses. The rest is left for the account's deploys."""


def get_quota(service: str, operation: str) -> Quota | None:
    """Return the operation's own quota, or else that of its service, or None if neither is known."""
    quota = _BY_OPERATION.get((service, operation)) or _BY_SERVICE.get(service)
    if quota is None and service in _PER_ACTION:
        quota = Quota(operation, *_PER_ACTION[service])
    return quota


def has_quota(service: str) -> bool:
    """Return whether any of the service's operations has a known quota."""
    return bool(get_quota(service, "")) or any(name == service for name, _ in _BY_OPERATION)


_DEFAULT_QUOTA: Final = Quota("", 1000.0, 1000.0)
"""Effectively unlimited until the service throttles. Without a group, each operation has its own bucket."""


@dataclass(frozen=True, slots=True)
class _Charge:
    """One of the quotas that a request counts against. `pool` is "" for a quota of the account."""

    service: str
    operation: str
    quota: Quota
    pool: str = ""


def _list_charges(service: str, operation: str, params: Mapping[str, Any]) -> Iterator[_Charge]:
    """Yield the operation's quota in the account, and then any other quota that the request uses."""
    quota = get_quota(service, operation) or _DEFAULT_QUOTA
    yield _Charge(service, operation, quota)
    if quota.pool_rate and "UserPoolId" in params:
        pool_quota = Quota(operation, quota.pool_rate, quota.pool_rate)
        yield _Charge(service, operation, pool_quota, str(params["UserPoolId"]))
    if (service, operation) == ("cloudcontrol", "GetResource") and params.get("TypeName") in _HANDLER_READS:
        # The identifier of each of those Cognito types starts with its pool's id.
        pool = str(params.get("Identifier")).partition("|")[0]
        yield from _list_charges(*_HANDLER_READS[params["TypeName"]], {"UserPoolId": pool})


class ReadDeadlineError(BotoCoreError):  # type: ignore[misc]
    """A request was not sent in time. Readers handle it like any other request without a response."""

    fmt = "the scan reached its time limit"


class RateLimiter:
    """One token bucket per service, quota group and region. `wait` is thread-safe.

    Args:
        deadline: The `time.monotonic` value after which no request is allowed.
        share: Fraction of each quota to use.
    """

    def __init__(self, deadline: float = math.inf, *, share: float = INTERACTIVE_SHARE) -> None:
        self._deadline = deadline
        self._share = share
        self._buckets: dict[tuple[str, str, str, str], TokenBucket] = {}
        self._longest_wait: tuple[float, _Charge, TokenBucket] | None = None
        self._throttle_counts: dict[tuple[str, str, str], int] = {}
        self._lock = threading.Lock()

    def wait(
        self,
        service: str,
        operation: str,
        region: str,
        throttle_count: int = 0,
        *,
        params: Mapping[str, Any] | None = None,
        sleep: Callable[[float], None] | None = None,
    ) -> None:
        """Block until the quota allows another request.

        Args:
            service: botocore service name.
            operation: API name, such as `GetFunction`.
            region: Region of the request.
            throttle_count: Total throttled responses for this operation. An increase lowers the group's rate.
            params: Request parameters, which can name a resource that has a quota of its own.
            sleep: Replacement for `time.sleep`.

        Raises:
            ReadDeadlineError: The request could not be sent before the deadline.
        """
        with self._lock:
            now = time.monotonic()
            delay = self.reserve(service, operation, region, throttle_count, now, params)
        if now + delay > self._deadline:
            raise ReadDeadlineError
        if delay > 0:
            (sleep or time.sleep)(delay)

    def reserve(
        self,
        service: str,
        operation: str,
        region: str,
        throttle_count: int,
        now: float,
        params: Mapping[str, Any] | None = None,
    ) -> float:
        """Reserve a request at monotonic time `now` and return the seconds to wait."""
        charges = list(_list_charges(service, operation, params or {}))
        operation_key = service, operation, region
        if throttle_count > self._throttle_counts.get(operation_key, 0):
            self._get_bucket(charges[0], region).slow_down(now)
        self._throttle_counts[operation_key] = throttle_count
        return max(self._take_token(charge, region, now) for charge in charges)

    def describe_wait(self) -> str:
        """Name the quota for which a request will wait longest from now, or return "" if none is waiting."""
        if self._longest_wait is None:
            return ""
        until, charge, bucket = self._longest_wait
        if until <= time.monotonic():
            return ""
        operation = f"{charge.service}:{charge.operation}"
        if bucket.is_slowed:
            return f"Waiting, because AWS throttled {operation}"
        scope = " in a user pool" if charge.pool else ""
        return f"Waiting for the rate limit of {operation} ({charge.quota.rate:g} a second{scope})"

    def _take_token(self, charge: _Charge, region: str, now: float) -> float:
        bucket = self._get_bucket(charge, region)
        delay = bucket.reserve(now)
        if delay and (self._longest_wait is None or now + delay > self._longest_wait[0]):
            self._longest_wait = now + delay, charge, bucket
        return delay

    def _get_bucket(self, charge: _Charge, region: str) -> TokenBucket:
        quota = charge.quota
        key = charge.service, quota.group or charge.operation, charge.pool, region
        if key not in self._buckets:
            self._buckets[key] = TokenBucket(quota.rate * self._share, quota.burst * self._share)
        return self._buckets[key]
