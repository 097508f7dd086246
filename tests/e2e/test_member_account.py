"""Scan and revert a stack in another account through the member template's roles, with IAM enforced."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Final

import pytest

from tests.e2e.assembly import create_stack
from tests.e2e.deployment import Deployment
from tests.e2e.edits import EDITS
from tests.e2e.emulator import ACCOUNT, REGION, Emulator
from tests.e2e.fleet import run_fleet
from tests.e2e.gate import GateDriver
from tests.e2e.sample_stacks import DATABASE_PASSWORD, SampleStacks

pytestmark = [pytest.mark.e2e, pytest.mark.slow]

MEMBER: Final = "222233334444"
CONFIGURATION: Final = f"""
[defaults]
schedule = "rate(1 day)"
alert_subscriptions = ["arn:aws:sqs:{REGION}:{ACCOUNT}:on-call-inbox"]
approval_subscriptions = ["arn:aws:sqs:{REGION}:{ACCOUNT}:approvers-inbox"]
four_eyes = false

[[stacks]]
name = "Shop"
region = "{REGION}"
role_arn = "arn:aws:iam::{MEMBER}:role/driftwarden-reader"
revert = true
revert_role_arn = "arn:aws:iam::{MEMBER}:role/driftwarden-reverter"
secrets = ["arn:aws:secretsmanager:{REGION}:{MEMBER}:secret:shop/database"]
attribution = true

[[stacks]]
name = "Billing"
region = "{REGION}"
source = "cloudformation"
role_arn = "arn:aws:iam::{MEMBER}:role/driftwarden-reader"
revert = true
revert_role_arn = "arn:aws:iam::{MEMBER}:role/driftwarden-reverter"

[[fleets]]
name = "everything"
source = "cdkd"
role_arns = ["arn:aws:iam::{MEMBER}:role/driftwarden-reader"]
"""


@pytest.fixture(scope="module")
def gate() -> Iterator[GateDriver]:
    """Deploy the hub and the member template. Only the member account has stacks, which have drifted."""
    with Emulator() as hub:
        member = hub.for_account(MEMBER)
        stacks = SampleStacks(member)
        stacks.build()
        deployment, assembly, config = Deployment(hub), hub.folder / "cdk.out", hub.folder / "config.toml"
        config.write_text(CONFIGURATION)
        deployment.synthesize(assembly, config)
        deployment.install(assembly)
        (template,) = assembly.glob("assembly-member/*.template.json")
        member.client("s3").create_bucket(Bucket="templates")
        parameters = {"HubAccountId": ACCOUNT, "OrganizationId": "o-abcdefghij", "AllowReverts": "yes"}
        create_stack(member, "driftwarden-member", template, "templates", **parameters)
        for edit in EDITS:
            edit.apply(member, stacks.get_physical_id(edit.stack, edit.logical_id))
        yield GateDriver(emulator=hub, deployment=deployment)


def test_drift_is_reported_and_reverted_after_approval(gate: GateDriver) -> None:
    before = gate.deployment.scan("Shop")
    assert (before["summary"]["drifted"], before["summary"]["notCompared"], before["problems"]) == (3, 0, [])
    assert MEMBER in gate.deployment.wait_for_alerts({"Shop"})["Shop"].raw

    run = gate.open("Shop", removals=True)
    gate.decide(run, "approve")

    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    after = gate.deployment.scan("Shop")["summary"]
    assert (after["drifted"], after["notCompared"]) == (0, 0)
    assert DATABASE_PASSWORD not in gate.deployment.dump_reports_bucket()


def test_cloudformation_stack_is_reverted_under_a_lock_in_the_hub(gate: GateDriver) -> None:
    member, template = gate.emulator.for_account(MEMBER), gate.emulator.folder / "billing.yaml"
    template.write_text(
        "Resources: {Queue: {Type: 'AWS::SQS::Queue', Properties: {QueueName: bills, DelaySeconds: 1}}}"
    )
    create_stack(member, "Billing", template, "templates")
    sqs = member.client("sqs")
    sqs.set_queue_attributes(
        QueueUrl=sqs.get_queue_url(QueueName="bills")["QueueUrl"], Attributes={"DelaySeconds": "9"}
    )
    assert gate.deployment.scan("Billing")["exitStatus"] == 1

    run = gate.open("Billing", source="cloudformation")
    gate.decide(run, "approve")

    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    assert gate.deployment.scan("Billing")["exitStatus"] == 0


def test_fleet_discovers_and_reads_the_stacks(gate: GateDriver) -> None:
    totals = json.loads(run_fleet(gate.emulator)["output"])["totals"]
    assert (totals["stacks"], totals["notScanned"], totals["checked"]) == (3, 0, totals["resources"])
    assert gate.deployment.get_latest_report("Network", account=MEMBER)["findings"]
