"""End-to-end test of ownership and nested stacks under the deployed roles."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from scripts.emulator.deployment import Deployment
from scripts.emulator.sample_stacks import STATE_BUCKET
from scripts.emulator.server import REGION, Emulator
from tests.support.e2e.gate import GateDriver

NESTED = "Network~Database"


def build_rule(port: int) -> dict[str, Any]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port}


def put_state(emulator: Emulator, stack: str, type_name: str, physical_id: str, **properties: Any) -> None:
    row = {"resourceType": type_name, "physicalId": physical_id, "properties": properties}
    body = json.dumps({"version": 8, "resources": {"Database": row}})
    emulator.client("s3").put_object(Bucket=STATE_BUCKET, Key=f"cdkd/{stack}/{REGION}/state.json", Body=body)


def test_revert_of_a_nested_stack_keeps_the_rule_of_an_unwatched_stack(
    deployed: Callable[[Emulator], Deployment],
) -> None:
    with Emulator() as emulator:
        emulator.client("s3").create_bucket(Bucket=STATE_BUCKET)
        ec2, source = emulator.client("ec2"), {"CidrIp": "10.0.0.0/16"}
        group = ec2.create_security_group(GroupName="db", Description="db")["GroupId"]
        rules = [build_rule(port) | {"IpRanges": [source]} for port in (22, 443, 5432)]
        ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=rules)
        put_state(emulator, "Network", "AWS::CloudFormation::Stack", NESTED)
        put_state(
            emulator,
            NESTED,
            "AWS::EC2::SecurityGroup",
            group,
            SecurityGroupIngress=[build_rule(443) | source],
        )
        put_state(
            emulator,
            "Unwatched",
            "AWS::EC2::SecurityGroupIngress",
            "rule",
            GroupId=group,
            **build_rule(5432) | source,
        )
        deployment = deployed(emulator)

        assert deployment.scan("Network")["exitStatus"] == 1
        assert deployment.wait_for_alerts({NESTED})[NESTED].body["kind"] == "drift"
        gate = GateDriver(emulator=emulator, deployment=deployment)
        run = gate.open(NESTED)
        gate.decide(run, "approve")
        gate.wait_for_execution(run.execution)

        (live,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"]
        assert {rule["FromPort"] for rule in live["IpPermissions"]} == {443, 5432}
        assert deployment.scan("Network")["exitStatus"] == 0
