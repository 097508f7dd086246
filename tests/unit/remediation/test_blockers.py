"""Which properties a plan refuses or warns about, and which similar ones it reverts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from driftwarden.compare import ComparisonContext
from driftwarden.core.model import ResourceState
from driftwarden.remediation.desired import DesiredProperties
from driftwarden.remediation.plan_models import RefusalKind
from driftwarden.remediation.preconditions import Blocker, find_blockers
from tests.support.scanners import make_record


def build_desired(live: dict[str, Any], reverted: dict[str, Any]) -> DesiredProperties:
    return DesiredProperties(values=live | reverted, drifted=frozenset(reverted))


def list_blockers(
    kind: str, live: dict[str, Any], reverted: dict[str, Any], siblings: Sequence[ResourceState] = ()
) -> dict[str, Blocker]:
    record = make_record(kind, {})
    records = {item.logical_id: item for item in (record, *siblings)}
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings=records)
    return find_blockers(record, build_desired(live, reverted), live, context)


def build_scaling_target(resource: str, kind: str) -> ResourceState:
    properties = {
        "ResourceId": resource,
        "ScalableDimension": f"dynamodb:{kind}:ReadCapacityUnits",
        "ServiceNamespace": "dynamodb",
        "MinCapacity": 1,
        "MaxCapacity": 10,
    }
    return make_record("ApplicationAutoScaling::ScalableTarget", properties, logical_id="Scaling")


def build_throughput(read: int, write: int = 1) -> dict[str, Any]:
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


def build_indexes(**read_units: int) -> dict[str, Any]:
    indexes = [{"IndexName": name, **build_throughput(units)} for name, units in read_units.items()]
    return {"GlobalSecondaryIndexes": indexes}


def test_scaled_capacity_of_a_table_is_refused() -> None:
    siblings = [build_scaling_target("table/it", "table")]
    reason = "ProvisionedThroughput.ReadCapacityUnits is set by scaling, which a revert would undo"
    assert list_blockers("DynamoDB::Table", build_throughput(20), build_throughput(5), siblings) == {
        "ProvisionedThroughput": (RefusalKind.REFUSED, reason)
    }
    assert list_blockers("DynamoDB::Table", build_throughput(20, 2), build_throughput(20), siblings) == {}


@pytest.mark.parametrize(
    ("reverted", "is_refused"),
    [
        (build_indexes(scaled=5, fixed=7), True),
        (build_indexes(fixed=7, scaled=5), True),
        (build_indexes(scaled=20, fixed=5), False),
        (build_indexes(fixed=5, scaled=20), False),
        (build_indexes(fixed=7), False),
        ({"GlobalSecondaryIndexes": [{"IndexName": "scaled", "ProvisionedThroughput": {}}]}, False),
    ],
)
def test_only_the_capacity_of_a_scaled_index_is_refused(reverted: dict[str, Any], is_refused: bool) -> None:
    siblings = [build_scaling_target("table/it/index/scaled", "index")]
    blockers = list_blockers("DynamoDB::Table", build_indexes(scaled=20, fixed=7), reverted, siblings)
    assert ("is set by scaling" in str(blockers)) is is_refused
