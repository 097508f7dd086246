"""Which requests a search of event history sends, and which records it returns."""

from typing import Any

from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.cloudtrail.marks import RegionMarks
from driftwarden.core.errors import PublishError
from tests.support.scan.fake_cloudtrail import ACCOUNT, NOW, QUEUE, FakeCloudTrail
from tests.support.tables import table

WINDOW = ("2026-03-01T11:00:00Z", NOW)


@table(
    "records, count",
    {
        "same event twice": ([{"eventID": "1"}, {"eventID": "1", "eventName": "Set"}], 1),
        "events without ids": ([{"eventName": "Set"}, {"eventName": "Put"}], 2),
        "before the window": ([{"eventTime": "2026-03-01T10:59:59Z"}], 0),
        "at its end": ([{"eventTime": NOW}], 0),
        "read": ([{"readOnly": True}], 0),
    },
)
def test_records(records: list[Any], count: int) -> None:
    found, is_complete = FakeCloudTrail(*records).open().list_writes(QUEUE, "us-east-1", WINDOW)
    assert (len(found), is_complete) == (count, True)


@table(
    "endless, names, searches",
    {
        "complete window": ("", ["a"], 0),
        "same name twice": ("ReadOnly", ["a", "a", "b"], 2),
        "many names": ("ReadOnly", list(map(str, range(40))), 15),
    },
)
def test_search_by_name_is_a_limited_fallback(endless: str, names: list[str], searches: int) -> None:
    trail = FakeCloudTrail(endless=endless)
    trail.open().list_writes(QUEUE, "us-east-1", WINDOW, names=names, max_pages=1)
    keys = [request["LookupAttributes"][0]["AttributeKey"] for request in trail.requests]
    assert keys == ["ReadOnly", *["ResourceName"] * searches]


def test_marks_without_a_complete_run_skip_nothing() -> None:
    marks = RegionMarks(account=ACCOUNT, region="us-east-1", read_until=NOW)
    assert marks.list_idle_windows("sqs.amazonaws.com", skips_latest=True) == []


def test_unreadable_marks_skip_nothing() -> None:
    def load_marks() -> list[RegionMarks]:
        raise PublishError("denied")

    trail = FakeCloudTrail()
    EventHistory(trail.open().clients, load_marks=load_marks).list_writes(QUEUE, "us-east-1", WINDOW)
    assert trail.windows == ["11:00:00-12:00:00"]


@table("problem, has_warning", {"complete": ("", False), "incomplete": ("It is too long", True)})
def test_marks_warn_only_of_a_problem(problem: str, has_warning: bool) -> None:
    marks = RegionMarks(account=ACCOUNT, region="us-east-1", read_until=NOW, problem=problem)
    assert bool(marks.warning) is has_warning
