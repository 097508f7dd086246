"""A dry run sends no write, never waits, and shows which access the real requests need."""

import json
from collections.abc import Sequence
from functools import partial
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.gate.iam.permission_check import RevertGrants, check_access
from driftwarden.read.api import create_read_context
from driftwarden.remediation.apply.verification import WriteVerifier
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.step import ResourcePlan
from driftwarden.remediation.write.cloud_control.patch import Patch
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.sender import DryRunSender
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.stubs import Requests
from tests.support.scanners import make_record, make_scanner, rescan_offline

ROLE = "arn:aws:iam::111122223333:role/orders"
KEY = "arn:aws:kms:eu-west-1:111122223333:key/a"


def plan(
    record: ResourceState, edits: dict[str, Any], siblings: Sequence[ResourceState] = (), **grants: Any
) -> ResourcePlan:
    scanner, settings = make_scanner(record, siblings, "report"), ScanSettings(strict=False)
    result = rescan_offline(scanner, record, {**record.properties, **edits}, settings)
    return plan_resource(result, scanner, settings, None, partial(check_access, RevertGrants(**grants)))


def get_advice(planned: ResourcePlan) -> str:
    step, refusals = planned
    texts = [refusal.reason for refusal in refusals]
    if step:
        texts += [*step.step.warnings, *(text for item in step.step.changes for text in item.warnings)]
    return " ".join(text for text in texts if "the revert role may not be allowed" in text or not step)


def test_writer_gets_a_response_without_sending_or_waiting(requests: tuple[Requests, Any]) -> None:
    record = make_record("IAM::ManagedPolicy", {})
    read = create_read_context(record, make_scanner(record, (), "report").access, {})
    update = UpdateContext(read, sender=DryRunSender(), desired={}, live={}, drifted=frozenset())
    policy = {"PolicyArn": "arn:aws:iam::111122223333:policy/it"}
    version = update.call("CreatePolicyVersion", {**policy, "PolicyDocument": "{}"})["PolicyVersion"]
    assert not update.poll(lambda: pytest.fail("polled"))
    update.call("DeletePolicyVersion", {**policy, "VersionId": version["VersionId"]})
    assert [item.action for item in update.requests] == ["iam:CreatePolicyVersion", "iam:DeletePolicyVersion"]
    with pytest.raises(UpdateFailed, match=r"validation failed$"):
        update.call("CreatePolicyVersion", policy)
    assert requests[0] == []


def test_refused_property_leaves_the_others_in_the_plan() -> None:
    record = make_record("Logs::LogGroup", {"RetentionInDays": ["x"], "KmsKeyId": KEY})
    step, (refusal,) = plan(record, {"RetentionInDays": 7, "KmsKeyId": f"{KEY}b"})
    assert step
    assert step.step.properties == ("KmsKeyId",)
    assert "validation failed" in refusal.reason


def test_dependent_that_cloud_control_cannot_send_blocks_its_cause(monkeypatch: pytest.MonkeyPatch) -> None:
    refused = Patch(refused={"DatapointsToAlarm": "it cannot be sent"})
    monkeypatch.setattr("driftwarden.remediation.write.update.build_patch", lambda *_, **__: refused)
    record = make_record("CloudWatch::Alarm", {"EvaluationPeriods": 2}, provisioned_by="cc-api")
    step, (refusal,) = plan(record, {"EvaluationPeriods": 5, "DatapointsToAlarm": 3})
    assert (step, refusal.reason) == (None, "it cannot be sent")


def test_secret_role_is_not_named_in_the_advice() -> None:
    declared = {"RoleArn": "***", "ScheduleExpression": "rate(1 day)"}
    record = make_record("Events::Rule", declared, declared, no_echo_leaves=(("RoleArn",),))
    _, (refusal,) = plan(record, {"RoleArn": f"{ROLE}-planted-secret", "ScheduleExpression": "rate(2 days)"})
    assert "iam:PassRole" in refusal.reason
    assert "planted-secret" not in json.dumps(refusal.to_dict())


