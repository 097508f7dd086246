"""An incomplete scan is news only if it sees less than the scan before it."""

import pytest

from driftwarden.core.findings import Gap
from driftwarden.core.model import NotComparedCause
from tests.support.findings.timelines import ScanTimeline, make_unread
from tests.support.reports.builders import ScannedResource


def deny(*names: str, logical_id: str = "Queue") -> ScannedResource:
    gaps = tuple(Gap(path=(name,), reason="denied", fixable=True) for name in names)
    return make_unread(logical_id, NotComparedCause.REFUSED, gaps=gaps)


def test_further_denial_is_news_each_time_but_a_cleared_one_is_not(timeline: ScanTimeline) -> None:
    assert timeline.scan(deny("Tags")).is_alert_due
    for _ in range(2):
        assert timeline.scan(deny("Tags", "Policy")).is_alert_due
        assert not timeline.scan(deny("Tags", "Policy")).is_alert_due
        assert not timeline.scan(deny("Tags")).is_alert_due


def test_partial_scan_announces_a_further_denial_once(timeline: ScanTimeline) -> None:
    other = deny("Tags", logical_id="Other")
    timeline.scan(deny("Tags"), other)
    assert not timeline.scan(deny("Tags"), scope=("Queue",)).is_alert_due
    assert timeline.scan(deny("Tags", "Policy"), scope=("Queue",)).is_alert_due
    assert not timeline.scan(deny("Tags", "Policy"), other).is_alert_due


@pytest.mark.parametrize(("after", "is_news"), [(["Tags"], False), (["Tags", "Policy"], True)])
def test_gap_during_a_deploy_is_news_only_if_it_lasts(
    timeline: ScanTimeline, after: list[str], is_news: bool
) -> None:
    timeline.scan(deny("Tags"))
    assert not timeline.scan(deny("Tags", "Policy"), during_deploy="updating").is_alert_due
    assert timeline.scan(deny(*after)).is_alert_due is is_news


def test_partial_read_of_every_resource_is_not_lost_watch(timeline: ScanTimeline) -> None:
    timeline.history = timeline.history.model_copy(update={"coverage": {"Queue": "+000000"}})
    timeline.scan(deny("Tags"), deny("Tags", logical_id="Other"))
    assert timeline.history.failed_scans == 0
    timeline.history = timeline.history.model_copy(update={"coverage": {"Queue": "+000000"}})
    timeline.scan(make_unread(), make_unread("Other"))
    assert timeline.history.failed_scans == 1
