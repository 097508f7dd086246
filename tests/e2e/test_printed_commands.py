"""Runs the commands and JSON inputs from a deployment's alerts and notifications, as they are printed.

The last test uses the same deployment to check ownership and nested stacks under the deployed roles.
"""

import json
import re
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from scripts.emulator.deployment import Deployment
from scripts.emulator.sample_stacks import STATE_BUCKET
from scripts.emulator.server import REGION, Emulator
from tests.support.cli.printed_commands import extract_commands, find_command, find_input
from tests.support.e2e.gate import GateDriver, PendingRun
from tests.support.handlers.shop_stack import zip_code
from tests.support.notifications.alerts import format_email

ADMINISTRATOR = "arn:aws:iam::aws:policy/AdministratorAccess"
TRUST_POLICY = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ],
}


@pytest.fixture(scope="module")
def gate(deployed: Callable[[Emulator], Deployment]) -> Iterator[GateDriver]:
    with Emulator() as emulator:
        emulator.client("s3").create_bucket(Bucket=STATE_BUCKET)
        yield GateDriver(emulator=emulator, deployment=deployed(emulator))


def put_state(gate: GateDriver, stack: str, row: dict[str, Any]) -> None:
    body = json.dumps({"version": 8, "resources": {"Main1A2B3C4D": row}})
    gate.emulator.client("s3").put_object(
        Bucket=STATE_BUCKET, Key=f"cdkd/{stack}/{REGION}/state.json", Body=body
    )


def record(gate: GateDriver, stack: str, type_name: str, physical_id: str, **properties: Any) -> None:
    """Write the state of a stack with one resource, and capture its live properties as cdkd does."""
    row = {"resourceType": type_name, "physicalId": physical_id, "properties": properties}
    put_state(gate, stack, row)
    put_state(
        gate, stack, row | {"observedProperties": gate.run_cli("explain", stack, "Main", "--json").reports}
    )


def receive_alert(gate: GateDriver, stack: str, kind: str) -> str:
    body = gate.deployment.wait_for_alerts({stack})[stack].body
    assert body["kind"] == kind, body
    return format_email(body)


def run(gate: GateDriver, text: str, word: str, *extra: str, status: int = 0) -> str:
    result = gate.run_cli(*find_command(text, word), *extra)
    assert result.status == status, result.output
    return result.out


def explain(gate: GateDriver, alert: str) -> str:
    """Return the details of the finding in an alert's `ui` command, as a terminal shows them."""
    return run(gate, alert.replace("driftwarden ui ", "driftwarden explain "), "explain", "--verbose")


def start(gate: GateDriver, machine: str, text: str, label: str, **filled: str) -> Any:
    given = find_input(text, label) | filled
    execution = gate.wait_for_execution(gate.start(f"{machine}StateMachineArn", given))
    assert execution["status"] == "SUCCEEDED", execution
    return json.loads(execution["output"])


def request(gate: GateDriver, text: str, label: str) -> tuple[PendingRun, str]:
    output = start(gate, "Revert", text, label)
    pending = PendingRun(
        plan_id=output["plan"]["planId"],
        number=output["plan"]["number"],
        execution=output["run"]["ExecutionArn"],
    )
    return pending, gate.render_notification("approvalRequested", pending)


def finish(gate: GateDriver, pending: PendingRun, kind: str) -> str:
    gate.wait_for_execution(pending.execution)
    return gate.render_notification(kind, pending)


def test_undeclared_administrator_access_is_removed_or_accepted(gate: GateDriver) -> None:
    iam = gate.emulator.client("iam")
    iam.create_role(RoleName="app", AssumeRolePolicyDocument=json.dumps(TRUST_POLICY))
    record(gate, "Network", "AWS::IAM::Role", "app", AssumeRolePolicyDocument=TRUST_POLICY)
    iam.attach_role_policy(RoleName="app", PolicyArn=ADMINISTRATOR)
    gate.deployment.scan("Network")
    alert = receive_alert(gate, "Network", "drift")
    verbs = [command[0] for command in extract_commands(alert)]
    assert verbs == ["revert", "ui"], "a first scan does not blame a late CloudTrail"

    explanation = explain(gate, alert)
    run(gate, explanation, "--revert", "--yes")
    assert iam.list_attached_role_policies(RoleName="app")["AttachedPolicies"] == []
    iam.attach_role_policy(RoleName="app", PolicyArn=ADMINISTRATOR)
    run(gate, explanation, "accept", "--yes")
    gate.deployment.scan("Network")
    accepted = receive_alert(gate, "Network", "accepted")
    assert "CRITICAL, not fixed" in accepted
    assert "Accepted or ignored: 1 finding" in run(gate, accepted, "status")


def test_failed_scan_is_repeated_and_replaced_code_is_explained(gate: GateDriver) -> None:
    gate.deployment.scan("Archive")
    failed = receive_alert(gate, "Archive", "failed")
    put_state(gate, "Archive", {})
    run(gate, failed, "scan", status=2)
    incomplete = receive_alert(gate, "Archive", "incomplete")
    role = gate.emulator.client("iam").create_role(
        RoleName="worker", AssumeRolePolicyDocument=json.dumps(TRUST_POLICY)
    )
    functions = gate.emulator.client("lambda")
    properties = {
        "FunctionName": "worker",
        "Runtime": "python3.12",
        "Handler": "index.handler",
        "Role": role["Role"]["Arn"],
    }
    functions.create_function(**properties, Code={"ZipFile": zip_code("1")})
    record(gate, "Archive", "AWS::Lambda::Function", "worker", **properties)
    run(gate, incomplete, "explain")
    run(gate, failed, "scan")
    assert extract_commands(receive_alert(gate, "Archive", "resolved")) == [["status", "Archive"]]

    functions.update_function_code(FunctionName="worker", ZipFile=zip_code("2"))
    gate.deployment.scan("Archive")
    alert = receive_alert(gate, "Archive", "drift")
    assert [command[0] for command in extract_commands(alert)] == ["ui", "scan"]
    explanation = explain(gate, alert)
    assert all(text in explanation for text in ("changed since the snapshot", "CodeSha256: new since"))
    run(gate, explanation, "accept", "--yes")
    run(gate, failed, "scan")
    receive_alert(gate, "Archive", "accepted")


