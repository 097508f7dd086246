"""A failed stack stays watched, and what CloudFormation left is no drift."""

import json
from collections.abc import Callable
from copy import deepcopy
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.read.access import ReadAccess
from tests.support.cloudformation.account import CUSTOM, QUEUE, TRUST, Account
from tests.support.cloudformation.deployments import Bastion, list_critical, start_update
from tests.support.cloudformation.fake import NESTED, FakeStack

Scanner = Callable[..., list[Any]]
NOTICE = [("notice", "medium")]
FAILURES = [
    ("CREATE_FAILED", "CREATE_COMPLETE"),
    ("CREATE_FAILED", "CREATE_FAILED"),
    ("ROLLBACK_FAILED", "DELETE_FAILED"),
    ("DELETE_FAILED", "DELETE_FAILED"),
    ("DELETE_FAILED", "DELETE_SKIPPED"),
    ("UPDATE_FAILED", "UPDATE_FAILED"),
    ("UPDATE_ROLLBACK_FAILED", "UPDATE_FAILED"),
    ("IMPORT_ROLLBACK_FAILED", "IMPORT_ROLLBACK_FAILED"),
]
"""The status of a stack, and that of a resource which it left."""


def fail(stack: FakeStack, status: str, **rows: str) -> None:
    stack.set_status(status)
    for name, row_status in rows.items():
        stack.rows[name] |= {"ResourceStatus": row_status, "LastUpdatedTimestamp": datetime.now(UTC)}


def record_events(stack: FakeStack) -> None:
    for name, declaration in stack.template["Resources"].items():
        stack.add_event(name, declaration["Properties"])


def summarize(alerts: list[Any]) -> list[tuple[str, str]]:
    return [(alert["kind"], alert["severity"]) for alert in alerts]


def fail_before_queue(account: Account) -> FakeStack:
    queue = (QUEUE, account.url, {"VisibilityTimeout": 90})
    return start_update(account, {"Jobs": queue, "Lookup": CUSTOM}, "UPDATE_FAILED")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("status", "row_status"), FAILURES)
def test_failure_is_one_notice_and_an_edit_still_alerts(
    account: Account, run_scanner: Scanner, status: str, row_status: str
) -> None:
    bastion = Bastion(account)
    fail(account.cfn.stacks["Shop"], status, Bastion=row_status)
    assert summarize(run_scanner() + run_scanner()) == NOTICE
    result = account.run("drift", "Shop")
    assert (result.status, status in result.output) == (0, True)

    bastion.open(3389)
    alerts = run_scanner()
    assert len(list_critical(alerts)) == 1
    text = json.dumps(alerts) + account.read_bucket("reports")
    text += account.run("explain", "Shop", "Bastion", "--verbose").output
    assert "repair the stack first" in text
    for command in ("--revert", "revert request", "driftwarden accept", "driftwarden keep"):
        assert command not in text


@pytest.mark.sampled(1)
@pytest.mark.parametrize("row_status", ["DELETE_COMPLETE", "DELETE_FAILED", "CREATE_FAILED"])
def test_resource_that_should_not_exist_is_neither_drift_nor_a_gap(
    account: Account, run_scanner: Scanner, row_status: str
) -> None:
    stack = account.deploy_queue()
    run_scanner()
    account.sqs.delete_queue(QueueUrl=account.url)
    fail(stack, "DELETE_FAILED", Jobs=row_status)
    (alert,) = run_scanner() + run_scanner()
    assert [notice["kind"] for notice in alert["notices"]] == ["stackFailed"]
    assert account.run("drift", "Shop").status == 0


@pytest.mark.sampled(1)
@pytest.mark.parametrize("row_status", ["DELETE_COMPLETE", "DELETE_FAILED"])
def test_finding_ends_with_its_resource(account: Account, run_scanner: Scanner, row_status: str) -> None:
    stack = account.deploy_queue({"VisibilityTimeout": 45})
    run_scanner()
    account.sqs.delete_queue(QueueUrl=account.url)
    fail(stack, "DELETE_FAILED", Jobs=row_status)
    (alert,) = run_scanner()
    assert len(alert["closed"]) == 1


def test_deletion_of_a_retained_resource_is_drift(account: Account) -> None:
    fail(account.deploy_queue(), "DELETE_FAILED", Jobs="DELETE_SKIPPED")
    account.sqs.delete_queue(QueueUrl=account.url)
    assert account.find_drift() == ["Jobs:"]


