"""The command in an alert undoes the whole edit, or warns of the half that stays."""

import json
from datetime import UTC, datetime
from typing import Any
from unittest.mock import Mock

import boto3
import pytest
import time_machine

from driftwarden.gate.client import ApprovalClient
from driftwarden.gate.messages.approval_text import render_approval_text
from tests.support.cli.printed_commands import extract_commands
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cli.terminal import invoke_on_terminal
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.edited_stack import APP, EVERY_WAY, FIX, Stack, build_policy, stack
from tests.support.notifications.alerts import format_email

__all__ = ["stack"]

BOTH_TOOLS = pytest.mark.parametrize("stack", ["gate cloudformation", "cli cdkd"], indirect=True)
OWN, EVERYONE = "10.0.0.0/16", "0.0.0.0/0"
HALF = "revert may undo only half of an edit"


class Group:
    """A database's security group, which declares one rule."""

    def __init__(self, stack: Stack) -> None:
        self._ec2 = boto3.client("ec2")
        self._id = self._ec2.create_security_group(GroupName="db", Description="db")["GroupId"]
        rule = {"IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432, "CidrIp": OWN}
        stack.declare(
            "Db", "EC2::SecurityGroup", self._id, GroupDescription="db", SecurityGroupIngress=[rule]
        )
        self.allow(5432, OWN)
        stack.deploy()
        scan(stack)

    def allow(self, port: int, source: str) -> None:
        self._ec2.authorize_security_group_ingress(**self._build_request(port, source))

    def revoke(self) -> None:
        self._ec2.revoke_security_group_ingress(**self._build_request(5432, OWN))

    def widen(self) -> None:
        self.revoke()
        self.allow(5432, EVERYONE)

    def list_rules(self) -> list[tuple[int, str]]:
        (live,) = self._ec2.describe_security_groups(GroupIds=[self._id])["SecurityGroups"]
        return [
            (rule["FromPort"], item["CidrIp"]) for rule in live["IpPermissions"] for item in rule["IpRanges"]
        ]

    def _build_request(self, port: int, source: str) -> dict[str, Any]:
        rule = {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "IpRanges": [{"CidrIp": source}]}
        return {"GroupId": self._id, "IpPermissions": [rule]}


@pytest.fixture(autouse=True)
def configure_offers(stack: Stack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HAS_GATE", json.dumps(stack.tool == "gate"))


def scan(stack: Stack) -> str:
    """Run the scanner, and return the text of its alerts."""
    harness = stack.gate.harness
    harness.invoke({"stack": "Shop", "region": "us-east-1", "source": stack.source})
    return "\n".join(format_email(json.loads(envelope["Message"])) for envelope in harness.alerts())


def find_offer(stack: Stack) -> list[str]:
    return next(words for words in extract_commands(scan(stack)) if "revert" in words or "--revert" in words)


def follow_alert(stack: Stack) -> str:
    """Run the revert that the next alert offers. Return the plan's text, on one line."""
    return run_revert(stack, find_offer(stack))


def run_revert(stack: Stack, command: list[str]) -> str:
    if stack.tool == "cli":
        result = invoke_cli_without_capsys(*command, "--yes", "--reports-bucket", "reports")
        assert result.status == 0, result.output
        return " ".join(result.out.split())
    return approve(stack, findings=command[2 : command.index("--reason")])


def approve(stack: Stack, **request: Any) -> str:
    gate = stack.gate
    plan = open_request(gate, **request)
    _subject, text = get_last_email(gate)
    gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    assert gate.notify(plan)["ending"] == "reverted"
    return " ".join(text.split())


@EVERY_WAY
def test_widened_rule_gets_its_declared_source_back(stack: Stack) -> None:
    group = Group(stack)
    group.widen()
    text = follow_alert(stack)
    assert group.list_rules() == [(5432, OWN)]
    assert f'belong to the same edit: SecurityGroupIngress."tcp:5432:{OWN}"' in text
    assert HALF not in text


@BOTH_TOOLS
def test_port_that_was_closed_beside_an_opened_one_stays_closed(stack: Stack) -> None:
    group = Group(stack)
    group.revoke()
    group.allow(3389, EVERYONE)
    text = follow_alert(stack)
    assert group.list_rules() == []
    assert HALF in text
    assert "The resource is left with no SecurityGroupIngress." in text
    assert "may be a hotfix or incident response" in text


@BOTH_TOOLS
def test_source_that_an_earlier_scan_found_closed_stays_closed(stack: Stack) -> None:
    with time_machine.travel(datetime.now(UTC)) as clock:
        group = Group(stack)
        group.revoke()
        scan(stack)
        clock.shift(60)
        group.allow(5432, EVERYONE)
        assert "the two edits were found at different times, and it is not known" in follow_alert(stack)
    assert group.list_rules() == []


@BOTH_TOOLS
@pytest.mark.parametrize("is_history_corrupt", [False, True])
def test_source_that_is_closed_after_the_alert_stays_closed(
    stack: Stack, *, is_history_corrupt: bool
) -> None:
    group = Group(stack)
    group.allow(5432, EVERYONE)
    command = find_offer(stack)
    group.revoke()
    if is_history_corrupt:
        s3 = stack.gate.harness.s3
        (history,) = s3.list_objects_v2(Bucket="reports", Prefix="findings/")["Contents"]
        s3.put_object(Bucket="reports", Key=history["Key"], Body=b"{}")
    assert HALF in run_revert(stack, command)
    assert group.list_rules() == []


@BOTH_TOOLS
@pytest.mark.parametrize("is_one_edit", [False, True])
def test_revert_of_a_stack_puts_back_only_a_replaced_source(stack: Stack, *, is_one_edit: bool) -> None:
    group = Group(stack)
    group.revoke()
    if not is_one_edit:
        scan(stack)
    group.allow(5432, EVERYONE)
    if stack.tool == "cli":
        options = ("--revert", "--yes", "--remove-undeclared", "--reports-bucket", "reports")
        text = invoke_cli_without_capsys("drift", "Shop", "--source", stack.source, *options).out
    else:
        text = approve(stack, removals=True)
    assert group.list_rules() == [(5432, OWN)] * is_one_edit
    expected = (
        "nobody removed it to contain an incident" if is_one_edit else "may have been removed to contain"
    )
    assert expected in " ".join(text.split())


@BOTH_TOOLS
def test_drift_on_a_linked_resource_is_in_the_plan_and_in_the_outcome(stack: Stack) -> None:
    gate, sqs = stack.gate, stack.gate.harness.sqs
    redrive = {"deadLetterTargetArn": "arn:aws:sqs:us-east-1:123456789012:dead", "maxReceiveCount": 3}
    dead = sqs.create_queue(QueueName="dead", Attributes={"DelaySeconds": "7"})["QueueUrl"]
    sqs.set_queue_attributes(
        QueueUrl=gate.queues["Orders"], Attributes={"RedrivePolicy": json.dumps(redrive)}
    )
    stack.declare("Dead", "SQS::Queue", dead, DelaySeconds=1)
    stack.declare("Orders", "SQS::Queue", gate.queues["Orders"], VisibilityTimeout=30, RedrivePolicy=redrive)
    stack.declare("Returns", "SQS::Queue", gate.queues["Returns"], VisibilityTimeout=30)
    gate.drift()
    stack.deploy()
    scan(stack)
    ids = {row["logicalId"]: row["id"] for row in stack.findings if row["kind"] == "modified"}
    if stack.tool == "cli":
        text = run_revert(
            stack, ["drift", "Shop", "--source", stack.source, "--only", ids["Orders"], "--revert"]
        )
        plan, _, outcome = text.partition("Still drifted")
    else:
        plan, outcome = approve(stack, findings=[ids["Orders"]]), get_last_email(gate)[1]
    assert "Dead:DelaySeconds (medium). Check that the reverted values work with that drift" in plan
    assert "DelaySeconds changed from 1 to 7 (Dead)" in plan
    assert "DelaySeconds" in outcome
    assert "Returns" not in plan + outcome


@BOTH_TOOLS
def test_deleted_policy_is_named_without_a_command(stack: Stack) -> None:
    stack.add_role("Role", {"app": APP})
    stack.declare_policy("Role")
    stack.deploy()
    scan(stack)
    stack.iam.delete_role_policy(RoleName="Role", PolicyName="app")
    stack.iam.put_role_policy(RoleName="Role", PolicyName="all", PolicyDocument=json.dumps(build_policy("*")))
    text = follow_alert(stack)
    assert stack.list_policies() == []
    assert "left with no ManagedPolicyArns and no Policies" in text
    assert "may have replaced the deleted AWS::IAM::Policy App (" in text
    assert "revert request" not in text


def test_role_that_keeps_another_resources_policy_is_not_called_empty(stack: Stack) -> None:
    stack.add_role("Role", {"app": APP, "logs": FIX})
    stack.declare_policy("Role")
    stack.declare_policy("Role", FIX, "logs")
    stack.deploy()
    scan(stack)
    stack.iam.delete_role_policy(RoleName="Role", PolicyName="app")
    stack.iam.put_role_policy(RoleName="Role", PolicyName="all", PolicyDocument=json.dumps(build_policy("*")))
    text = follow_alert(stack)
    assert stack.list_policies() == ["logs"]
    assert HALF in text
    assert "left with no" not in text


def test_retry_names_only_the_requested_finding(stack: Stack) -> None:
    Group(stack).widen()
    finding_id = find_offer(stack)[2]
    stack.gate.notify(open_request(stack.gate, findings=[finding_id]), "expired")
    assert f"revert request {finding_id} --reason retry" in get_last_email(stack.gate)[1]


def test_executor_adds_no_partner(stack: Stack) -> None:
    group = Group(stack)
    group.allow(5432, EVERYONE)
    plan = open_request(stack.gate, findings=[find_offer(stack)[2]])
    stack.gate.decide(plan)
    group.revoke()
    stack.gate.execute(plan)
    assert (5432, OWN) not in group.list_rules()


@pytest.mark.parametrize("stack", ["cli cdkd", "cli cloudformation"], indirect=True)
def test_walk_through_does_not_ask_about_a_reverted_partner(stack: Stack) -> None:
    group = Group(stack)
    group.widen()
    result = invoke_on_terminal(["drift", "Shop", "--source", stack.source, "--interactive"], ["r", "y"])
    assert group.list_rules() == [(5432, OWN)]
    assert "Done: 2 reverted." in result.out
    assert "(2/2)" not in result.out


def test_first_line_of_a_request_says_that_a_partner_is_written(stack: Stack) -> None:
    Group(stack).widen()
    stack.gate.request_approval(stack.gate.plan(findings=[find_offer(stack)[2]]))
    (request,) = stack.gate.harness.alerts()
    assert "Scope: what was requested, and related changes" in render_approval_text(
        json.loads(request["Message"])
    )


def test_walk_through_does_not_ask_about_a_partner_that_awaits_approval(
    stack: Stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    Group(stack).widen()
    client = Mock()
    client.request.return_value = stack.gate.plan(findings=[find_offer(stack)[2]])
    monkeypatch.setattr(ApprovalClient, "from_deployment", lambda *_: client)
    command = ["drift", "Shop", "--source", stack.source, "--reports-bucket", "reports", "--interactive"]
    result = invoke_on_terminal(command, ["r", "undo", "y"])
    assert "Db: WARNING: this plan also reverts" in result.out
    assert "Done: 2 sent for approval." in result.out


@pytest.mark.parametrize("is_for_stack", [False, True])
def test_drift_that_stays_is_named_without_its_secret(stack: Stack, *, is_for_stack: bool) -> None:
    secret = "planted-Zq81vTk4-password"
    gate, url = stack.gate, stack.gate.queues["Orders"]
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=secret)
    declared = [{"Key": "db", "Value": "{{resolve:secretsmanager:db}}"}]
    stack.declare("Orders", "SQS::Queue", url, VisibilityTimeout=30, Tags=declared)
    gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"db": secret, secret: "key", "copy": secret})
    gate.drift("Orders")
    stack.deploy()
    ids = [row["id"] for row in stack.findings if row["path"] == "VisibilityTimeout"]
    plan = open_request(gate) if is_for_stack else open_request(gate, findings=ids)
    _subject, text = get_last_email(gate)
    assert ("Tags.copy" if is_for_stack else "tag copy") in text
    assert secret not in json.dumps([text, plan, gate.list_documents("plans")])


