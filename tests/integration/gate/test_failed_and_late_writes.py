"""What a revert sends, and is credited with, if a write fails or something happens while it runs."""

import csv
import io
import json
from datetime import UTC, datetime

import pytest
from botocore.client import BaseClient

from driftwarden.remediation.plan.authors import EditAuthors
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud, revert_after_prompt
from tests.support.memory.memory_aws import build_client_error

DENY = json.dumps(
    {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*"}]}
)


def execute(cloud: Cloud, plan) -> None:
    cloud.gate.decide(plan, by=plan["name"])
    cloud.gate.calls.recorded.clear()
    cloud.gate.execute(plan)


def finish(cloud: Cloud, plan) -> str:
    cloud.gate.verify(plan)
    return cloud.gate.notify(plan, at=datetime.now(UTC))["ending"]


def list_states(cloud: Cloud):
    (history,) = cloud.gate.list_documents("findings")
    return [finding["state"] for finding in history["findings"]]


def list_exported_states():
    result = invoke_cli_without_capsys("history", "--format", "csv", "--reports-bucket", "reports")
    return [row["state"] for row in csv.DictReader(io.StringIO(result.out))]


@pytest.mark.parametrize("is_cli", [False, True], ids=["gate", "cli"])
@pytest.mark.parametrize("has_failed", [False, True])
def test_quarantine_is_lifted_last_and_not_after_a_failure(cloud: Cloud, has_failed, is_cli) -> None:
    cloud.cfn.deploy("Shop", {"Role": cloud.role, "Worker": cloud.create_function({"MODE": "a"})})
    cloud.scan()
    cloud.set_variables(MODE="b")
    cloud.iam.put_role_policy(RoleName="worker", PolicyName="stop", PolicyDocument=DENY)
    ids = list(cloud.scan().values())
    plan = is_cli or open_request(cloud.gate, findings=ids)
    if has_failed:
        cloud.gate.calls.fail("UpdateFunctionConfiguration", "AccessDeniedException")

    if is_cli:
        cloud.gate.calls.recorded.clear()
        options = ("--source", "cloudformation", "--control-bucket", "control", "--reports-bucket", "reports")
        text = invoke_cli_without_capsys("drift", *ids, "--revert", "--yes", *options).output
    else:
        execute(cloud, plan)
        finish(cloud, plan)
        text = get_last_email(cloud.gate)[1]
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["stop"] * has_failed
    assert ("while Worker still has drift" in " ".join(text.split())) is has_failed
    if not has_failed:
        assert cloud.list_writes() == ["UpdateFunctionConfiguration", "DeleteRolePolicy"]


def test_missing_permission_is_restored_although_its_function_fails(cloud: Cloud) -> None:
    kind, name, declared = cloud.role
    policy = {"PolicyName": "app", "PolicyDocument": json.loads(DENY.replace("Deny", "Allow"))}
    role = kind, name, declared | {"Policies": [policy]}
    cloud.cfn.deploy("Shop", {"Role": role, "Worker": cloud.create_function({"MODE": "b"}, {"MODE": "a"})})
    plan = open_request(cloud.gate, findings=list(cloud.scan().values()))
    cloud.gate.calls.fail("UpdateFunctionConfiguration", "AccessDeniedException")
    execute(cloud, plan)
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["app"]


@pytest.mark.parametrize("has_failed", [False, True])
@pytest.mark.parametrize(
    "edit",
    [
        {"Handler": "evil.handler"},
        {"Environment": {"Variables": {"MODE": "a", "LD_PRELOAD": "evil.so"}}},
    ],
)
def test_missing_permission_waits_for_the_revert_of_other_code(cloud: Cloud, has_failed, edit) -> None:
    kind, name, declared = cloud.role
    policy = {"PolicyName": "app", "PolicyDocument": json.loads(DENY.replace("Deny", "Allow"))}
    role = kind, name, declared | {"Policies": [policy]}
    cloud.cfn.deploy("Shop", {"Role": role, "Worker": cloud.create_function({"MODE": "a"})})
    cloud.functions.update_function_configuration(FunctionName="worker", **edit)
    plan = open_request(cloud.gate, findings=list(cloud.scan().values()))
    if has_failed:
        cloud.gate.calls.fail("UpdateFunctionConfiguration", "AccessDeniedException")
    execute(cloud, plan)
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["app"] * (not has_failed)


@pytest.mark.parametrize("selection", [(), ("--only", "Role")])
@pytest.mark.parametrize("is_edited", [False, True])
def test_cli_keeps_a_quarantine_if_its_function_drifts_during_the_prompt(
    cloud: Cloud, monkeypatch, is_edited, selection
) -> None:
    cloud.cfn.deploy("Shop", {"Role": cloud.role, "Worker": cloud.create_function({"MODE": "a"})})
    cloud.scan()
    cloud.iam.put_role_policy(RoleName="worker", PolicyName="stop", PolicyDocument=DENY)
    (quarantine,) = cloud.scan().values()
    cloud.set_variables(MODE="known")
    target = ("Shop", "--only", "Role:Policies.stop") if selection else (quarantine,)

    text = revert_after_prompt(monkeypatch, lambda: is_edited and cloud.set_variables(MODE="new"), *target)
    assert cloud.iam.list_role_policies(RoleName="worker")["PolicyNames"] == ["stop"] * is_edited
    assert ("current state of a linked resource: Worker" in " ".join(text.split())) is is_edited


def test_different_authors_do_not_stop_a_requested_restore(cloud: Cloud, monkeypatch) -> None:
    kind, name, declared = cloud.role
    policy = {"PolicyName": "guard", "PolicyDocument": json.loads(DENY)}
    cloud.iam.put_role_policy(RoleName=name, PolicyName="guard", PolicyDocument=DENY)
    cloud.cfn.deploy("Shop", {"Role": (kind, name, declared | {"Policies": [policy]})})
    cloud.scan()
    cloud.iam.delete_role_policy(RoleName=name, PolicyName="guard")
    cloud.iam.put_role_policy(RoleName=name, PolicyName="other", PolicyDocument=DENY.replace("*", "s3:*", 1))
    plan = open_request(cloud.gate, findings=list(cloud.scan().values()))
    monkeypatch.setattr(EditAuthors, "differ", lambda *_: True)
    execute(cloud, plan)
    assert cloud.iam.list_role_policies(RoleName=name)["PolicyNames"] == ["guard"]


def request_timeout(cloud: Cloud):
    cloud.cfn.deploy("Shop", {"Queue": cloud.queue})
    cloud.scan()
    get_client("sqs").set_queue_attributes(QueueUrl=cloud.queue[1], Attributes={"VisibilityTimeout": "90"})
    return open_request(cloud.gate, findings=list(cloud.scan().values()))


@pytest.mark.parametrize(("status", "is_credited"), [(403, False), (500, True)])
def test_revert_whose_write_aws_refused_is_not_credited(
    cloud: Cloud, monkeypatch, status, is_credited
) -> None:
    plan = request_timeout(cloud)
    send = BaseClient._make_api_call

    def call(client, operation, params):
        response = send(client, operation, params)  # With 403, someone else has set the value meanwhile.
        if operation == "SetQueueAttributes":
            raise build_client_error("Failure", operation, status=status)
        return response

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    execute(cloud, plan)
    finish(cloud, plan)
    cloud.gate.harness.alerts()
    cloud.scan()
    assert list_states(cloud) == ["reverted" if is_credited else "resolved"]
    assert ("reverted" in list_exported_states()) is is_credited


def test_revert_is_credited_although_a_scan_runs_before_its_outcome(cloud: Cloud) -> None:
    plan = request_timeout(cloud)
    execute(cloud, plan)
    cloud.gate.harness.alerts()
    cloud.scan()
    assert list_states(cloud) == ["resolved"]
    assert finish(cloud, plan) == "reverted"
    assert list_states(cloud) == ["reverted"]
    assert "reverted" in list_exported_states()
