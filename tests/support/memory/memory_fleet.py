"""Runs a fleet over the in-memory account, on a clock that tests advance."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from coordinate_fleet.handler import handler as coordinate
from tests.support import clock
from tests.support.memory.memory_cloudtrail import MemoryCloudTrail
from tests.support.memory.tool_estate import MemoryAccount
from tests.support.scan.cloudtrail_records import Record

_BATCH_WINDOW = timedelta(seconds=30)
Alert = dict[str, Any]
"""The JSON body of an alert, with its `subject`, `text`, `attributes` and `topic`."""


class MemoryFleet:
    """A fleet with change events and a gate. `table` and `fields` change the events of its runs."""

    _offset = timedelta(0)
    """The recorded cases in `../shared` add this to the current time."""

    def __init__(self, account: MemoryAccount, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = account
        self.cloudtrail = MemoryCloudTrail()
        self.table: dict[str, Any] = {"name": "all", "source": "cloudformation", "regions": ["us-east-1"]}
        self.fields: dict[str, Any] = {
            "connections": {"changesQueue": "changes", "alertsQueue": "alerts", "hasGate": True}
        }
        self._alerts: list[Alert] = []
        self._queue: list[tuple[timedelta, str]] = []  # Each message has its remaining delay.
        call = account.call

        def intercept(operation: str, request: dict[str, Any]) -> dict[str, Any]:
            response = call(operation, request)
            if operation == "LookupEvents":
                return self.cloudtrail.look_up_events(request)
            if operation == "GetQueueUrl":
                return {"QueueUrl": request["QueueName"]}
            if operation == "SendMessage" and request["QueueUrl"] == "alerts":
                delay = _BATCH_WINDOW + timedelta(seconds=request["DelaySeconds"])
                self._queue.append((delay, request["MessageBody"]))
            if operation == "Publish":
                self._alerts.append(parse_alert(request))
            return response

        monkeypatch.setattr(account, "call", intercept)

    def wait(self, hours: float) -> None:
        """Advance the clock, and serve the alerts queue as its messages become due."""
        remaining = timedelta(hours=hours)
        while self._queue and (delay := min(self._queue)[0]) <= remaining:
            self._advance_clock(delay)
            remaining -= delay
            batch = [{"body": body} for left, body in self._queue if left <= _BATCH_WINDOW]
            self._queue = [(left, body) for left, body in self._queue if left > _BATCH_WINDOW]
            coordinate({"Records": batch}, self.account._create_context())
        self._advance_clock(remaining)

    def _advance_clock(self, duration: timedelta) -> None:
        clock.advance(duration)
        self._queue = [(left - duration, body) for left, body in self._queue]

    def record_writes(self, **operations: str) -> None:
        """Add a call to event history for each service, so that a scheduled run reads that service."""
        for service, name in operations.items():
            self.cloudtrail.log_summary(service, name)

    def log_write(self, record: Record) -> None:
        """Add a whole record to event history, which names the author of a write that has just happened."""
        self.cloudtrail.log(deepcopy(record))

    def receive_alerts(self) -> list[Alert]:
        """Return the alerts since the last call."""
        alerts, self._alerts = self._alerts, []
        return alerts

    def run(self, hours: float = 1, *, is_scheduled: bool = False) -> list[Alert]:
        """Wait, run the fleet and return the alerts. Only a scheduled run skips stacks."""
        self.wait(hours)
        schedule = {"scheduledTime": "2026-01-01T00:00:00Z"} if is_scheduled else {}
        self.account.run_fleet(fleet=self.table, executionInput=schedule, **self.fields)
        return self.receive_alerts()

    def send_event(self, stack: str, logical_id: str, seconds: float = 30) -> list[Alert]:
        """Run the scan that a change event of a resource starts, wait, and return the alerts."""
        self.wait(1 / 3600)
        touched = [{"logicalId": logical_id, "at": datetime.now(UTC).isoformat()}]
        self.scan(stack, touched=touched)
        self.wait(seconds / 3600)
        return self.receive_alerts()

    def scan(self, stack: str, **fields: Any) -> None:
        """Send the fleet's request for a stack to the scanner, with more fields."""
        request = {"fleet": "all", "stack": stack, "region": "us-east-1", "source": "cloudformation"}
        self.account.handlers.scan(request | fields, self.account._create_context())


def parse_alert(request: dict[str, Any]) -> Alert:
    bodies, topic = json.loads(request["Message"]), request["TopicArn"].rpartition(":")[2]
    if "MessageStructure" not in request:
        return {**bodies, "topic": topic}
    attributes = {name: value["StringValue"] for name, value in request["MessageAttributes"].items()}
    delivery = {
        "subject": request["Subject"],
        "text": bodies["email"],
        "attributes": attributes,
        "topic": topic,
    }
    return {**json.loads(bodies["sqs"]), **delivery}
