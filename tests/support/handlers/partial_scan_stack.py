"""A stack under moto for tests that scan only some of its resources."""

import json
import time
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.handlers.scanner import ScannerHarness

STATE_PREFIX = "cdkd/Shop/us-east-1"
LATER = datetime(2100, 1, 1, tzinfo=UTC)
SECRET = "correct-horse/battery+staple"


class PartialScanStack:
    """A deployed stack with two queues, plus the change event queue."""

    def __init__(self, harness: ScannerHarness) -> None:
        self.harness = harness
        harness.s3.create_bucket(Bucket="state")
        self.changes = harness.sqs.create_queue(QueueName="changes")["QueueUrl"]
        attributes = {"VisibilityTimeout": "30"}
        self.urls = {
            name: harness.sqs.create_queue(QueueName=name.lower(), Attributes=attributes)["QueueUrl"]
            for name in ("Orders", "Retry")
        }
        self.write_state()
        self.scans = 0

    def write_state(self, **properties: Any) -> None:
        rows = {
            name: {
                "physicalId": url,
                "resourceType": "AWS::SQS::Queue",
                "properties": {"QueueName": name.lower(), "VisibilityTimeout": 30, **properties},
            }
            for name, url in self.urls.items()
        }
        state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": rows, "outputs": {}}
        self.harness.s3.put_object(Bucket="state", Key=f"{STATE_PREFIX}/state.json", Body=json.dumps(state))

    def lock(self) -> None:
        body = {"owner": "ann@laptop:1", "timestamp": 0, "expiresAt": (time.time() + 900) * 1000}
        self.harness.s3.put_object(Bucket="state", Key=f"{STATE_PREFIX}/lock.json", Body=json.dumps(body))

    def unlock(self) -> None:
        self.harness.s3.delete_object(Bucket="state", Key=f"{STATE_PREFIX}/lock.json")

    def edit(self, name: str, seconds: int = 120) -> None:
        attributes = {"VisibilityTimeout": str(seconds)}
        self.harness.sqs.set_queue_attributes(QueueUrl=self.urls[name], Attributes=attributes)

    def scan(self, *writes: Any, **more: Any) -> dict[str, Any]:
        """Scan the given resources (logical ids or write entries), or the full stack if none are given."""
        self.scans += 1
        entries = [entry if isinstance(entry, dict) else make_write(entry) for entry in writes]
        event = {"stack": "Shop", "region": "us-east-1", **({"touched": entries} if entries else {}), **more}
        response: dict[str, Any] = self.harness.invoke(event, request_id=f"request-{self.scans}")
        return response

    def list_postponed(self) -> list[dict[str, Any]]:
        """Return one placeholder per delayed message in the change event queue."""
        response = self.harness.sqs.get_queue_attributes(
            QueueUrl=self.changes, AttributeNames=["ApproximateNumberOfMessagesDelayed"]
        )
        return [{}] * int(response["Attributes"]["ApproximateNumberOfMessagesDelayed"])


def make_write(name: str, at: datetime = LATER) -> dict[str, Any]:
    return {"logicalId": name, "at": at.isoformat()}


@pytest.fixture
def shop(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> PartialScanStack:
    monkeypatch.setenv("STATE_BUCKET", "state")
    monkeypatch.setenv("CHANGES_QUEUE", "changes")
    return PartialScanStack(harness)
