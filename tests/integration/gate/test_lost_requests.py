"""Tests that drop each request, or its response, during a decision and its execution."""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any

import botocore.client
import pytest
from botocore.exceptions import ConnectionClosedError

from driftwarden.core.errors import DriftwardenError
from driftwarden.read import scheduler
from driftwarden.remediation.apply import order
from tests.support.faults.outcomes import load_documented_outcomes
from tests.support.gate.harness import GateHarness
from tests.support.reverts.delays import skip_revert_delays

WRITE_OPERATIONS = frozenset({"DeleteObject", "PutObject", "SendTaskSuccess", "SetQueueAttributes"})
"""For all other operations, a lost request and a lost response are equivalent."""


REQUEST_LABELS = {
    "PutObject lock": "acquire lock",
    "PutObject started": "record start",
    "SetQueueAttributes": "update resource",
    "PutObject": "record result",
    "DeleteObject lock": "release lock",
}
"""Labels used in README.md. All other requests are reads."""


def get_request_label(operation: str, arguments: dict[str, Any]) -> str:
    lock = " lock" if str(arguments.get("Key", "")).endswith("lock.json") else ""
    body = bytes(arguments.get("Body", b"")).replace(b" ", b"")
    started = " started" if b'"status":"started"' in body else ""
    return REQUEST_LABELS.get(f"{operation}{lock}{started}", "reads")


class LossyConnection:
    """Drops the nth request or its response."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.operations: list[str] = []
        self.fail_index, self.after = 0, False
        self.failed_request = ""
        send = botocore.client.BaseClient._make_api_call

        def call(client: Any, operation: str, arguments: dict[str, Any]) -> Any:
            if not self.after or operation in WRITE_OPERATIONS:
                self.operations.append(operation)
            broken = (
                len(self.operations) == self.fail_index
                and self.operations[-1] == operation
                and not self.failed_request
            )
            error = ConnectionClosedError(endpoint_url=f"https://{operation}.invalid")
            if broken:
                self.failed_request = get_request_label(operation, arguments)
            if broken and not self.after:
                raise error
            response = send(client, operation, arguments)
            if broken:
                raise error
            return response

        monkeypatch.setattr(botocore.client.BaseClient, "_make_api_call", call)

    def fail_at(self, number: int, *, after: bool = False) -> None:
        """Fail the nth request from now on. 0 disables the fault."""
        self.operations, self.fail_index, self.after = [], number, after
        if number:
            self.failed_request = ""


@pytest.fixture
def connection(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> LossyConnection:
    # Skip retry delays.
    skip_revert_delays(monkeypatch)
    # Sequential requests have reproducible numbers.
    monkeypatch.setattr(scheduler, "MAX_ACTIVE_THREADS", 1)
    create_pool = order._open_pool
    monkeypatch.setattr(order, "_open_pool", lambda _, stop: create_pool(1, stop))
    return LossyConnection(monkeypatch)


def run_with_retry(gate: GateHarness, step: Callable[[], Any], connection: LossyConnection) -> str:
    """Run a step and retry it once without faults. Return the first error message, if any."""
    try:
        step()
    except DriftwardenError as error:
        connection.fail_at(0)
        gate.expire_lock()
        step()
        return str(error)
    connection.fail_at(0)
    gate.expire_lock()
    return ""


def open_request(gate: GateHarness) -> dict[str, Any]:
    gate.drift()
    plan: dict[str, Any] = gate.plan()
    gate.request_approval(plan)
    return plan


@pytest.mark.parametrize("after", [False, True], ids=["lost before", "lost after"])
def test_retried_decision_is_recorded_once(
    gate: GateHarness, connection: LossyConnection, after: bool
) -> None:
    plan = open_request(gate)
    restore = gate.snapshot()
    for number in range(1, 100):
        restore()
        connection.fail_at(number, after=after)
        run_with_retry(gate, partial(gate.decide, plan), connection)
        assert len(gate.list_documents("decisions", plan["planId"])) == 1
        assert len(gate.calls.tokens) == 1
        assert gate.calls.writes == []
        assert set(gate.execute(plan)["results"]) == {"reverted"}
        if not connection.failed_request:
            break
    assert (2 if after else 5) < number < 99


@pytest.mark.parametrize("after", [False, True], ids=["lost before", "lost after"])
def test_retried_execution_finishes_without_duplicate_writes(
    gate: GateHarness, connection: LossyConnection, after: bool
) -> None:
    observed: dict[str, set[str]] = {}
    plan = open_request(gate)
    gate.decide(plan)
    restore = gate.snapshot()
    for number in range(1, 100):
        restore()
        connection.fail_at(number, after=after)
        failed = run_with_retry(gate, partial(gate.execute, plan), connection)
        results = gate.list_documents("results", plan["planId"])
        assert [r["logicalId"] for r in results] == ["Orders", "Returns"]
        for result in results:
            queue = result["logicalId"]
            took_effect = gate.calls.writes.count(f"SetQueueAttributes {queue.lower()}")
            assert took_effect <= 1, "nothing is written twice"
            assert result["status"] != "reverted" or gate.live(queue) == 30
            assert result["status"] == "reverted" or result["reason"]
        if not connection.failed_request:
            break
        statuses = Counter(result["status"] for result in results)
        summary = " and ".join(f"{statuses[status]} {status}" for status in sorted(statuses))
        observed.setdefault(connection.failed_request, set()).add(
            f"fails, then {summary}" if failed else summary
        )
    assert 2 < number < 99
    assert {request: " or ".join(sorted(summary)) for request, summary in observed.items()} == {
        request: summary
        for (request, fault), summary in load_documented_outcomes(
            "An approved revert of two resources"
        ).items()
        if fault == ("Response lost" if after else "Request lost")
    }
