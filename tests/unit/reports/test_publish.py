"""S3 report keys, SNS publishing and their error messages."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.errors import ConfigurationError, PublishError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.findings.storage import store as history_store
from driftwarden.findings.storage.scan_lease import LeaseAcquired, acquire_lease, release_lease
from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.sinks.sns import publish_alert
from driftwarden.reports.storage.s3 import ReportBucket
from tests.support.reports.builders import ScannedResource

Factory = Callable[..., Any]
NOW = datetime(2025, 1, 31, tzinfo=UTC)
ALERT = Alert(
    subject="[drift] Shop us-east-1: 1 drifted",
    text="readable",
    json='{"kind":"drift"}',
    attributes={"stack": "Shop", "exitStatus": "1", "repeat": "false"},
)


def _list_keys(destinations: SimpleNamespace) -> list[str]:
    return [entry["Key"] for entry in destinations.s3.list_objects_v2(Bucket="reports").get("Contents", [])]


def test_report_key_layout(destinations: SimpleNamespace, document: Factory) -> None:
    location = destinations.bucket.store(document())
    assert location.key == "reports/111122223333/us-east-1/Shop/2025/01/31/20250131T081630Z-scan-1.json"
    stored = destinations.s3.get_object(Bucket="reports", Key=location.key)
    assert stored["Body"].read() == document().to_json_bytes()
    assert stored["ContentType"] == "application/json"


@pytest.mark.parametrize(
    ("name", "segment"),
    [
        ("Shop~Payments", "Shop~Payments"),
        ("../../latest/Other", "..%2F..%2Flatest%2FOther"),
        ("..", "%2E%2E"),
        (".", "%2E"),
        ("a/b", "a%2Fb"),
        ("Größe\n", "Gr%C3%B6%C3%9Fe%0A"),
        ("half\ud83d", "half%3F"),
    ],
)
def test_stack_name_cannot_escape_prefix(
    destinations: SimpleNamespace, document: Factory, name: str, segment: str
) -> None:
    scan_report = document(ref=StackRef(name, "us-east-1", SourceKind.CDKD))
    destinations.bucket.store(scan_report)
    destinations.bucket.store_latest(scan_report)
    assert _list_keys(destinations) == [
        f"latest/111122223333/us-east-1/{segment}.json",
        f"reports/111122223333/us-east-1/{segment}/2025/01/31/20250131T081630Z-scan-1.json",
    ]


def test_store_is_idempotent(destinations: SimpleNamespace, document: Factory) -> None:
    assert destinations.bucket.store(document()) == destinations.bucket.store(document())
    assert len(_list_keys(destinations)) == 1


def test_every_request_sets_expected_bucket_owner(destinations: SimpleNamespace, document: Factory) -> None:
    owners: list[tuple[str, str | None]] = []

    def record_owner(params: dict[str, Any], model: Any, **_: Any) -> None:
        owners.append((model.name, params.get("ExpectedBucketOwner")))

    bucket = ReportBucket(destinations.clients, "reports", owner="123456789012")
    bucket.client.meta.events.register("provide-client-params.s3.*", record_owner)
    bucket.store(document())
    stored = history_store.load_history(bucket, document().stack_id)
    stored.update(lambda history: history.model_copy(update={"owner": "shop"}))
    for scan_id in ("one", "two"):
        claimed = acquire_lease(
            bucket, document().stack_id, scan_id=scan_id, now=NOW, expires=NOW + timedelta(hours=1)
        )
        if isinstance(claimed, LeaseAcquired):
            lease = claimed
    release_lease(bucket, document().stack_id, lease)
    assert {name for name, _ in owners} == {"PutObject", "GetObject", "DeleteObject"}
    assert {owner for _, owner in owners} == {"123456789012"}


def test_a_missing_bucket_is_named(destinations: SimpleNamespace, document: Factory) -> None:
    with pytest.raises(PublishError, match=r"PutObject on s3://nowhere/reports/111122223333/.*NoSuchBucket"):
        ReportBucket(destinations.clients, "nowhere").store(document())


def test_an_alert_arrives_with_its_attributes(destinations: SimpleNamespace) -> None:
    publish_alert(destinations.clients, destinations.topic, ALERT)
    (message,) = destinations.sqs.receive_message(QueueUrl=destinations.queue)["Messages"]
    envelope = json.loads(message["Body"])
    assert envelope["Subject"] == ALERT.subject
    assert envelope["Message"] == ALERT.json
    assert {name: item["Value"] for name, item in envelope["MessageAttributes"].items()} == ALERT.attributes
    assert envelope["MessageAttributes"]["exitStatus"]["Type"] == "Number"


def test_alert_goes_to_owner_topic_or_default(
    destinations: SimpleNamespace,
) -> None:
    topics = {owner: f"alerts-of-{name}" for owner, name in (("shop", "shop"), ("Größe", "Gr--e-aedc3f80"))}
    sns = destinations.clients.single_attempt_client("sns")
    for name in topics.values():
        arn = sns.create_topic(Name=name)["TopicArn"]
        destinations.sqs.create_queue(QueueName=name)
        sns.subscribe(TopicArn=arn, Protocol="sqs", Endpoint=arn.replace(":sns:", ":sqs:"))
    for owner in (*topics, "nobody", ""):
        owner_alert = replace(ALERT, subject=owner or "unowned")
        publish_alert(
            destinations.clients, destinations.topic, owner_alert, owner, owner_topic_prefix="alerts-of-"
        )

    def subjects(queue: str) -> list[str]:
        messages = destinations.sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10)["Messages"]
        return [json.loads(message["Body"])["Subject"] for message in messages]

    assert subjects(destinations.queue) == ["nobody", "unowned"]
    assert {owner: subjects(name) for owner, name in topics.items()} == {topic: [topic] for topic in topics}


def test_the_topic_is_called_in_its_own_region(destinations: SimpleNamespace) -> None:
    with pytest.raises(PublishError, match="eu-west-1"):
        publish_alert(destinations.clients, "arn:aws:sns:eu-west-1:123456789012:gone", ALERT)


@pytest.mark.parametrize("arn", ["alerts", "arn:aws:sqs:us-east-1:123456789012:alerts", ""])
def test_invalid_topic_arn_is_rejected(destinations: SimpleNamespace, arn: str) -> None:
    with pytest.raises(ConfigurationError, match="is not the ARN of an SNS topic"):
        publish_alert(destinations.clients, arn, ALERT)


def test_an_unreachable_service_is_a_publish_error(
    destinations: SimpleNamespace,
    document: Factory,
    monkeypatch: pytest.MonkeyPatch,
    drifted: ScannedResource,
) -> None:
    from botocore.exceptions import EndpointConnectionError

    def unreachable(**_: Any) -> None:
        raise EndpointConnectionError(endpoint_url="https://s3")

    monkeypatch.setattr(destinations.bucket.client, "put_object", unreachable)
    with pytest.raises(PublishError, match="EndpointConnectionError"):
        destinations.bucket.store(document(drifted))
