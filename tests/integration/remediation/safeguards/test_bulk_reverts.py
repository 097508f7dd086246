"""A bulk revert keeps what may be in use, and its plan shows approvers what they decide."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.selector import ResourceSelector
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.remediation.model.plan import PlanContent, PlanScope
from driftwarden.remediation.plan.risks import list_plan_warnings
from driftwarden.remediation.text.plans import render_revert_plan
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.bulk import ALLOW, DENY, add_records, list_items
from tests.support.reverts.iam_documents import TRUST
from tests.support.reverts.sandbox import BUCKET, REGION, Sandbox

QUEUE = f"arn:aws:sqs:{REGION}:123456789012:orders"


@pytest.fixture(autouse=True)
def scan_strictly(sandbox: Sandbox) -> None:
    sandbox.settings = ScanSettings(strict=True, undeclared="drift")


def put_policy(sandbox: Sandbox, name: str, document: Any) -> None:
    sandbox.client("iam").put_role_policy(
        RoleName="worker", PolicyName=name, PolicyDocument=json.dumps(document)
    )


def attach_policy(sandbox: Sandbox, document: Any) -> None:
    iam = sandbox.client("iam")
    arn = iam.create_policy(PolicyName="incident", PolicyDocument=json.dumps(document))["Policy"]["Arn"]
    iam.attach_role_policy(RoleName="worker", PolicyArn=arn)


def deploy_role(sandbox: Sandbox, *, observed: bool = True) -> None:
    sandbox.client("iam").create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps(TRUST))
    put_policy(sandbox, "own", ALLOW)
    properties = {
        "AssumeRolePolicyDocument": TRUST,
        "Policies": [{"PolicyName": "own", "PolicyDocument": ALLOW}],
    }
    sandbox.record("Role", "AWS::IAM::Role", "worker", properties, observed=observed)


def tag_role(sandbox: Sandbox, key: str, value: str = "x") -> None:
    sandbox.client("iam").tag_role(RoleName="worker", Tags=[{"Key": key, "Value": value}])


def replace_access_key(sandbox: Sandbox) -> None:
    sandbox.client("iam").create_user(UserName="ci")
    sandbox.record("User", "AWS::IAM::User", "ci", {"UserName": "ci"})
    sandbox.record("Key", "AWS::IAM::AccessKey", "deleted", {"UserName": "ci"}, observed=False)
    sandbox.client("iam").create_access_key(UserName="ci")


def replace_security_group_rule(sandbox: Sandbox) -> None:
    ec2, rule = sandbox.client("ec2"), {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443}
    group = ec2.create_security_group(GroupName="web", Description="d")["GroupId"]
    sandbox.record("Group", "AWS::EC2::SecurityGroup", group, {"GroupDescription": "d"})
    declared = {"GroupId": group, "CidrIp": "10.0.0.0/24", **rule}
    sandbox.record("Rule", "AWS::EC2::SecurityGroupIngress", f"{group}|tcp|443|443", declared, observed=False)
    ec2.authorize_security_group_ingress(GroupId=group, CidrIp="10.0.0.0/16", **rule)


def add_rule_target(sandbox: Sandbox) -> None:
    events, target = sandbox.client("events"), {"Id": "own", "Arn": QUEUE}
    arn = events.put_rule(Name="tick", ScheduleExpression="rate(1 day)")["RuleArn"]
    events.put_targets(Rule="tick", Targets=[target])
    sandbox.record(
        "Rule", "AWS::Events::Rule", arn, {"ScheduleExpression": "rate(1 day)", "Targets": [target]}
    )
    events.put_targets(Rule="tick", Targets=[{**target, "Id": "added"}])


def add_notification(sandbox: Sandbox) -> None:
    s3 = sandbox.client("s3")
    s3.create_bucket(Bucket="uploads")
    sandbox.record("Bucket", "AWS::S3::Bucket", "uploads", {"BucketName": "uploads"})
    trigger = {"LambdaFunctionArn": QUEUE.replace("sqs", "lambda"), "Events": ["s3:ObjectCreated:*"]}
    s3.put_bucket_notification_configuration(
        Bucket="uploads", NotificationConfiguration={"LambdaFunctionConfigurations": [trigger]}
    )


def swap_denial(sandbox: Sandbox) -> None:
    iam, name = sandbox.client("iam"), {"GroupName": "staff"}
    narrow = {**DENY, "Statement": [{"Effect": "Deny", "Action": "s3:DeleteBucket", "Resource": "*"}]}
    iam.create_group(**name)
    iam.put_group_policy(**name, PolicyName="limits", PolicyDocument=json.dumps(narrow))
    policies = [{"PolicyName": "limits", "PolicyDocument": narrow}]
    sandbox.record("Group", "AWS::IAM::Group", "staff", {"Policies": policies})
    iam.put_group_policy(**name, PolicyName="limits", PolicyDocument=json.dumps(DENY))


def render(plan: PlanContent) -> str:
    return "\n".join(
        line.text for line in render_revert_plan(plan, "select {}:{}".format, ResourceSelector())
    )


IN_USE: dict[str, tuple[Callable[[Sandbox], None], str]] = {
    "inline denial": (lambda s: put_policy(s, "AWSRevokeOlderSessions", DENY), "block on access"),
    "denial in a declared policy": (
        lambda s: put_policy(s, "own", {**ALLOW, "Statement": [*ALLOW["Statement"], *DENY["Statement"]]}),
        "block on access",
    ),
    "managed denial": (lambda s: attach_policy(s, DENY), "block on access"),
    "tool's tag": (lambda s: tag_role(s, "karpenter.sh/discovery"), "other automation"),
    "replaced key": (replace_access_key, "replace a declared resource"),
    "replaced rule": (replace_security_group_rule, "replace a declared resource"),
    "swapped denial": (swap_denial, "block on access"),
    "rule target": (add_rule_target, "traffic"),
    "bucket notification": (add_notification, "traffic"),
    "DNS record": (add_records, "traffic"),
}


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize("case", IN_USE)
def test_item_in_use_is_removed_only_by_path(sandbox: Sandbox, case: str, observed: bool) -> None:
    edit, reason = IN_USE[case]
    deploy_role(sandbox, observed=observed)
    edit(sandbox)
    put_policy(sandbox, "grant", ALLOW)
    assert [result.status for result in sandbox.revert(in_bulk=True)] == ["reverted"]

    plan = sandbox.plan()
    deletions = {location for location, item in list_items(plan).items() if not item.path}
    ((location, item),) = (pair for pair in list_items(plan).items() if pair[0] not in deletions)
    risks = [risk for risk in plan.risks if risk.path]
    assert reason in item.safeguard
    assert item.path in {risk.path for risk in risks}
    assert f"select {location}" in render(plan)
    assert [render(plan).count(risk.reason[1:]) for risk in risks if risk.reason != item.reason] in (
        [1],
        [1, 1],
    )

    sandbox.settings = ScanSettings(undeclared="drift", only=ResourceSelector.parse([location]), strict=False)
    assert [result.status for result in sandbox.revert(in_bulk=True)] == ["reverted"]
    assert list_items(sandbox.plan()).keys() <= deletions


def test_request_for_a_stack_leaves_safeguarded_items_out_of_the_plan(sandbox: Sandbox) -> None:
    deploy_role(sandbox)
    tag_role(sandbox, "ManagedBy")
    tag_role(sandbox, "plain")
    add_records(sandbox)
    plan = limit_plan(sandbox.plan(), PlanScope(removals=True))
    assert [(name, item.path) for name, item in plan.list_items()] == [("Role", "Tags.plain")]
    assert {entry.logical_id for entry in plan.refused} == {"Role", "Zone"}
    assert {risk.path for risk in plan.risks} <= {"Tags.plain"}


def test_attachments_are_kept_while_another_stack_is_deployed(sandbox: Sandbox) -> None:
    deploy_role(sandbox)
    put_policy(sandbox, "grant", ALLOW)
    attach_policy(sandbox, ALLOW)
    tag_role(sandbox, "plain")
    plan, lock = sandbox.plan(), {"Bucket": BUCKET, "Key": f"cdkd/New/{REGION}/lock.json"}
    sandbox.client("s3").put_object(**lock, Body=json.dumps({"operation": "deploy", "expiresAt": 1e15}))
    sandbox.clear_calls()
    (result,) = sandbox.revert(plan)
    assert (result.status, sandbox.list_writes()) == ("unresolvable", ["UntagRole"])
    assert "is being deployed" in result.reason

    sandbox.client("s3").delete_object(**lock)
    sandbox.revert(in_bulk=True)
    assert list_items(sandbox.plan()) == {}


def test_loss_of_a_masked_value_is_a_warning(sandbox: Sandbox) -> None:
    deploy_role(sandbox)
    tag_role(sandbox, "db_password", "Vb27kQe90sLm4431")
    tag_role(sandbox, "plain")
    plan = sandbox.plan()
    ((_, warning),) = list_plan_warnings(plan)
    assert "If Tags.db_password is removed: a masked value is lost" in warning
    assert "Vb27kQe90sLm4431" not in repr(plan.to_dict())


def test_plan_starts_with_the_most_severe_finding_and_shows_its_cause(sandbox: Sandbox) -> None:
    deploy_role(sandbox)
    add_records(sandbox, 3)
    put_policy(sandbox, "a-grant", ALLOW)
    padding = [{"Effect": "Allow", "Action": f"sqs:Get{n}", "Resource": "*"} for n in range(30)]
    put_policy(
        sandbox,
        "z-admin",
        {**ALLOW, "Statement": [*padding, {"Effect": "Allow", "Action": "*", "Resource": "*"}]},
    )
    text = render(sandbox.plan())
    assert (
        text.index("CRITICAL  administrator access")
        < text.index('"Action":"*"')
        < text.index("sqs:Get0")
        < text.index("- Policies.a-grant")
    )
    assert text.count("the name stops resolving") == 1