@pytest.mark.parametrize("stack", ["gate cloudformation"], indirect=True)
def test_snapshot_does_not_block_a_default_whose_dependent_was_not_requested(stack: Stack) -> None:
    sqs = stack.gate.harness.sqs
    before: Any = {"DeduplicationScope": "queue", "FifoThroughputLimit": "perQueue"}
    url = sqs.create_queue(QueueName="jobs.fifo", Attributes={"FifoQueue": "true", **before})["QueueUrl"]
    stack.declare("Jobs", "SQS::Queue", url, FifoQueue=True)
    stack.deploy()
    scan(stack)
    edit: Any = {"DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}
    sqs.set_queue_attributes(QueueUrl=url, Attributes=edit)
    follow_alert(stack)
    assert (
        before.items() <= sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"].items()
    )


@pytest.mark.parametrize("stack", ["gate cloudformation"], indirect=True)
def test_swapped_trigger_is_reverted_whole(stack: Stack) -> None:
    events = boto3.client("events")
    arn = events.put_rule(Name="nightly", ScheduleExpression="rate(1 day)")["RuleArn"]
    stack.declare("Nightly", "Events::Rule", arn, ScheduleExpression="rate(1 day)")
    stack.deploy()
    scan(stack)
    events.put_rule(Name="nightly", EventPattern='{"source": ["aws.s3"]}')
    follow_alert(stack)
    rule = events.describe_rule(Name="nightly")
    assert (rule["ScheduleExpression"], rule.get("EventPattern")) == ("rate(1 day)", None)
