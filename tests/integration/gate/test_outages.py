"""A stopped ECS service and a closed port, from the alert to the revert that it offers."""

from typing import Any

import pytest

from tests.support.clients import get_client
from tests.support.gate.cloud import Cloud

TARGET: dict[str, Any] = {
    "ServiceNamespace": "ecs",
    "ResourceId": "service/shop/web",
    "ScalableDimension": "ecs:service:DesiredCount",
    "MinCapacity": 1,
    "MaxCapacity": 6,
}


@pytest.mark.parametrize(
    ("scaling", "declared"), [("none", {}), ("console", {}), ("stack", {}), ("stack", {"DesiredCount": 3})]
)
def test_offered_revert_restarts_a_stopped_service(cloud: Cloud, scaling: str, declared: Any) -> None:
    ecs = get_client("ecs")
    ecs.create_cluster(clusterName="shop")
    registered = ecs.register_task_definition(
        family="web", containerDefinitions=[{"name": "web", "image": "web", "memory": 128}]
    )
    task = registered["taskDefinition"]["taskDefinitionArn"]
    service = ecs.create_service(cluster="shop", serviceName="web", taskDefinition=task, desiredCount=3)
    properties = {"Cluster": "shop", "ServiceName": "web", "TaskDefinition": task, **declared}
    resources = {"Web": ("AWS::ECS::Service", service["service"]["serviceArn"], properties)}
    if scaling != "none":
        get_client("application-autoscaling").register_scalable_target(**TARGET)
    if scaling == "stack":
        target_id = "service/shop/web|ecs:service:DesiredCount|ecs"
        resources["Target"] = ("AWS::ApplicationAutoScaling::ScalableTarget", target_id, TARGET)
    cloud.cfn.deploy("Shop", resources)
    assert cloud.scan(undeclared="drift") == {}

    ecs.update_service(cluster="shop", service="web", desiredCount=0)

    assert list(cloud.scan(undeclared="drift")) == ["Web:DesiredCount"]
    assert "the service is scaled to zero tasks" in cloud.alerts.lower()
    assert cloud.revert(findings=cloud.get_offered_ids()) == ["UpdateService"]
    assert "RESTARTS" in cloud.text
    assert ecs.describe_services(cluster="shop", services=["web"])["services"][0]["desiredCount"] == 3


def build_rule(port: int, source: str) -> dict[str, Any]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": source}


class Group:
    """A live security group, whose rules the stack declares inline or as resources of their own."""

    def __init__(self, cloud: Cloud, direction: str, is_inline: bool, *rules: dict[str, Any]) -> None:
        self._ec2 = get_client("ec2")
        self._direction = direction
        self._id = self._ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
        self._ec2.revoke_security_group_egress(
            GroupId=self._id, IpPermissions=[{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}]
        )
        group: dict[str, Any] = {"GroupDescription": "web", "GroupName": "web"}
        resources = {"Group": ("AWS::EC2::SecurityGroup", self._id, group)}
        for number, rule in enumerate(rules):
            rule_id = self.send("authorize", rule)["SecurityGroupRules"][0]["SecurityGroupRuleId"]
            if is_inline:
                group.setdefault(f"SecurityGroup{direction}", []).append(rule)
            else:
                kind = f"AWS::EC2::SecurityGroup{direction}"
                resources[f"Rule{number}"] = (kind, rule_id, {"GroupId": self._id, **rule})
        cloud.cfn.deploy("Shop", resources)
        assert cloud.scan() == {}

    def send(self, verb: str, rule: dict[str, Any]) -> Any:
        permission = {name: rule[name] for name in ("IpProtocol", "FromPort", "ToPort")}
        permission["IpRanges"] = [{"CidrIp": rule["CidrIp"]}]
        call = getattr(self._ec2, f"{verb}_security_group_{self._direction.lower()}")
        return call(GroupId=self._id, IpPermissions=[permission])


WEB = build_rule(443, "0.0.0.0/0")
OFFICE = build_rule(443, "10.1.0.0/16")
SSH = build_rule(22, "10.1.0.0/16")


@pytest.mark.parametrize("is_inline", [True, False], ids=["inline", "resource"])
@pytest.mark.parametrize(("direction", "word"), [("Ingress", "inbound"), ("Egress", "outbound")])
def test_closed_port_is_high_and_its_revert_warns(
    cloud: Cloud, is_inline: bool, direction: str, word: str
) -> None:
    Group(cloud, direction, is_inline, WEB, SSH).send("revoke", WEB)

    assert len(cloud.scan()) == 1
    assert "HIGH" in cloud.alerts
    port = "port 443" if is_inline else "a port"
    assert f"{port} lost its last {word} rule" in cloud.alerts.lower()
    assert cloud.revert(findings=cloud.get_offered_ids()) == [f"AuthorizeSecurityGroup{direction}"]
    assert "REOPENS ACCESS" in cloud.text


@pytest.mark.parametrize(("removed", "is_high"), [([OFFICE, SSH], False), ([WEB, OFFICE], True)])
def test_deleted_rule_closes_a_port_only_if_no_live_rule_has_it(
    cloud: Cloud, removed: Any, is_high: bool
) -> None:
    group = Group(cloud, "Ingress", False, WEB, OFFICE, SSH)
    for rule in removed:
        group.send("revoke", rule)

    assert len(cloud.scan()) == len(removed)
    assert ("HIGH" in cloud.alerts) is is_high
