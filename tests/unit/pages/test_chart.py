"""Which edits the chart counts, and which days it marks as incomplete."""

import re
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import PublishError
from driftwarden.pages.status import render_status_page
from driftwarden.status.document import build_fleet_report
from tests.support.findings.events import NOW, add_event, load_events
from tests.support.reports.fleet_reports import make_row
from tests.support.reports.html_assertions import ParsedPage, assert_self_contained
from tests.support.reports.memory_bucket import MemoryBucket

RECENT = "driftwarden.findings.log.recent"


@pytest.fixture
def bucket() -> MemoryBucket:
    return MemoryBucket()


def render(bucket: MemoryBucket) -> str:
    report = build_fleet_report([make_row("Shop")], now=NOW)
    return render_status_page(report, "#{}".format, load_events(bucket)).decode()


def list_days(page: str) -> list[str]:
    """Return the title of each day that has edits or is incomplete."""
    days = re.findall("<g><title>(.*?)</title>", page)
    assert len(days) == 30
    return [day for day in days if not day.endswith(": none")]


def test_counts_each_edit_once_on_the_day_that_it_was_found(bucket: MemoryBucket) -> None:
    for event, days in (("opened", 5), ("changed", 4), ("accepted", 3), ("opened", 2), ("ended", 1)):
        for path in "AB":
            add_event(bucket, event, days, finding_id=path, path=path)
    add_event(bucket, days=5, logical_id="Public", severity="critical")
    add_event(bucket, finding_id="A", path="A")
    page = render(bucket)
    assert list_days(page) == ["Mar 26: 1 critical, 1 medium", "Mar 31: 1 medium"]
    assert "<span>3 in 30 days</span>" in page
    assert_self_contained(ParsedPage(page))


def test_does_not_count_older_edits_or_failed_scans(bucket: MemoryBucket) -> None:
    add_event(bucket, days=30, logical_id="Old")
    add_event(bucket, logical_id="LoggedLate", first_seen="2025-05-06T07:08:09Z")
    add_event(bucket, "ended", logical_id="Ended")
    add_event(bucket, logical_id="(scan failure)", severity="high")
    assert list_days(render(bucket)) == []


def test_days_up_to_the_oldest_loaded_one_are_incomplete(
    bucket: MemoryBucket, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(f"{RECENT}.MAX_OBJECTS", 2)
    for number, days in enumerate((28, 28, 0)):
        add_event(bucket, days=days, logical_id=f"Queue{number}")
    page = render(bucket)
    assert list_days(page) == ["Mar 2: none (incomplete)", "Mar 3: 1 medium (incomplete)", "Mar 31: 1 medium"]
    assert "At least 2 in 30 days; shaded days are incomplete" in page
    assert page.count('<rect class="missing"') == 2


@pytest.mark.parametrize("size", [1, 2_000_000])
def test_day_with_a_corrupt_or_huge_object_is_incomplete(bucket: MemoryBucket, size: int) -> None:
    bucket.objects[add_event(bucket, days=1)] = b"x" * size
    assert list_days(render(bucket)) == ["Mar 30: none (incomplete)"]


def test_day_with_an_unreadable_object_is_incomplete(
    bucket: MemoryBucket, monkeypatch: pytest.MonkeyPatch
) -> None:
    add_event(bucket, days=1)
    monkeypatch.setattr(bucket, "get_body", Mock(side_effect=PublishError("denied")))
    assert list_days(render(bucket)) == ["Mar 30: none (incomplete)"]


def test_partly_listed_day_is_incomplete(bucket: MemoryBucket, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(f"{RECENT}.MAX_LISTED_AT_ONCE", 2)
    monkeypatch.setattr(f"{RECENT}.MAX_LISTED_PER_DAY", 2)
    for number, days in enumerate((2, 1, 1, 1)):
        add_event(bucket, days=days, logical_id=f"Queue{number}")
    assert list_days(render(bucket)) == ["Mar 29: 1 medium", "Mar 30: 2 medium (incomplete)"]