def test_policy_that_a_failed_deletion_detached_is_no_drift(account: Account) -> None:
    account.create_role()
    role = {
        "AssumeRolePolicyDocument": TRUST,
        "ManagedPolicyArns": ["arn:aws:iam::aws:policy/ReadOnlyAccess"],
    }
    stack = account.cfn.deploy("Shop", {"Role": ("AWS::IAM::Role", "worker", role)})
    assert account.find_drift()
    fail(stack, "DELETE_FAILED", Role="DELETE_FAILED")
    assert account.find_drift() == []


def test_stack_that_failed_before_its_first_scan_gets_a_snapshot(
    account: Account, run_scanner: Scanner
) -> None:
    fail(account.deploy_queue(), "DELETE_FAILED", Jobs="DELETE_FAILED")
    run_scanner()
    account.sqs.set_queue_attributes(QueueUrl=account.url, Attributes={"MaximumMessageSize": "2048"})
    assert [alert["kind"] for alert in run_scanner()] == ["drift"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("evidence", ["event", "snapshot"])
def test_unreached_resource_drifts_only_by_an_edit(
    account: Account, run_scanner: Scanner, evidence: str
) -> None:
    stack = account.deploy_queue()
    if evidence == "event":
        record_events(stack)
    else:
        run_scanner()
    fail_before_queue(account)
    assert summarize(run_scanner()) == NOTICE
    assert account.run("drift", "Shop").status == 0
    account.set_timeout(60)
    assert [alert["kind"] for alert in run_scanner()] == ["drift"]
    account.set_timeout(30)
    assert [alert["kind"] for alert in run_scanner()] == ["resolved"]


def test_difference_without_evidence_is_a_named_gap(account: Account, run_scanner: Scanner) -> None:
    account.deploy_queue()
    fail_before_queue(account)
    account.cfn.errors["DescribeStackEvents"] = "AccessDenied"
    assert summarize(run_scanner() + run_scanner()) == NOTICE
    result = account.run("drift", "Shop")
    assert (result.status, "VisibilityTimeout" in result.output) == (2, True)


@pytest.mark.parametrize("has_snapshot", [True, False])
def test_open_finding_stays_drift_after_a_failed_update(
    account: Account, run_scanner: Scanner, has_snapshot: bool
) -> None:
    account.deploy_queue()
    run_scanner()
    account.set_timeout(60)
    run_scanner()
    fail_before_queue(account)
    account.cfn.errors["DescribeStackEvents"] = "AccessDenied"
    if not has_snapshot:
        s3 = account.client("s3")
        for item in s3.list_objects_v2(Bucket="reports", Prefix="snapshots/")["Contents"]:
            s3.delete_object(Bucket="reports", Key=item["Key"])
    result = account.run("drift", "Shop")
    assert (result.status, "VisibilityTimeout changed from 90 to 60" in result.output) == (1, True)


@pytest.mark.parametrize("status", ["UPDATE_FAILED", "UPDATE_ROLLBACK_FAILED"])
@pytest.mark.parametrize("row_status", ["UPDATE_COMPLETE", "UPDATE_FAILED"])
def test_new_value_is_no_drift_if_the_old_template_is_served(
    account: Account, status: str, row_status: str
) -> None:
    stack = account.deploy_queue()
    record_events(stack)
    fail(stack, status, Jobs=row_status)
    stack.add_event("Jobs", {"VisibilityTimeout": "90"})
    account.set_timeout(90)
    assert account.run("drift", "Shop").status == 0
    account.set_timeout(60)
    assert account.find_drift() == ["Jobs:VisibilityTimeout"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("evidence", ["event", "snapshot"])
@pytest.mark.parametrize("is_removed", [False, True])
def test_port_that_the_update_would_close_does_not_alert(
    account: Account, run_scanner: Scanner, evidence: str, is_removed: bool
) -> None:
    bastion = Bastion(account)
    if evidence == "event":
        record_events(account.cfn.stacks["Shop"])
    else:
        run_scanner()
    start_update(account, {"Lookup": CUSTOM} if is_removed else bastion.declare(443), "UPDATE_FAILED")
    assert summarize(run_scanner()) == NOTICE
    bastion.open(3389)
    (path,) = list_critical(run_scanner())
    assert "3389" in path


@pytest.mark.parametrize("owner", ["Shop", "Team"])
def test_unreached_attachment_is_no_drift_of_its_target(account: Account, owner: str) -> None:
    bastion = Bastion(account)

    def deploy(port: int) -> FakeStack:
        rule = {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "0.0.0.0/0"}
        resources = {"Rule": ("AWS::EC2::SecurityGroupIngress", "sgr-1", rule | {"GroupId": bastion.id})}
        if owner == "Shop":
            resources |= bastion.declare(443)
        return account.cfn.deploy(owner, resources)

    account.cfn.deploy("Shop", bastion.declare(443))
    stack = deploy(22)
    record_events(stack)
    rows = deepcopy(stack.rows)
    deploy(2222).rows = rows
    stack.set_status("UPDATE_FAILED")
    assert [path for path in account.find_drift() if path.startswith("Bastion")] == []


@pytest.mark.parametrize("has_event", [True, False])
def test_policy_that_the_update_would_rename_is_not_deleted(account: Account, has_event: bool) -> None:
    document = {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Action": "sns:Publish", "Resource": "*"}],
    }

    def declare(name: str) -> dict[str, Any]:
        properties = {"PolicyName": name, "Roles": ["worker"], "PolicyDocument": document}
        return {"Grant": ("AWS::IAM::Policy", "Shop-Grant-1A", properties)}

    account.create_role()
    account.client("iam").put_role_policy(
        RoleName="worker", PolicyName="old", PolicyDocument=json.dumps(document)
    )
    stack = account.cfn.deploy("Shop", declare("old"))
    if has_event:
        record_events(stack)
    start_update(account, declare("new"), "UPDATE_FAILED")
    report = account.scan()
    assert (report.findings, report.is_unsettled) == ((), not has_event)


def test_secret_in_an_event_is_not_shown(account: Account, run_scanner: Scanner) -> None:
    secret = "quince9lantern4maple"
    declared = {"UPSTREAM": {"Ref": "Masked"}, "MODE": "b"}
    live = {"UPSTREAM": secret, "MODE": "a"}
    stack = account.deploy_function(declared, live, parameters={"Masked": "****"})
    stack.add_event("Worker", {"Environment": {"Variables": live}})
    stack.set_status("UPDATE_FAILED")
    account.set_variables(MODE=secret)
    alerts = run_scanner()
    assert [alert["kind"] for alert in alerts] == ["drift"]
    assert (
        secret
        not in json.dumps(alerts) + account.read_bucket("reports") + account.run("drift", "Shop").output
    )


def test_retry_and_recovery_are_silent_and_the_next_failure_is_news(
    account: Account, run_scanner: Scanner
) -> None:
    account.deploy_queue()
    run_scanner()
    stack = fail_before_queue(account)
    assert summarize(run_scanner()) == NOTICE
    for status in ("UPDATE_IN_PROGRESS", "UPDATE_FAILED"):
        stack.set_status(status)
        assert run_scanner() == []
    account.set_timeout(90)
    account.deploy_queue({"VisibilityTimeout": 90})
    assert run_scanner() == []
    account.set_timeout(30)
    assert "--revert" in json.dumps(run_scanner())
    stack.set_status("UPDATE_FAILED")
    assert summarize(run_scanner()) == NOTICE


@pytest.mark.parametrize(
    "child_status",
    ["CREATE_COMPLETE", "UPDATE_ROLLBACK_FAILED", "UPDATE_ROLLBACK_COMPLETE_CLEANUP_IN_PROGRESS"],
)
def test_nested_stack_shares_the_notice_and_stays_watched(
    account: Account, run_scanner: Scanner, child_status: str
) -> None:
    child = account.deploy_queue(name="Shop-Child-1A")
    parent = account.cfn.deploy("Shop", {"Child": (NESTED, child.arn, {})})
    run_scanner()
    fail(parent, "UPDATE_ROLLBACK_FAILED", Child="UPDATE_FAILED")
    child.set_status(child_status)
    assert summarize(run_scanner()) == NOTICE
    assert account.run("drift", "Shop").status == 0
    account.set_timeout(60)
    (alert,) = run_scanner()
    assert (alert["kind"], "--revert" in json.dumps(alert)) == ("drift", False)


def test_check_of_a_failed_update_reads_no_resource_again(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = account.deploy_queue()
    record_events(stack)
    fail(stack, "UPDATE_FAILED", Jobs="UPDATE_FAILED")
    stack.add_event("Jobs", {"VisibilityTimeout": "90"})
    account.set_timeout(60)
    operations = []
    request = ReadAccess.request

    def record(access: ReadAccess, service: str, operation: str, *arguments: Any) -> Any:
        operations.append(operation)
        return request(access, service, operation, *arguments)

    monkeypatch.setattr(ReadAccess, "request", record)
    assert account.find_drift() == ["Jobs:VisibilityTimeout"]
    assert sorted(operations) == ["GetQueueAttributes", "ListQueueTags"]
