"""Tests for the function that turns change events into scans."""

import json
from collections.abc import Callable
from typing import Any
from unittest.mock import ANY, Mock

import pytest

import process_change_events.routing
from driftwarden.core.errors import DriftwardenError
from process_change_events.requests import MAX_WRITES_PER_SCAN
from tests.support.handlers.change_events import (
    ACCOUNT,
    HOST,
    SCANNER,
    SECRET,
    ChangeEventHarness,
    make_write_event,
)
from tests.support.handlers.scanner import ScannerHarness


@pytest.fixture
def changes(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> ChangeEventHarness:
    monkeypatch.setattr(process_change_events.routing, "_cache", {})
    changes = ChangeEventHarness(harness, monkeypatch)
    changes.watch("Shop")
    return changes


def test_write_starts_scan_of_resource(changes: ChangeEventHarness) -> None:
    assert changes.send(make_write_event()) == {"messages": 1, "scans": 1}
    assert changes.started == [
        (
            f"{SCANNER}Shop",
            {
                "stack": "Shop",
                "region": "us-east-1",
                "postponed": 0,
                "touched": [{"logicalId": "Orders", "at": "2026-03-01T10:00:00Z", "event": ANY}],
            },
        )
    ]


def test_burst_is_merged_into_one_scan(changes: ChangeEventHarness) -> None:
    burst = [
        make_write_event(queue, f"2026-03-01T10:00:{second:02}Z")
        for second in range(40)
        for queue in ("orders", "retry")
    ]
    changes.send(*burst)
    assert [(entry["logicalId"], entry["at"]) for entry in changes.get_scanned_writes()] == [
        ("Orders", "2026-03-01T10:00:39Z"),
        ("Retry", "2026-03-01T10:00:39Z"),
    ]


def test_batch_keeps_each_operation_of_a_writer(changes: ChangeEventHarness) -> None:
    names = ["SetQueueAttributes", "TagQueue"]
    changes.send(*(make_write_event(eventName=name) for name in names))
    assert [write["event"]["name"] for write in changes.get_scanned_writes()] == names


def test_batch_keeps_each_writer_within_the_payload_limit(changes: ChangeEventHarness) -> None:
    users = [f"{number:064}" for number in range(2 * MAX_WRITES_PER_SCAN)]
    changes.send(*(make_write_event(userIdentity={"userName": user}) for user in users))
    scans = [scan for _, scan in changes.started]
    assert sorted(write["event"]["person"] for scan in scans for write in scan["touched"]) == users
    assert max(len(json.dumps(scan)) for scan in scans) < 256 * 1024


def test_shared_resource_is_scanned_in_each_stack(changes: ChangeEventHarness) -> None:
    changes.watch("Shop", "Billing")
    changes.send(make_write_event())
    assert sorted(scan["stack"] for _, scan in changes.started) == ["Billing", "Shop"]


def test_concurrent_scans_of_listed_stacks_divide_the_quota(changes: ChangeEventHarness) -> None:
    changes.watch("Shop", "Billing")
    changes.send(make_write_event())
    assert [scan["quotaShare"] for _, scan in changes.started] == [0.5, 0.5]


@pytest.mark.parametrize(
    "message",
    [
        make_write_event("another"),
        make_write_event(readOnly=True),
        make_write_event(errorCode="AccessDenied"),
        make_write_event(eventTime="yesterday"),
        {"detail": None},
        {"detail": "text"},
        {"detail": {}},
        {"postponed": "x"},
        {"postponed": {"stack": "Unknown", "region": "us-east-1", "touched": []}},
        "no JSON",
        "[1]",
        "{}",
    ],
    ids=str,
)
def test_irrelevant_message_starts_no_scan(changes: ChangeEventHarness, message: Any) -> None:
    assert changes.send(message)["scans"] == 0


def test_malformed_message_does_not_affect_batch(changes: ChangeEventHarness) -> None:
    changes.send("no JSON", {"detail": 3}, make_write_event())
    assert len(changes.started) == 1


def test_a_stack_that_was_never_scanned_waits_for_its_schedule(
    changes: ChangeEventHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    changes.harness.s3.delete_object(Bucket="reports", Key="names/123456789012/us-east-1/Shop.json")
    assert changes.send(make_write_event())["scans"] == 0
    changes.watch("Shop")
    assert changes.send(make_write_event())["scans"] == 1


@pytest.mark.parametrize("body", [b"{broken", b"[]", b"{}"])
def test_malformed_index_is_ignored(changes: ChangeEventHarness, body: bytes) -> None:
    changes.harness.s3.put_object(Bucket="reports", Key="names/123456789012/us-east-1/Shop.json", Body=body)
    assert changes.send(make_write_event())["scans"] == 0


def test_index_of_wrong_stack_is_ignored(changes: ChangeEventHarness) -> None:
    changes.watch("Shop", "Billing")
    billing = changes.harness.body("names/123456789012/us-east-1/Billing.json")
    changes.harness.s3.put_object(
        Bucket="reports", Key="names/123456789012/us-east-1/Shop.json", Body=billing
    )
    changes.send(make_write_event())
    assert [function for function, _ in changes.started] == [f"{SCANNER}Billing"]


def test_deploy_is_scanned_and_own_revert_ignored(
    changes: ChangeEventHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    writer = f"arn:aws:iam::{ACCOUNT}:role/Driftwarden-GateWriterRole-1X"
    monkeypatch.setenv("OWN_ROLES", json.dumps([writer]))
    deploy = {"type": "AssumedRole", "arn": f"arn:aws:sts::{ACCOUNT}:assumed-role/pipeline/run-7"}
    revert = {"type": "AssumedRole", "sessionContext": {"sessionIssuer": {"arn": writer}}}
    changes.send(
        make_write_event("orders", userIdentity=deploy), make_write_event("retry", userIdentity=revert)
    )
    assert [entry["logicalId"] for entry in changes.get_scanned_writes()] == ["Orders"]


def test_postponed_scan_merges_with_new_writes(changes: ChangeEventHarness) -> None:
    changes.send(make_write_event("orders"))
    _, scan = changes.started.pop()
    changes.send({"postponed": {**scan, "postponed": 3}}, make_write_event("retry"))
    _, rescan = changes.started[0]
    assert rescan["postponed"] == 3
    assert [entry["logicalId"] for entry in rescan["touched"]] == ["Orders", "Retry"]


def test_urgent_write_does_not_inherit_the_last_attempt(changes: ChangeEventHarness) -> None:
    changes.send(make_write_event("orders"))
    _, scan = changes.started.pop()
    urgent = make_write_event("orders")
    urgent["detail"] |= {"eventName": "AddPermission", "userIdentity": {"type": "IAMUser", "userName": "kim"}}
    changes.send({"postponed": {**scan, "postponed": 6}}, urgent)
    ((_, rescan),) = changes.started
    assert rescan["postponed"] == 1
    assert any(entry.get("isUrgent") for entry in rescan["touched"])


def test_large_batch_is_split_into_scans(changes: ChangeEventHarness) -> None:
    queues = tuple(f"queue{n}" for n in range(MAX_WRITES_PER_SCAN + 1))
    changes.watch("Shop", queues=queues)
    changes.send(*map(make_write_event, queues))
    assert [len(scan["touched"]) for _, scan in changes.started] == [MAX_WRITES_PER_SCAN, 1]


def test_invoke_failure_fails_batch(changes: ChangeEventHarness) -> None:
    changes.invoke_error_code = "TooManyRequestsException"
    with pytest.raises(DriftwardenError, match="may invoke"):
        changes.send(make_write_event())


def test_deleted_scanner_does_not_fail_batch(changes: ChangeEventHarness) -> None:
    changes.invoke_error_code = "ResourceNotFoundException"
    assert changes.send(make_write_event())["scans"] == 0


def test_bucket_failure_fails_batch(changes: ChangeEventHarness) -> None:
    changes.harness.s3.delete_object(Bucket="reports", Key="names/123456789012/us-east-1/Shop.json")
    changes.harness.s3.delete_bucket(Bucket="reports")
    with pytest.raises(DriftwardenError, match="ListObjectsV2"):
        changes.send(make_write_event())


def test_event_content_is_not_logged_and_only_the_caller_is_forwarded(changes: ChangeEventHarness) -> None:
    changes.send(
        make_write_event(requestParameters={"queueUrl": f"{HOST}/orders", "attributes": {"Policy": SECRET}})
    )
    output = changes.harness.log() + changes.harness.printed()
    ((_, scan),) = changes.started
    assert scan["touched"][0]["event"]["person"] == "ann@example.com"
    assert "ann@example.com" not in output
    for text in (SECRET, "198.51.100.7"):
        assert text not in output + json.dumps(scan)


def test_scanner_accepts_generated_event(
    changes: ChangeEventHarness, stub_scan: Callable[..., None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHANGES_QUEUE", "changes")
    stub_scan()
    changes.send(make_write_event())
    ((_, scan),) = changes.started
    assert changes.harness.invoke(scan)["exitStatus"] == 0


@pytest.mark.parametrize(
    "body", ["hunter2", ["hunter2"], {"detail": "hunter2"}, {"postponed": "hunter2"}, {}]
)
def test_invalid_message_is_logged_without_its_body(
    changes: ChangeEventHarness, monkeypatch: pytest.MonkeyPatch, body: Any
) -> None:
    logger = Mock()
    monkeypatch.setattr("process_change_events.requests.logger", logger)
    assert changes.send(body)["scans"] == 0
    logger.warning.assert_called_once()
    assert "hunter2" not in str(logger.mock_calls)


def test_write_to_a_nested_stack_starts_its_scan(changes: ChangeEventHarness) -> None:
    changes.watch("Shop~Data")
    changes.watch("Shop", queues=())
    changes.send(make_write_event())
    assert [scan["stack"] for _, scan in changes.started] == ["Shop~Data"]
