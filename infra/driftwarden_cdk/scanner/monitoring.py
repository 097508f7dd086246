"""CloudWatch alarms and dashboard for the health of the scanners."""

import math
from collections.abc import Sequence
from typing import NamedTuple

import aws_cdk as cdk
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_cloudwatch_actions as actions
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from ..config.defaults import DeploymentDefaults
from ..config.tables import WatchedStack
from ..shared.context import METRICS_NAMESPACE
from .function import ScannerFunction
from .schedule import compute_scan_interval

MINUTES_PER_HOUR = 60
MINUTES_PER_DAY = 24 * 60
MAX_MONITORED_INTERVAL = 6 * MINUTES_PER_DAY
"""CloudWatch evaluates at most seven days, so longer intervals get no missed-scan alarm."""
_FAILURE_DELAY_MINUTES = 45
"""How long after its scheduled time a failure can occur, for example after a fleet's other scans."""

DASHBOARD_METRICS = {
    "Drifted": "Drifted resources",
    "Deleted": "Deleted resources",
    "NotCompared": "Resources that could not be compared",
    "ScanSeconds": "Scan duration (seconds)",
}
NOT_BREACHING = cloudwatch.TreatMissingData.NOT_BREACHING
MISSING = cloudwatch.TreatMissingData.MISSING


class EvaluationPeriods(NamedTuple):
    """How far an alarm looks back: a number of `periods` of `minutes` each."""

    minutes: int
    periods: int


