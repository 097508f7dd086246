"""Scan and revert stacks in a listed account and in an organization, with IAM and the two-person check."""

import json
from collections.abc import Iterator
from typing import Any, Final
from urllib.parse import urlencode

import pytest

from scripts.demo.sample_stack import SampleStack
from scripts.emulator.deployment import Deployment
from scripts.emulator.edits import EDITS
from scripts.emulator.sample_stacks import DATABASE_PASSWORD, SampleStacks
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.support.e2e.change_events import build_change_event, send_change_event
from tests.support.e2e.email_only import respond_from_email
from tests.support.e2e.emergency import (
    OTHER_DEPLOYMENT,
    assert_doctor_fails,
    create_other_deployment,
    follow_section,
    list_throttled,
)
from tests.support.e2e.fleet import run_fleet
from tests.support.e2e.gate import GateDriver
from tests.support.e2e.guardrails import demand_encryption_header
from tests.support.e2e.organization import (
    ORGANIZATION,
    PRODUCTION,
    SANDBOX,
    Organization,
    deploy_template,
    load_template,
)
from tests.support.e2e.two_people import TwoPersonGateDriver, get_user_arn
from tests.support.e2e.ui import BROWSER, PERSONAL_ROLES, launch_browser
from tests.support.e2e.ui_tasks import respond_in_browser
from tests.support.notifications.alerts import format_email

MEMBER: Final = "222233334444"
OTHER_REGION: Final = "eu-west-1"
CONFIGURATION: Final = f"""
[defaults]
schedule = "rate(1 day)"
alert_subscriptions = ["arn:aws:sqs:{REGION}:{ACCOUNT}:on-call-inbox"]
urgent_subscriptions = ["arn:aws:sqs:{REGION}:{ACCOUNT}:pager-inbox"]
approval_subscriptions = ["arn:aws:sqs:{REGION}:{ACCOUNT}:approvers-inbox"]
four_eyes = true
personal_identities = ["{PERSONAL_ROLES}"]
object_lock = "governance"

[[stacks]]
name = "Shop"
region = "{REGION}"
source = "cdkd"
role_arn = "arn:aws:iam::{MEMBER}:role/driftwarden-reader"
revert = true
revert_role_arn = "arn:aws:iam::{MEMBER}:role/driftwarden-reverter"
secrets = ["arn:aws:secretsmanager:{REGION}:{MEMBER}:secret:shop/database"]

[[fleets]]
name = "everything"
role_arns = ["arn:aws:iam::{MEMBER}:role/driftwarden-reader"]
regions = ["{REGION}", "{OTHER_REGION}"]
schedule = "rate(6 hours)"
include = ["[!d]*"]
unmanaged_resources = true
forward_events = true
revert = true

[[fleets]]
name = "hub"
regions = ["{REGION}"]
include = ["Billing", "Mail", "Payments"]
revert = true

[[fleets]]
name = "organization"
organization_id = "{ORGANIZATION}"
regions = ["{REGION}"]
include = ["Payroll"]
forward_events = true
revert = true
revert_units = ["PRODUCTION_UNIT"]
"""
BILLING: Final = (
    "Resources: {Queue: {Type: 'AWS::SQS::Queue', Properties: {QueueName: bills, DelaySeconds: 1}}}"
)
PAYMENTS: Final = f"""
Resources:
  Checkout:
    Type: AWS::Lambda::Function
    Properties:
      FunctionName: checkout
      Runtime: python3.14
      Handler: index.handler
      Role: arn:aws:iam::{ACCOUNT}:role/checkout
      MemorySize: 256
      Code: {{ZipFile: "def handler(event, context): pass"}}
      Environment: {{Variables: {{STAGE: prod}}}}
"""


@pytest.fixture(scope="module")
def gate() -> Iterator[GateDriver]:
    """Deploy the templates of the hub, an organization and `MEMBER`. Only that has stacks, which drifted."""
    with Emulator() as hub:
        member = hub.for_account(MEMBER)
        stacks = SampleStacks(member)
        stacks.build()
        deployment, assembly, config = Deployment(hub), hub.folder / "cdk.out", hub.folder / "config.toml"
        organization = Organization.create(hub)
        config.write_text(CONFIGURATION.replace("PRODUCTION_UNIT", organization.unit))
        deployment.synthesize(assembly, config)
        deployment.install(assembly)
        organization.install(assembly)
        parameters = {"HubAccountId": ACCOUNT, "OrganizationId": ORGANIZATION, "AllowReverts": "yes"}
        deploy_template(member, "driftwarden-member", load_template(assembly, "member"), **parameters)
        forwarding = load_template(assembly, "forwarding")
        deploy_template(member, "driftwarden-events", forwarding, HubAccountId=ACCOUNT, HubRegion=REGION)
        demand_encryption_header(member, f"cdkd-state-{MEMBER}")
        for output in ("ReportsBucket", "ControlBucket"):
            demand_encryption_header(hub, deployment.outputs[output])
        for edit in EDITS:
            edit.apply(member, stacks.get_physical_id(edit.stack, edit.logical_id))
        yield TwoPersonGateDriver(emulator=hub, deployment=deployment)


