"""A separately declared security group rule that was deleted is put back by its id, or with its edit."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import patch

import pytest
import time_machine

from driftwarden.core.model import DeletedResource, ResourceState
from driftwarden.gate.iam.resource_arns import ArnScope
from driftwarden.gate.iam.session_policy import build_grants
from driftwarden.resources.registry import can_recreate
from driftwarden.severity.security_groups import is_widened_rule
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.edited_stack import EVERY_WAY, Stack, stack
from tests.support.memory.memory_aws import build_client_error
from tests.support.scanners import make_record

__all__ = ["stack"]

EVERYONE = "0.0.0.0/0"
NEW_ID = "restored security group rule has a new id"
BOTH_TOOLS = pytest.mark.parametrize("stack", ["gate cloudformation", "cli cdkd"], indirect=True)


class Database:
    """The group `Db`, whose rule `AppToDb` names the group of an app. The rule is deleted by `revoke`."""

    def __init__(self, stack: Stack, direction: str = "Ingress") -> None:
        self.stack, self.direction = stack, direction
        self.ec2 = get_client("ec2")
        self.id, self.app = (
            self.ec2.create_security_group(GroupName=name, Description=name)["GroupId"]
            for name in ("db", "app")
        )
        (rule,) = self.send("authorize", self.app)["SecurityGroupRules"]
        physical_id = rule["SecurityGroupRuleId"]
        if (stack.source, direction) == ("cdkd", "Ingress"):
            physical_id = f"{self.id}|tcp|5432|5432"
        peer = "SourceSecurityGroupId" if direction == "Ingress" else "DestinationSecurityGroupId"
        declared = {"GroupId": self.id, "IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432, peer: self.app}
        stack.declare("Db", "EC2::SecurityGroup", self.id, GroupDescription="db", GroupName="db")
        stack.declare("AppToDb", f"EC2::SecurityGroup{direction}", physical_id, **declared)
        if stack.source == "cdkd" and direction == "Ingress":  # The group's capture has a copy of the rule.
            copy = {name: value for name, value in declared.items() if name != "GroupId"}
            copy["SourceSecurityGroupOwnerId"] = "123456789012"
            group = stack.rows["Db"]
            group["observedProperties"] = group["properties"] | {"SecurityGroupIngress": [copy]}

    def send(self, verb: str, peer: str, first: int = 5432, last: int = 5432) -> Any:
        permission: dict[str, Any] = {"IpProtocol": "tcp", "FromPort": first, "ToPort": last}
        if peer.startswith("sg-"):
            permission["UserIdGroupPairs"] = [{"GroupId": peer}]
        else:
            permission["IpRanges"] = [{"CidrIp": peer}]
        call = getattr(self.ec2, f"{verb}_security_group_{self.direction.lower()}")
        return call(GroupId=self.id, IpPermissions=[permission])

    def revoke(self) -> None:
        self.send("revoke", self.app)

    def list_peers(self) -> list[str]:
        (group,) = self.ec2.describe_security_groups(GroupIds=[self.id])["SecurityGroups"]
        rules = group["IpPermissions" if self.direction == "Ingress" else "IpPermissionsEgress"]
        peers = [p for r in rules if r["IpProtocol"] == "tcp" for p in r["IpRanges"] + r["UserIdGroupPairs"]]
        return [peer.get("CidrIp") or peer["GroupId"] for peer in peers]

    def find_id(self, logical_id: str) -> str:
        self.stack.deploy()
        return str(next(row["id"] for row in self.stack.findings if row["logicalId"] == logical_id))

    def revert(self, logical_id: str) -> str:
        """Revert the finding of one resource by its id. Return the plan and the outcome, on one line."""
        finding_id = self.find_id(logical_id)
        if self.stack.tool == "cli":
            options = ("--source", self.stack.source, "--stack-region", "us-east-1", "--strict")
            result = invoke_cli_without_capsys("drift", finding_id, "--revert", "--yes", *options)
            assert result.status == 0, result.output
            return " ".join(result.out.split())

        gate = self.stack.gate
        plan = open_request(gate, findings=[finding_id])
        request = get_last_email(gate)[1]
        gate.decide(plan)
        gate.execute(plan)
        gate.verify(plan)
        assert gate.notify(plan)["ending"] == "reverted"
        results = gate.list_documents("results")
        assert all((NEW_ID in item["reason"]) is item.get("hasNewId", False) for item in results)
        return " ".join(f"{request} {get_last_email(gate)[1]}".split())


@EVERY_WAY
def test_rule_whose_port_was_opened_to_everyone_comes_back(stack: Stack) -> None:
    database = Database(stack)
    database.revoke()
    database.send("authorize", EVERYONE)
    text = database.revert("Db")
    assert database.list_peers() == [database.app]
    assert text.count(NEW_ID) == 2  # In the plan, and in the outcome.
    assert "neither" not in text
    assert "Revert that resource instead" not in text
    assert stack.deploy() == []


@pytest.mark.parametrize("stack", ["cli cloudformation"], indirect=True)
@pytest.mark.parametrize(
    ("peer", "port", "is_kept"),
    [(EVERYONE, 5432, False), ("10.9.0.0/16", 8080, False), ("10.9.0.0/16", 5432, True)],
)
def test_stacks_revert_keeps_only_a_rule_that_may_stand_in(
    stack: Stack, peer: str, port: int, is_kept: bool
) -> None:
    database = Database(stack)
    database.revoke()
    database.send("authorize", peer, port, port)
    stack.deploy()
    options = ("--source", stack.source, "--stack-region", "us-east-1", "--remove-undeclared")
    result = invoke_cli_without_capsys("drift", "Shop", "--revert", "--yes", *options)
    assert (result.status, database.list_peers()) == (2, [peer] * is_kept)


@BOTH_TOOLS
@pytest.mark.parametrize("direction", ["Ingress", "Egress"])
def test_rule_comes_back_by_its_id(stack: Stack, direction: str) -> None:
    database = Database(stack, direction)
    database.revoke()
    assert "possible again" in database.revert("AppToDb")
    assert database.list_peers() == [database.app]
    assert stack.deploy() == []


@pytest.mark.parametrize("stack", ["cli cdkd"], indirect=True)
def test_rule_that_cloud_control_knows_by_its_old_id_is_found_again(
    stack: Stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    database = Database(stack, "Egress")
    row = stack.rows["AppToDb"]
    row.update(provisionedBy="cc-api", observedProperties=row["properties"] | {"Id": row["physicalId"]})
    original = stack.gate.calls.before

    def respond(operation: str, arguments: Any) -> Any:
        if operation == "GetResource":
            raise build_client_error("ResourceNotFoundException", operation)
        return original(operation, arguments)

    monkeypatch.setattr(stack.gate.calls, "before", respond)
    database.revoke()
    database.revert("AppToDb")
    assert database.list_peers() == [database.app]
    assert stack.deploy() == []


@pytest.mark.parametrize(
    ("peer", "ports"), [(EVERYONE, (22, 22)), (EVERYONE, (0, 65535)), ("10.9.0.0/16", (5432, 5432))]
)
def test_rule_stays_deleted_beside_another_edit(stack: Stack, peer: str, ports: tuple[int, int]) -> None:
    database = Database(stack)
    database.revoke()
    database.send("authorize", peer, *ports)
    text = database.revert("Db")
    assert database.list_peers() == []
    assert "AppToDb" in text


def test_rule_that_was_deleted_after_the_alert_stays_deleted(stack: Stack) -> None:
    with time_machine.travel(datetime.now(UTC)) as clock:
        database = Database(stack)
        stack.deploy()
        for edit in (lambda: None, lambda: database.send("authorize", EVERYONE), database.revoke):
            edit()
            stack.gate.harness.invoke({"stack": "Shop", "region": "us-east-1", "source": stack.source})
            clock.shift(timedelta(hours=1))
        database.revert("Db")
    assert database.list_peers() == []


@BOTH_TOOLS
@pytest.mark.parametrize("is_widened", [False, True])
def test_request_for_the_stack_leaves_the_rule_deleted(stack: Stack, is_widened: bool) -> None:
    database = Database(stack)
    database.revoke()
    if is_widened:
        database.send("authorize", EVERYONE)
    finding_id = database.find_id("AppToDb")
    if stack.tool == "gate":
        plan = stack.gate.plan(source=stack.source)
        assert plan["outcome"] == "nothingRevertible"
        assert finding_id in json.dumps(plan)
    else:
        invoke_cli_without_capsys("drift", "Shop", "--source", "cdkd", "--strict", "--revert", "--yes")
    assert database.app not in database.list_peers()


def test_rule_from_a_deleted_group_is_refused_before_the_approval(stack: Stack) -> None:
    database = Database(stack)
    database.revoke()
    database.ec2.delete_security_group(GroupId=database.app)
    plan = stack.gate.plan(findings=[database.find_id("AppToDb")])
    assert f"the security group {database.app} was deleted" in plan["why"]


@pytest.mark.parametrize("direction", ["Ingress", "Egress"])
def test_session_may_add_rules_only_to_the_group_of_the_rule(direction: str) -> None:
    record = ResourceState(
        logical_id="AppToDb",
        resource_type=f"AWS::EC2::SecurityGroup{direction}",
        physical_id="sgr-1",
        properties={"GroupId": "sg-1", "SourceSecurityGroupId": "sg-2"},
    )
    grants = build_grants(record, ArnScope(partition="aws", region="eu-west-1", account="111122223333"))
    assert set(grants[f"ec2:AuthorizeSecurityGroup{direction}"]) == {
        "arn:aws:ec2:eu-west-1:111122223333:security-group/sg-1",
        "arn:aws:ec2:eu-west-1:111122223333:security-group-rule/*",
    }


RULE = {"GroupId": "sg-1", "IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "10.0.0.0/16"}


@pytest.mark.parametrize(
    ("declared", "live", "is_widened"),
    [
        ({}, {"FromPort": 0}, True),
        ({}, {"CidrIp": EVERYONE}, True),
        ({"CidrIpv6": "fd00::/8"}, {"FromPort": 0}, False),
    ],
)
def test_widened_rule_must_cover_every_declared_peer(declared: Any, live: Any, is_widened: bool) -> None:
    assert is_widened_rule(RULE | declared, RULE | live) is is_widened


@pytest.mark.parametrize(
    ("declared", "provisioned_by"),
    [(RULE, "cc-api"), (RULE | {"GroupId": ""}, "sdk"), (RULE | {"CidrIp": ""}, "sdk")],
)
def test_rule_that_no_scan_would_find_again_is_not_put_back(declared: Any, provisioned_by: str) -> None:
    assert not can_recreate(make_record("EC2::SecurityGroupIngress", declared, provisioned_by=provisioned_by))


def test_outcome_keeps_the_warning_if_only_the_rescan_finds_the_rule(stack: Stack) -> None:
    database = Database(stack)
    database.revoke()
    with patch("driftwarden.remediation.apply.writer.run_read", return_value=DeletedResource()):
        assert database.revert("AppToDb").count(NEW_ID) == 2


def test_rule_that_is_deleted_after_the_approval_keeps_the_added_one(stack: Stack) -> None:
    """The approver was not told that the group may be left with neither rule."""
    database = Database(stack)
    database.send("authorize", "10.0.0.0/8")
    plan = open_request(stack.gate, findings=[database.find_id("Db")])
    stack.gate.decide(plan)
    database.revoke()
    assert stack.gate.execute(plan) == {"results": {"changedSincePlanned": 1}}
    assert "has a risk that the plan did not show" in json.dumps(stack.gate.list_documents("results"))
    assert database.list_peers() == ["10.0.0.0/8"]
