"""A service that CodeDeploy releases has a pair of target groups, even if no stack declares that pair."""

from dataclasses import dataclass

import pytest

from driftwarden.core.model import ForeignResource
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.resources.spec.blue_green import find_target_group_pairs

GROUP = "ElasticLoadBalancingV2::TargetGroup"
BLUE, GREEN = (GROUP, "blue", {"TargetType": "ip"}), (GROUP, "green", {"TargetType": "ip"})


def service(group, controller="CODE_DEPLOY"):
    settings = {"DeploymentController": {"Type": controller}, "LoadBalancers": [{"TargetGroupArn": group}]}
    return "ECS::Service", group + "-service", settings


def deployment_group(*names):
    pairs = [{"TargetGroups": [{"Name": name} for name in names]}] if names else []
    return "CodeDeploy::DeploymentGroup", "group", {"LoadBalancerInfo": {"TargetGroupPairInfoList": pairs}}


@dataclass
class Lookup:
    stacks: dict

    def find_by_type(self, *type_names):
        for stack, rows in self.stacks.items():
            for kind, name, properties in rows:
                if f"AWS::{kind}" in type_names:
                    yield ForeignResource(
                        logical_id=name,
                        resource_type=f"AWS::{kind}",
                        physical_id=name,
                        properties=properties,
                        stack=StackRef(stack, "eu-west-1", SourceKind.CDKD),
                    )


def list_pairs(*lookups):
    return [pair.groups for pair in find_target_group_pairs(*map(Lookup, lookups))]


@pytest.mark.parametrize("others", [[], [deployment_group()]], ids=["alone", "beside a function's group"])
def test_unused_group_is_the_second_of_the_pair(others):
    assert list_pairs({"Shop": [service("blue"), BLUE, GREEN, *others]}) == [["blue", "green"]]


def test_service_may_be_in_another_stack():
    assert list_pairs({"Network": [BLUE, GREEN]}, {"Shop": [service("blue")]}) == [["blue", "green"]]


@pytest.mark.parametrize(
    "rows",
    [
        [service("blue", "ECS"), GREEN],
        [service("blue"), GREEN, service("green", "ECS")],
        [service("blue"), GREEN, ("AutoScaling::AutoScalingGroup", "hosts", {"TargetGroupARNs": ["green"]})],
        [service("blue"), (GROUP, "green", {"TargetType": "ip", "Targets": [{"Id": "10.0.0.1"}]})],
        [service("blue"), (GROUP, "green", {"TargetType": "lambda"})],
    ],
    ids=["rolling service", "another service's", "a scaling group's", "declared targets", "another type"],
)
def test_other_groups_are_not_paired(rows):
    assert list_pairs({"Shop": [BLUE, *rows]}) == []


def test_group_of_another_stack_is_not_paired():
    assert list_pairs({"Shop": [service("blue"), BLUE], "Other": [GREEN]}) == []


@pytest.mark.parametrize("names", [("blue", "third"), ("green", "third")])
def test_declared_pair_is_not_extended(names):
    assert list_pairs({"Shop": [service("blue"), BLUE, GREEN, deployment_group(*names)]}) == [list(names)]
