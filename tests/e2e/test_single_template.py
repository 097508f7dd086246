"""The single template, from an account without a CDK bootstrap to its replacement by a configuration file."""

from __future__ import annotations

from typing import Any, Final

import pytest

from driftwarden.notifications.digest.queue import ChangeBatch
from driftwarden.reports.storage.keys import DIGEST_QUEUE
from scripts.demo.sample_stack import SampleStack
from scripts.demo.walkthrough import Inbox
from scripts.emulator.deployment import Deployment
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from scripts.install import command
from tests.support.e2e import migration
from tests.support.e2e.gate import GateDriver
from tests.support.e2e.install import load_package, run_install
from tests.support.e2e.on_call import Person, respond_to_alert
from tests.support.notifications.digests import build_change

STACK: Final = "drift-check"
BILLING: Final = """
Resources:
  Queue: {Type: AWS::SQS::Queue, Properties: {QueueName: bills, DelaySeconds: 1, VisibilityTimeout: 5}}
"""
RULE: Final = b'[[ignore]]\ntype = "AWS::SQS::Queue"\npath = "Tags"\nreason = "cost tags"\n'


def deploy(emulator: Emulator) -> GateDriver:
    """Create the stack, and subscribe queues because the emulator delivers no email."""
    parameters = f"Regions=eu-west-1,{REGION} AllowReverts=yes"
    result = run_install(emulator, "--email=ops@example.com", "--parameters", parameters, name=STACK)
    assert result.output.endswith(f"driftwarden scan --deployment {STACK}\n"), result.output
    deployment = Deployment(emulator)
    (stack,) = emulator.client("cloudformation").describe_stacks(StackName=STACK)["Stacks"]
    deployment.outputs = {output["OutputKey"]: output["OutputValue"] for output in stack["Outputs"]}
    deployment.create_inboxes()
    for topic, inbox in (("AlertsTopicArn", "on-call-inbox"), ("ApprovalsTopicArn", "approvers-inbox")):
        queue = f"arn:aws:sqs:{REGION}:{ACCOUNT}:{inbox}"
        emulator.client("sns").subscribe(TopicArn=deployment.outputs[topic], Protocol="sqs", Endpoint=queue)
    return GateDriver(emulator=emulator, deployment=deployment)


def list_running_executions(emulator: Emulator) -> list[str]:
    states = emulator.client("stepfunctions")
    return [
        execution["executionArn"]
        for machine in states.list_state_machines()["stateMachines"]
        for execution in states.list_executions(
            stateMachineArn=machine["stateMachineArn"], statusFilter="RUNNING"
        )["executions"]
    ]


def receive_alerts(gate: GateDriver) -> list[str]:
    sqs, url, bodies = gate.emulator.client("sqs"), gate.deployment.alerts_queue, list[str]()
    while messages := sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages"):
        for message in messages:
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            bodies.append(message["Body"])
    return bodies


def list_findings(gate: GateDriver, *options: str) -> Any:
    """Return the ids and ages of the open and of the suppressed findings."""
    (row,) = gate.run_cli("status", "Billing", "--json", *options).reports["stacks"]
    return [[(item["id"], item["firstSeen"]) for item in row[key]] for key in ("findings", "suppressed")]


def create_findings(gate: GateDriver, queue: str) -> Any:
    """Leave an accepted, an ignored and an open finding, and take their alerts."""
    sqs, option = gate.emulator.client("sqs"), ("--deployment", STACK)
    sqs.set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "60"})
    accepted = gate.run_cli("drift", "Billing", "--accept", "--yes", "--reason", "slow consumer", *option)
    assert accepted.status == 0, accepted.output
    control = gate.deployment.outputs["ControlBucket"]
    gate.emulator.client("s3").put_object(Bucket=control, Key="ignore.toml", Body=RULE)
    sqs.tag_queue(QueueUrl=queue, Tags={"cost": "billing"})
    sqs.set_queue_attributes(QueueUrl=queue, Attributes={"MessageRetentionPeriod": "600"})
    gate.run_cli("scan", *option)
    assert any("MessageRetentionPeriod" in alert for alert in receive_alerts(gate))
    findings = list_findings(gate, *option)
    assert tuple(map(len, findings)) == (1, 2)
    return findings


