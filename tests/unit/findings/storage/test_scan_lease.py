"""Acquisition, takeover and release of the scan lease."""

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.storage.scan_lease import LeaseAcquired, LeaseHeld, acquire_lease, release_lease

STACK = StackId("111122223333", "us-east-1", "Shop~Payments", SourceKind.CDKD)
KEY = "running/111122223333/us-east-1/Shop~Payments.json"
NOW = datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
LATER = NOW + timedelta(minutes=15)


def _acquire(
    destinations: SimpleNamespace,
    scan_id: str,
    now: datetime = NOW,
    stack: StackId = STACK,
    is_partial: bool = False,
) -> LeaseAcquired | LeaseHeld:
    expires = now + timedelta(minutes=15)
    return acquire_lease(
        destinations.bucket, stack, scan_id=scan_id, now=now, expires=expires, is_partial=is_partial
    )


def _assert_acquired(claimed: LeaseAcquired | LeaseHeld) -> LeaseAcquired:
    assert isinstance(claimed, LeaseAcquired)
    return claimed


def _read_lease(destinations: SimpleNamespace) -> Any:
    return json.loads(destinations.s3.get_object(Bucket="reports", Key=KEY)["Body"].read())


def test_first_scan_acquires_lease(destinations: SimpleNamespace) -> None:
    _assert_acquired(_acquire(destinations, "one"))
    assert _read_lease(destinations) == {
        "schemaVersion": 3,
        "partial": False,
        "scanId": "one",
        "startedAt": "2025-01-31T08:15:00Z",
        "expiresAt": "2025-01-31T08:30:00Z",
    }


def test_second_scan_gets_holder_and_expiry(destinations: SimpleNamespace) -> None:
    _acquire(destinations, "one")
    assert _acquire(destinations, "two") == LeaseHeld(
        scan_id="one", expires=parse_timestamp("2025-01-31T08:30:00Z")
    )
    assert _read_lease(destinations)["scanId"] == "one"


def test_leases_are_per_account_region_and_stack(destinations: SimpleNamespace) -> None:
    _acquire(destinations, "one")
    _assert_acquired(_acquire(destinations, "two", stack=replace(STACK, name="Shop")))
    _assert_acquired(_acquire(destinations, "three", stack=replace(STACK, region="eu-west-1")))
    _assert_acquired(_acquire(destinations, "four", stack=replace(STACK, account="444455556666")))


def test_released_lease_can_be_acquired(destinations: SimpleNamespace) -> None:
    release_lease(destinations.bucket, STACK, _assert_acquired(_acquire(destinations, "one")))
    _assert_acquired(_acquire(destinations, "two"))


def test_expired_lease_is_taken_over(destinations: SimpleNamespace) -> None:
    _acquire(destinations, "dead")
    _assert_acquired(_acquire(destinations, "two", now=LATER))
    assert _read_lease(destinations)["scanId"] == "two"


def test_retry_renews_own_lease(destinations: SimpleNamespace) -> None:
    _acquire(destinations, "one")
    _assert_acquired(_acquire(destinations, "one", now=NOW + timedelta(minutes=1)))
    assert _read_lease(destinations)["startedAt"] == "2025-01-31T08:16:00Z"


@pytest.mark.parametrize("body", [b"", b"not json", b"[]", b'{"scanId": "x"}', b"\xff"])
def test_malformed_lease_is_taken_over(destinations: SimpleNamespace, body: bytes) -> None:
    destinations.s3.put_object(Bucket="reports", Key=KEY, Body=body)
    _assert_acquired(_acquire(destinations, "two"))


def test_release_keeps_lease_of_new_holder(destinations: SimpleNamespace) -> None:
    dead = _assert_acquired(_acquire(destinations, "dead"))
    _acquire(destinations, "two", now=LATER)
    release_lease(destinations.bucket, STACK, dead)
    assert _read_lease(destinations)["scanId"] == "two"