@pytest.mark.parametrize(
    ("kind", "declared", "edits", "advised"),
    [
        ("Lambda::Alias", {"Description": "a"}, {"Description": "b"}, []),
        ("Cognito::UserPoolClient", {"ClientName": "a"}, {"ClientName": "b"}, []),
        ("ElasticLoadBalancingV2::ListenerRule", {"Priority": 1}, {"Priority": 2}, []),
        ("ApiGateway::RestApi", {"Description": "a"}, {"Description": "b"}, []),
        ("Logs::SubscriptionFilter", {"FilterPattern": "a"}, {"FilterPattern": "b"}, []),
        (
            "Logs::SubscriptionFilter",
            {"FilterPattern": "a", "RoleArn": ROLE},
            {"FilterPattern": "b"},
            ["iam:PassRole"],
        ),
        (
            "Lambda::Alias",
            {"ProvisionedConcurrencyConfig": {"ProvisionedConcurrentExecutions": 1}},
            {"ProvisionedConcurrencyConfig": {"ProvisionedConcurrentExecutions": 2}},
            ["lambda:DeleteProvisionedConcurrencyConfig", "lambda:PutProvisionedConcurrencyConfig"],
        ),
        (
            "SecretsManager::ResourcePolicy",
            {"ResourcePolicy": {"Id": "a"}},
            {"ResourcePolicy": {"Id": "b"}},
            ["secretsmanager:GetResourcePolicy"],
        ),
        ("Glue::Workflow", {"Name": "it", "Description": "a"}, {"Description": "b"}, ["glue:UpdateWorkflow"]),
        ("IAM::InstanceProfile", {"Roles": ["a"]}, {"Roles": ["b"]}, ["iam:PassRole"]),
        ("SNS::Subscription", {"SubscriptionRoleArn": ROLE}, {"SubscriptionRoleArn": ""}, ["iam:PassRole"]),
        ("Lambda::Function", {"Role": ROLE, "Timeout": 3}, {"Timeout": 9}, []),
    ],
)
def test_advice_names_exactly_what_the_default_role_lacks(
    kind: str, declared: dict[str, Any], edits: dict[str, Any], advised: list[str]
) -> None:
    record = make_record(kind, declared)
    planned = plan(record, edits)
    if advised:
        assert planned[0] is None
        assert f"`extra_write_actions = {json.dumps(advised)}`" in get_advice(planned)
        planned = plan(record, edits, extra_actions=advised)
    assert get_advice(planned) == ""


@pytest.mark.parametrize(("roles", "is_planned"), [({}, True), ({"TaskRoleArn": ROLE}, False)])
def test_task_definition_needs_pass_role_only_with_a_role(roles: dict[str, str], is_planned: bool) -> None:
    task = make_record("ECS::TaskDefinition", roles, logical_id="Task", physical_id="orders:1")
    service = make_record("ECS::Service", {"TaskDefinition": "orders:1"}, physical_id="cluster|orders")
    planned = plan(service, {"TaskDefinition": "orders:2"}, [task])
    assert (planned[0] is not None, get_advice(planned) == "") == (is_planned, is_planned)


def test_key_actions_are_only_a_warning_because_the_key_policy_can_allow_them() -> None:
    planned = plan(make_record("Lambda::Function", {"KmsKeyArn": KEY}), {"KmsKeyArn": ""})
    assert planned[0]
    assert "may not be allowed" in get_advice(planned)


VARIABLES = {"Environment": {"Variables": {"LEVEL": "info"}}}
EDITED_VARIABLES = {"Environment": {"Variables": {"LEVEL": "debug"}}}
ENCRYPTION = {"EncryptionConfiguration": {"Type": "CUSTOMER_MANAGED_KMS_KEY", "KmsKeyId": KEY}}


@pytest.mark.parametrize(
    ("kind", "declared", "edits", "advised"),
    [
        ("Lambda::Function", {**VARIABLES, "KmsKeyArn": KEY}, EDITED_VARIABLES, "kms:Encrypt"),
        ("Lambda::Function", {**VARIABLES, "KmsKeyArn": KEY, "Timeout": 3}, {"Timeout": 9}, ""),
        ("Lambda::Function", VARIABLES, EDITED_VARIABLES, ""),
        ("Lambda::Function", {"KmsKeyArn": ""}, {"KmsKeyArn": KEY}, '= ["kms:Decrypt"]'),
        (
            "StepFunctions::StateMachine",
            {**ENCRYPTION, "DefinitionString": '{"StartAt": "A"}'},
            {"DefinitionString": '{"StartAt": "B"}'},
            "kms:GenerateDataKey",
        ),
        (
            "Events::EventBus",
            {"KmsKeyIdentifier": KEY, "Description": "a"},
            {"Description": "b"},
            "kms:Decrypt",
        ),
        (
            "Events::EventBus",
            {"KmsKeyIdentifier": "alias/aws/a", "Description": "a"},
            {"Description": "b"},
            "",
        ),
    ],
)
def test_write_under_a_customer_key_warns_about_the_key_actions(
    kind: str, declared: dict[str, Any], edits: dict[str, Any], advised: str
) -> None:
    planned = plan(make_record(kind, declared), edits)
    assert planned[0]
    assert advised in get_advice(planned)
    assert bool(get_advice(planned)) is bool(advised)