def test_drift_is_reported_and_reverted_after_approval(gate: GateDriver) -> None:
    before = gate.deployment.scan("Shop")
    assert (before["summary"]["drifted"], before["summary"]["notCompared"], before["problems"]) == (3, 0, [])
    assert MEMBER in gate.deployment.wait_for_alerts({"Shop"})["Shop"].raw

    shared_role = f"arn:aws:sts::{ACCOUNT}:assumed-role/Admin/ann"
    assert "personal_identities" in gate.request("Shop", requestedBy=shared_role)["cause"]
    run = gate.open("Shop", removals=True)
    assert "personal_identities" in gate.decide(run, "approve", decidedBy=shared_role)["cause"]
    gate.decide(run, "approve")

    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    assert "Identify" in gate.list_states(run.execution)
    outcome = gate.wait_for_notification("reverted", run).body
    assert (outcome["requester"], outcome["approver"]) == (
        get_user_arn("Requester"),
        get_user_arn("Approver"),
    )
    closed = gate.deployment.wait_for_alerts({"Shop"})["Shop"].body["closed"]
    assert {finding["state"] for finding in closed} == {"reverted"}
    after = gate.deployment.scan("Shop")["summary"]
    assert (after["drifted"], after["notCompared"]) == (0, 0)
    assert DATABASE_PASSWORD not in gate.deployment.dump_reports_bucket()


def deploy_billing(emulator: Emulator, name: str = "Billing") -> None:
    emulator.client("cloudformation").create_stack(StackName=name, TemplateBody=BILLING)
    emulator.client("cloudformation").get_waiter("stack_create_complete").wait(
        StackName=name, WaiterConfig={"Delay": 1}
    )


def edit_billing(emulator: Emulator) -> dict[str, Any]:
    """Change the queue's delay, and return the request's parameters as CloudTrail records them."""
    url = emulator.client("sqs").get_queue_url(QueueName="bills")["QueueUrl"]
    emulator.client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"DelaySeconds": "9"})
    return {"queueUrl": url, "attributes": {"DelaySeconds": "9"}}


def make_public(emulator: Emulator, url: str) -> None:
    statement = {"Effect": "Allow", "Principal": "*", "Action": "sqs:*", "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    emulator.client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy})


def get_delay(emulator: Emulator) -> str:
    sqs = emulator.client("sqs")
    url = sqs.get_queue_url(QueueName="bills")["QueueUrl"]
    return str(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]["DelaySeconds"])


def test_new_stack_is_discovered_alerted_through_an_event_and_reverted(gate: GateDriver) -> None:
    hub, member = gate.emulator, gate.emulator.for_account(MEMBER)
    for emulator in (hub, member, hub.for_account(MEMBER, OTHER_REGION)):
        deploy_billing(emulator)
    totals = json.loads(run_fleet(hub)["output"])["totals"]
    assert (totals["stacks"], totals["notScanned"], totals["checked"]) == (4, 0, totals["resources"])
    assert gate.deployment.get_latest_report("Network", account=MEMBER)["findings"]

    edit_billing(hub)
    parameters = edit_billing(member)
    make_public(member, parameters["queueUrl"])
    send_change_event(hub, build_change_event("sqs", "SetQueueAttributes", parameters, MEMBER))
    # No run is active, so only the alerts queue can make the coordinator send these.
    alert = gate.deployment.wait_for_alerts({"Billing"})["Billing"]
    page = gate.deployment.wait_for_page("Billing")
    exposure, finding = alert.body["findings"]
    assert (alert.body["account"], finding["logicalId"]) == (MEMBER, "Queue")
    assert (alert.body["severity"], page["NewStateValue"]) == ("critical", "ALARM")
    assert exposure["id"] in json.dumps(page)
    assert f"driftwarden revert request {exposure['id']}" in format_email(alert.body)

    run = gate.open("Billing", findings=[exposure["id"], finding["id"]])
    gate.decide(run, "approve")

    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    assert gate.wait_for_notification("reverted", run).body["account"] == MEMBER
    assert (get_delay(member), get_delay(hub)) == ("1", "9")
    # The revert starts the fleet's scanner.
    end = gate.deployment.wait_for_page("Billing")
    assert (end["AlarmName"], end["NewStateValue"]) == (page["AlarmName"], "OK")
    assert gate.deployment.wait_for_alerts({"Billing"})["Billing"].kind == "resolved"


