"""The scanner from state file to alert, without stubs."""

import json
from typing import Any
from unittest.mock import ANY

import boto3
import pytest

from tests.support.handlers.scanner import ScannerHarness

SECRET = "correct-horse/battery+staple"
ACCOUNT = "123456789012"


@pytest.fixture
def record_queue(harness: ScannerHarness) -> Any:
    """Create a queue, and return a function that writes its state and returns its URL."""
    queue = harness.sqs.create_queue(QueueName="orders", Attributes={"VisibilityTimeout": "30"})["QueueUrl"]
    harness.s3.create_bucket(Bucket="state")

    def record(**observed: Any) -> Any:
        properties = {"QueueName": "orders", "VisibilityTimeout": 30, **observed}
        row = {"physicalId": queue, "resourceType": "AWS::SQS::Queue", "properties": properties}
        state = {
            "version": 8,
            "stackName": "Shop",
            "region": "us-east-1",
            "resources": {"Orders": row},
            "outputs": {},
            "lastModified": 1_738_310_000_000,
        }
        harness.s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=json.dumps(state))
        return queue

    return record


def test_drift_produces_alert(
    harness: ScannerHarness, event: dict[str, Any], record_queue: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("STATE_BUCKET", "state")
    queue = record_queue()
    assert harness.invoke(event)["exitStatus"] == 0
    harness.sqs.set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "120"})
    response = harness.invoke(event, request_id="request-2")
    assert response["exitStatus"] == 1
    (alert,) = harness.alerts()
    assert json.loads(alert["Message"])["findings"] == [
        {
            "stack": "Shop",
            "region": "us-east-1",
            "account": "123456789012",
            "cause": 0,
            "summary": "VisibilityTimeout changed from 30 to 120",
            "state": "new",
            "id": "0548092cd4b1-92d7b5422a6348c9a99fa226",
            "logicalId": "Orders",
            "type": "AWS::SQS::Queue",
            "path": "VisibilityTimeout",
            "kind": "modified",
            "source": "template",
            "severity": ANY,
            "status": ANY,
            "isAuthorLate": True,
            "update": "new",
            "expected": 30,
            "live": 120,
            "fields": ["VisibilityTimeout: 30 -> 120"],
            "physicalId": "https://sqs.us-east-1.amazonaws.com/123456789012/orders",
            "consoleUrl": ANY,
            "seenAt": ANY,
            "report": f"s3://reports/{response['report']}",
        }
    ]
    assert harness.report(response["report"])["state"]["key"] == "cdkd/Shop/us-east-1/state.json"


def test_a_deleted_resource_is_drift(
    harness: ScannerHarness, event: dict[str, Any], record_queue: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("STATE_BUCKET", "state")
    harness.sqs.delete_queue(QueueUrl=record_queue())
    response = harness.invoke(event)
    assert (response["exitStatus"], response["summary"]["deleted"]) == (1, 1)


def test_missing_state_fails_with_alert(
    harness: ScannerHarness, event: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    harness.s3.create_bucket(Bucket="state")
    monkeypatch.setenv("STATE_BUCKET", "state")
    assert "StateNotFound" in harness.invoke(event)["failed"]
    (alert,) = harness.alerts()
    assert alert["Subject"] == "HIGH [failed] Shop us-east-1: the scan failed (the stack was not found)"


def test_resolved_secret_does_not_leak(
    harness: ScannerHarness, event: dict[str, Any], record_queue: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("STATE_BUCKET", "state")
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": SECRET}))
    reference = "{{resolve:secretsmanager:db:SecretString:password}}"
    queue = record_queue(Tags=[{"Key": "login", "Value": reference}, {"Key": "note", "Value": "plain"}])
    harness.sqs.tag_queue(QueueUrl=queue, Tags={"login": "rotated", "note": f"old:{SECRET}"})
    response = harness.invoke(event)
    assert response["summary"]["drifted"] == 1
    everything = "".join(
        (
            *(harness.body(key) for key in harness.stored()),
            json.dumps(harness.alerts()),
            harness.log(),
            harness.printed(),
            json.dumps(response),
        )
    )
    assert reference in everything
    assert "battery" not in everything
