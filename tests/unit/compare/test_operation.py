"""With `reports_operation`, a comparison reports the changes of controllers that a deploy can reset."""

from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.properties.rules.context import ComparisonContext
from tests.support.scanners import make_record

BLUE, GREEN = "arn:targetgroup/blue/1", "arn:targetgroup/green/2"
PAIR = {
    "TargetGroupArn": BLUE,
    "AdvancedConfiguration": {"AlternateTargetGroupArn": GREEN, "ProductionListenerRule": "subject"},
}
SERVICE = make_record("ECS::Service", {"LoadBalancers": [PAIR]}, logical_id="Service", physical_id="service")
TO_BLUE = {"Actions": [{"Type": "forward", "TargetGroupArn": BLUE}]}
DATABASE = {"AllocatedStorage": "20", "MaxAllocatedStorage": 100}


def shift_traffic(green: int) -> dict[str, Any]:
    weights = [{"TargetGroupArn": BLUE, "Weight": 100 - green}, {"TargetGroupArn": GREEN, "Weight": green}]
    return {"Actions": [{"Type": "forward", "ForwardConfig": {"TargetGroups": weights}}]}


@pytest.mark.parametrize(
    ("type_name", "declared", "live", "is_reset"),
    [
        ("ElasticLoadBalancingV2::ListenerRule", TO_BLUE, shift_traffic(100), True),
        ("ElasticLoadBalancingV2::ListenerRule", TO_BLUE, shift_traffic(10), True),
        ("ElasticLoadBalancingV2::ListenerRule", TO_BLUE, shift_traffic(0), False),
        (
            "EKS::Nodegroup",
            {"ScalingConfig": {"MinSize": 1, "MaxSize": 9, "DesiredSize": 1}},
            {"ScalingConfig": {"MinSize": 1, "MaxSize": 9, "DesiredSize": 6}},
            True,
        ),
        ("RDS::DBInstance", DATABASE, DATABASE | {"AllocatedStorage": "40"}, False),
    ],
)
def test_only_a_change_that_a_deploy_resets_is_reported(
    type_name: str, declared: Any, live: Any, is_reset: bool
) -> None:
    record = make_record(type_name, declared, logical_id="Subject", physical_id="subject")

    def has_changes(*, reports_operation: bool) -> bool:
        siblings = {"Subject": record, "Service": SERVICE}
        context = ComparisonContext(
            region="eu-west-1", account_id=None, siblings=siblings, reports_operation=reports_operation
        )
        return bool(compare(record, declared, live, context).changes)

    assert not has_changes(reports_operation=False)
    assert has_changes(reports_operation=True) is is_reset