@pytest.mark.parametrize(
    ("declared", "advised"),
    [
        (KEY, ["kms:Decrypt", "kms:Encrypt", "kms:GenerateDataKey"]),
        ("", ["kms:Decrypt"]),
    ],
)
def test_key_of_a_secret_is_refused_if_its_versions_would_keep_the_other_key(
    declared: str, advised: list[str]
) -> None:
    record = make_record("SecretsManager::Secret", {"KmsKeyId": declared})
    step, (refusal,) = plan(record, {"KmsKeyId": f"{KEY}b"})
    assert step is None
    assert f"`extra_write_actions = {json.dumps(advised)}`" in refusal.reason
    step, refusals = plan(record, {"KmsKeyId": f"{KEY}b"}, extra_actions=advised)
    assert (bool(step), refusals) == (True, [])


EDGE = [
    {"EventType": "viewer-request", "LambdaFunctionARN": "arn:aws:lambda:us-east-1:111122223333:function:a:1"}
]


@pytest.mark.parametrize(("is_default", "provisioned_by"), [(True, "sdk"), (False, "sdk"), (True, "cc-api")])
@pytest.mark.parametrize(
    ("desired", "live", "is_refused"), [(EDGE, [], True), (EDGE, EDGE, False), ([], EDGE, False)]
)
def test_edge_function_is_refused_because_no_setting_allows_it(
    is_default: bool, provisioned_by: str, desired: list[Any], live: list[Any], is_refused: bool
) -> None:
    def build_config(associations: list[Any]) -> dict[str, Any]:
        behavior = {"LambdaFunctionAssociations": associations}
        if is_default:
            return {"DistributionConfig": {"DefaultCacheBehavior": behavior}}
        return {"DistributionConfig": {"CacheBehaviors": [behavior]}}

    record = make_record("CloudFront::Distribution", {}, provisioned_by=provisioned_by)
    update = UpdateContext(
        create_read_context(record, make_scanner(record, (), "report").access, {}),
        sender=DryRunSender(),
        desired=build_config(desired),
        live=build_config(live),
        drifted=frozenset({"DistributionConfig"}),
    )
    refusal = check_access(RevertGrants(), update, str)
    assert ("lambda:EnableReplication*, which no setting can grant" in str(refusal)) is is_refused
    assert bool(refusal) is is_refused


@pytest.mark.parametrize(("factors", "remaining"), [([], []), (["SOFTWARE_TOKEN_MFA"], [("EnabledMfas",)])])
def test_dependent_field_is_verified(factors: list[str], remaining: list[tuple[str]]) -> None:
    record = make_record("Cognito::UserPool", {"MfaConfiguration": "OFF"})
    live = {"MfaConfiguration": "OPTIONAL", "EnabledMfas": ["SOFTWARE_TOKEN_MFA"]}
    scanner = make_scanner(record, (), "report")
    baseline = rescan_offline(scanner, record, live, ScanSettings(strict=False)).compared.resolved_baseline
    assert baseline
    desired = DesiredProperties(values={**live, **record.properties}, drifted=frozenset(record.properties))
    complete = add_dependents(record.resource_type, desired, live)
    verifier = WriteVerifier(
        record=record,
        baseline=baseline,
        context=scanner.context,
        before=live,
        desired=complete.expected,
        drifted=frozenset(),
        sent=complete.desired.drifted,
        removed=frozenset(),
        dependents=complete.dependents,
    )
    check = verifier.verify({"MfaConfiguration": "OFF", "EnabledMfas": factors})
    assert [finding.path[:1] for finding in check.remaining] == remaining
