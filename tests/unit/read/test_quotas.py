"""Each request consumes exactly one rate limit token."""

from typing import Any

import pytest

from driftwarden.read.quotas import RateLimiter
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

ROLE = "AWS::IAM::Role"
TRUST = {"Version": "2012-10-17", "Statement": []}


@pytest.mark.parametrize("pages", [1, 3])
def test_every_page_counts_once(
    responses: StubResponses, read: ResourceReader, monkeypatch: pytest.MonkeyPatch, pages: int
) -> None:
    acquired: list[str] = []

    def wait(_limits: RateLimiter, _service: str, operation: str, *_: object, **_kwargs: object) -> None:
        acquired.append(operation)

    monkeypatch.setattr(RateLimiter, "wait", wait)
    responses["iam:GetRole"] = {"Role": {"RoleName": "r", "AssumeRolePolicyDocument": TRUST}}
    responses["iam:ListAttachedRolePolicies"] = {"AttachedPolicies": []}
    responses["iam:ListRoleTags"] = {"Tags": []}
    extra = [{"PolicyNames": [], "IsTruncated": True, "Marker": str(n)} for n in range(pages - 1)]
    responses["iam:ListRolePolicies"] = [*extra, {"PolicyNames": [], "IsTruncated": False}]
    assert_live(read(ROLE, "r"))
    assert acquired.count("ListRolePolicies") == len(responses.get_requests("iam:ListRolePolicies")) == pages
    assert acquired.count("GetRole") == 1


def test_pool_of_a_request_reaches_the_limiter(
    responses: StubResponses, read: ResourceReader, monkeypatch: pytest.MonkeyPatch
) -> None:
    pools: dict[str, str] = {}

    def wait(_limits: RateLimiter, _service: str, operation: str, *_: object, **options: Any) -> None:
        pools[operation] = options["params"]["UserPoolId"]

    monkeypatch.setattr(RateLimiter, "wait", wait)
    responses["cognito-idp:DescribeUserPool"] = {"UserPool": {"Id": "us-east-1_a", "Name": "users"}}
    responses["cognito-idp:GetUserPoolMfaConfig"] = {"MfaConfiguration": "OFF"}
    assert_live(read("AWS::Cognito::UserPool", "us-east-1_a"))
    assert pools["GetUserPoolMfaConfig"] == "us-east-1_a"
