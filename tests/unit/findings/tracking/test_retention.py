"""How long a history keeps a finding that has ended."""

from dataclasses import replace
from datetime import timedelta

import pytest

from driftwarden.gate.expiry import EndedFindings
from tests.support.findings.timelines import ScanTimeline, make_clean, make_drifted
from tests.support.gate.builders import make_plan, make_step

DAY = timedelta(days=1)


def test_finding_is_dropped_30_days_after_its_end_and_alerts_if_it_returns(timeline: ScanTimeline) -> None:
    timeline.scan(make_drifted())
    assert not timeline.scan(make_drifted(), after=100 * DAY).is_alert_due
    timeline.scan(make_clean())
    timeline.scan(make_clean(), after=29 * DAY)
    assert len(timeline.history.findings) == 1

    assert not timeline.scan(make_clean(), after=DAY).is_alert_due

    assert (timeline.history.findings, timeline.history.sent.alerts) == ([], {})
    assert timeline.scan(make_drifted()).new


@pytest.mark.parametrize("route", ["alerts", "chat", "urgent", "sinks"])
def test_end_that_was_not_delivered_is_kept(timeline: ScanTimeline, route: str) -> None:
    timeline.scan(make_drifted())
    outdated: object = timeline.history.sent.alerts
    if route == "sinks":
        outdated = {"bus": {timeline.history.findings[0].key: "medium"}}
    timeline.scan(make_clean())
    sent = timeline.history.sent.model_copy(update={route: outdated})
    timeline.history = timeline.history.model_copy(update={"sent": sent})

    timeline.scan(make_clean(), after=31 * DAY)

    assert len(timeline.history.findings) == 1


def test_finding_whose_resource_may_return_is_kept(timeline: ScanTimeline) -> None:
    timeline.scan(make_drifted())
    timeline.scan(make_clean("Other"))
    (removed,) = timeline.history.findings
    timeline.history.findings[0] = replace(removed, closure=replace(removed.closure, remains_live=True))
    timeline.scan(make_clean("Other"), after=365 * DAY)
    assert timeline.states == {"Queue.VisibilityTimeout": "removed"}


def test_revert_request_stays_expired_after_its_finding_is_dropped(timeline: ScanTimeline) -> None:
    edit = make_drifted(path="DelaySeconds")
    timeline.scan(edit)
    timeline.scan(make_clean())
    timeline.scan(edit, after=89 * DAY)
    assert EndedFindings.from_history(make_plan(make_step("Queue")), timeline.history).is_expired

    timeline.scan(edit, after=DAY)
    assert timeline.history.dropped_ends == {}
