"""Acquisition, takeover and release of the scan lease."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.errors import PublishError
from driftwarden.model import StackId
from driftwarden.reports_bucket.running import Mine, Theirs, claim, release

STACK = StackId("111122223333", "us-east-1", "Shop~Payments")
KEY = "running/111122223333/us-east-1/Shop~Payments.json"
NOW = datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
LATER = NOW + timedelta(minutes=15)


def _claim(
    world: SimpleNamespace, scan_id: str, now: datetime = NOW, stack: StackId = STACK, part: bool = False
) -> Mine | Theirs:
    expires = now + timedelta(minutes=15)
    return claim(world.bucket, stack, scan_id=scan_id, now=now, expires=expires, part=part)


def _mine(claimed: Mine | Theirs) -> Mine:
    assert isinstance(claimed, Mine)
    return claimed


def _marker(world: SimpleNamespace) -> Any:
    return json.loads(world.s3.get_object(Bucket="reports", Key=KEY)["Body"].read())


def test_first_scan_acquires_lease(world: SimpleNamespace) -> None:
    _mine(_claim(world, "one"))
    assert _marker(world) == {
        "scanId": "one",
        "startedAt": "2025-01-31T08:15:00Z",
        "expiresAt": "2025-01-31T08:30:00Z",
    }


def test_second_scan_gets_holder_and_expiry(world: SimpleNamespace) -> None:
    _claim(world, "one")
    assert _claim(world, "two") == Theirs(scan_id="one", expires="2025-01-31T08:30:00Z")
    assert _marker(world)["scanId"] == "one"


def test_leases_are_per_account_region_and_stack(world: SimpleNamespace) -> None:
    _claim(world, "one")
    _mine(_claim(world, "two", stack=replace(STACK, name="Shop")))
    _mine(_claim(world, "three", stack=replace(STACK, region="eu-west-1")))
    _mine(_claim(world, "four", stack=replace(STACK, account="444455556666")))


def test_released_lease_can_be_acquired(world: SimpleNamespace) -> None:
    release(world.bucket, STACK, _mine(_claim(world, "one")))
    _mine(_claim(world, "two"))


def test_expired_lease_is_taken_over(world: SimpleNamespace) -> None:
    _claim(world, "dead")
    _mine(_claim(world, "two", now=LATER))
    assert _marker(world)["scanId"] == "two"


def test_retry_renews_own_lease(world: SimpleNamespace) -> None:
    _claim(world, "one")
    _mine(_claim(world, "one", now=NOW + timedelta(minutes=1)))
    assert _marker(world)["startedAt"] == "2025-01-31T08:16:00Z"


@pytest.mark.parametrize("body", [b"", b"not json", b"[]", b'{"scanId": "x"}', b"\xff"])
def test_malformed_lease_is_taken_over(world: SimpleNamespace, body: bytes) -> None:
    world.s3.put_object(Bucket="reports", Key=KEY, Body=body)
    _mine(_claim(world, "two"))


def test_release_keeps_lease_of_new_holder(world: SimpleNamespace) -> None:
    dead = _mine(_claim(world, "dead"))
    _claim(world, "two", now=LATER)
    release(world.bucket, STACK, dead)
    assert _marker(world)["scanId"] == "two"


def test_releasing_twice_is_harmless(world: SimpleNamespace) -> None:
    mine = _mine(_claim(world, "one"))
    release(world.bucket, STACK, mine)
    release(world.bucket, STACK, mine)


def test_concurrent_takeover_has_one_winner(world: SimpleNamespace, monkeypatch: pytest.MonkeyPatch) -> None:
    _claim(world, "dead")
    client = world.bucket.client
    real = client.put_object

    def slower(**arguments: Any) -> Any:
        if "IfMatch" in arguments:
            monkeypatch.setattr(client, "put_object", real)
            _mine(_claim(world, "faster", now=LATER))
        return real(**arguments)

    monkeypatch.setattr(client, "put_object", slower)
    assert _claim(world, "slower", now=LATER) == Theirs(scan_id="faster", expires="2025-01-31T08:45:00Z")


def test_lease_released_during_read_is_acquired(
    world: SimpleNamespace, monkeypatch: pytest.MonkeyPatch
) -> None:
    mine = _mine(_claim(world, "one"))
    client = world.bucket.client
    real = client.get_object

    def gone(**arguments: Any) -> Any:
        release(world.bucket, STACK, mine)
        return real(**arguments)

    monkeypatch.setattr(client, "get_object", gone)
    _mine(_claim(world, "two"))


def test_repeated_conflict_counts_as_held(world: SimpleNamespace, failing: Callable[..., Any]) -> None:
    failing(world.bucket.client, "put_object", "ConditionalRequestConflict", status=409)
    assert isinstance(_claim(world, "one"), Theirs)


def test_access_denied_names_permissions(world: SimpleNamespace, failing: Callable[..., Any]) -> None:
    failing(world.bucket.client, "put_object", "AccessDenied")
    with pytest.raises(PublishError, match="s3:GetObject, s3:PutObject, s3:DeleteObject"):
        _claim(world, "one")


def test_release_error_warns_of_skipped_scans(world: SimpleNamespace, failing: Callable[..., Any]) -> None:
    mine = _mine(_claim(world, "one"))
    failing(world.bucket.client, "delete_object", "AccessDenied")
    with pytest.raises(PublishError, match="skipped until it expires"):
        release(world.bucket, STACK, mine)


class TestAPart:
    def test_does_not_block_full_scan(self, world: SimpleNamespace) -> None:
        part = _mine(_claim(world, "part", part=True))
        whole = _mine(_claim(world, "whole"))
        release(world.bucket, STACK, part)
        assert isinstance(_claim(world, "third"), Theirs)
        release(world.bucket, STACK, whole)
        _mine(_claim(world, "third"))

    def test_waits_for_every_other_scan(self, world: SimpleNamespace) -> None:
        whole = _mine(_claim(world, "whole"))
        assert isinstance(_claim(world, "part", part=True), Theirs)
        release(world.bucket, STACK, whole)
        _mine(_claim(world, "part", part=True))
        assert isinstance(_claim(world, "other part", part=True), Theirs)
