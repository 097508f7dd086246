"""A deleted table is critical only if its stack still declares it."""

from datetime import timedelta

import pytest

from driftwarden.core.model import Outcome
from tests.support.findings.timelines import ScanTimeline
from tests.support.reports.builders import make_resource

MINUTE = timedelta(minutes=1)
DEPLOY = "ci holds the lock"


def make_table(outcome: Outcome = Outcome.DELETED, resource_type: str = "AWS::DynamoDB::Table"):
    return make_resource(logical_id="Orders", resource_type=resource_type, outcome=outcome)


def test_deleted_table_alerts_at_once(timeline: ScanTimeline) -> None:
    (finding,) = timeline.scan(make_table()).new
    assert finding.level == "critical"


@pytest.mark.parametrize("afterwards", [[], [make_table(Outcome.CLEAN)]], ids=["removed", "replaced"])
def test_table_that_a_running_update_deletes_never_alerts(timeline: ScanTimeline, afterwards) -> None:
    assert not timeline.scan(make_table(), during_deploy=DEPLOY).is_alert_due
    assert not timeline.scan(*afterwards, after=MINUTE).is_alert_due


def test_deletion_that_outlasts_the_update_alerts(timeline: ScanTimeline) -> None:
    timeline.scan(make_table(), during_deploy=DEPLOY)
    (finding,) = timeline.scan(make_table(), after=MINUTE).new
    assert finding.level == "critical"


def test_deleted_trail_does_not_wait_for_an_update(timeline: ScanTimeline) -> None:
    assert timeline.scan(make_table(resource_type="AWS::CloudTrail::Trail"), during_deploy=DEPLOY).new
