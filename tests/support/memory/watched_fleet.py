"""The stack of `watched_stack.py` as the only member of a fleet."""

import json
import os
import re
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import pytest

from coordinate_fleet.handler import handler as coordinate
from driftwarden.core.errors import DriftwardenError
from scan_stack.handler import handler as scan_stack
from tests.support.handlers.context import build_context
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.watched_stack import WatchedCloudFormationStack, WatchedStack

FLEET, ALERTS_QUEUE = "all", "alerts"
SETTINGS = {
    "changesQueue": "changes",
    "alertsQueue": ALERTS_QUEUE,
}
RUN_STOPS = "run stops"
"""A fault that ends a run after its scans."""
_MAX_QUEUED_CALLS = 8
"""A call is repeated every minute until an abandoned claim has expired, which takes five."""
_REPORT_KEY = re.compile(r"reports/.*/\d{8}T\d{6}Z(-[^/]+)")


class FleetStack(WatchedStack):
    """A cdkd stack that a fleet discovers. `response` is that of its last scan."""

    def connect(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().connect(monkeypatch)
        monkeypatch.setenv("OWN_READER_ARN", f"arn:aws:iam::{ACCOUNT}:role/driftwarden-own")
        # The account ignores credentials, and new clients for each step would take most of a run's time.
        monkeypatch.setattr("driftwarden.aws.clients.Clients.assume_role", lambda own, *_, **__: own)
        self._queued: list[dict[str, Any]] = []

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "GetObject":
            request = request | {"Key": self._find_report(request["Key"])}
        response = super().call(operation, request)
        if operation == "SendMessage" and request["QueueUrl"].endswith(ALERTS_QUEUE):
            self._queued.append(request)
        return response

    def scan(self, *, only: str = "", fault: str = "", **settings: Any) -> list[dict[str, Any]]:
        """Run the fleet, or the event scan of resource `only`, and return the alerts that were delivered.

        Args:
            only: A resource in `TYPES`.
            fault: As in `MemoryAws`, for all steps. Or `RUN_STOPS`.
            settings: Other scanner settings, in camel case.
        """
        settings = SETTINGS | {"securityHub": "SECURITY_HUB" in os.environ} | settings
        settings.setdefault("urgentTopicArn", os.environ.get("URGENT_TOPIC_ARN"))
        if self.is_scheduled:
            settings.setdefault("scanIntervalMinutes", 24 * 60)  # A daily run skips no stack.
        self._monkeypatch.setenv("SCANNER_SETTINGS", json.dumps({FLEET: settings}))
        self.messages, self.fault, self.response = [], fault, {}
        if only:
            self._scan_resource(only)
        else:
            self._run_fleet()
        self._drain_queue()
        self.fault = ""
        return [json.loads(message["sqs"]) for message in self.messages]

    def list_timed_keys(self) -> set[str]:
        shared = (key for key in self.objects if key.startswith(("fleets/", "rules/", "accounts/")))
        return super().list_timed_keys() | {key for key in shared if key.endswith(".json")}

    def _scan_resource(self, name: str) -> None:
        write = {"logicalId": self.logical_ids.get(name, name), "at": datetime.now(UTC).isoformat()}
        stack = {
            "stack": "Shop",
            "region": self.id.region,
            "account": ACCOUNT,
            "source": self.id.source.value,
        }
        self.response = self._invoke(scan_stack, {**stack, "fleet": FLEET, "touched": [write]})

    def _run_fleet(self) -> None:
        """Act as the state machine, which stops if discovery fails, but not if a scan does."""
        if self.fault:
            # Stored times have whole seconds. The previous result must not hide that this run leaves none.
            self.wait(1 / 3600)
        table = {"name": FLEET, "source": self.id.source.value, "regions": [self.id.region]}
        event = {
            "run": f"run-{self._counter}",
            "started": datetime.now(UTC).isoformat(),
            "fleet": table | {"include": ["Shop"], "state_bucket": "state"},
            "watchedAccounts": [ACCOUNT],
        }
        if self.is_scheduled:
            event["executionInput"] = {"scheduledTime": event["started"]}
        if not (discovery := self._invoke(coordinate, event | {"step": "discover"})):
            return
        for group in self.objects[discovery["regions"]].splitlines():
            for request in self.objects[json.loads(group)["key"]].splitlines():
                self.response = self._invoke(scan_stack, json.loads(request))
        if self.fault != RUN_STOPS:
            self._invoke(coordinate, event | {"step": "summarize"})

    def _drain_queue(self) -> None:
        """Deliver each message of the alerts queue once. The next run must make up for a failed call."""
        for _ in range(_MAX_QUEUED_CALLS):
            messages, self._queued = self._queued, []
            if not messages:
                return
            self.wait(max(message.get("DelaySeconds", 0) for message in messages) / 3600)
            self._invoke(coordinate, {"Records": [{"body": message["MessageBody"]} for message in messages]})
        assert not self._queued, "the queued calls keep queueing more calls"

    def _invoke(self, handler: Callable[..., dict[str, Any]], event: dict[str, Any]) -> dict[str, Any]:
        """Return the handler's response, which is empty if it raised."""
        self._counter += 1
        context = build_context("driftwarden", f"scan-{self._counter}")
        try:
            return handler(event, context)
        except DriftwardenError:
            return {}

    def _find_report(self, key: str) -> str:
        """Find a report by its scan id. Its key is built from a time that `wait` may have moved."""
        if not (match := _REPORT_KEY.fullmatch(key)):
            return key
        return next((k for k in self.objects if k.startswith("reports/") and k.endswith(match[1])), key)

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "GetQueueUrl":
            return {"QueueUrl": request["QueueName"]}
        if operation in ("ListAccounts", "ListBuckets"):
            return {operation.removeprefix("List"): []}
        return super()._read(operation, request)


class FleetCloudFormationStack(FleetStack, WatchedCloudFormationStack):
    """A CloudFormation stack that a fleet discovers."""
