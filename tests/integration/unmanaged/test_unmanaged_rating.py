"""The readers need only the id of an unmanaged resource, and only a dangerous one is critical."""

import json
from collections.abc import Iterator
from functools import partial
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import StackReport
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.settings import ScanSettings
from driftwarden.unmanaged.rating import build_state, select_differences, was_read
from driftwarden.unmanaged.watchlist import WATCHED_TYPES, UnmanagedResource
from tests.support.cli.runner import use_fake_credentials
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.tool_estate import REGION, build_policy
from tests.support.memory.unmanaged import PLACEHOLDER
from tests.support.scan.states import scan_states

SINCE = "2026-03-01T10:00:00Z"
MISSING_IN_MOTO = (
    "GetFunctionRecursionConfig",
    "GetFunctionScalingConfig",
    "GetRuntimeManagementConfig",
    "ListFunctionUrlConfigs",
    "ListServiceSpecificCredentials",
)


def create_resources(*, is_public: bool) -> dict[str, str]:
    """Return the physical ids by type."""
    principal = "*" if is_public else f"arn:aws:iam::{ACCOUNT}:root"
    network = "0.0.0.0/0" if is_public else "10.0.0.0/16"

    def allow(action: str, **fields: str) -> str:
        return json.dumps(build_policy(Principal={"AWS": principal}, Action=action, **fields))

    ec2, s3, sns, secrets, functions = map(boto3.client, ("ec2", "s3", "sns", "secretsmanager", "lambda"))
    role = boto3.client("iam").create_role(RoleName="shop", AssumeRolePolicyDocument=allow("sts:AssumeRole"))
    group = ec2.create_security_group(GroupName="shop", Description="shop")["GroupId"]
    ec2.authorize_security_group_ingress(
        GroupId=group, IpProtocol="tcp", FromPort=22, ToPort=22, CidrIp=network
    )
    s3.create_bucket(Bucket="shop")
    s3.put_bucket_policy(Bucket="shop", Policy=allow("s3:GetObject", Resource="arn:aws:s3:::shop/*"))
    topic = sns.create_topic(Name="shop")["TopicArn"]
    if is_public:
        sns.set_topic_attributes(
            TopicArn=topic, AttributeName="Policy", AttributeValue=allow("sns:*", Resource="*")
        )
    secret = secrets.create_secret(Name="shop", SecretString="text")["ARN"]
    secrets.put_resource_policy(SecretId=secret, ResourcePolicy=allow("secretsmanager:*", Resource="*"))
    functions.create_function(
        FunctionName="shop",
        Role=role["Role"]["Arn"],
        Runtime="python3.12",
        Handler="a.b",
        Code={"ZipFile": b"code"},
    )
    functions.add_permission(
        FunctionName="shop", StatementId="a", Action="lambda:InvokeFunction", Principal=principal
    )
    boto3.client("rds").create_db_instance(
        DBInstanceIdentifier="shop",
        DBInstanceClass="db.t4g.micro",
        Engine="postgres",
        PubliclyAccessible=is_public,
    )
    key = boto3.client("kms").create_key(Policy=allow("kms:*", Resource="*"))
    return {
        **dict.fromkeys(("IAM::Role", "S3::Bucket", "Lambda::Function", "RDS::DBInstance"), "shop"),
        "EC2::SecurityGroup": group,
        "SNS::Topic": topic,
        "SecretsManager::Secret": secret,
        "KMS::Key": key["KeyMetadata"]["KeyId"],
    }


@pytest.fixture(autouse=True)
def errors(monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, str]]:
    """Start moto. A test can add an error code for an operation."""
    use_fake_credentials(monkeypatch, REGION)
    call = BaseClient._make_api_call
    codes: dict[str, str] = {}

    def call_or_skip(client: Any, operation: str, request: Any) -> Any:
        if operation in MISSING_IN_MOTO:
            return {}
        if operation in codes:
            raise build_client_error(codes[operation], operation)
        return call(client, operation, request)

    monkeypatch.setattr(BaseClient, "_make_api_call", call_or_skip)
    with mock_aws():
        yield codes


