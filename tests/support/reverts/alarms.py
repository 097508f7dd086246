"""Plan the revert of a CloudWatch alarm."""

from typing import Any

from driftwarden.remediation.model.plan import PlannedResource
from tests.support.reverts.planning import expect_step, plan_subject

ALARM = "AWS::CloudWatch::Alarm"


def plan_alarm(datapoints: int = 3, **options: Any) -> PlannedResource:
    live = {"EvaluationPeriods": 5, "DatapointsToAlarm": datapoints}
    return expect_step(plan_subject(ALARM, live, observed={"EvaluationPeriods": 2}, **options))
