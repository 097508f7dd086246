"""The CloudTrail records that scans share in memory."""

from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.cloudtrail import record_cache
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.cloudtrail.record_cache import RecordCache, RecordFilter, RegionRecords, open_shared_cache
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import ResourceState
from tests.support import clock
from tests.support.memory.memory_cloudtrail import MemoryCloudTrail
from tests.support.scan.cloudtrail_records import build_record


def search(trail: MemoryCloudTrail, cache: RecordCache, **options: Any) -> tuple[int, bool]:
    """Search the last day for side effects, in a scan that has no time left for authors."""
    clients = Mock()
    clients.retrying_client().lookup_events = lambda **request: trail.look_up_events(request)
    events = EventHistory(clients, open_cache=lambda: cache, postpones_lookups=True)
    now = datetime.now(UTC)
    window = (format_timestamp(now - timedelta(days=1)), format_timestamp(now))
    records, is_complete = events.list_writes("AWS::SQS::Queue", "us-east-1", window, **options)
    return len(records), is_complete


def test_cached_window_hides_no_late_record() -> None:
    trail, cache = MemoryCloudTrail(), RecordCache()
    trail.log(build_record("sqs", "TagQueue", {}), delay=timedelta(minutes=14))
    clock.advance(timedelta(minutes=10))
    assert search(trail, cache) == (0, True)
    clock.advance(timedelta(minutes=10))
    assert search(trail, cache) == (1, True)


def test_next_scan_continues_a_window_that_exceeded_the_budget() -> None:
    trail, cache = MemoryCloudTrail(), RecordCache()
    for _ in range(5):
        for _ in range(40):
            trail.log(build_record("sqs", "TagQueue", {}))
        clock.advance(timedelta(hours=1))
    assert [search(trail, cache, max_pages=3) for _ in range(2)] == [(150, False), (200, True)]


@pytest.mark.parametrize(("name", "expected"), [("web", "acde"), ("default", "abcde")])
def test_index_keeps_the_records_that_name_no_resource(name: str, expected: str) -> None:
    records = RegionRecords()
    requests = [{"arn": "cluster/Web"}, {"name": "api"}, None, {"omitted": True}, {"name": "api"}]
    for event_id, request in zip("abcde", requests, strict=True):
        records.add({"eventID": event_id, "requestParameters": request})
    resource = ResourceState(
        logical_id="It", resource_type="AWS::ECS::Cluster", physical_id=name, properties={}
    )

    selected = records.select(("2020", "2030"), RecordFilter(resource, ["e"]))

    assert "".join(record["eventID"] for record in selected) == expected


def test_cache_is_dropped_for_a_new_version_or_when_memory_is_full(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(record_cache, "_caches", {})
    monkeypatch.setattr(record_cache, "MAX_CACHED_CHARACTERS", 1_500)
    first, second = open_shared_cache(("a",), "1"), open_shared_cache(("b",), "1")
    for cache in (first, second):
        cache.regions["us-east-1"].add({"eventID": "x" * 1_000})

    assert open_shared_cache(("a",), "1") is first
    assert open_shared_cache(("b",), "1") is not second
    assert open_shared_cache(("a",), "2") is not first
