"""The safeguards that resource types declare for their list properties."""

from typing import Any

import pytest

from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from tests.support.reverts.planning import expect_step, plan_subject

GROUP = "AWS::AutoScaling::AutoScalingGroup"
TARGET_GROUPS = [f"arn:aws:elasticloadbalancing:eu-west-1:111122223333:targetgroup/{n}/1" for n in "ab"]

pytestmark = [
    pytest.mark.parametrize("provisioned_by", ["sdk", "cc-api"]),
    pytest.mark.parametrize(
        ("kind", "name", "elements", "reason"),
        [
            ("AWS::WAFv2::IPSet", "Addresses", ["192.0.2.0/24", "198.51.100.7/32"], "block on access"),
            (
                "AWS::ElasticLoadBalancingV2::TargetGroup",
                "Targets",
                [{"Id": f"10.0.0.{host}", "Port": 80} for host in (1, 2)],
                "traffic",
            ),
            (GROUP, "LoadBalancerNames", ["blue", "green"], "traffic"),
            (GROUP, "TargetGroupARNs", TARGET_GROUPS, "traffic"),
            (
                GROUP,
                "TrafficSources",
                [{"Identifier": arn, "Type": "elbv2"} for arn in TARGET_GROUPS],
                "traffic",
            ),
        ],
    ),
]


def test_added_element_is_removed_only_by_path(
    kind: str, name: str, elements: list[Any], reason: str, provisioned_by: str
) -> None:
    plan = plan_subject(kind, {name: elements}, observed={name: elements[:1]}, provisioned_by=provisioned_by)
    (item,) = expect_step(plan).changes
    assert reason in item.safeguard
    assert not item.is_selected("Subject", SELECT_ALL)
    assert item.is_selected("Subject", ResourceSelector.parse([f"Subject:{item.path}"]))


def test_removed_element_is_restored_in_bulk(
    kind: str, name: str, elements: list[Any], reason: str, provisioned_by: str
) -> None:
    plan = plan_subject(kind, {name: elements[:1]}, observed={name: elements}, provisioned_by=provisioned_by)
    (item,) = expect_step(plan).changes
    assert item.is_selected("Subject", SELECT_ALL)
