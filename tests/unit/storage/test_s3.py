"""The keys of stored reports, the requests to S3, and their error messages."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.errors import PublishError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.findings.storage import store as history_store
from driftwarden.findings.storage.scan_lease import LeaseAcquired, acquire_lease, release_lease
from driftwarden.storage.latest import LatestVersion, store_latest
from driftwarden.storage.s3 import ReportBucket
from tests.support.reports.builders import ScannedResource

Factory = Callable[..., Any]
NOW = datetime(2025, 1, 31, tzinfo=UTC)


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
    store_latest(destinations.bucket, scan_report, LatestVersion(), lambda: False)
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
