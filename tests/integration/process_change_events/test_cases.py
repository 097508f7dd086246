"""The cases in `tests/cases/change_events`: which CloudTrail records make a fleet scan a stack, and when."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from typing import Any, Final, Literal

import pytest
from pydantic import Field

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden_cdk.scanner.event_pattern import FREQUENT_RUNTIME_OPERATIONS
from process_change_events.handler import handler as process_changes
from tests.support import clock
from tests.support.cases.loading import Case, for_each_case
from tests.support.memory.cloudtrail_fleet import configure_change_events
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_cloudtrail import MemoryCloudTrail
from tests.support.memory.tool_estate import MemoryAccount, Resource
from tests.support.scan.cloudtrail_records import build_record

__all__ = ["memory_environment"]

COMMON_FIELDS: Final = {
    "userIdentity": {
        "type": "IAMUser",
        "userName": "kim",
        "arn": f"arn:aws:iam::{ACCOUNT}:user/kim",
        "accountId": ACCOUNT,
    },
    "recipientAccountId": ACCOUNT,
    "eventType": "AwsApiCall",
    "eventCategory": "Management",
}
OWN_OPERATIONS: Final = ("AssumeRole", "Decrypt", "GenerateDataKey", "GetCallerIdentity")


class EventCase(Case):
    """A stack, and one call that CloudTrail records.

    Attributes:
        stack: The type, physical id and template properties, by logical id.
        responses: Responses by operation. Every other read of a resource is denied.
        event: The fields of the record that differ from a successful write by an IAM user.
        is_forwarded: Whether EventBridge delivers the record. Event history always has it.
        is_history_denied: Whether event history cannot be read after the call.
        resources: The scan must include one of these logical ids. The default is any.
        author: Text that the request for the scan must contain.
        secret: Text of the record that must not be sent or stored.
    """

    folder = "change_events"

    stack: dict[str, Resource]
    responses: dict[str, Any] = Field(default_factory=dict)
    event: dict[str, Any]
    is_forwarded: bool = True
    is_history_denied: bool = False
    expect: Literal["scan at once", "scan by the next run", "no scan at once", "no scan", "few scans"]
    resources: frozenset[str] = frozenset()
    author: str = ""
    secret: str = ""


class EventAccount(MemoryAccount):
    """An account with a case's stack, which a fleet watches. `queues` has the bodies of waiting messages."""

    def __init__(self, case: EventCase, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        self.case = case
        self.queues: dict[str, list[str]] = {"changes": [], "scans": []}
        self._cloudtrail = MemoryCloudTrail()
        self.deploy("App", **case.stack)

    def run_schedule(self) -> bool:
        """Run the fleet an hour later, and return whether it scanned the stack."""
        clock.advance(timedelta(hours=1))
        self.api.calls.clear()
        schedule = {"scheduledTime": format_timestamp(datetime.now(UTC))}
        self.run_fleet(executionInput=schedule, connections={"changesQueue": "changes"})
        return "ListStackResources" in self.api.calls

    def make_call(self) -> list[dict[str, Any]]:
        """Record the case's call, process the waiting change events, and return the requests for scans."""
        clock.advance(timedelta(seconds=5))
        record = build_record("", "", {}) | COMMON_FIELDS | self.case.event
        self._cloudtrail.log(record)
        self.denies_lookups = self.case.is_history_denied
        if self.case.is_forwarded and record["eventName"] not in FREQUENT_RUNTIME_OPERATIONS:
            event = {"account": ACCOUNT, "detail": record}
            self.queues["changes"].append(json.dumps(event))

        batch = [{"body": body} for body in self._receive("changes")]
        response = process_changes({"Records": batch}, self._create_context())
        assert response["messages"] == len(batch), "the function dropped an invalid message"
        return [json.loads(body) for body in self._receive("scans")]

    def run_scan(self, request: dict[str, Any]) -> bool:
        """Deliver a request to the scanner, and return whether it scanned the stack."""
        response = self.handlers.scan({"Records": [{"body": json.dumps(request)}]}, self._create_context())
        return "skipped" not in response

    def _receive(self, queue: str) -> list[str]:
        bodies = self.queues[queue]
        self.queues[queue] = []
        return bodies

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation in OWN_OPERATIONS:
            return super()._read(operation, request)
        if operation == "GetQueueUrl":
            return {"QueueUrl": request["QueueName"]}
        if operation == "SendMessage":
            self.queues[request["QueueUrl"]].append(request["MessageBody"])
            return {}
        if operation == "LookupEvents":
            return {"Events": self._look_up_events(request)}
        if operation not in self.case.responses:
            raise build_client_error("AccessDenied", operation)
        return deepcopy(dict(self.case.responses[operation]))

    def _look_up_events(self, request: dict[str, Any]) -> list[dict[str, Any]]:
        """Apply the request's attribute. The call is not indexed by resource name."""
        if request["LookupAttributes"] != [{"AttributeKey": "ReadOnly", "AttributeValue": "false"}]:
            return []
        events = self._cloudtrail.look_up_events(request)["Events"]
        return [event for event in events if not json.loads(event["CloudTrailEvent"])["readOnly"]]


@pytest.fixture
def fleet(case: EventCase, monkeypatch: pytest.MonkeyPatch) -> EventAccount:
    """A fleet whose scheduled runs skip the stack, so that only the case's call can cause a scan."""
    configure_change_events(monkeypatch)
    account = EventAccount(case, monkeypatch)
    assert account.run_schedule()
    # A denied read is retried by a later run.
    assert not all(account.run_schedule() for _ in range(4)), "every run scans the stack"
    return account


def includes_resource(scan: dict[str, Any], case: EventCase) -> bool:
    """A request without `touched` scans the whole stack."""
    touched = {write["logicalId"] for write in scan.get("touched", ())}
    return not touched or not touched.isdisjoint(case.resources or case.stack)


@pytest.mark.sampled(4)
@for_each_case(EventCase, lambda case: case.expect == "scan at once")
def test_write_starts_a_scan_at_once(case: EventCase, fleet: EventAccount) -> None:
    (scan,) = fleet.make_call()
    assert includes_resource(scan, case)
    if case.author:
        assert case.author in json.dumps(scan)
    if case.secret:
        assert case.secret not in str([scan, fleet.queues, fleet.objects])


@pytest.mark.sampled(6)
@for_each_case(EventCase, lambda case: case.expect == "scan by the next run")
def test_write_starts_a_scan_by_the_next_run(case: EventCase, fleet: EventAccount) -> None:
    is_scanned = any(includes_resource(scan, case) for scan in fleet.make_call())
    assert is_scanned or fleet.run_schedule()


@pytest.mark.sampled(1)
@for_each_case(EventCase, lambda case: case.expect == "no scan at once")
def test_ordinary_call_starts_no_scan_at_once(case: EventCase, fleet: EventAccount) -> None:
    assert fleet.make_call() == []


@pytest.mark.sampled(1)
@for_each_case(EventCase, lambda case: case.expect == "no scan")
def test_unrelated_write_starts_no_scan(case: EventCase, fleet: EventAccount) -> None:
    assert fleet.make_call() == []
    assert not fleet.run_schedule()


@pytest.mark.sampled(2)
@for_each_case(EventCase, lambda case: case.expect == "few scans")
def test_twelve_frequent_writes_start_at_most_four_scans(case: EventCase, fleet: EventAccount) -> None:
    assert sum(fleet.run_scan(scan) for _ in range(12) for scan in fleet.make_call()) <= 4