def test_stack_of_the_same_name_is_reverted_in_the_hub(gate: GateDriver) -> None:
    run = gate.open("Billing", account=ACCOUNT, source="cloudformation")
    gate.decide(run, "approve")

    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    assert get_delay(gate.emulator) == "1"


def test_organization_is_discovered_alerted_through_a_forwarded_event_and_reverted(gate: GateDriver) -> None:
    hub = gate.emulator
    production, sandbox = hub.for_account(PRODUCTION), hub.for_account(SANDBOX)
    for member in (production, sandbox):
        deploy_billing(member, "Payroll")
    edit_billing(sandbox)

    run = run_fleet(hub, "organization", is_scheduled=True)

    assert run["status"] == "SUCCEEDED", run
    totals = json.loads(run["output"])["totals"]
    assert (totals["stacks"], totals["notScanned"], totals["checked"]) == (2, 0, 2)
    assert gate.load_document("fleets/organization/latest.json")["unreadable"] == []
    assert SANDBOX in gate.deployment.wait_for_alerts({"Payroll"})["Payroll"].raw
    assert "revert_units" in gate.request("Payroll", account=SANDBOX, source="cloudformation")["cause"]

    # Another kind of edit, because the fleet would collect a second of the same kind for five minutes.
    sqs = production.client("sqs")
    url = sqs.get_queue_url(QueueName="bills")["QueueUrl"]
    make_public(production, url)
    event = build_change_event("sqs", "SetQueueAttributes", {"queueUrl": url}, PRODUCTION)
    send_change_event(production, event)
    alert = gate.deployment.wait_for_alerts({"Payroll"})["Payroll"].body
    assert (alert["account"], alert["severity"]) == (PRODUCTION, "critical")

    revert = gate.open("Payroll", findings=[finding["id"] for finding in alert["findings"]])
    gate.decide(revert, "approve")

    assert gate.wait_for_execution(revert.execution)["status"] == "SUCCEEDED"
    assert not sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"].get("Policy")
    assert get_delay(sandbox) == "9"
    end = gate.deployment.wait_for_alerts({"Payroll"})["Payroll"]
    assert (end.kind, end.body["account"]) == ("resolved", PRODUCTION)


@pytest.mark.skipif(BROWSER is None, reason="Chromium is not installed")
def test_edits_are_reverted_accepted_and_ignored_in_a_browser(gate: GateDriver) -> None:
    """This must precede `record_calls`, which gives each edit a second author."""
    with launch_browser() as browser:
        respond_in_browser(gate, gate.emulator.for_account(MEMBER), browser)


def test_on_call_responds_to_an_alert_of_a_fleet_with_only_the_email(gate: GateDriver) -> None:
    """This must precede `record_calls` too."""
    template = gate.emulator.folder / "payments.yaml"
    template.write_text(PAYMENTS)
    SampleStack("Payments", gate.emulator.client).create(template)
    run_fleet(gate.emulator, "hub")
    respond_from_email(gate, "Payments", "checkout", lambda: run_fleet(gate.emulator, "hub"))


def test_edit_in_another_region_is_alerted_by_the_next_run_without_a_trail_or_an_event(
    gate: GateDriver,
) -> None:
    hub, member = gate.emulator, gate.emulator.for_account(MEMBER, OTHER_REGION)
    assert member.client("cloudtrail").describe_trails()["trailList"] == []
    hub.record_calls()
    # The fleet may know the author of the delay, but a critical change always alerts.
    make_public(member, edit_billing(member)["queueUrl"])

    assert run_fleet(hub, is_scheduled=True)["status"] == "SUCCEEDED"

    alert = gate.deployment.wait_for_alerts({"Billing"})["Billing"].body
    assert (alert["account"], alert["region"]) == (MEMBER, OTHER_REGION)
    bucket = gate.deployment.outputs["ReportsBucket"]
    stored = hub.client("s3").get_object(Bucket=bucket, Key="fleets/everything/inventory.json")
    (marks,) = (item for item in json.load(stored["Body"])["marks"] if item["region"] == OTHER_REGION)
    assert (marks["problem"], "sqs.amazonaws.com" in marks["services"]) == ("", True)


