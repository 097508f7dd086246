"""CloudWatch alarms and dashboard for the health of the scanners."""

from __future__ import annotations

from collections.abc import Sequence

import aws_cdk as cdk
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_cloudwatch_actions as actions
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from infra.config import Defaults, WatchedStack
from infra.cron import longest_gap
from infra.permissions import stack_id
from infra.scanner import METRICS_NAMESPACE, Scanner, finished_scans
from infra.schedule import expression, window_minutes

HOUR, DAY = 60, 24 * 60
LONGEST_WATCHED = 6 * DAY
"""CloudWatch evaluates at most seven days, so longer intervals get no missed-scan alarm."""

FIGURES = {
    "Drifted": "Drifted resources",
    "Deleted": "Deleted resources",
    "NotCompared": "Resources that could not be compared",
    "ScanSeconds": "Scan duration (seconds)",
}
IGNORE, UNKNOWN = cloudwatch.TreatMissingData.NOT_BREACHING, cloudwatch.TreatMissingData.MISSING


class ScannerAlarms(Construct):
    """Failed-scan and missed-scan alarms for one scanner."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        scanner: Scanner,
        defaults: Defaults,
        alerts: sns.ITopic,
    ) -> None:
        super().__init__(scope, construct_id)
        where = f"{scanner.watched.name} in {scanner.watched.region}"
        alarm(
            self,
            "Failed",
            metric=scanner.function.metric_errors(period=cdk.Duration.minutes(5), statistic="Sum"),
            description=f"A scan of {where} failed. The stack was not checked; see the scanner's log.",
            alerts=alerts,
        )
        shape = silence(pause_minutes(scanner.watched, defaults))
        if shape:
            no_scan(self, "Silent", scanner.finished, shape, f"of {where} ", alerts)


class Monitoring(Construct):
    """Deployment-wide alarms and dashboard."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack],
        defaults: Defaults,
        alerts: sns.ITopic,
        failures: sqs.IQueue,
    ) -> None:
        super().__init__(scope, construct_id)
        alarm(
            self,
            "EventsLost",
            metric=failures.metric_approximate_number_of_messages_visible(
                period=cdk.Duration.minutes(5), statistic="Maximum"
            ),
            description="The dead-letter queue contains scans that failed or could not be started.",
            alerts=alerts,
        )
        if defaults.alarms == "deployment" and defaults.metrics == "deployment":
            self._silent_places(stacks, defaults, alerts)
        self._dashboard(defaults, failures)

    def _silent_places(self, stacks: Sequence[WatchedStack], defaults: Defaults, alerts: sns.ITopic) -> None:
        """Create one missed-scan alarm per account and region, based on its most frequent schedule."""
        pauses: dict[tuple[str, str], int] = {}
        for watched in stacks:
            place = stack_id(watched).account, watched.region
            pause = pause_minutes(watched, defaults)
            pauses[place] = min(pause, pauses.get(place, pause))
        for (account, region), pause in pauses.items():
            shape = silence(pause)
            if shape:
                name = f"Silent{'Here' if cdk.Token.is_unresolved(account) else account}-{region}"
                no_scan(
                    self, name, finished_scans(account=account, region=region), shape, f"in {region} ", alerts
                )

    def _dashboard(self, defaults: Defaults, failures: sqs.IQueue) -> None:
        """Create the dashboard from search expressions, because a graph can list only 500 metrics."""
        dashboard = cloudwatch.Dashboard(self, "Dashboard", default_interval=cdk.Duration.days(7))
        dimensions = {"stack": "account,region,stack", "deployment": "account,region"}.get(defaults.metrics)
        for name, title in FIGURES.items() if dimensions else ():
            found = f'{{{METRICS_NAMESPACE},{dimensions}}} MetricName="{name}"'
            dashboard.add_widgets(graph(title, 24, search(found, "Maximum", 3600)))
        functions = f'{{AWS/Lambda,FunctionName}} MetricName="Errors" FunctionName="{cdk.Aws.STACK_NAME}"'
        waiting = failures.metric_approximate_number_of_messages_visible()
        dashboard.add_widgets(
            graph("Failed scans", 12, search(functions, "Sum", 300)),
            graph("Waiting in the dead-letter queue", 12, waiting),
        )


def pause_minutes(watched: WatchedStack, defaults: Defaults) -> int:
    """Return the maximum minutes between two scans of a stack, including the flexible time window."""
    when = expression(watched, defaults)
    return longest_gap(when) + window_minutes(when, defaults)


def silence(pause: int) -> tuple[int, int] | None:
    """Choose the evaluation periods of a missed-scan alarm, covering two scan intervals.

    Periods are short because CloudWatch looks back extra periods before it treats data as missing (User
    Guide, "How alarm state is evaluated when data is missing"). They may total one day, or seven days if each
    is at least an hour.

    Returns:
        (period in minutes, number of periods), or None if `interval` minutes is too long to monitor.
    """
    if pause > LONGEST_WATCHED:
        return None
    period = min(max(pause // 2, 1), DAY)
    most = (7 * DAY if period >= HOUR else DAY) // period
    return period, min(-(-2 * pause // period), most)


def no_scan(
    scope: Construct,
    name: str,
    metric: cloudwatch.Metric,
    shape: tuple[int, int],
    what: str,
    alerts: sns.ITopic,
) -> None:
    """Create an alarm that notifies when the scan metric changes to INSUFFICIENT_DATA.

    New alarms start in that state, so the first deployment does not notify, as it would if missing data were
    breaching. The error and dead-letter alarms cover a scanner that never completes its first scan.
    """
    period, periods = shape
    made = alarm(
        scope,
        name,
        metric=metric.with_(period=cdk.Duration.minutes(period)),
        description=f"No scan {what}finished within two schedule intervals. Is its schedule enabled?",
        alerts=alerts,
        comparison=cloudwatch.ComparisonOperator.LESS_THAN_THRESHOLD,
        periods=periods,
        missing=UNKNOWN,
    )
    made.add_insufficient_data_action(actions.SnsAction(alerts))


def alarm(
    scope: Construct,
    name: str,
    *,
    metric: cloudwatch.IMetric,
    description: str,
    alerts: sns.ITopic,
    comparison: cloudwatch.ComparisonOperator = (
        cloudwatch.ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD
    ),
    periods: int = 1,
    missing: cloudwatch.TreatMissingData = IGNORE,
) -> cloudwatch.Alarm:
    """Create an alarm with threshold 1 that notifies `alerts`.

    It has no OK action, which every new alarm would trigger once.
    """
    made = cloudwatch.Alarm(
        scope,
        name,
        metric=metric,
        threshold=1,
        comparison_operator=comparison,
        evaluation_periods=periods,
        treat_missing_data=missing,
        alarm_description=description,
    )
    made.add_alarm_action(actions.SnsAction(alerts))
    return made


def search(what: str, statistic: str, seconds: int) -> cloudwatch.MathExpression:
    """Create a CloudWatch SEARCH expression with a period of `seconds`."""
    return cloudwatch.MathExpression(
        expression=f"SEARCH('{what}', '{statistic}', {seconds})",
        using_metrics={},
        label="",
        period=cdk.Duration.seconds(seconds),
    )


def graph(title: str, width: int, *metrics: cloudwatch.IMetric) -> cloudwatch.GraphWidget:
    """Create a graph widget. `width` is in grid units, of which a dashboard has 24."""
    return cloudwatch.GraphWidget(title=title, width=width, left=list(metrics))