def scan_resources(created: list[UnmanagedResource]) -> StackReport:
    resources = {resource.logical_id: resource for resource in created}
    settings = ScanSettings(
        undeclared="drift", select_differences=partial(select_differences, resources), strict=False
    )
    (report,) = scan_states(
        [build_state(PLACEHOLDER.ref, resources)], Clients(region=REGION), settings=settings
    )
    return report


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("is_public", "level"), [(True, "critical"), (False, "low")])
def test_only_public_resources_are_critical(is_public: bool, level: str) -> None:
    created = [
        UnmanagedResource(type=f"AWS::{name}", physical_id=physical_id, since=SINCE)
        for name, physical_id in create_resources(is_public=is_public).items()
    ]
    report = scan_resources(created)
    assert [resource.reason for resource in report.resources if resource.cause] == []
    assert {item.logical_id: item.severity.level for item in report.findings} == dict.fromkeys(
        (resource.logical_id for resource in created), level
    )


def create_user(route: str, action: str) -> UnmanagedResource:
    """Create a user who is allowed an action only through a group or a customer managed policy."""
    iam = boto3.client("iam")
    document = json.dumps(build_policy(Action=action, Resource="*"))
    policy = iam.create_policy(PolicyName="logs", PolicyDocument=document)["Policy"]["Arn"]
    iam.create_user(UserName="backup")
    iam.create_group(GroupName="team")
    iam.add_user_to_group(GroupName="team", UserName="backup")
    if route == "policy":
        iam.attach_user_policy(UserName="backup", PolicyArn=policy)
    elif route == "policy of a group":
        iam.attach_group_policy(GroupName="team", PolicyArn=policy)
    else:
        iam.put_group_policy(GroupName="team", PolicyName="logs", PolicyDocument=document)
    return UnmanagedResource(type="AWS::IAM::User", physical_id="backup", since=SINCE)


@pytest.mark.parametrize("route", ["policy", "policy of a group", "group"])
@pytest.mark.parametrize(
    ("action", "rules"), [("*", ["A-ADMIN", "U-USER"]), ("logs:PutLogEvents", ["U-USER"])]
)
def test_user_is_rated_by_its_groups_and_policies(route: str, action: str, rules: list[str]) -> None:
    report = scan_resources([create_user(route, action)])
    assert [finding.severity.rule for finding in report.findings] == rules


@pytest.mark.parametrize("code", ["AccessDenied", "ServiceFailure"])
@pytest.mark.parametrize("route", ["policy", "policy of a group"])
def test_user_with_an_unreadable_policy_is_not_rated(errors: dict[str, str], route: str, code: str) -> None:
    errors["GetPolicyVersion"] = code
    (resource,) = scan_resources([create_user(route, "*")]).resources
    assert not was_read(resource)


def test_unreadable_policy_hides_no_other_critical_value(errors: dict[str, str]) -> None:
    user = create_user("group", "*")
    boto3.client("iam").attach_user_policy(UserName="backup", PolicyArn=f"arn:aws:iam::{ACCOUNT}:policy/logs")
    errors["GetPolicyVersion"] = "AccessDenied"
    report = scan_resources([user])
    assert [finding.path for finding in report.findings] == [("Groups", "team"), ("Unmanaged",)]
    assert [gap.path[0] for gap in report.resources[0].gaps if gap.fixable] == ["ManagedPolicyArns"]


def test_watched_types_are_located_by_their_id() -> None:
    declarations = filter(None, map(get_declaration, WATCHED_TYPES))
    assert [declaration.name for declaration in declarations if declaration.located_by] == []


def test_user_that_a_stack_left_behind_is_not_new() -> None:
    user = create_user("group", "logs:PutLogEvents").model_copy(update={"former_stack": "Shop"})
    assert [finding.severity.rule for finding in scan_resources([user]).findings] == ["U-RETAINED"]


def test_role_of_a_service_account_with_an_unreadable_policy_is_not_rated(errors: dict[str, str]) -> None:
    issuer = "oidc.eks.eu-west-1.amazonaws.com/id/5F1C0E7A9B3D42868AC4E0B7D2916F35"
    trust = build_policy(
        Principal={"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/{issuer}"},
        Action="sts:AssumeRoleWithWebIdentity",
        Condition={"StringEquals": {f"{issuer}:sub": "system:serviceaccount:shop:worker"}},
    )
    iam = boto3.client("iam")
    iam.create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps(trust))
    document = json.dumps(build_policy(Action="*", Resource="*"))
    policy = iam.create_policy(PolicyName="all", PolicyDocument=document)["Policy"]["Arn"]
    iam.attach_role_policy(RoleName="worker", PolicyArn=policy)
    errors["GetPolicyVersion"] = "ServiceFailure"

    report = scan_resources([UnmanagedResource(type="AWS::IAM::Role", physical_id="worker", since=SINCE)])

    assert not was_read(report.resources[0])
