"""A revert of a listener checks the targets of each group to which it would move traffic."""

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud

ELB = "AWS::ElasticLoadBalancingV2::"
PAGE = {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "503", "ContentType": "text/plain"}}


class Listener:
    """A listener that the template forwards to the group `blue`."""

    def __init__(self, cloud: Cloud, controller: str) -> None:
        self.elb, ec2 = get_client("elbv2"), get_client("ec2")
        subnets = ec2.describe_subnets()["Subnets"][:2]
        group = {"Protocol": "HTTP", "Port": 80, "VpcId": subnets[0]["VpcId"], "TargetType": "ip"}
        self.groups = {
            name: self.elb.create_target_group(Name=name, **group)["TargetGroups"][0]["TargetGroupArn"]
            for name in ("blue", "green")
        }
        created = self.elb.create_load_balancer(Name="shop", Subnets=[item["SubnetId"] for item in subnets])
        declared = {
            "LoadBalancerArn": created["LoadBalancers"][0]["LoadBalancerArn"],
            "Protocol": "HTTP",
            "Port": 80,
            "DefaultActions": [self.forward("blue")],
        }
        self.arn = self.elb.create_listener(**declared)["Listeners"][0]["ListenerArn"]
        resources = {name: (f"{ELB}TargetGroup", arn, group) for name, arn in self.groups.items()}
        cloud.cfn.deploy("Shop", {"Listener": (f"{ELB}Listener", self.arn, declared), **resources})
        service = {
            "DeploymentController": {"Type": controller},
            "LoadBalancers": [{"TargetGroupArn": self.groups["blue"]}],
        }
        cloud.cfn.deploy("App", {"Web": ("AWS::ECS::Service", "web", service)})
        assert cloud.scan() == {}

    def forward(self, name: str):
        return {"Type": "forward", "TargetGroupArn": self.groups[name]}

    def edit(self, action) -> None:
        self.elb.modify_listener(ListenerArn=self.arn, DefaultActions=[action])

    def set_target(self, operation: str) -> None:
        getattr(self.elb, operation)(TargetGroupArn=self.groups["blue"], Targets=[{"Id": "172.31.0.9"}])


def test_shift_by_a_deployment_group_outside_the_stacks_is_no_drift(cloud: Cloud) -> None:
    listener = Listener(cloud, "CODE_DEPLOY")
    listener.edit(listener.forward("green"))
    assert cloud.scan() == {}


@pytest.mark.parametrize("is_denied", [False, True])
def test_revert_to_the_empty_group_of_a_pair_is_refused(cloud: Cloud, is_denied: bool) -> None:
    Listener(cloud, "CODE_DEPLOY").edit(PAGE)
    ids = list(cloud.scan().values())
    if is_denied:
        cloud.gate.calls.fail("DescribeTargetHealth", "AccessDenied", times=99)
    why = cloud.gate.plan(findings=ids)["why"]
    assert ("targets could not be read" if is_denied else "blue, which has no targets") in why

    options = (
        "--source",
        "cloudformation",
        "--control-bucket",
        "control",
        "--only",
        "Listener:DefaultActions",
    )
    assert invoke_cli_without_capsys("drift", "Shop", "--revert", "--yes", *options).status == 2
    assert "ModifyListener" not in cloud.list_writes()[cloud.list_writes().index("ModifyListener") + 1 :]


@pytest.mark.parametrize("is_emptied", [False, True])
def test_targets_are_checked_again_before_the_write(cloud: Cloud, is_emptied: bool) -> None:
    listener = Listener(cloud, "CODE_DEPLOY")
    listener.edit(PAGE)
    ids = list(cloud.scan().values())
    listener.set_target("register_targets")
    plan = open_request(cloud.gate, findings=ids)
    assert "no targets" not in get_last_email(cloud.gate)[1]
    if is_emptied:
        listener.set_target("deregister_targets")
    cloud.gate.decide(plan)
    cloud.gate.calls.recorded.clear()
    cloud.gate.execute(plan)
    assert cloud.list_writes() == ([] if is_emptied else ["ModifyListener"])


def test_plan_warns_of_any_other_empty_group(cloud: Cloud) -> None:
    listener = Listener(cloud, "ECS")
    listener.edit(listener.forward("green"))
    open_request(cloud.gate, findings=list(cloud.scan().values()))
    assert "target group blue, which has no targets" in " ".join(get_last_email(cloud.gate)[1].split())
