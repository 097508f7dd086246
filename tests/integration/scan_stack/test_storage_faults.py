"""No failed request to the reports bucket, and no overlap of two scans, loses an edit or resolves it."""

import json
from datetime import timedelta
from itertools import combinations

import pytest

from tests.support import clock
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.intercepted_stack import InterceptedStack
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.one_thread import one_thread
from tests.support.state.stepped_program import SteppedProgram, enable_stepping

__all__ = ["memory_environment", "one_thread"]

OPEN = {"new", "changed", "persisting"}
SHARED = ("findings/", "latest/", "snapshots/")


@pytest.fixture
def shop(monkeypatch):
    return InterceptedStack(monkeypatch)


def scan_with_fault(shop, number, code):
    """Let a scan's request with this number fail. Return its alerts and requests."""
    requests = []

    def intercept(request):
        requests.append(request)
        if len(requests) == number:
            raise build_client_error(code)

    shop.intercept = intercept
    alerts = shop.scan()
    shop.recover()
    return alerts, requests


@pytest.mark.parametrize("code", ["InternalError", "AccessDenied"])
@pytest.mark.parametrize("faulty", ["finds the edits", "sees them again", "follows the update"])
def test_each_request_can_fail(shop, faulty, code):
    """Someone opens a port and edits a hidden value. A stack update then overwrites that value."""
    shop.set_port(is_open=True)
    shop.set_table("Plum hotfix")
    restore = shop.checkpoint()

    def run(number):
        restore()
        alerts = []
        for step in ("finds the edits", "confirms", "sees them again", "follows the update", "recovers"):
            if step == "follows the update":
                shop.deploy("Plum next")
            if step == faulty:
                sent, requests = scan_with_fault(shop, number, code)
                alerts += sent
            else:
                alerts += shop.scan()
        label = f"{requests[number - 1]}: {alerts}"
        assert shop.list_alerted() >= {"Group", "Function"}, label
        assert any("lost in a stack update" in alert for alert in alerts), label
        assert not any("resolved" in alert for alert in alerts), label
        assert shop.get_states() == {"Group": "persisting", "Function": "overwritten"}, label
        assert "Plum" not in str(shop.account.messages), label
        return requests

    requests = run(0)
    assert {"GetObject values/key", "PutObject latest", "PutObject findings"} <= {
        request if "values/key" in request else request.partition("/")[0] for request in requests
    }
    for number in range(1, len(requests) + 1):
        run(number)


def start_scan(shop, name):
    """Return a scan without a lease that has read the resources, and waits before each shared write."""

    def is_shared_write(operation, request):
        return operation == "PutObject" and request["Key"].startswith(SHARED)

    shop.fail("PutObject running/")
    return SteppedProgram(name, lambda: shop.scan(timedelta()), is_shared_write).advance(0)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("gap", [timedelta(), timedelta(minutes=1)], ids=["same second", "minute"])
def test_each_order_of_two_scans_writes(shop, gap):
    """Only the first scan sees the queue's edit. Only the second sees the port, and a later stack update.

    Each scan's first four writes are its history, its report, the backup and the snapshot, or their retries.
    """
    shop.set_table("Plum hotfix")
    shop.scan()
    restore = shop.checkpoint()
    queue = "Shop", "Queue"
    for turns in combinations(range(8), 4):
        restore()
        shop.deploy("Plum hotfix", Timeout=5)
        shop.account.get(*queue)["VisibilityTimeout"] = 90
        clock.advance(timedelta(minutes=20), tick=False)
        with enable_stepping():
            first = start_scan(shop, "first")
            shop.account.get(*queue)["VisibilityTimeout"] = 30
            shop.set_port(is_open=True)
            if gap:
                shop.deploy("Plum hotfix", Timeout=6)
            clock.advance(gap + timedelta(microseconds=1), tick=False)
            second = start_scan(shop, "second")
            for turn in range(8):
                (first if turn in turns else second).advance(1)
            assert (first.finish().error, second.finish().error) == (None, None)

        assert "Group" in shop.list_alerted(), turns
        assert shop.get_states()["Group"] in OPEN, turns
        assert [item["logicalId"] for item in shop.read("latest/")["findings"]] == ["Group"], turns
        assert "resolved" not in [json.loads(message["sqs"])["kind"] for message in shop.account.messages]
        stored = [shop.read("snapshots/", suffix)["resources"] for suffix in (".json", ".backup")]
        assert stored[0] == stored[1], turns
        etag = stored[0]["Function"]["deployment"]["stateEtag"]
        assert etag == shop.read("latest/")["state"]["etag"], turns
        shop.scan()
        assert "Queue" in shop.list_alerted(), turns


def test_earlier_scan_does_not_resolve_an_edit_that_was_made_again(shop):
    shop.set_port(is_open=True)
    shop.scan()
    shop.set_port(is_open=False)
    with enable_stepping():
        first = start_scan(shop, "first")
        shop.set_port(is_open=True)
        shop.scan()
        assert first.finish().result == []
    assert shop.get_states() == {"Group": "persisting"}
