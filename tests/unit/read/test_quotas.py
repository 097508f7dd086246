"""Each request consumes exactly one rate limit token."""

from __future__ import annotations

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
