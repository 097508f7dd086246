"""Measure the comparison of 5,000 resources with 40 properties each, 5 % of them drifted."""

from typing import Any

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import choose

RESOURCES = choose(tiny=20, full=5_000)
PROPERTIES = 40


def test_comparing_5000_resources(record: Record) -> None:
    context = ComparisonContext(region="us-east-1", account_id="123456789012", siblings={})
    pairs = [_build_pair(number) for number in range(RESOURCES)]

    def run() -> int:
        return sum(bool(compare(record, record.baseline, live, context).changes) for record, live in pairs)

    measured = measure(run, rounds=2)
    record("comparing 5,000 resources", cpu_seconds=measured.cpu_seconds)
    assert measured.result == RESOURCES // 20


def _build_pair(number: int) -> tuple[ResourceState, dict[str, Any]]:
    properties = {f"Property{i}": {"Value": i, "List": [i, i + 1]} for i in range(PROPERTIES)}
    live: dict[str, Any] = {key: dict(value) for key, value in properties.items()}
    if number % 20 == 0:
        live["Property7"]["Value"] = "changed by hand"
    record = ResourceState(
        logical_id=f"R{number}",
        resource_type="AWS::SQS::Queue",
        physical_id="id",
        properties=properties,
        cdkd_capture=properties,
    )
    return record, live
