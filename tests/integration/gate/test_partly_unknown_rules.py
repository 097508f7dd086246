"""A security group rule whose declaration has an unknown value is recognized by its id."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.cloud import Cloud

OFFICE = "10.77.0.0/16"
ADDED = "203.0.113.0/24"
DATABASE = {"IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432}
SECRET = {"Ref": "Masked"}
both_stacks = pytest.mark.parametrize("owner", ["Shop", "App"])


class SharedGroup:
    """The group of the stack `Shop`, with a rule of the stack `owner` that declares the `unknown` values."""

    def __init__(self, cloud: Cloud, owner: str, direction: str = "Ingress", **unknown: Any) -> None:
        self.cloud = cloud
        self.ec2 = get_client("ec2")
        self.direction = direction
        self.id = self.ec2.create_security_group(GroupName="db", Description="db")["GroupId"]
        self.rule_id = self.add(OFFICE)
        declared = {"GroupId": self.id, "CidrIp": OFFICE, **DATABASE, **(unknown or {"CidrIp": SECRET})}
        group = ("AWS::EC2::SecurityGroup", self.id, {"GroupDescription": "db", "GroupName": "db"})
        stacks: dict[str, Any] = {"Shop": {"Group": group}}
        stacks.setdefault(owner, {})["Db"] = (f"AWS::EC2::SecurityGroup{direction}", self.rule_id, declared)
        for name, resources in stacks.items():
            cloud.cfn.deploy(name, resources, parameters={"Masked": "****"})

    def add(self, source: str) -> str:
        authorize = getattr(self.ec2, f"authorize_security_group_{self.direction.lower()}")
        permission = {**DATABASE, "IpRanges": [{"CidrIp": source}]}
        (rule,) = authorize(GroupId=self.id, IpPermissions=[permission])["SecurityGroupRules"]
        return str(rule["SecurityGroupRuleId"])

    def list_sources(self) -> list[str]:
        (group,) = self.ec2.describe_security_groups(GroupIds=[self.id])["SecurityGroups"]
        return sorted(item["CidrIp"] for rule in group["IpPermissions"] for item in rule["IpRanges"])

    def read_objects(self) -> dict[str, bytes]:
        s3 = self.cloud.gate.harness.s3
        keys = (item["Key"] for item in s3.list_objects_v2(Bucket="reports")["Contents"])
        return {key: s3.get_object(Bucket="reports", Key=key)["Body"].read() for key in keys}

    def list_states(self) -> list[str]:
        (history,) = (body for key, body in self.read_objects().items() if key.startswith("findings/"))
        return sorted(finding["state"] for finding in json.loads(history)["findings"])


@contextmanager
def matching_by_value() -> Iterator[None]:
    """Scan as 0.18.0 did."""
    with patch("driftwarden.scan.resource.scanner.identify_partly_unknown_rules", return_value={}):
        yield


@pytest.mark.parametrize(
    ("direction", "unknown"),
    [
        ("Ingress", {"CidrIp": SECRET}),
        ("Egress", {"CidrIp": SECRET}),
        ("Ingress", {"CidrIp": "{{resolve:ssm:/office}}"}),
        ("Ingress", {"GroupId": "{{resolve:ssm:/group}}"}),
        ("Ingress", {"CidrIp": SECRET, "FromPort": SECRET, "ToPort": SECRET}),
    ],
)
def test_rule_of_another_stack_is_no_drift(cloud: Cloud, direction: str, unknown: dict[str, Any]) -> None:
    group = SharedGroup(cloud, "App", direction, **unknown)
    assert cloud.scan() == {}
    if unknown.get("CidrIp") == SECRET:
        assert OFFICE not in str(group.read_objects())


@both_stacks
def test_offered_revert_removes_only_the_added_rule(cloud: Cloud, owner: str) -> None:
    group = SharedGroup(cloud, owner)
    assert cloud.scan() == {}
    group.add(ADDED)

    assert len(cloud.scan()) == 1
    assert cloud.revert(findings=cloud.get_offered_ids()) == ["RevokeSecurityGroupIngress"]
    assert group.list_sources() == [OFFICE]
    assert cloud.scan() == {}
    assert group.list_states() == ["reverted"]
    assert OFFICE not in cloud.alerts + cloud.text + str(group.read_objects())


@both_stacks
def test_findings_that_no_id_can_select_offer_no_revert(cloud: Cloud, owner: str) -> None:
    group = SharedGroup(cloud, owner)
    assert cloud.scan() == {}
    group.add(ADDED)
    group.add("198.51.100.0/24")

    ids = cloud.scan()
    assert len(ids) == 2
    assert not any(f"revert request {finding_id}" in cloud.alerts for finding_id in ids.values())
    assert "No id can select this finding" in cloud.alerts


@pytest.mark.parametrize("source", ["0.0.0.0/0", "128.0.0.0/1"])
def test_rule_of_an_unwatched_stack_alerts_if_it_is_opened_in_place(cloud: Cloud, source: str) -> None:
    group = SharedGroup(cloud, "App")
    assert cloud.scan() == {}
    change = {"SecurityGroupRuleId": group.rule_id, "SecurityGroupRule": DATABASE | {"CidrIpv4": source}}
    group.ec2.modify_security_group_rules(GroupId=group.id, SecurityGroupRules=[change])
    assert len(cloud.scan()) == 1


def test_failed_request_for_the_ids_raises_no_finding(cloud: Cloud) -> None:
    SharedGroup(cloud, "App")
    assert cloud.scan() == {}
    cloud.gate.calls.fail("DescribeSecurityGroupRules")
    assert cloud.scan() == {}


def test_upgrade_closes_the_false_finding_as_declared(cloud: Cloud) -> None:
    group = SharedGroup(cloud, "App")
    with matching_by_value():
        assert len(cloud.scan()) == 1
    cloud.scan()
    assert group.list_states() == ["declared"]
    assert "revert" not in cloud.alerts


@both_stacks
def test_upgrade_keeps_only_the_finding_of_the_added_rule(cloud: Cloud, owner: str) -> None:
    group = SharedGroup(cloud, owner)
    group.add(ADDED)
    with matching_by_value():
        assert len(cloud.scan()) == 2
    cloud.scan()
    assert cloud.scan() == {}
    assert group.list_states() == ["persisting", "resolved"]


@both_stacks
def test_acceptance_of_the_added_rule_outlasts_the_upgrade(cloud: Cloud, owner: str) -> None:
    group = SharedGroup(cloud, owner)
    group.add(ADDED)
    buckets = ("--control-bucket", "control", "--reports-bucket", "reports")
    with matching_by_value():
        cloud.scan()
        options = ("--source", "cloudformation", "--reason", "partner", "--yes")
        invoke_cli_without_capsys("accept", "Shop", *buckets, *options)
        cloud.scan()
        assert group.list_states() == ["accepted", "accepted"]
    assert cloud.scan() == {}
    assert "accepted" in group.list_states()


@both_stacks
def test_cdkds_masked_rule_is_found_by_its_id_attribute(cloud: Cloud, owner: str) -> None:
    group = SharedGroup(cloud, "Shop")
    cloud.cfn.stacks.clear()
    settings = {"GroupDescription": "db", "GroupName": "db"}
    row = {"resourceType": "AWS::EC2::SecurityGroup", "physicalId": group.id, "properties": settings}
    stacks: dict[str, Any] = {
        "Shop": {"Group": row | {"observedProperties": settings | {"SecurityGroupIngress": []}}}
    }
    stacks.setdefault(owner, {})["Db"] = {
        "resourceType": "AWS::EC2::SecurityGroupIngress",
        "physicalId": f"{group.id}|tcp|5432|5432",
        "attributes": {"Id": group.rule_id},
        "properties": {"GroupId": group.id, "CidrIp": "***", **DATABASE},
    }
    for name, resources in stacks.items():
        state = {
            "version": 8,
            "stackName": name,
            "region": "us-east-1",
            "resources": resources,
            "outputs": {},
        }
        cloud.s3.put_object(Bucket="state", Key=f"cdkd/{name}/us-east-1/state.json", Body=json.dumps(state))
    group.add(ADDED)

    options = ("--source", "cdkd", "--state-bucket", "state", "--strict", "--only", "Group")
    result = invoke_cli_without_capsys("drift", "Shop", *options, "--revert", "--remove-undeclared", "--yes")
    assert group.list_sources() == [OFFICE], result.output
    assert OFFICE not in result.output
