"""A bucket changes hands between the approval of a revert and its write."""

from typing import Any

import pytest
from botocore.client import BaseClient

from tests.support.gate.actions import get_last_email
from tests.support.gate.cloud import BLOCKED, Cloud
from tests.support.memory.memory_aws import build_client_error


def test_approved_revert_leaves_a_strangers_bucket_alone(
    cloud: Cloud, monkeypatch: pytest.MonkeyPatch
) -> None:
    cloud.cfn.deploy("Shop", {"Assets": cloud.create_bucket()})
    opened = dict.fromkeys(BLOCKED, False)
    cloud.block_public_access(opened)
    cloud.scan(undeclared="drift")
    gate = cloud.gate
    plan = gate.plan(findings=cloud.get_offered_ids())
    gate.request_approval(plan)
    gate.decide(plan, by=plan["name"])
    send = BaseClient._make_api_call

    def call(client: Any, operation: str, request: dict[str, Any]) -> Any:
        """The new owner allows every request, but S3 denies those that expect the old owner."""
        if request.get("Bucket") == "assets" and "ExpectedBucketOwner" in request:
            raise build_client_error("403" if operation == "HeadBucket" else "AccessDenied", status=403)
        if operation == "ListBuckets":
            return {"Owner": {"ID": "a" * 64}, "Buckets": []}
        return send(client, operation, request)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)

    assert cloud.get_public_access() == opened
    text = get_last_email(gate)[1]
    assert "the bucket was deleted, and another account took its name" in text
    assert "Review it first. Request a new revert." in text