def add_action_to_url(params: dict[str, Any], **_: Any) -> None:
    """The emulator's CloudTrail takes the name of an IAM call only from its URL."""
    params["url"] += "?" + urlencode(params["body"])


def test_administrator_in_no_stack_alerts_until_it_is_deleted(gate: GateDriver) -> None:
    hub = gate.emulator
    iam = hub.for_account(MEMBER).client("iam")
    attachment = {"UserName": "intruder", "PolicyArn": "arn:aws:iam::aws:policy/AdministratorAccess"}
    hub.record_calls()
    iam.meta.events.register("before-call.iam", add_action_to_url)
    iam.create_user(UserName="intruder")
    iam.attach_user_policy(**attachment)
    for _ in range(2):
        assert run_fleet(hub, is_scheduled=True)["status"] == "SUCCEEDED"

    alert = gate.deployment.wait_for_alerts({"no_stack"})["no_stack"].body
    assert (alert["account"], alert["severity"]) == (MEMBER, "critical")
    # The new user is one finding, and its policy is another.
    assert [finding["logicalId"] for finding in alert["findings"]] == ["User-intruder"] * 2
    assert "belongs to no stack" in gate.request("no_stack", findings=[alert["findings"][0]["id"]])["cause"]

    iam.detach_user_policy(**attachment)
    iam.delete_user(UserName="intruder")
    scan = gate.run_cli("scan", "no_stack")
    assert scan.status == 0, scan.output
    assert "the resource was deleted" in gate.deployment.wait_for_alerts({"no_stack"})["no_stack"].raw


@pytest.mark.parametrize("output", ["ReportsBucket", "ControlBucket"])
def test_objects_that_were_written_with_a_header_have_the_deployments_key(
    gate: GateDriver, output: str
) -> None:
    s3, bucket = gate.emulator.client("s3"), gate.deployment.outputs[output]
    key = gate.emulator.client("kms").describe_key(KeyId=gate.deployment.outputs["BucketKeyArn"])[
        "KeyMetadata"
    ]
    versions = s3.get_paginator("list_object_versions").paginate(Bucket=bucket).search("Versions")
    with gate.deployment.lift_bucket_policy():
        heads = [s3.head_object(Bucket=bucket, Key=v["Key"], VersionId=v["VersionId"]) for v in versions]
    assert {(head["ServerSideEncryption"], head["SSEKMSKeyId"]) for head in heads} == {
        ("aws:kms", key["Arn"])
    }


def test_doctor_sends_a_test_message_to_each_subscribed_topic(gate: GateDriver) -> None:
    output = gate.run_cli("doctor", "--send-test").output

    sqs, deployment, messages = gate.emulator.client("sqs"), gate.deployment, list[Any]()
    for queue in (deployment.alerts_queue, deployment.urgent_queue, deployment.approvals_queue):
        while batch := sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10).get("Messages"):
            messages += [json.loads(message["Body"]) for message in batch]
        sqs.purge_queue(QueueUrl=queue)
    tested = [message["TopicArn"] for message in messages if "[test]" in message["Subject"]]
    topics = [topic["TopicArn"] for topic in gate.emulator.client("sns").list_topics()["Topics"]]
    # The topic `news` belongs to the stack of the browser test.
    subscribed = [topic for topic in topics if not topic.endswith(("-chat", ":news"))]
    assert sorted(tested) == sorted(subscribed), output


@pytest.fixture(scope="module")
def other_execution(gate: GateDriver) -> str:
    """A running execution of a second deployment, whose name starts with that of the first."""
    return create_other_deployment(gate.emulator)


def find_function(emulator: Emulator, prefix: str) -> str:
    pages = emulator.client("lambda").get_paginator("list_functions").paginate()
    (name,) = pages.search(f"Functions[?starts_with(FunctionName, '{prefix}')].FunctionName")
    return str(name)


def get_status(gate: GateDriver, execution: str) -> str:
    return str(gate.emulator.client("stepfunctions").describe_execution(executionArn=execution)["status"])