class ScannerAlarms(Construct):
    """The alarms for one scanner's errors and missed scans."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        scanner: ScannerFunction,
        topic: sns.ITopic,
    ) -> None:
        super().__init__(scope, construct_id)
        location = f"{scanner.watched.name} in {scanner.watched.region}"
        interval = compute_scan_interval(scanner.watched)
        create_failure_alarm(
            self,
            "Failed",
            metric=scanner.function.metric_errors(),
            interval=interval,
            description=f"A scan of {location} crashed, timed out, or could not store or send its result. "
            "See the function's log.",
            topic=topic,
        )
        evaluation = compute_evaluation_periods(interval)
        if evaluation:
            create_missed_scan_alarm(
                self, "Silent", scanner.scan_count_metric, evaluation, f"of {location}", topic
            )


class DeploymentMonitoring(Construct):
    """Deployment-wide alarms, and a dashboard if the scanners publish metrics."""

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        stacks: Sequence[WatchedStack],
        defaults: DeploymentDefaults,
        topic: sns.ITopic,
        failures: sqs.IQueue,
    ) -> None:
        super().__init__(scope, construct_id)
        create_alarm(
            self,
            "EventsLost",
            metric=failures.metric_approximate_number_of_messages_visible(
                period=cdk.Duration.minutes(5), statistic="Maximum"
            ),
            description="The dead-letter queue has events that failed or could not be delivered. "
            "Read them, and then purge the queue, so that this alarm can fire again.",
            topic=topic,
        )
        create_alarm(
            self,
            "NoSubscriber",
            # Hourly scans then keep the alarm on, instead of triggering it again each time.
            metric=create_deployment_metric("AlertsWithoutSubscriber", defaults.deployment).with_(
                period=cdk.Duration.hours(3)
            ),
            description="An alert or a request to approve a revert may have reached nobody, because "
            "Driftwarden found no confirmed subscriber of its SNS topic. Run `driftwarden doctor` to see "
            "which topic it is. An alert is retried, but tell the approvers about each open request in "
            "`driftwarden revert list`.",
            topic=topic,
        )
        # Only the scanners of listed stacks publish the metrics.
        if stacks and defaults.metrics == "stack":
            self._create_dashboard(failures)

    def _create_dashboard(self, failures: sqs.IQueue) -> None:
        """Create the dashboard from search expressions, because a graph can list only 500 metrics."""
        dashboard = cloudwatch.Dashboard(self, "Dashboard", default_interval=cdk.Duration.days(7))
        for name, title in DASHBOARD_METRICS.items():
            query = f'{{{METRICS_NAMESPACE},account,region,stack}} MetricName="{name}"'
            metric = create_search_expression(query, "Maximum", 3600)
            dashboard.add_widgets(create_graph(title, 24, metric))

        # Without quotes, a search term also matches a part of a name.
        functions = f'{{AWS/Lambda,FunctionName}} MetricName="Errors" FunctionName={cdk.Aws.STACK_NAME}'
        queue_depth = failures.metric_approximate_number_of_messages_visible()
        dashboard.add_widgets(
            create_graph("Function errors", 12, create_search_expression(functions, "Sum", 300)),
            create_graph("Waiting in the dead-letter queue", 12, queue_depth),
        )


def compute_evaluation_periods(interval: int) -> EvaluationPeriods | None:
    """Choose the evaluation periods of a missed-scan alarm, covering two scan intervals.

    Periods are short because CloudWatch looks back extra periods before it treats data as missing (User
    Guide, "How alarm state is evaluated when data is missing"). They may total one day, or seven days if each
    is at least an hour.

    Returns:
        The periods, or None if `interval` minutes is too long to monitor.
    """
    if interval > MAX_MONITORED_INTERVAL:
        return None
    period = min(max(interval // 2, 1), MINUTES_PER_DAY)
    if period >= MINUTES_PER_HOUR:
        max_minutes = 7 * MINUTES_PER_DAY
    else:
        max_minutes = MINUTES_PER_DAY
    needed_periods = math.ceil(2 * interval / period)
    return EvaluationPeriods(minutes=period, periods=min(needed_periods, max_minutes // period))


def create_failure_alarm(
    scope: Construct,
    name: str,
    *,
    metric: cloudwatch.Metric,
    interval: int,
    description: str,
    topic: sns.ITopic,
) -> None:
    """Create an alarm that notifies once for consecutive failures of scheduled work.

    It looks back more than one interval, so it returns to OK only after a scheduled time without a failure.
    That also covers a timeout, which Lambda counts at the time of the invocation, 15 minutes earlier.

    Args:
        scope: Parent construct.
        name: Construct id.
        metric: Counts the failures.
        interval: The longest time between two scheduled starts, in minutes.
        description: Alarm description.
        topic: The topic to notify.
    """
    minutes = min(interval + _FAILURE_DELAY_MINUTES, MAX_MONITORED_INTERVAL)
    alarm = cloudwatch.Alarm(
        scope,
        name,
        metric=metric.with_(period=cdk.Duration.hours(1), statistic="Sum"),
        threshold=1,
        evaluation_periods=math.ceil(minutes / MINUTES_PER_HOUR),
        datapoints_to_alarm=1,
        treat_missing_data=NOT_BREACHING,
        alarm_description=description,
    )
    alarm.add_alarm_action(actions.SnsAction(topic))


def create_missed_scan_alarm(
    scope: Construct,
    name: str,
    metric: cloudwatch.Metric,
    evaluation: EvaluationPeriods,
    subject: str,
    topic: sns.ITopic,
) -> None:
    """Create an alarm that notifies when the scan metric changes to INSUFFICIENT_DATA.

    New alarms start in that state, so the first deploy does not notify, as it would if missing data were
    breaching. The error and dead-letter alarms cover a scanner that never completes its first scan.

    Args:
        scope: Parent construct.
        name: Construct id.
        metric: A metric that each finished scan emits.
        evaluation: The period in minutes and the number of periods.
        subject: Completes "No scan ... finished", for example "of fleet shops".
        topic: The topic to notify.
    """
    create_alarm(
        scope,
        name,
        metric=metric.with_(period=cdk.Duration.minutes(evaluation.minutes)),
        description=f"No scan {subject} finished within two schedule intervals, so drift may go "
        "unnoticed. Check that its EventBridge Scheduler schedule is enabled.",
        topic=topic,
        comparison=cloudwatch.ComparisonOperator.LESS_THAN_THRESHOLD,
        periods=evaluation.periods,
        missing=MISSING,
    )


def create_delivery_alarm(scope: Construct, watched: sns.Topic, content: str, topic: sns.ITopic) -> None:
    """Create an alarm for the messages that SNS could not deliver to a subscriber.

    For HTTPS endpoints, the metric also counts attempts that a retry made good (SNS Developer Guide,
    "Monitoring Amazon SNS topics using CloudWatch").

    Args:
        scope: Parent construct.
        watched: The topic whose deliveries are watched.
        content: Completes "SNS could not deliver ...".
        topic: The topic to notify.
    """
    create_alarm(
        scope,
        "DeliveryFailed",
        metric=watched.metric_number_of_notifications_failed(period=cdk.Duration.minutes(5)),
        description=f"SNS could not deliver {content}. Check the subscribers' endpoints and queue policies.",
        topic=topic,
    )


def create_deployment_metric(name: str, deployment: str) -> cloudwatch.Metric:
    """Create a metric that the functions publish with `emit_deployment_metric`."""
    return cloudwatch.Metric(
        namespace=METRICS_NAMESPACE,
        metric_name=name,
        dimensions_map={"deployment": deployment},
        statistic="Sum",
    )


def create_alarm(
    scope: Construct,
    name: str,
    *,
    metric: cloudwatch.IMetric,
    description: str,
    topic: sns.ITopic,
    comparison: cloudwatch.ComparisonOperator = (
        cloudwatch.ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD
    ),
    periods: int = 1,
    missing: cloudwatch.TreatMissingData = NOT_BREACHING,
) -> None:
    """Create an alarm with threshold 1 that notifies `topic`.

    It has no OK action, which every new alarm would trigger once.

    Args:
        scope: Parent construct.
        name: Construct id.
        metric: The metric to evaluate.
        description: Alarm description.
        topic: The topic to notify.
        comparison: How the metric is compared with 1.
        periods: Number of evaluation periods.
        missing: How periods without data are treated. With `MISSING`, it also notifies when the data stops.
    """
    new_alarm = cloudwatch.Alarm(
        scope,
        name,
        metric=metric,
        threshold=1,
        comparison_operator=comparison,
        evaluation_periods=periods,
        treat_missing_data=missing,
        alarm_description=description,
    )
    new_alarm.add_alarm_action(actions.SnsAction(topic))
    if missing == MISSING:
        new_alarm.add_insufficient_data_action(actions.SnsAction(topic))


def create_search_expression(query: str, statistic: str, seconds: int) -> cloudwatch.MathExpression:
    """Create a CloudWatch SEARCH expression for a dashboard.

    Args:
        query: Metric schema and search terms, without single quotes.
        statistic: CloudWatch statistic, such as `Maximum`.
        seconds: Length of one period.
    """
    return cloudwatch.MathExpression(
        expression=f"SEARCH('{query}', '{statistic}', {seconds})",
        using_metrics={},
        label="",
        period=cdk.Duration.seconds(seconds),
    )


def create_graph(title: str, width: int, *metrics: cloudwatch.IMetric) -> cloudwatch.GraphWidget:
    """Create a graph widget. `width` is in grid units, of which a dashboard has 24."""
    return cloudwatch.GraphWidget(title=title, width=width, left=list(metrics))
