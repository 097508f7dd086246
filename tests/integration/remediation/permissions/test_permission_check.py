"""A plan says before approval which changes the deployed revert role cannot make."""

import json
from functools import partial
from typing import Any

import pytest

from driftwarden.gate.iam.permission_check import RevertGrants, check_access
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.sandbox import ACCOUNT, Sandbox

ROLE = f"arn:aws:iam::{ACCOUNT}:role/orders"
PASS_ROLE = ("iam:PassRole",)


def edit_state_machine(sandbox: Sandbox, **changes: Any) -> None:
    client = sandbox.client("stepfunctions")
    definition = json.dumps({"StartAt": "End", "States": {"End": {"Type": "Succeed"}}})
    arn = client.create_state_machine(name="orders", definition=definition, roleArn=ROLE)["stateMachineArn"]
    sandbox.record(
        "Orders",
        "AWS::StepFunctions::StateMachine",
        arn,
        {"RoleArn": ROLE, "TracingConfiguration": {"Enabled": False}},
    )
    client.update_state_machine(stateMachineArn=arn, **changes)


def plan(sandbox: Sandbox, **grants: Any) -> PlanContent:
    return plan_stack(sandbox.scan_in_detail(), partial(check_access, RevertGrants(**grants)))


@pytest.mark.parametrize(
    ("grants", "line"),
    [
        ({}, f'`extra_write_actions = ["iam:PassRole"]` and `pass_roles = ["{ROLE}"]`'),
        ({"extra_actions": PASS_ROLE, "pass_roles": ("other",)}, f'`pass_roles = ["{ROLE}"]`'),
        (
            {"extra_actions": PASS_ROLE, "pass_roles_to": ("s3.amazonaws.com",)},
            '`pass_roles_to = ["states.amazonaws.com"]`',
        ),
    ],
)
def test_role_that_cannot_be_passed_is_refused(sandbox: Sandbox, grants: dict[str, Any], line: str) -> None:
    edit_state_machine(sandbox, roleArn=f"{ROLE}-admin")
    denied = plan(sandbox, **grants)
    assert denied.resources == ()
    assert f"add {line} in" in denied.refused[0].reason
    assert plan(sandbox, extra_actions=PASS_ROLE, pass_roles=(ROLE,)) == sandbox.plan()


def test_allowed_changes_of_the_same_resource_stay_in_the_plan(sandbox: Sandbox) -> None:
    edit_state_machine(sandbox, roleArn=f"{ROLE}-admin", tracingConfiguration={"enabled": True})
    check = partial(check_access, RevertGrants())
    checked = plan(sandbox)
    assert [step.properties for step in checked.resources] == [("TracingConfiguration",)]
    assert [change.path for change in checked.refused[0].changes] == ["RoleArn"]
    sandbox.clear_calls()
    (result,) = sandbox.create_reverter(check_access=check).revert(checked)
    assert result.status is RevertStatus.REVERTED
    assert ["roleArn" in request for _, request in sandbox.calls] == [False]


def test_unchanged_role_is_not_passed(sandbox: Sandbox) -> None:
    edit_state_machine(sandbox, tracingConfiguration={"enabled": True})
    sandbox.clear_calls()
    assert [result.status for result in sandbox.revert(plan(sandbox))] == [RevertStatus.REVERTED]
    assert ["roleArn" in request for _, request in sandbox.calls] == [False]


def test_type_missing_from_the_configuration_is_reported(sandbox: Sandbox) -> None:
    edit_state_machine(sandbox, tracingConfiguration={"enabled": True})
    (refusal,) = plan(sandbox, resource_types=("AWS::SQS::Queue",)).refused
    assert 'add "AWS::StepFunctions::StateMachine" to the stack\'s `resource_types`' in refusal.reason


def test_removal_that_the_role_cannot_send_is_not_offered(sandbox: Sandbox) -> None:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    s3 = sandbox.client("s3")
    s3.create_bucket(Bucket="files")
    sandbox.record("Files", "AWS::S3::Bucket", "files")
    statement = {
        "Effect": "Allow",
        "Principal": "*",
        "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::files/*",
    }
    s3.put_bucket_policy(Bucket="files", Policy=json.dumps({"Statement": [statement]}))
    assert plan(sandbox) == sandbox.plan()
    checked = plan(sandbox, resource_types=("AWS::SQS::Queue",))
    assert 'add "AWS::S3::Bucket" to' in checked.removals[0].items[0].cannot


def test_planning_sends_no_write(sandbox: Sandbox) -> None:
    edit_state_machine(sandbox, roleArn=f"{ROLE}-admin")
    sandbox.clear_calls()
    assert sandbox.plan().resources
    assert sandbox.calls == []


def test_rule_is_enabled_again_without_passing_its_role(sandbox: Sandbox) -> None:
    events = sandbox.client("events")
    rule = {"Name": "nightly", "ScheduleExpression": "rate(1 day)", "RoleArn": ROLE}
    sandbox.record("Nightly", "AWS::Events::Rule", events.put_rule(**rule)["RuleArn"], rule)
    events.disable_rule(Name="nightly")
    assert plan(sandbox).refused == ()
    sandbox.clear_calls()
    assert [result.status for result in sandbox.revert()] == [RevertStatus.REVERTED]
    assert sandbox.list_writes() == ["EnableRule"]
    events.put_rule(**rule | {"ScheduleExpression": "rate(2 days)"})
    assert "iam:PassRole" in plan(sandbox).refused[0].reason
