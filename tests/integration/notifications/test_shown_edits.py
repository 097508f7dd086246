"""An alert that shortens its text still shows what was edited."""

from tests.support.memory.shops import Shops, new_fleet
from tests.support.memory.tool_estate import build_security_group

__all__ = ["new_fleet"]

SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}


def test_grouped_alert_names_a_second_resource_of_a_stack(new_fleet: Shops) -> None:
    stacks = [f"Web{number}" for number in range(4)]
    for stack in stacks:
        front = build_security_group(f"sg-a{stack}")
        new_fleet.account.deploy(stack, Front=front, Vault=build_security_group(f"sg-b{stack}"))
    new_fleet.connect_topics()
    new_fleet.run()
    for stack in stacks:
        new_fleet.account.get(stack, "Front")["SecurityGroupIngress"].append(SSH)
    new_fleet.account.get("Web0", "Vault")["SecurityGroupIngress"].append(SSH)
    (alert,) = (message for message in new_fleet.run() if message["topic"] == "alerts")
    assert "CRITICAL  port 22 is open to the internet: Vault in Web0\n" in alert["text"]