def test_releasing_twice_is_harmless(destinations: SimpleNamespace) -> None:
    lease = _assert_acquired(_acquire(destinations, "one"))
    release_lease(destinations.bucket, STACK, lease)
    release_lease(destinations.bucket, STACK, lease)


def test_concurrent_takeover_has_one_winner(
    destinations: SimpleNamespace, monkeypatch: pytest.MonkeyPatch
) -> None:
    _acquire(destinations, "dead")
    client = destinations.bucket.client
    real = client.put_object

    def slower(**arguments: Any) -> Any:
        if "IfMatch" in arguments:
            monkeypatch.setattr(client, "put_object", real)
            _assert_acquired(_acquire(destinations, "faster", now=LATER))
        return real(**arguments)

    monkeypatch.setattr(client, "put_object", slower)
    assert _acquire(destinations, "slower", now=LATER) == LeaseHeld(
        scan_id="faster", expires=parse_timestamp("2025-01-31T08:45:00Z")
    )


def test_lease_released_during_read_is_acquired(
    destinations: SimpleNamespace, monkeypatch: pytest.MonkeyPatch
) -> None:
    lease = _assert_acquired(_acquire(destinations, "one"))
    client = destinations.bucket.client
    real = client.get_object

    def get_deleted_object(**arguments: Any) -> Any:
        release_lease(destinations.bucket, STACK, lease)
        return real(**arguments)

    monkeypatch.setattr(client, "get_object", get_deleted_object)
    _assert_acquired(_acquire(destinations, "two"))


def test_repeated_conflict_is_an_error_not_a_held_lease(
    destinations: SimpleNamespace, fail_operation: Callable[..., Any]
) -> None:
    fail_operation(destinations.bucket.client, "put_object", "ConditionalRequestConflict", status=409)
    with pytest.raises(PublishError, match="ConditionalRequestConflict"):
        _acquire(destinations, "one")


def test_access_denied_names_operation_and_key(
    destinations: SimpleNamespace, fail_operation: Callable[..., Any]
) -> None:
    fail_operation(destinations.bucket.client, "put_object", "AccessDenied")
    with pytest.raises(PublishError, match="PutObject on s3://reports/running/"):
        _acquire(destinations, "one")


def test_release_error_warns_of_skipped_scans(
    destinations: SimpleNamespace, fail_operation: Callable[..., Any]
) -> None:
    lease = _assert_acquired(_acquire(destinations, "one"))
    fail_operation(destinations.bucket.client, "delete_object", "InternalError")
    with pytest.raises(PublishError, match="skipped until it expires"):
        release_lease(destinations.bucket, STACK, lease)


def test_lease_that_may_not_be_deleted_is_still_released(
    destinations: SimpleNamespace, fail_operation: Callable[..., Any]
) -> None:
    lease = _assert_acquired(_acquire(destinations, "one"))
    fail_operation(destinations.bucket.client, "delete_object", "AccessDenied")
    release_lease(destinations.bucket, STACK, lease)
    _assert_acquired(_acquire(destinations, "two"))


class TestPartialScan:
    def test_does_not_block_full_scan(self, destinations: SimpleNamespace) -> None:
        partial_lease = _assert_acquired(_acquire(destinations, "part", is_partial=True))
        full_lease = _assert_acquired(_acquire(destinations, "whole"))
        release_lease(destinations.bucket, STACK, partial_lease)
        assert isinstance(_acquire(destinations, "third"), LeaseHeld)
        release_lease(destinations.bucket, STACK, full_lease)
        _assert_acquired(_acquire(destinations, "third"))

    def test_waits_for_every_other_scan(self, destinations: SimpleNamespace) -> None:
        full_lease = _assert_acquired(_acquire(destinations, "whole"))
        assert isinstance(_acquire(destinations, "part", is_partial=True), LeaseHeld)
        release_lease(destinations.bucket, STACK, full_lease)
        _assert_acquired(_acquire(destinations, "part", is_partial=True))
        assert isinstance(_acquire(destinations, "other part", is_partial=True), LeaseHeld)
