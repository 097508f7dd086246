"""Scans that cannot read every resource before the Lambda timeout."""

import json
from datetime import timedelta
from unittest.mock import Mock

import boto3
import pytest

from driftwarden.read.quotas import RateLimiter
from scan_stack.pipeline import _compute_read_deadline
from tests.support.handlers.scanner import ScannerHarness, build_state_key

EVENT = {"stack": "Shop", "region": "us-east-1", "stateBucket": "state"}


@pytest.fixture(autouse=True)
def drifted_stack(harness: ScannerHarness) -> None:
    queue = harness.sqs.create_queue(QueueName="orders", Attributes={"DelaySeconds": "9"})["QueueUrl"]
    topic = boto3.client("sns").create_topic(Name="orders", Attributes={"DisplayName": "edited"})["TopicArn"]
    resources = {
        "Queue": {"resourceType": "AWS::SQS::Queue", "physicalId": queue, "properties": {"DelaySeconds": 1}},
        "Topic": {"resourceType": "AWS::SNS::Topic", "physicalId": topic, "properties": {"DisplayName": "a"}},
    }
    state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": resources}
    harness.s3.create_bucket(Bucket="state")
    harness.s3.put_object(Bucket="state", Key=build_state_key("Shop"), Body=json.dumps(state))


def exhaust_sns_quota(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RateLimiter, "reserve", lambda _, service, *__: 901 if service == "sns" else 0)


def test_slow_scan_sends_partial_report(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    exhaust_sns_quota(monkeypatch)
    response = harness.invoke(EVENT)
    assert (response["summary"]["drifted"], response["summary"]["notCompared"]) == (1, 1)
    (alert,) = harness.alerts()
    assert "DelaySeconds" in alert["Message"]
    assert "the scan reached its time limit" in alert["Message"]


def test_finding_of_unread_resource_stays_open(
    harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness.invoke(EVENT)
    harness.alerts()
    exhaust_sns_quota(monkeypatch)
    harness.invoke(EVENT, request_id="slow")
    (alert,) = harness.alerts()
    assert "the scan reached its time limit" in alert["Message"]
    assert "resolved" not in alert["Subject"].lower()


def test_reads_get_about_13_of_the_15_minutes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("scan_stack.pipeline.time", Mock(monotonic=lambda: 0))
    assert 13 * 60 <= _compute_read_deadline(timedelta(minutes=15)) < 14 * 60
