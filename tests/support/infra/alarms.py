"""Evaluates synthesized CloudWatch alarms against recorded metrics, and lists their notifications.

The rules are those of the CloudWatch User Guide, "Evaluating an alarm" and "Configuring how CloudWatch alarms
treat missing data". CloudWatch can also look at a few earlier periods, which delays a change of state.
"""

import json
import operator
from collections import defaultdict
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from scripts.synthesis import SynthesizedApp
from tests.support.memory.memory_aws import ACCOUNT

_STEP: Final = timedelta(minutes=10)
_STATISTICS: Final[dict[str, Any]] = {"Sum": sum, "Maximum": max, "SampleCount": len}
_COMPARISONS: Final = {"GreaterThanOrEqualToThreshold": operator.ge, "LessThanThreshold": operator.lt}
_ACTIONS: Final = {"ALARM": "AlarmActions", "OK": "OKActions", "INSUFFICIENT_DATA": "InsufficientDataActions"}


class AlarmSimulator:
    """The alarms of a deployment. A dimension that refers to a resource has that resource's logical id.

    Attributes:
        notifications: The logical id of the alarm behind each email.
    """

    def __init__(self, app: SynthesizedApp) -> None:
        self.notifications: list[str] = []
        alarms = app.find_resources("AWS::CloudWatch::Alarm")
        # Metric math is not simulated. Only the alarm for the gate's decisions uses it.
        self._alarms = {key: alarm for key, alarm in alarms.items() if "DecisionFailed" not in key}
        self._states = dict.fromkeys(self._alarms, "INSUFFICIENT_DATA")
        self._points: dict[object, list[tuple[datetime, float]]] = defaultdict(list)
        self._gauges: dict[object, float] = {}
        self._evaluated_at = datetime.now(UTC)

    def put(self, name: str, dimensions: Mapping[str, str], value: float, age_minutes: int = 0) -> None:
        """Record a value that arrives now, with a timestamp that may be older."""
        self.evaluate()
        at = datetime.now(UTC) - timedelta(minutes=age_minutes)
        self._points[name, frozenset(dimensions.items())].append((at, value))

    def set_gauge(self, name: str, dimensions: Mapping[str, str], value: float) -> None:
        """Record a value at each step from now on, as SQS does for the size of a queue."""
        self.evaluate()
        self._gauges[name, frozenset(dimensions.items())] = value

    def put_log(self, output: str) -> None:
        """Record the metrics in a function's output, which has the embedded metric format."""
        for record in (json.loads(line) for line in output.splitlines() if '"_aws"' in line):
            (directive,) = record["_aws"]["CloudWatchMetrics"]
            dimensions = {name: record[name] for name in directive["Dimensions"][0]}
            for metric in directive["Metrics"]:
                self.put(metric["Name"], dimensions, sum(record[metric["Name"]]))

    def evaluate(self) -> None:
        """Evaluate all alarms at each step until now."""
        while self._evaluated_at + _STEP <= datetime.now(UTC):
            self._evaluated_at += _STEP
            for metric, value in self._gauges.items():
                self._points[metric].append((self._evaluated_at, value))
            for key, alarm in self._alarms.items():
                state = self._find_state(alarm)
                if state != self._states[key] and alarm.get(_ACTIONS[state]):
                    self.notifications.append(key)
                self._states[key] = state

    def _find_state(self, alarm: dict[str, Any]) -> str:
        dimensions = frozenset((item["Name"], _resolve(item["Value"])) for item in alarm["Dimensions"])
        periods = defaultdict(list)
        for at, value in reversed(self._points[alarm["MetricName"], dimensions]):
            number = (self._evaluated_at - at) // timedelta(seconds=alarm["Period"])
            if number >= alarm["EvaluationPeriods"]:
                break
            periods[number].append(value)

        compare = _COMPARISONS[alarm["ComparisonOperator"]]
        statistic = _STATISTICS[alarm["Statistic"]]
        breaches = sum(compare(statistic(values), alarm["Threshold"]) for values in periods.values())
        needed = alarm.get("DatapointsToAlarm", alarm["EvaluationPeriods"])
        if alarm["TreatMissingData"] != "notBreaching":
            assert alarm["TreatMissingData"] == "missing"
            if not periods:
                return "INSUFFICIENT_DATA"
            needed = min(needed, len(periods))
        if breaches >= needed:
            return "ALARM"
        return "OK"


def _resolve(value: Any) -> str:
    if isinstance(value, str):
        return value
    if value == {"Ref": "AWS::AccountId"}:
        return ACCOUNT
    return str(value.get("Ref") or value["Fn::GetAtt"][0])
