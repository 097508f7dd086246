"""Fleet-level CloudWatch metrics. Per-stack metrics would dominate the cost of a fleet."""

from collections.abc import Collection
from datetime import datetime
from typing import Final

from aws_lambda_powertools.metrics import Metrics, MetricUnit

from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.status.document import GOOD, FleetReport
from runtime.metrics import NAMESPACE

_SECONDS_PER_HOUR: Final = 3600


def emit_fleet_metrics(fleet: str, report: FleetReport, now: datetime, excused: Collection[StackId]) -> None:
    """Write the fleet's totals as one embedded metric format record with a `fleet` dimension."""
    metrics = Metrics(namespace=NAMESPACE, service="")
    metrics.add_dimension(name="fleet", value=fleet)
    for name, value in compute_metrics(report, now, excused).items():
        unit = MetricUnit.Count
        if name.endswith("Percent"):
            unit = MetricUnit.Percent
        metrics.add_metric(name=name, unit=unit, value=round(value, 2))
    metrics.flush_metrics()


def compute_metrics(
    report: FleetReport, now: datetime, excused: Collection[StackId] = ()
) -> dict[str, float]:
    """Return metric values by name. `ComparedPercent` is omitted if there are no resources.

    `StacksNotScanned` omits the `excused` stacks. Either they wait for the next run, or their account or
    region is a problem with its own alert.
    """
    totals = report.totals
    metrics: dict[str, float] = {
        "StacksWatched": totals.stacks,
        "StacksWithFindings": totals.stacks - totals.by_level[GOOD],
        "StacksNotScanned": sum(bool(row.problem) and row.stack_id not in excused for row in report.stacks),
        "PlacesNotRead": len(report.unreadable),
        **{f"{level.title()}Stacks": number for level, number in totals.by_level.items() if level != GOOD},
        "OldestFindingHours": _compute_age_hours(totals.oldest_finding, now),
        "OldestScanHours": _compute_age_hours(totals.oldest_scan, now),
    }
    if totals.resources:
        metrics["ComparedPercent"] = 100 * totals.checked / totals.resources
    return metrics


def _compute_age_hours(timestamp: str, now: datetime) -> float:
    if not timestamp:
        return 0
    return max((now - parse_timestamp(timestamp)).total_seconds() / _SECONDS_PER_HOUR, 0)