def test_revert_is_requested_rejected_approved_and_repeated(gate: GateDriver) -> None:
    sqs = gate.emulator.client("sqs")
    url = sqs.create_queue(QueueName="entries")["QueueUrl"]
    record(gate, "Ledger", "AWS::SQS::Queue", url, QueueName="entries", VisibilityTimeout=30)
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "5"})
    sqs.tag_queue(QueueUrl=url, Tags={"by": "hand"})
    gate.deployment.scan("Ledger")
    alert = receive_alert(gate, "Ledger", "drift")

    (timeout,) = re.findall(r"revert request (\S+)", alert)
    (tag,) = re.findall(r" Id: (\S+)", alert)
    explanation = explain(gate, alert)
    (label,) = re.findall(r"VisibilityTimeout.*state machine with", explanation)
    assert timeout in str(find_input(explanation, label))
    pending, email = request(gate, explanation, label)
    assert "VisibilityTimeout" in run(gate, run(gate, alert, "request"), "show")
    start(gate, "Decide", email, "Reject")
    finish(gate, pending, "rejected")
    # The schedule is daily, so only the scan that the gate starts can tell on-call.
    assert "A request to revert Main1A2B3C4D was rejected" in receive_alert(gate, "Ledger", "notice")

    pending, email = request(gate, explanation, label)
    assert "WARNING: A request to revert Main1A2B3C4D was rejected" in email
    start(gate, "Decide", email, "Approve")
    assert "tag by was added" in finish(gate, pending, "reverted")
    live = gate.run_cli("explain", "Ledger", "Main", "--json").reports
    assert (live["VisibilityTimeout"], len(live["Tags"])) == (30, 1)

    pending = gate.open("Ledger", findings=[tag])
    run(gate, gate.render_notification("approvalRequested", pending), "approve")
    finish(gate, pending, "reverted")
    assert not sqs.list_queue_tags(QueueUrl=url).get("Tags")


def test_widened_rule_gets_its_declared_source_back(gate: GateDriver) -> None:
    ec2 = gate.emulator.client("ec2")
    group = ec2.create_security_group(GroupName="db", Description="db")["GroupId"]
    port, source = {"IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432}, {"CidrIp": "10.0.0.0/16"}
    declared = [port | {"IpRanges": [source]}]
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=declared)
    record(gate, "Shop", "AWS::EC2::SecurityGroup", group, SecurityGroupIngress=[port | source])
    gate.deployment.scan("Shop")  # A first scan cannot tell whether two findings are one edit.
    ec2.revoke_security_group_ingress(GroupId=group, IpPermissions=declared)
    ec2.authorize_security_group_ingress(
        GroupId=group, IpPermissions=[port | {"IpRanges": [{"CidrIp": "0.0.0.0/0"}]}]
    )
    gate.deployment.scan("Shop")

    plan = json.loads(run(gate, receive_alert(gate, "Shop", "drift"), "request", "--json"))
    execution = gate.run_cli("revert", "show", plan["planId"], "--json").reports["run"]["execution"]
    pending = PendingRun(plan_id=plan["planId"], number=plan["number"], execution=execution)
    run(gate, gate.render_notification("approvalRequested", pending), "approve")
    finish(gate, pending, "reverted")
    (live,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"]
    assert [item["CidrIp"] for rule in live["IpPermissions"] for item in rule["IpRanges"]] == ["10.0.0.0/16"]


def test_revert_of_a_nested_stack_keeps_the_rule_of_an_unwatched_stack(gate: GateDriver) -> None:
    def build_rule(port: int) -> dict[str, Any]:
        return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port}

    def declare(stack: str, type_name: str, physical_id: str, **properties: Any) -> None:
        put_state(
            gate, stack, {"resourceType": type_name, "physicalId": physical_id, "properties": properties}
        )

    ec2, source, nested = gate.emulator.client("ec2"), {"CidrIp": "10.0.0.0/16"}, "Network~Main1A2B3C4D"
    group = ec2.create_security_group(GroupName="nested", Description="db")["GroupId"]
    rules = [build_rule(port) | {"IpRanges": [source]} for port in (22, 443, 5432)]
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=rules)
    declare("Network", "AWS::CloudFormation::Stack", nested)
    declare(nested, "AWS::EC2::SecurityGroup", group, SecurityGroupIngress=[build_rule(443) | source])
    declare("Unwatched", "AWS::EC2::SecurityGroupIngress", "rule", GroupId=group, **build_rule(5432) | source)

    assert gate.deployment.scan("Network")["exitStatus"] == 1
    assert gate.deployment.wait_for_alerts({nested})[nested].kind == "drift"
    pending = gate.open(nested)
    gate.decide(pending, "approve")
    gate.wait_for_execution(pending.execution)

    (live,) = ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"]
    assert {rule["FromPort"] for rule in live["IpPermissions"]} == {443, 5432}
    assert gate.deployment.scan("Network")["exitStatus"] == 0
