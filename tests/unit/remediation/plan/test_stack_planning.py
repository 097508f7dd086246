"""Plans that depend on the stack's other resources, and the deleted attachments that a revert puts back."""

import json
from collections.abc import Callable
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import Any

import pytest

from driftwarden.core.findings import DriftPolicy, StackReport
from driftwarden.core.model import Acceptance, DeletedResource, LiveResource, ReadFailure, ResourceState
from driftwarden.core.selector import ResourceSelector
from driftwarden.gate.iam.resource_arns import ArnScope
from driftwarden.gate.iam.session_policy import build_grants
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.plan.planner import plan_resource, plan_stack
from driftwarden.remediation.plan.recreation import prepare_recreation
from driftwarden.remediation.write.sender import LiveSender
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.scan.evaluate.mentions import StackNames
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, rescan_resource
from tests.support.reverts.stubs import CLIENTS, NO_DELAYS, Requests
from tests.support.scanners import REF, make_record, make_scanner

ACCOUNT = "111122223333"
HERE = f"eu-west-1:{ACCOUNT}"
URL = f"https://sqs.eu-west-1.amazonaws.com/{ACCOUNT}/orders"
GONE = DeletedResource()
ALLOW = {"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}
DENY = {"Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]}
SECRET = "Vb27kQe90sLm4431"

QUEUE = make_record("SQS::Queue", {}, logical_id="Queue", physical_id=URL)
BUCKET = make_record("S3::Bucket", {}, logical_id="Bucket", physical_id="files")
TASK = make_record(
    "ECS::TaskDefinition", {}, logical_id="Task", physical_id=f"arn:aws:ecs:{HERE}:task-definition/web:3"
)
ROLE = make_record("IAM::Role", {"RoleName": "worker"}, logical_id="Role", physical_id="worker")
OTHERS = (
    make_record("S3::BucketPolicy", {"Bucket": "files"}, logical_id="Policy", physical_id="files"),
    make_record(
        "EC2::SecurityGroup", {"VpcId": "vpc-0123abcd"}, logical_id="Group", physical_id="sg-0123abcd"
    ),
    make_record(
        "EC2::Route",
        {"RouteTableId": "rtb-0123abcd", "DestinationCidrBlock": "0.0.0.0/0"},
        physical_id="rtb-0123abcd|0.0.0.0/0",
    ),
)

Planner = Callable[..., PlanContent]


@pytest.fixture
def plan(monkeypatch: pytest.MonkeyPatch, requests: Any) -> Planner:
    """Plan a stack of (record, live properties or read result) pairs, of which only the first is scanned."""

    def run(
        *resources: tuple[ResourceState, Any], only: str = "", acceptances: tuple[Acceptance, ...] = ()
    ) -> PlanContent:
        reads = {
            r.logical_id: LiveResource(live) if isinstance(live, dict) else live for r, live in resources
        }
        for module in ("scan.resource.scanner", "read.api"):
            monkeypatch.setattr(f"driftwarden.{module}.run_read", lambda read: reads[read.record.logical_id])
        monkeypatch.setattr("driftwarden.scan.resource.scanner.find_parent_type", lambda _: None)
        subject, *siblings = (record for record, _ in resources)
        scanner = make_scanner(subject, siblings, "report", *acceptances)
        settings = ScanSettings(only=ResourceSelector.parse([only] if only else []), strict=False)
        result = rescan_resource(scanner, subject, settings)
        report = StackReport(
            ref=REF, findings=result.findings, resources=(), policy=DriftPolicy(strict=False)
        )
        return plan_stack(
            StackScanDetails(scanner=scanner, settings=settings, results=(result,), report=report)
        )

    return run


def environment(**variables: str) -> dict[str, Any]:
    return {"Environment": {"Variables": variables}}


@pytest.mark.parametrize(
    ("value", "named"),
    [
        (URL, "Queue"),
        ("orders", "Queue"),
        (f"arn:aws:sqs:{HERE}:orders", "Queue"),
        (json.dumps({"Statement": [{"Resource": ["arn:aws:s3:::files/*"]}]}), "Bucket"),
        ("s3://files/in", "Bucket"),
        ("files.s3.eu-west-1.amazonaws.com", "Bucket"),
        ("files", "Bucket"),
        (TASK.physical_id, "Task"),
        ("web:3", "Task"),
        (f"arn:aws:iam::{ACCOUNT}:role/service/worker", "Role"),
        ("sg-99999999,sg-0123abcd", "Group"),
        (f"{URL}-new", ""),
        (f"arn:aws:sns:{HERE}:orders", ""),
        ("arn:aws:sqs:eu-west-1:999999999999:orders", ""),
        (f"arn:aws:iam::{ACCOUNT}:user/worker", ""),
        ("arn:aws:s3:::other/files", ""),
        (f"{TASK.physical_id}0", ""),
        ("all open orders", ""),
        (["0.0.0.0/0", "rtb-0123abcd", "vpc-0123abcd"], ""),
    ],
)
def test_resources_are_named_by_id_name_url_or_arn(value: Any, named: str) -> None:
    names = StackNames({r.logical_id: r for r in (QUEUE, BUCKET, TASK, ROLE, *OTHERS)}, "eu-west-1", ACCOUNT)
    author = make_record("Lambda::Function", {}, logical_id="Author")
    assert " ".join(record.logical_id for record in names.list_named(value, author)) == named


def test_shared_name_means_the_dependency() -> None:
    table = make_record("DynamoDB::Table", {}, logical_id="Table", physical_id="orders")
    names = StackNames({"Queue": QUEUE, "Table": table}, "eu-west-1", ACCOUNT)
    assert names.list_named("orders", make_record("Lambda::Function", {}, dependencies=("Table",))) == [table]


@pytest.mark.parametrize(
    ("kind", "key"),
    [("IAM::Policy", "PolicyName"), ("ApiGateway::Stage", "StageName"), ("Lambda::Alias", "Name")],
)
def test_name_that_is_unique_only_in_its_parent_needs_a_dependency(kind: str, key: str) -> None:
    other = make_record(kind, {key: "prod"}, logical_id="Other")
    names = StackNames({"Other": other}, "eu-west-1", ACCOUNT)
    assert names.list_named("prod", make_record("Lambda::Function", {})) == []
    assert names.list_named("prod", make_record("Lambda::Function", {}, dependencies=("Other",))) == [other]


def test_inline_policy_names_nothing_by_its_own_name() -> None:
    policy = make_record("IAM::Policy", {"PolicyName": "orders", "Roles": ["worker"]})
    names = StackNames({"Queue": QUEUE, "Role": ROLE}, "eu-west-1", ACCOUNT)
    assert names.list_named(policy.properties, policy) == [ROLE]


def test_unselected_deleted_resource_blocks_only_the_value_that_names_it(plan: Planner) -> None:
    function = make_record("Lambda::Function", environment(QUEUE=URL, LOG="info"))
    planned = plan((function, environment(QUEUE=f"{URL}-new", LOG="debug")), (QUEUE, GONE), only="It")
    assert [change.path for change in planned.resources[0].changes] == ["Environment.Variables.LOG"]
    assert "refers to Queue, which was deleted or is scheduled for deletion" in planned.refused[0].reason


def test_refusal_does_not_call_a_scheduled_deletion_a_deletion(plan: Planner) -> None:
    planned = plan((make_record("KMS::Key", {}), DeletedResource(is_scheduled=True)))
    assert planned.refused[0].reason.startswith("the resource was scheduled for deletion. First try to")


def test_deregistered_task_definition_is_not_restored(plan: Planner) -> None:
    service = make_record("ECS::Service", {"TaskDefinition": TASK.physical_id})
    planned = plan((service, {"TaskDefinition": TASK.physical_id.replace(":3", ":4")}), (TASK, GONE))
    assert (planned.resources, "refers to Task" in planned.refused[0].reason) == ((), True)


def test_unreadable_resource_gives_a_warning(plan: Planner) -> None:
    function = make_record("Lambda::Function", environment(QUEUE=URL))
    (step,) = plan((function, environment(QUEUE="other")), (QUEUE, ReadFailure(reason="denied"))).resources
    assert any("Queue, which could not be read" in text for text in step.warnings)


@pytest.mark.parametrize("read", [GONE, {}])
def test_managed_policy_that_replaced_a_deleted_inline_one_is_kept(plan: Planner, read: Any) -> None:
    declared = {"PolicyName": "own", "PolicyDocument": ALLOW, "Roles": ["worker"]}
    policy = make_record("IAM::Policy", declared, logical_id="Policy", physical_id="own")
    live = {"RoleName": "worker", "ManagedPolicyArns": ["arn:aws:iam::aws:policy/ReadOnlyAccess"]}
    (item,) = plan((ROLE, live), (policy, read)).removals[0].items
    assert ("may replace" in item.safeguard) is (read is GONE)


def test_added_tag_does_not_replace_a_deleted_inline_policy(plan: Planner) -> None:
    declared = {"PolicyName": "own", "PolicyDocument": ALLOW, "Roles": ["worker"]}
    policy = make_record("IAM::Policy", declared, logical_id="Policy", physical_id="own")
    live = {"RoleName": "worker", "Tags": [{"Key": "team", "Value": "a"}]}
    (item,) = plan((ROLE, live), (policy, GONE)).removals[0].items
    assert not item.safeguard


def test_variable_that_replaced_a_deleted_target_is_kept(plan: Planner) -> None:
    function = make_record("Lambda::Function", environment(QUEUE=URL), environment(QUEUE=URL))
    (step,) = plan((function, environment(NEW_QUEUE=f"{URL}-new")), (QUEUE, GONE)).resources
    assert ["may replace" in change.safeguard for change in step.changes] == [True]


@pytest.mark.parametrize(
    ("kind", "inputs", "is_kept"),
    [
        ("Custom::Callout", {"Settings": json.dumps({"bucket": "files"})}, True),
        ("AWS::CloudFormation::CustomResource", {"Target": "arn:aws:s3:::files"}, True),
        ("Custom::Callout", {"Target": "other", "ServiceToken": "files"}, False),
        ("Custom::S3AutoDeleteObjects", {"BucketName": "files"}, False),
        (
            "Custom::AWS",
            {"Create": {"service": "S3", "action": "listObjects", "parameters": {"Bucket": "files"}}},
            False,
        ),
    ],
)
def test_target_of_an_unknown_custom_resource_is_reverted_only_by_path(
    plan: Planner, kind: str, inputs: Any, is_kept: bool
) -> None:
    hook = ResourceState(logical_id="Hook", resource_type=kind, physical_id="hook", properties=inputs)
    bucket = replace(BUCKET, properties={"VersioningConfiguration": {"Status": "Enabled"}})
    stack: Any = (bucket, {"VersioningConfiguration": {"Status": "Suspended"}}), (hook, {})
    (change,) = plan(*stack).resources[0].changes
    assert ["custom resource Hook" in text for text in (change.reason, change.safeguard)] == [is_kept] * 2
    assert not plan(*stack, only=f"Bucket:{change.path}").resources[0].changes[0].safeguard


def make_policy(document: Any, **fields: Any) -> ResourceState:
    return make_record("S3::BucketPolicy", {"Bucket": "files", "PolicyDocument": document}, **fields)


@pytest.mark.parametrize(
    ("document", "only", "is_kept"), [(ALLOW, "", True), (ALLOW, "It", False), (DENY, "", False)]
)
def test_deleted_grant_is_put_back_only_if_selected(
    plan: Planner, document: Any, only: str, is_kept: bool
) -> None:
    (change,) = plan((make_policy(document), GONE), only=only).resources[0].changes
    assert (change.path, "incident response" in change.safeguard) == ("", is_kept)


def test_grant_that_one_role_lost_is_put_back_only_if_selected(plan: Planner) -> None:
    declared = {"PolicyName": "it", "PolicyDocument": ALLOW, "Roles": ["web", "worker"]}
    (change,) = (
        plan((make_record("IAM::Policy", declared), declared | {"Roles": ["web"]})).resources[0].changes
    )
    assert "incident response" in change.safeguard


def test_attachment_gets_the_declared_value_and_the_plan_names_the_accepted_change(plan: Planner) -> None:
    accepted = Acceptance(
        id="1", path=("PolicyDocument",), value=DENY, accepted_by="me", accepted_at="2026-01-01T00:00:00Z"
    )
    policy = replace(make_policy({"Statement": []}), cdkd_capture={"PolicyDocument": ALLOW})
    planned = plan((policy, GONE), acceptances=(accepted,))
    (change,) = planned.resources[0].changes
    assert (change.to["PolicyDocument"], bool(change.safeguard)) == ({"Statement": []}, True)
    assert any("the change that was accepted earlier is undone too" in risk.reason for risk in planned.risks)


@pytest.mark.parametrize("resource", ["***", "{{unknown:Table.Arn}}", "arn:aws:s3:::files"])
def test_attachment_with_an_unusable_value_is_not_put_back(plan: Planner, resource: str) -> None:
    document = {"Statement": [{"Effect": "Deny", "Action": "*", "Resource": resource}]}
    policy = make_record("IAM::Policy", {"PolicyName": "it", "Roles": ["worker"], "PolicyDocument": document})
    planned = plan((policy, GONE), (BUCKET, GONE))
    assert (len(planned.resources), len(planned.refused)) == (0, 1)


def test_plan_for_an_attachment_has_no_secret(plan: Planner) -> None:
    declared = {"FunctionName": "skill", "Action": "lambda:InvokeFunction", "Principal": "alexa"}
    planned = plan((make_record("Lambda::Permission", declared | {"EventSourceToken": SECRET}), GONE))
    assert planned.resources
    assert SECRET not in json.dumps(planned.to_dict())


@pytest.mark.parametrize(
    ("kind", "physical_id", "declared", "action", "arn"),
    [
        ("S3::BucketPolicy", "files", {"Bucket": "files"}, "s3:PutBucketPolicy", "s3:::files"),
        (
            "IAM::Policy",
            "p",
            {"PolicyName": "p", "Roles": ["r"]},
            "iam:PutRolePolicy",
            f"iam::{ACCOUNT}:role/r",
        ),
        (
            "IAM::UserPolicy",
            "p|u",
            {"PolicyName": "p", "UserName": "u"},
            "iam:PutUserPolicy",
            f"iam::{ACCOUNT}:user/u",
        ),
        ("SQS::QueuePolicy", URL, {"Queues": [URL]}, "sqs:SetQueueAttributes", f"sqs:{HERE}:orders"),
        ("SQS::QueueInlinePolicy", URL, {"Queue": URL}, "sqs:SetQueueAttributes", f"sqs:{HERE}:orders"),
        (
            "SNS::TopicInlinePolicy",
            f"arn:aws:sns:{HERE}:t",
            {"TopicArn": f"arn:aws:sns:{HERE}:t"},
            "sns:SetTopicAttributes",
            f"sns:{HERE}:t",
        ),
        (
            "SecretsManager::ResourcePolicy",
            f"arn:aws:secretsmanager:{HERE}:secret:s-AbCdEf",
            {"SecretId": "s", "ResourcePolicy": DENY},
            "secretsmanager:PutResourcePolicy",
            f"secretsmanager:{HERE}:secret:s-AbCdEf",
        ),
        (
            "Lambda::Permission",
            "f|sid",
            {"FunctionName": "f", "Action": "lambda:InvokeFunction", "Principal": int(ACCOUNT)},
            "lambda:AddPermission",
            f"lambda:{HERE}:function:f",
        ),
        (
            "Lambda::EventInvokeConfig",
            "f|live",
            {"FunctionName": "f", "Qualifier": "live", "MaximumRetryAttempts": "0"},
            "lambda:PutFunctionEventInvokeConfig",
            f"lambda:{HERE}:function:f:live",
        ),
        (
            "EC2::VPCGatewayAttachment",
            "igw-1|vpc-1",
            {"InternetGatewayId": "igw-1", "VpcId": "vpc-1"},
            "ec2:AttachInternetGateway",
            f"ec2:{HERE}:internet-gateway/igw-1 ec2:{HERE}:vpc/vpc-1",
        ),
        (
            "EC2::VPCGatewayAttachment",
            "VPN|vpc-1",
            {"VpnGatewayId": "vgw-1", "VpcId": "vpc-1"},
            "ec2:AttachVpnGateway",
            f"ec2:{HERE}:vpn-gateway/vgw-1 ec2:{HERE}:vpc/vpc-1",
        ),
        (
            "EC2::Route",
            "rtb-1|0.0.0.0/0",
            {"RouteTableId": "rtb-1", "DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
            "ec2:CreateRoute",
            f"ec2:{HERE}:route-table/rtb-1",
        ),
    ],
)
def test_attachment_is_put_back_with_one_valid_request_that_its_session_allows(
    plan: Planner,
    requests: tuple[Requests, Any],
    kind: str,
    physical_id: str,
    declared: Any,
    action: str,
    arn: str,
) -> None:
    has_document = kind.endswith("Policy") and "ResourcePolicy" not in declared
    record = make_record(
        kind, declared | ({"PolicyDocument": DENY} if has_document else {}), physical_id=physical_id
    )
    assert plan((record, GONE)).resources
    scanner, settings = make_scanner(record, (), "report"), ScanSettings(strict=False)
    result = prepare_recreation(rescan_resource(scanner, record, settings), scanner)
    planned, _ = plan_resource(result, scanner, settings)
    assert planned and result.compared.read_context
    values, drifted = planned.desired.values, planned.desired.drifted
    apply_update(
        UpdateContext(
            result.compared.read_context,
            sender=LiveSender(CLIENTS, NO_DELAYS),
            desired=values,
            live={},
            drifted=drifted,
        )
    )
    ((operation, request),) = (call for call in requests[0] if not call[0].startswith("Get"))
    assert (operation, request.get("StatementId", "sid")) == (action.partition(":")[2], "sid")
    granted = build_grants(record, ArnScope(partition="aws", region="eu-west-1", account=ACCOUNT))[action]
    assert "*" not in granted
    assert all(any(fnmatchcase(f"arn:aws:{own}", pattern) for pattern in granted) for own in arn.split())