def check_digest(gate: GateDriver) -> None:
    """The function's own role can read all its objects, publish, and empty the queue."""
    s3, bucket = gate.emulator.client("s3"), gate.deployment.outputs["ReportsBucket"]
    batch = ChangeBatch(changes=[build_change(account=ACCOUNT, stack="Billing", source="cloudformation")])
    s3.put_object(Bucket=bucket, Key=f"{DIGEST_QUEUE}edit.json", Body=batch.to_json_bytes())
    response = gate.deployment.send_digest()
    assert response.get("sent") == 1, response
    inbox = Inbox(gate.emulator.client("sqs"), gate.deployment.alerts_queue)
    digest = inbox.wait_for("The digest", lambda body: body["kind"] == "digest")
    assert "role Tuner" in [line.get("author") for line in digest["digest"]]
    assert digest["notes"] == []
    assert not s3.list_objects_v2(Bucket=bucket, Prefix=DIGEST_QUEUE).get("Contents")


def test_new_stack_is_scanned_and_reverted_and_the_deployment_is_replaced(
    monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory
) -> None:
    monkeypatch.setattr(command, "build_package", lambda _: load_package(tmp_path_factory))
    with Emulator() as emulator:
        gate, sqs = deploy(emulator), emulator.client("sqs")

        def run(*arguments: str) -> Any:
            return gate.run_cli(*arguments, "--deployment", STACK)

        (emulator.folder / "billing.yaml").write_text(BILLING)
        SampleStack("Billing", emulator.client).create(emulator.folder / "billing.yaml")
        statuses = {result["name"]: result["exitStatus"] for result in run("scan", "--json").reports}
        assert (set(statuses), statuses["Billing"]) == ({"Billing", STACK}, 0)

        cloudformation = emulator.client("cloudformation")
        (resource,) = cloudformation.list_stack_resources(StackName="Billing")["StackResourceSummaries"]
        queue = resource["PhysicalResourceId"]
        plan_id = respond_to_alert(gate, STACK, queue)
        doctor = run("doctor")
        assert (doctor.status, "No subscriber" in doctor.out) == (0, False), doctor.output

        assert "is protected" in run("revert", "request", STACK, "--reason", "undo the edit").output
        (execution,) = (
            arn for arn in list_running_executions(emulator) if f"-run:Billing-{plan_id[:32]}" in arn
        )
        approve = ("revert", "approve", plan_id, "--reason", "reviewed", "--deployment", STACK)
        Person.create(gate, "Approver").run(*approve)
        assert gate.wait_for_execution(execution)["status"] == "SUCCEEDED"
        assert (
            sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["All"])["Attributes"]["DelaySeconds"]
            == "1"
        )

        before = create_findings(gate, queue)
        check_digest(gate)
        migration.run_block(emulator, migration.PREPARE, STACK)
        waiting = list_running_executions(emulator)
        assert waiting, "the reminder outlasts the decision"
        migration.run_block(emulator, migration.DELETE, STACK)
        states = emulator.client("stepfunctions")
        assert {states.describe_execution(executionArn=arn)["status"] for arn in waiting} == {"ABORTED"}
        assert emulator.client("lambda").list_functions()["Functions"] == []
        assert gate.deployment.get_latest_report("cfn.Billing")["stack"] == "Billing"

        output = migration.run_block(emulator, migration.DEPLOY, STACK)
        assert ("Copied" in output, "snapshot's data key" in output) == (True, False)
        assert list_findings(gate) == before
        assert "DelaySeconds" in gate.run_cli("history", "Billing").out
        assert [alert for alert in receive_alerts(gate) if "Billing" in alert or "ignore.toml" in alert] == []