def test_emergency_page_stops_and_allows_the_reverts_of_listed_and_discovered_stacks(
    gate: GateDriver, other_execution: str
) -> None:
    hub, member = gate.emulator, gate.emulator.for_account(MEMBER)
    sqs = member.client("sqs")
    orders = sqs.get_queue_url(QueueName="shop-orders")["QueueUrl"]
    sqs.set_queue_attributes(QueueUrl=orders, Attributes={"VisibilityTimeout": "200"})
    edit_billing(member)
    requests: list[dict[str, Any]] = [
        {"stack": "Shop"},
        {"stack": "Billing", "account": MEMBER, "source": "cloudformation"},
    ]

    def get_values() -> tuple[str, str]:
        attributes = sqs.get_queue_attributes(QueueUrl=orders, AttributeNames=["All"])["Attributes"]
        return attributes["VisibilityTimeout"], get_delay(member)

    waiting = gate.open(**requests[0])
    follow_section(hub, "Stop all reverts")

    (executor,) = list_throttled(hub)
    assert executor.startswith("Driftwarden-GateExecutor")
    assert "in an emergency" in gate.render_notification("stopped", waiting)
    assert_doctor_fails(gate, executor)
    for request in requests:
        run = gate.open(**request)
        with hub.scale_waits(0):
            gate.decide(run, "approve")
            assert "may have stopped all reverts" in gate.render_notification("failed", run)
        gate.wait_for_execution(run.execution)
    assert get_values() == ("200", "9")

    waiting = gate.open(**requests[1])
    follow_section(hub, "Allow reverts again")

    assert list_throttled(hub) == []
    assert (get_status(gate, waiting.execution), get_status(gate, other_execution)) == ("ABORTED", "RUNNING")
    run = gate.open(**requests[1])
    gate.decide(run, "approve")
    assert gate.wait_for_execution(run.execution)["status"] == "SUCCEEDED"
    assert get_values() == ("200", "1")


def test_emergency_page_pauses_the_scans_and_edits_of_that_time_alert_afterwards(
    gate: GateDriver, other_execution: str
) -> None:
    hub, member = gate.emulator, gate.emulator.for_account(MEMBER)
    states = hub.client("stepfunctions")
    scanner = gate.deployment.find_scanner("Shop")
    coordinator = find_function(hub, "Driftwarden-fleets-Coordinator")
    fleet_scanner = find_function(hub, "Driftwarden-fleets-Scanner")
    # A run would end before the AWS CLI has started, unless it waits to retry the coordinator.
    hub.client("lambda").put_function_concurrency(FunctionName=coordinator, ReservedConcurrentExecutions=0)
    prefix = f"arn:aws:states:{REGION}:{ACCOUNT}:stateMachine:Driftwarden"
    with hub.scale_waits(1000):
        runs = [
            states.start_execution(stateMachineArn=f"{prefix}-{name}", input="{}")["executionArn"]
            for name in ("fleets-everything", "manual-hub")
        ]
        output = follow_section(hub, "Pause the scans")

    assert list_throttled(hub) == sorted([scanner, coordinator, fleet_scanner])
    assert f"Throttled {coordinator}" in output
    assert [get_status(gate, run) for run in (*runs, other_execution)] == ["ABORTED", "ABORTED", "RUNNING"]
    assert_doctor_fails(gate, scanner)

    hub.client("sqs").purge_queue(QueueUrl=gate.deployment.alerts_queue)
    for queue in ("shop-orders", "bills"):
        make_public(member, member.client("sqs").get_queue_url(QueueName=queue)["QueueUrl"])
    follow_section(hub, "Resume the scans")

    assert list_throttled(hub) == []
    gate.deployment.scan("Shop")
    assert run_fleet(hub, is_scheduled=True)["status"] == "SUCCEEDED"
    alerts = gate.deployment.wait_for_alerts({"Shop", "Billing"})
    assert [alerts[stack].body["severity"] for stack in ("Shop", "Billing")] == ["critical", "critical"]


@pytest.mark.usefixtures("other_execution")
def test_emergency_page_takes_the_name_of_another_deployment(gate: GateDriver) -> None:
    gate.emulator.client("lambda").put_function_concurrency(
        FunctionName=f"{OTHER_DEPLOYMENT}-Scanner", ReservedConcurrentExecutions=0
    )
    output = follow_section(gate.emulator, "Resume the scans", OTHER_DEPLOYMENT)
    assert (output, list_throttled(gate.emulator)) == (f"Unthrottled {OTHER_DEPLOYMENT}-Scanner\n", [])
