"""A fleet with the default settings, whose account logs whole CloudTrail records, 15 minutes late."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from process_change_events.handler import handler as process_changes
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import MemoryFleet
from tests.support.memory.tool_estate import MemoryAccount
from tests.support.scan.cloudtrail_records import Record

HISTORY_DELAY = timedelta(minutes=15)
_BATCH_WINDOW = timedelta(minutes=1)


def configure_change_events(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let the functions process the change events of the fleet `all`, without a pause between lookups."""
    monkeypatch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
    for name, value in {
        "CONTROL_BUCKET": "control",
        "REPORTS_BUCKET_OWNER": ACCOUNT,
        "WATCHED_STACKS": "[]",
        "WATCHED_FLEETS": '["all"]',
        "SCAN_QUEUE": "scans",
    }.items():
        monkeypatch.setenv(name, value)


class CloudTrailFleet(MemoryFleet):
    """With change events, a write starts a scan after a minute, long before event history has it."""

    def __init__(self, account: MemoryAccount, monkeypatch: pytest.MonkeyPatch, *, has_events: bool) -> None:
        super().__init__(account, monkeypatch)
        self._has_events = has_events
        self._changes: list[tuple[datetime, str]] = []
        self._scans: list[str] = []
        self._call_account = account.call
        monkeypatch.setattr(account, "call", self._call)
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        configure_change_events(monkeypatch)
        # An hourly schedule has a flexible window of 15 minutes.
        self.fields["connections"] |= {"scanIntervalMinutes": 75}
        if not has_events:
            monkeypatch.delenv("CHANGES_QUEUE")
            del self.fields["connections"]["changesQueue"]

    def log_write(self, record: Record) -> None:
        """Log a write that has just happened."""
        # The change watcher drops an event that names no account.
        record = {"recipientAccountId": ACCOUNT, **deepcopy(record)}
        self.cloudtrail.log(record, HISTORY_DELAY)
        if self._has_events:
            due = datetime.fromisoformat(record["eventTime"]) + _BATCH_WINDOW
            self._changes.append((due, json.dumps({"account": ACCOUNT, "detail": record})))

    def wait_until(self, end: datetime) -> None:
        """Advance the clock, and process change events and postponed scans as they become due."""
        while self._changes and (due := min(self._changes)[0]) <= end:
            self._advance(due)
            batch = [{"body": body} for at, body in self._changes if at < due + _BATCH_WINDOW / 2]
            self._changes = [(at, body) for at, body in self._changes if at >= due + _BATCH_WINDOW / 2]
            process_changes({"Records": batch}, self.account._create_context())
            while self._scans:
                message = {"body": self._scans.pop(0)}
                self.account.handlers.scan({"Records": [message]}, self.account._create_context())
        self._advance(end)

    def _advance(self, end: datetime) -> None:
        self.wait(max((end - datetime.now(UTC)) / timedelta(hours=1), 0))

    def _call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        response = self._call_account(operation, request)
        if operation == "SendMessage" and request["QueueUrl"] == "scans":
            self._scans.append(request["MessageBody"])
        if operation == "SendMessage" and request["QueueUrl"] == "changes":
            due = datetime.now(UTC) + timedelta(seconds=request["DelaySeconds"]) + _BATCH_WINDOW
            self._changes.append((due, request["MessageBody"]))
        return response
