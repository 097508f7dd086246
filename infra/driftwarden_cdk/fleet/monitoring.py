"""Alarms and the dashboard of the fleets."""

from collections.abc import Sequence

import aws_cdk as cdk
from aws_cdk import aws_cloudwatch as cloudwatch
from aws_cdk import aws_lambda as lambda_
from aws_cdk import aws_sns as sns
from aws_cdk import aws_stepfunctions as sfn
from constructs import Construct

from ..config.cron import compute_max_interval
from ..config.tables import ScheduledFleet
from ..scanner.monitoring import (
    compute_evaluation_periods,
    create_failure_alarm,
    create_graph,
    create_missed_scan_alarm,
    create_search_expression,
)
from ..scanner.schedule import compute_scan_interval
from ..shared.context import METRICS_NAMESPACE

SECONDS_PER_DAY = 86_400
DASHBOARD_METRICS = {
    "Watched stacks and stacks with findings": ("StacksWatched", "StacksWithFindings"),
    "Stacks by highest severity": ("CriticalStacks", "HighStacks", "MediumStacks", "LowStacks"),
    "Unscanned stacks and unreadable locations": ("StacksNotScanned", "PlacesNotRead"),
    "Resources compared (%)": ("ComparedPercent",),
    "Age of the oldest finding (hours)": ("OldestFindingHours",),
    "Age of the oldest scan (hours)": ("OldestScanHours",),
}
"""Metric names by widget title. The fleet coordinator publishes them."""


def create_fleet_alarms(
    scope: Construct, fleet: ScheduledFleet, machine: sfn.StateMachine, topic: sns.ITopic
) -> None:
    """Create the alarms for failed and missed runs. A run itself alerts about stacks that it did not scan."""
    create_failure_alarm(
        scope,
        f"Failed-{fleet.name}",
        metric=machine.metric_failed(),
        interval=compute_scan_interval(fleet),
        description=f"The scan of fleet {fleet.name} failed. Find the cause in its Step Functions "
        "execution, then redrive the execution.",
        topic=topic,
    )
    evaluation = compute_evaluation_periods(compute_max_interval(fleet.schedule))
    if evaluation:
        create_missed_scan_alarm(
            scope,
            f"Silent-{fleet.name}",
            machine.metric_succeeded(),
            evaluation,
            f"of fleet {fleet.name}",
            topic,
        )


def create_scanner_alarm(
    scope: Construct, fleets: Sequence[ScheduledFleet], scanner: lambda_.IFunction, topic: sns.ITopic
) -> None:
    """Create the alarm for the errors of the scanner that all fleets share, in runs and in partial scans."""
    create_failure_alarm(
        scope,
        "ScannerFailed",
        metric=scanner.metric_errors(),
        interval=max(map(compute_scan_interval, fleets)),
        description="A scan of a discovered stack crashed, timed out, or could not store or send its result. "
        "See the function's log.",
        topic=topic,
    )


def create_fleet_dashboard(scope: Construct) -> None:
    """Create one dashboard for all fleets."""
    dashboard = cloudwatch.Dashboard(scope, "Dashboard", default_interval=cdk.Duration.days(30))
    for title, names in DASHBOARD_METRICS.items():
        metrics = [
            create_search_expression(
                f'{{{METRICS_NAMESPACE},fleet}} MetricName="{name}"', "Maximum", SECONDS_PER_DAY
            )
            for name in names
        ]
        dashboard.add_widgets(create_graph(title, 12, *metrics))
