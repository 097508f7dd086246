"""A stack with a security group, for tests of running and failed deploys."""

from copy import deepcopy
from typing import Any

from tests.support.cloudformation.account import Account
from tests.support.cloudformation.fake import FakeStack

GROUP = "AWS::EC2::SecurityGroup"


def start_update(
    account: Account, resources: dict[str, Any], status: str = "UPDATE_IN_PROGRESS"
) -> FakeStack:
    """Start a deploy that has not reached any resource yet."""
    rows = deepcopy(account.cfn.stacks["Shop"].rows)
    stack = account.cfn.deploy("Shop", resources)
    stack.rows = rows
    stack.set_status(status)
    return stack


def list_critical(alerts: list[Any]) -> list[str]:
    return [f["path"] for alert in alerts for f in alert["findings"] if f["severity"]["level"] == "critical"]


class Bastion:
    """A deployed security group with ports 22 and 443 open to the internet."""

    def __init__(self, account: Account) -> None:
        self._ec2 = account.client("ec2")
        self.id = self._ec2.create_security_group(GroupName="bastion", Description="bastion")["GroupId"]
        for port in (22, 443):
            self.open(port)
        account.cfn.deploy("Shop", self.declare(22, 443))

    def open(self, port: int) -> None:
        self._ec2.authorize_security_group_ingress(GroupId=self.id, **self._build_rule(port))

    def declare(self, *ports: int) -> dict[str, Any]:
        rules = list(map(self._build_rule, ports))
        return {"Bastion": (GROUP, self.id, {"GroupDescription": "bastion", "SecurityGroupIngress": rules})}

    def _build_rule(self, port: int) -> dict[str, Any]:
        return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "0.0.0.0/0"}
