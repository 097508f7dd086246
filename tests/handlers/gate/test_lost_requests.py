"""Tests that drop each request, or its response, during a decision and its execution."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any

import botocore.client
import pytest
from botocore.exceptions import ConnectionClosedError

from driftwarden.errors import DriftwardenError
from driftwarden.read import pool
from driftwarden.remedy import order
from tests.faults.outcomes import outcomes

TAKES_EFFECT = frozenset({"DeleteObject", "PutObject", "SendTaskSuccess", "SetQueueAttributes"})
"""For all other operations, a lost request and a lost response are equivalent."""


REQUESTS = {
    "PutObject lock": "takes the lock",
    "PutObject started": "notes that it is about to write a value",
    "SetQueueAttributes": "writes a value",
    "PutObject": "notes what came of it",
    "DeleteObject lock": "gives the lock back",
}
"""Labels used in README.md. All other requests are reads."""


def called(operation: str, arguments: dict[str, Any]) -> str:
    lock = " lock" if str(arguments.get("Key", "")).endswith("lock.json") else ""
    body = bytes(arguments.get("Body", b"")).replace(b" ", b"")
    started = " started" if b'"status":"started"' in body else ""
    return REQUESTS.get(f"{operation}{lock}{started}", "reads")


class Line:
    """Drops the nth request or its response."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.asked: list[str] = []
        self.lost, self.after = 0, False
        self.met = ""
        send = botocore.client.BaseClient._make_api_call

        def call(client: Any, operation: str, arguments: dict[str, Any]) -> Any:
            if not self.after or operation in TAKES_EFFECT:
                self.asked.append(operation)
            broken = len(self.asked) == self.lost and self.asked[-1] == operation and not self.met
            gone = ConnectionClosedError(endpoint_url=f"https://{operation}.invalid")
            if broken:
                self.met = called(operation, arguments)
            if broken and not self.after:
                raise gone
            answer = send(client, operation, arguments)
            if broken:
                raise gone
            return answer

        monkeypatch.setattr(botocore.client.BaseClient, "_make_api_call", call)

    def breaks(self, number: int, *, after: bool = False) -> None:
        """Fail the nth request from now on. 0 disables the fault."""
        self.asked, self.lost, self.after = [], number, after
        if number:
            self.met = ""


@pytest.fixture
def line(gate: Any, monkeypatch: pytest.MonkeyPatch) -> Line:
    # Skip retry delays.
    monkeypatch.setattr("driftwarden.remedy.revert._pause", lambda stop: lambda seconds: None)
    # Sequential requests have reproducible numbers.
    monkeypatch.setattr(pool, "THREADS", 1)
    side_by_side = order._pool
    monkeypatch.setattr(order, "_pool", lambda _, stop: side_by_side(1, stop))
    return Line(monkeypatch)


def delivered(gate: Any, step: Callable[[], Any], line: Line) -> str:
    """Run a step and retry it once without faults. Return the first error message, if any."""
    try:
        step()
    except DriftwardenError as error:
        line.breaks(0)
        gate.expire_lock()
        step()
        return str(error)
    line.breaks(0)
    gate.expire_lock()
    return ""


def asked_for(gate: Any) -> dict[str, Any]:
    gate.drift()
    plan: dict[str, Any] = gate.plan()
    gate.request_approval(plan)
    return plan


@pytest.mark.parametrize("after", [False, True], ids=["lost before", "lost after"])
def test_retried_decision_is_recorded_once(gate: Any, line: Line, after: bool) -> None:
    plan = asked_for(gate)
    begin_again = gate.snapshot()
    for number in range(1, 100):
        begin_again()
        line.breaks(number, after=after)
        delivered(gate, partial(gate.decide, plan), line)
        assert len(gate.list_documents("decisions", plan["planId"])) == 1
        assert len(gate.calls.tokens) == 1
        assert gate.calls.writes == []
        assert set(gate.execute(plan)["results"]) == {"reverted"}
        if not line.met:
            break
    assert (2 if after else 5) < number < 99


@pytest.mark.parametrize("after", [False, True], ids=["lost before", "lost after"])
def test_retried_execution_finishes_without_duplicate_writes(gate: Any, line: Line, after: bool) -> None:
    came: dict[str, set[str]] = {}
    plan = asked_for(gate)
    gate.decide(plan)
    begin_again = gate.snapshot()
    for number in range(1, 100):
        begin_again()
        line.breaks(number, after=after)
        failed = delivered(gate, partial(gate.execute, plan), line)
        results = gate.list_documents("results", plan["planId"])
        assert [r["logicalId"] for r in results] == ["Orders", "Returns"]
        for result in results:
            queue = result["logicalId"]
            took_effect = gate.calls.writes.count(f"SetQueueAttributes {queue.lower()}")
            assert took_effect <= 1, "nothing is written twice"
            assert result["status"] != "reverted" or gate.live(queue) == 30
            assert result["status"] == "reverted" or result["reason"]
        if not line.met:
            break
        fates = Counter(result["status"] for result in results)
        told = " and ".join(f"{fates[status]} {status}" for status in sorted(fates))
        came.setdefault(line.met, set()).add(f"fails, then {told}" if failed else told)
    assert 2 < number < 99
    assert {request: " or ".join(sorted(told)) for request, told in came.items()} == {
        request: told
        for (request, fault), told in outcomes("An approved revert of two resources").items()
        if fault == ("the answer is lost" if after else "lost before it took effect")
    }
